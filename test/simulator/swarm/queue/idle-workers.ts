/**
 * Checks that idle workers are woken. In a busy queue, the next push or the end of any job would hide a lost
 * wake-up. So this queue gets a few jobs at a time, no job ends before all have started, and no lease
 * expires.
 */

import type { RandomStream } from '../../../../src/base/seeded-random.ts';
import type { Db } from '../../../../src/client/db.ts';
import { isTransient } from '../../../../src/client/engine/rules/retry-policy.ts';
import type { Job } from '../../../../src/client/queues/job.ts';
import type { Queue } from '../../../../src/client/queues/queue.ts';
import { resultOf } from './producer.ts';
import { PAUSE_HOLDS, type QueueInvariants } from './queue-invariants.ts';

const QUEUE = 'rare';
const COUNT_IDLE = { count: { prefix: `~queue/${QUEUE}#idle/` } };
const WORKERS = 5;
const MAX_JOBS = 3;
const TTL_MS = 600_000;
const TAKE_TIMEOUT_MS = 1_000;
const WOKEN = 'a waiting job wakes an idle worker';

/** The reasons for which a job begins to wait. */
const CAUSES = ['push', 'delay', 'backoff', 'retry', 'resume'] as const;

interface IdleWorkersContext {
  readonly invariants: QueueInvariants;
  readonly draws: RandomStream;
  readonly startProgram: () => { readonly db: Db; readonly kill: () => void };
  readonly injectFault: () => Promise<void>;
  readonly pause: (ms: number) => Promise<void>;
  /** Waits until `missing` returns null. If that takes too long, the invariant is violated. */
  readonly eventually: (invariant: string, missing: () => Promise<string | null>) => Promise<void>;
  readonly fail: (error: unknown) => void;
}

export class IdleWorkers {
  readonly #run: IdleWorkersContext;
  readonly #db: Db;
  /** The functions that end the running handlers. */
  readonly #started: (() => void)[] = [];

  constructor(run: IdleWorkersContext) {
    this.#run = run;
    this.#db = run.startProgram().db;
  }

  async check(): Promise<void> {
    const { startProgram, injectFault, eventually, draws, fail } = this.#run;
    const workers = Array.from({ length: WORKERS }, startProgram);
    for (const { db } of workers) {
      db.queue(QUEUE)
        .work((job) => this.#handle(job), { ttlMs: TTL_MS })
        .catch(fail);
    }
    for (const round of ['first', 'second', 'with dead workers']) {
      await eventually(WOKEN, async () => {
        const idle = await this.#insist(() => this.#db.count(COUNT_IDLE.count));
        return idle === WORKERS ? null : `only ${idle} of ${WORKERS} workers wait for a job`;
      });
      if (round === 'with dead workers') for (const { kill } of workers.slice(MAX_JOBS)) kill();
      await Promise.all([this.#wake(round, draws.pick(CAUSES), 1 + draws.below(MAX_JOBS)), injectFault()]);
    }
  }

  async #wake(round: string, cause: (typeof CAUSES)[number], count: number): Promise<void> {
    const { invariants, eventually } = this.#run;
    const queue = this.#db.queue(QUEUE, { backoffMs: 300 });
    const delayMs = cause === 'delay' ? 300 : 0;
    const ids: string[] = [];
    if (cause === 'resume') await this.#insist(() => queue.pause());
    while (ids.length < count) {
      const push = { push: queue, value: '', type: cause, delayMs, dedupId: `${round} ${ids.length}` };
      const { results } = await this.#insist(() => this.#db.txn({ do: [COUNT_IDLE, push, COUNT_IDLE] }));
      const [before, { id }, after] = results;
      if (before - after > 1) {
        invariants.violated('a push wakes at most one worker', `it woke ${before - after}`);
      }
      ids.push(id);
    }
    if (cause === 'retry') {
      await eventually(WOKEN, async () => {
        const { dead } = await this.#insist(() => queue.counts());
        return dead === count ? null : `${dead} of ${count} jobs have failed for good`;
      });
      for (const id of ids) await this.#insist(() => queue.retry(id));
    }
    if (cause === 'resume') await this.#resumeAfterTake(queue);
    await eventually(WOKEN, async () =>
      this.#started.length === count
        ? null
        : `${this.#started.length} of ${count} jobs have started after a ${cause}`,
    );
    invariants.count(`idle workers woken by a ${cause}`);
    for (const end of this.#started.splice(0)) end();
  }

  /** Only a worker that asks shows that the nodes enforce the pause, because no idle worker is woken. */
  async #resumeAfterTake(queue: Queue): Promise<void> {
    const { invariants, eventually } = this.#run;
    const taken = await resultOf(queue.take({ timeoutMs: TAKE_TIMEOUT_MS }));
    if (typeof taken !== 'string' || this.#started.length > 0) {
      invariants.violated(PAUSE_HOLDS, 'one has started');
    }
    await eventually(WOKEN, async () => {
      const workers = await this.#insist(() => this.#db.count({ prefix: `~queue/${QUEUE}#worker/` }));
      return workers === WORKERS ? null : 'the worker of the take is left';
    });
    await this.#insist(() => queue.resume());
  }

  async #handle(job: Job): Promise<void> {
    if (job.lastError === undefined && (job.type === 'backoff' || job.type === 'retry')) {
      await job.fail('the first attempt fails', { retry: job.type === 'backoff' });
    } else {
      await new Promise<void>((resolve) => this.#started.push(resolve));
    }
  }

  /** Repeats a call until the cluster has answered it. */
  async #insist<T>(call: () => Promise<T>): Promise<T> {
    for (let triesLeft = 20; ; triesLeft -= 1) {
      try {
        return await call();
      } catch (error) {
        if (!isTransient(error) || triesLeft === 0) throw error;
        await this.#run.pause(500);
      }
    }
  }
}
