/** Pushes jobs in every way that the SDK has, removes some, and tells the invariants what it has learned. */

import type { RandomStream } from '../../../../src/base/seeded-random.ts';
import type { JobOptions } from '../../../../src/client/arguments/job-options.ts';
import type { Db } from '../../../../src/client/db.ts';
import { isTransient } from '../../../../src/client/engine/rules/retry-policy.ts';
import { type ErrorCode, QuorateError } from '../../../../src/wire/errors.ts';
import type { JobOrigin, QueueInvariants } from './queue-invariants.ts';

export const QUEUE_NAME = 'jobs';
export const PARKED_QUEUE_NAME = 'parked';
/** A transaction that pushes a job also puts the job's name into this namespace. */
export const RECEIPTS_PREFIX = 'receipts/';
/** Longer than two pushes can take together. */
export const DEDUP_WINDOW_MS = 12_000;

const TYPES = [
  'plain',
  'plain',
  'stores',
  'stores',
  'stores',
  'flaky',
  'flaky',
  'throws',
  'kills',
  'yields',
  'invalid',
];
/** The rejections that the producer provokes, and that of a restored cluster. */
const EXPECTED: readonly ErrorCode[] = ['CONFLICT', 'FENCED', 'WRONG_CLUSTER'];

interface NewJob {
  readonly name: string;
  readonly options: JobOptions;
}

export class Producer {
  readonly #invariants: QueueInvariants;
  readonly #draws: RandomStream;
  #jobs = 0;
  #parkedRound = 0;
  /** The newest job that was pushed alone, until the producer tries to remove it. */
  #removable: { readonly name: string; readonly id: string } | null = null;

  constructor(invariants: QueueInvariants, draws: RandomStream) {
    this.#invariants = invariants;
    this.#draws = draws;
  }

  async step(db: Db): Promise<void> {
    if (this.#draws.chance(40)) await this.#remove(db);
    if (this.#draws.chance(30)) await this.#reuseDedupId(db);
    await this.#draws.pick([
      () => this.#push(db),
      () => this.#push(db),
      () => this.#pushTwice(db),
      () => this.#pushInTxn(db),
      () => this.#pushInTransact(db),
    ])();
  }

  async #push(db: Db): Promise<void> {
    const { name, options } = this.#newJob('alone');
    const isStale = this.#draws.chance(10);
    const fence = isStale ? { fence: { lock: 'never held', token: 1 } } : {};
    // Most of these jobs outlast `dedupMs`, so their end must release the ID.
    const dedup = this.#draws.chance(50) ? { dedupId: name, dedupMs: 100 } : {};
    const pushed = await resultOf(db.queue(QUEUE_NAME).push(name, { ...options, ...dedup, ...fence }));
    this.#invariants.onPushOutcome(name, isStale ? 'rejected' : outcomeOf(pushed));
    if (typeof pushed === 'string') return;
    this.#invariants.onId(name, pushed.id);
    this.#removable = { name, id: pushed.id };
  }

  async #pushTwice(db: Db): Promise<void> {
    const { name, options } = this.#newJob('repeated');
    for (let left = 2; left > 0; left -= 1) {
      const pushed = await resultOf(
        db.queue(QUEUE_NAME).push(name, { ...options, dedupId: name, dedupMs: DEDUP_WINDOW_MS }),
      );
      if (typeof pushed === 'string') continue;
      this.#invariants.onPushOutcome(name, 'acknowledged');
      this.#invariants.onId(name, pushed.id);
      if (pushed.isDuplicate) this.#invariants.count('repeated pushes');
    }
  }

  /** Reuses one `dedupId` in a queue without workers, before and after its job is removed or purged. */
  async #reuseDedupId(db: Db): Promise<void> {
    const queue = db.queue(PARKED_QUEUE_NAME);
    const options = {
      dedupId: `parked ${this.#parkedRound}`,
      dedupMs: this.#draws.pick([0, 300, DEDUP_WINDOW_MS]),
    };
    const pushed = await resultOf(queue.push('', options));
    if (typeof pushed === 'string') return;
    this.#invariants.onReservedPush(options.dedupId, pushed.id);
    if (this.#draws.chance(70)) return;
    const reply = await resultOf(
      this.#draws.chance(50) ? queue.remove(pushed.id) : queue.purge().then(() => true),
    );
    // A deletion that has failed may still take effect, so nothing more is known about this ID.
    if (typeof reply === 'string') this.#parkedRound += 1;
    else this.#invariants.onRelease(options.dedupId);
  }

  /**
   * Pushes two jobs. Some transactions fail at their comparison, and some at the step that follows the
   * pushes.
   */
  async #pushInTxn(db: Db): Promise<void> {
    const jobs = [this.#newJob('transaction'), this.#newJob('transaction')];
    const failsAt = this.#draws.pick(['nothing', 'nothing', 'comparison', 'step']);
    const reply = await resultOf(
      db.txn({
        when: [{ key: 'absent', version: failsAt === 'comparison' ? 1 : 0 }],
        do: [
          ...jobs.map(({ name, options }) => ({ push: db.queue(QUEUE_NAME), value: name, ...options })),
          ...jobs.map(({ name }) => ({
            in: db.namespace(RECEIPTS_PREFIX),
            put: name,
            value: '',
            ifPresent: failsAt === 'step',
          })),
        ],
      }),
    );
    const outcome = typeof reply === 'object' && !reply.succeeded ? 'rejected' : outcomeOf(reply);
    for (const { name } of jobs) this.#invariants.onPushOutcome(name, outcome);
  }

  /** The function makes none, one or both of its attempts conflict. */
  async #pushInTransact(db: Db): Promise<void> {
    const { name, options } = this.#newJob('transaction');
    let conflicts = this.#draws.below(3);
    const committed = db.transact(
      async (tx) => {
        await tx.get('contended');
        tx.push(db.queue(QUEUE_NAME), name, options);
        tx.in(db.namespace(RECEIPTS_PREFIX)).put(name, '');
        conflicts -= 1;
        if (conflicts >= 0) await db.outsideTransaction(() => db.put('contended', name));
        return true;
      },
      { maxAttempts: 2 },
    );
    this.#invariants.onPushOutcome(name, outcomeOf(await resultOf(committed)));
  }

  async #remove(db: Db): Promise<void> {
    const job = this.#removable;
    if (job === null) return;
    this.#removable = null;
    const reply = await resultOf(db.queue(QUEUE_NAME).remove(job.id));
    if (reply === true) this.#invariants.onRemoval(job.name, 'acknowledged');
    if (reply === 'unknown') this.#invariants.onRemoval(job.name, 'unknown');
  }

  #newJob(origin: JobOrigin): NewJob {
    this.#jobs += 1;
    const name = `job ${this.#jobs}`;
    const delayMs = this.#draws.pick([0, 0, 0, 1, 40, 700, 4_000]);
    this.#invariants.onPush(name, origin, delayMs);
    return { name, options: { type: this.#draws.pick(TYPES), delayMs } };
  }
}

type NoResult = 'rejected' | 'unknown';

export async function resultOf<T extends object | boolean>(call: Promise<T>): Promise<T | NoResult> {
  try {
    return await call;
  } catch (error) {
    if (!QuorateError.is(error) || !(EXPECTED.includes(error.code) || isTransient(error))) throw error;
    return error.outcome === 'not-applied' ? 'rejected' : 'unknown';
  }
}

function outcomeOf(reply: object | boolean | NoResult): 'acknowledged' | NoResult {
  return typeof reply === 'string' ? reply : 'acknowledged';
}
