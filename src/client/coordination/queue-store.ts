/**
 * The keys of a queue, and the transactions that move a job between them. A job has a payload, which never changes, and
 * exactly one state key, whose value is its `JobState`. Both end with the job's id, the revision of its push.
 *
 *   ~queue/mails#item/ID             the payload
 *   ~queue/mails#scheduled/TIME/ID   state: may start at this cluster time
 *   ~queue/mails#ready/ID            state: waits for a worker
 *   ~queue/mails#running/ID          state: an attempt has begun, and is counted
 *   ~queue/mails#dead/ID             state: has no attempts left
 *   ~queue/mails#taken/ID            the claim on a running job, attached to its worker's lease
 *
 *   push ─► scheduled ─► ready ─► running ─► (done)
 *               ▲          ▲        │  └───► dead
 *               └──────────┴────────┘
 *
 * A running job without a claim is abandoned: its worker's lease has ended. Every move is conditional on the state key
 * that it has read, so any number of workers may try the same move. A full store accepts a move only in the form that
 * server/maintenance/space/job-moves.ts describes.
 */
import { MAX_TTL_MS } from '../../wire/defaults.ts';
import { describeWaitQueue } from '../../wire/keys/wait-queue-keys.ts';
import { encodeOperation } from '../../wire/operations/operation-codec.ts';
import type { TimeoutAndSignal } from '../arguments/checked-options.ts';
import type { Codec } from '../arguments/codec.ts';
import type { Entry } from '../arguments/entry.ts';
import type { LockToken } from '../arguments/options.ts';
import type { Range } from '../arguments/ranges.ts';
import type { Value } from '../arguments/values.ts';
import type { Keyspace } from '../keyspace/keyspace.ts';
import type { NestedStep, TxnStep, TxnStepResult } from '../keyspace/txn-types.ts';
import type { Lease } from '../leases/lease.ts';
import { writeResponseOf } from '../requests/responses.ts';
import type { CoordinationContext } from './lock-handle.ts';
import { backoffAfter, checkRetryOptions, maxAttemptsOf, type RetryOptions } from './queue-options.ts';
import { waitQueuePrefixText } from './wait-queue.ts';

export interface JobState extends RetryOptions {
  readonly type?: string | undefined;
  /** The number of attempts that have begun. */
  readonly attempts: number;
  /** Why the last attempt failed. */
  readonly error?: string | undefined;
  /** Set if the last attempt ended with its worker's lease. */
  readonly wasAbandoned?: true | undefined;
}

/** A state key, as it was read or written at `revision`. */
export interface StoredJob {
  readonly id: number;
  readonly key: string;
  readonly revision: number;
  readonly state: JobState;
}

/** A running job. Its `revision` is the fencing token of the claim. */
export interface ClaimedJob<Out> extends StoredJob {
  /** The payload; undefined if a client has deleted its key. */
  readonly entry: Entry<Out> | undefined;
}

/** What a worker needs to know to find its next step. */
export interface QueueHead {
  readonly revision: number;
  /** The oldest ready jobs. */
  readonly ready: readonly StoredJob[];
  /** The cluster time at which the first scheduled job may start; Infinity if there is none. */
  readonly nextStartMs: number;
  /** Whether a running job has no claim, or a stray claim has no job and could hide one. */
  readonly hasAbandoned: boolean;
}

export interface QueueCounts {
  /** Jobs that wait for a worker. */
  readonly waiting: number;
  /** Jobs that wait for their start time or their next attempt. They count here until a worker sees that they are due. */
  readonly delayed: number;
  /** Jobs that a worker holds. */
  readonly running: number;
  /** Jobs that have no attempts left. */
  readonly dead: number;
}

type Folder = 'item' | 'scheduled' | 'ready' | 'running' | 'dead' | 'taken';
type Failure = Pick<JobState, 'wasAbandoned'> & { readonly error: string };

const DIGITS = 16;
/** The jobs that one transaction moves, or that one read of dead jobs returns. It keeps within the default `maxTxnOps`. */
const BATCH_JOBS = 32;
const ABANDONED: Failure = {
  error: 'the worker stopped, or lost its connection, before it had finished the job',
  wasAbandoned: true,
};

export class QueueStore<Out> {
  readonly context: CoordinationContext;
  /** The queue as error messages name it. */
  readonly title: string;
  /** The common prefix of the queue's keys. */
  readonly prefix: string;
  readonly #retry: RetryOptions;
  /** Decodes payloads with the queue's codec, and writes values as they are. */
  readonly #keys: Keyspace<Value, Out>;

  constructor(context: CoordinationContext, name: string, codec: Codec<never, Out>, retry: RetryOptions) {
    this.context = context;
    this.prefix = waitQueuePrefixText('queue', name);
    this.title = describeWaitQueue(this.prefix);
    this.#retry = retry;
    this.#keys = context.store.withCodec({
      encode: (value: Value) => value,
      decode: (bytes) => codec.decode(bytes),
    });
  }

  /** The keys whose changes can give an idle worker something to do. They include no payloads. */
  get watched(): Range {
    return { start: this.#folder('ready'), end: `${this.#folder('taken')}~` };
  }

  key(folder: Folder, id: number): string {
    return this.#folder(folder) + digits(id);
  }

  maxAttempts(state: JobState): number {
    return maxAttemptsOf({ ...this.#retry, ...state });
  }

  /** Returns a committed cluster time from after the start of the call. */
  async clusterTime(limits: TimeoutAndSignal): Promise<number> {
    const request = { kind: 'repeat', operation: encodeOperation({ type: 'clusterTime' }) } as const;
    return writeResponseOf('clusterTime', await this.context.calls.driver.call(request, limits)).timeMs;
  }

  /** Stores a job, and returns its id. */
  async add(
    payload: Uint8Array,
    state: JobState,
    delayMs: number,
    limits: () => TimeoutAndSignal,
  ): Promise<number> {
    const folder = delayMs === 0 ? this.#folder('ready') : await this.#folderAfter(delayMs, limits());
    const steps = [
      // The longest key that the job can get. If it is over the limit, the push fails, and not a worker later.
      { get: `${this.key('scheduled', 0)}/${digits(0)}` },
      { put: this.#folder('item'), value: payload, sequential: true },
      { ...putState(folder, { ...this.#retry, ...state }), sequential: true },
    ] as const;
    return (await this.#keys.txn({ do: steps }, limits())).revision;
  }

  /** Reads the head of the queue in one request, whose cost does not grow with the backlog. */
  async head(maxReady: number, limits: TimeoutAndSignal): Promise<QueueHead> {
    const steps = [
      { scan: this.#range('ready'), limit: maxReady },
      { scan: this.#range('scheduled'), limit: 1, keysOnly: true },
      { count: this.#range('running') },
      { count: this.#range('taken') },
    ] as const;
    const { revision, results } = await this.#keys.txn({ do: steps }, limits);
    const [ready, scheduled, running, taken] = results;
    const next = scheduled.entries[0]?.key;
    return {
      revision,
      ready: ready.entries.map(toStoredJob),
      nextStartMs: next === undefined ? Infinity : (startOf(next) ?? 0),
      hasAbandoned: running !== taken,
    };
  }

  /** Makes the first of the scheduled jobs ready that are due at the cluster time `nowMs`. Deletes stray keys. */
  async startDue(nowMs: number, limits: () => TimeoutAndSignal): Promise<void> {
    const { results } = await this.#keys.txn(
      { do: [{ scan: this.#range('scheduled'), limit: BATCH_JOBS }] },
      limits(),
    );
    const moves = results[0].entries.map(toStoredJob).flatMap((job): TxnStep[] => {
      const startMs = startOf(job.key);
      if (startMs === null) return [{ delete: job.key }];
      return startMs > nowMs ? [] : [ifUnchanged(job, move(job, this.key('ready', job.id), job.state))];
    });
    if (moves.length > 0) await this.#keys.txn({ do: moves }, limits());
  }

  /** Claims the first of `candidates` that is still ready, and counts the attempt. Returns null if none is. */
  async claim(
    candidates: readonly StoredJob[],
    { lease, who }: { readonly lease: Lease; readonly who: string },
    limits: TimeoutAndSignal,
  ): Promise<ClaimedJob<Out> | null> {
    const chain = candidates.reduceRight<readonly TxnStep[]>((otherwise, job) => {
      const steps = [
        { get: this.key('item', job.id) },
        ...move(job, this.key('running', job.id), begun(job.state)),
        { put: this.key('taken', job.id), value: who, lease },
      ];
      return [ifUnchanged(job, steps, otherwise)];
    }, []);
    const { revision, results } = await this.#keys.txn({ do: chain }, limits);
    let result: TxnStepResult<Out> = results[0];
    for (const { id, state } of candidates) {
      if (typeof result !== 'object' || !('succeeded' in result)) break;
      const { succeeded } = result;
      const inner: readonly TxnStepResult<Out>[] = result.results;
      result = inner[0];
      if (!succeeded) continue;
      const entry = typeof result === 'object' && 'valueBytes' in result ? result : undefined;
      return { id, key: this.key('running', id), revision, state: begun(state), entry };
    }
    return null;
  }

  /** Undoes a claim whose job no program has seen, so that it does not count as an attempt. */
  async unclaim(candidates: readonly StoredJob[], lease: Lease): Promise<void> {
    const steps = candidates.map(({ id, key, state }) => ({
      txn: {
        when: [{ key: this.key('taken', id), lease: lease.id }, isPresent(this.key('running', id))],
        do: [{ delete: this.key('taken', id) }, ...move({ key: this.key('running', id) }, key, state)],
      },
    }));
    await this.#keys.txn({ do: steps });
  }

  /** Removes a running job. Rejects with FENCED if its claim has ended. */
  async complete(job: StoredJob, limits: TimeoutAndSignal): Promise<void> {
    const steps = [this.#endClaim(job), { delete: job.key }, { delete: this.key('item', job.id) }];
    await this.#keys.txn({ do: steps }, limits);
  }

  /** Ends an attempt as failed. Rejects with FENCED if its claim has ended. */
  async fail(job: StoredJob, error: string, limits: () => TimeoutAndSignal): Promise<void> {
    const retry = await this.#afterFailure(job, { error }, limits());
    await this.#keys.txn({ do: [this.#endClaim(job), retry] }, limits());
  }

  /** Ends the attempts of the first abandoned jobs as failed. If there are none, deletes claims that have no job. */
  async failAbandoned(limits: () => TimeoutAndSignal): Promise<void> {
    const claims = new Set<string>();
    for await (const { key } of this.#keys.scan(this.#range('taken'), { keysOnly: true, ...limits() }))
      claims.add(key);
    const jobs: StoredJob[] = [];
    for await (const entry of this.#keys.scan(this.#range('running'), limits())) {
      if (!claims.delete(this.key('taken', idOf(entry.key)))) jobs.push(toStoredJob(entry));
      if (jobs.length === BATCH_JOBS) break;
    }
    if (jobs.length === 0) return await this.#deleteStrayClaims([...claims], limits());
    const moves = jobs.map(async (job) => {
      // A job that was claimed between the two scans only seems abandoned.
      const isUnclaimed = { key: this.key('taken', job.id), version: 0 };
      const retry = await this.#afterFailure(job, ABANDONED, limits());
      return { txn: { when: [isUnclaimed, isUnchanged(job)], do: [retry] } };
    });
    await this.#keys.txn({ do: await Promise.all(moves) }, limits());
  }

  async #deleteStrayClaims(keys: readonly string[], limits: TimeoutAndSignal): Promise<void> {
    const steps = keys.slice(0, BATCH_JOBS).map((key) => {
      // The job may have been claimed again since the scans.
      const when =
        key === this.key('taken', idOf(key)) ? [{ key: this.key('running', idOf(key)), version: 0 }] : [];
      return { txn: { when, do: [{ delete: key }] } };
    });
    if (steps.length > 0) await this.#keys.txn({ do: steps }, limits);
  }

  async counts(limits: TimeoutAndSignal): Promise<QueueCounts> {
    const count = (folder: Folder): { count: Range } => ({ count: this.#range(folder) });
    const steps = [
      count('ready'),
      count('scheduled'),
      count('running'),
      count('taken'),
      count('dead'),
    ] as const;
    const [ready, delayed, begunJobs, running, dead] = (await this.#keys.txn({ do: steps }, limits)).results;
    return { waiting: ready + begunJobs - running, delayed, running, dead };
  }

  /** Yields the dead jobs with their payloads, oldest first. Each page is read anew, so the loop may take long. */
  async *dead(limits: TimeoutAndSignal): AsyncGenerator<readonly [StoredJob, Entry<Out>], void, undefined> {
    for (let start = this.#folder('dead'); ; ) {
      const scan = { scan: { start, end: `${this.#folder('dead')}~` }, limit: BATCH_JOBS };
      const [page] = (await this.#keys.txn({ do: [scan] }, limits)).results;
      for (const job of page.entries.map(toStoredJob)) {
        const entry = await this.#keys.get(this.key('item', job.id), limits);
        if (entry !== undefined) yield [job, entry];
        start = `${job.key}\0`;
      }
      if (!page.more) return;
    }
  }

  /** Makes a dead job ready, with all its attempts. Returns false if it is not dead. */
  async revive(id: number, limits: () => TimeoutAndSignal): Promise<boolean> {
    const entry = await this.#keys.get(this.key('dead', id), limits());
    if (entry === undefined) return false;
    const job = toStoredJob(entry);
    const steps = move(job, this.key('ready', id), { ...job.state, attempts: 0 });
    return (await this.#keys.txn({ when: [isUnchanged(job)], do: steps }, limits())).succeeded;
  }

  /** Deletes a dead job. Returns false if it is not dead. */
  async removeDead(id: number, limits: TimeoutAndSignal): Promise<boolean> {
    const key = this.key('dead', id);
    const steps = [{ delete: key }, { delete: this.key('item', id) }];
    return (await this.#keys.txn({ when: [isPresent(key)], do: steps }, limits)).succeeded;
  }

  #endClaim({ id, revision }: StoredJob): TxnStep {
    const fence: LockToken = { waitQueue: this.key('taken', id), token: revision };
    return { delete: this.key('taken', id), fence };
  }

  /**
   * Returns the step that schedules the next attempt of a running job, or declares it dead. A job without a payload is
   * only removed: its worker has finished it with a transaction of its own.
   */
  async #afterFailure(job: StoredJob, failure: Failure, limits: TimeoutAndSignal): Promise<NestedStep> {
    const state = { ...job.state, wasAbandoned: undefined, ...failure };
    const folder =
      state.attempts >= this.maxAttempts(state)
        ? this.#folder('dead')
        : await this.#folderAfter(backoffAfter(state.attempts, { ...this.#retry, ...state }), limits);
    return {
      txn: {
        when: [isPresent(this.key('item', job.id)), isPresent(job.key)],
        do: move(job, folder + digits(job.id), state),
        otherwise: [{ delete: job.key }],
      },
    };
  }

  /** Returns the prefix of the state key of a job that may start `delayMs` from now. */
  async #folderAfter(delayMs: number, limits: TimeoutAndSignal): Promise<string> {
    if (delayMs === 0) return this.#folder('ready');
    // Cluster time is rounded down, so the reading may be up to a millisecond old.
    const startMs = (await this.clusterTime(limits)) + 1 + delayMs;
    return `${this.#folder('scheduled')}${digits(startMs)}/`;
  }

  #folder(folder: Folder): string {
    return `${this.prefix}${folder}/`;
  }

  /** Ids and times begin with a digit, and `:` follows 9. That leaves out most keys that other programs put here. */
  #range(folder: Folder): Range {
    return { start: `${this.#folder(folder)}0`, end: `${this.#folder(folder)}:` };
  }
}

function begun(state: JobState): JobState {
  return { ...state, attempts: state.attempts + 1 };
}

function move(from: { readonly key: string }, to: string, state: JobState): readonly TxnStep[] {
  return [{ delete: from.key }, putState(to, state)];
}

/**
 * The key of a scheduled job gets the longest time to live, which is twice the longest delay. The nodes write cluster
 * time to their logs only while something can expire, and without that a restart would begin the delay again.
 */
function putState(key: string, state: JobState): { put: string; value: string; ttlMs?: number } {
  return {
    put: key,
    value: JSON.stringify(state),
    ...(key.includes('#scheduled/') && { ttlMs: MAX_TTL_MS }),
  };
}

function isPresent(key: string): { key: string; operator: '>'; modRevision: number } {
  return { key, operator: '>', modRevision: 0 };
}

function isUnchanged({ key, revision }: StoredJob): { key: string; modRevision: number } {
  return { key, modRevision: revision };
}

function ifUnchanged(
  job: StoredJob,
  steps: readonly TxnStep[],
  otherwise: readonly TxnStep[] = [],
): NestedStep {
  return { txn: { when: [isUnchanged(job)], do: steps, otherwise } };
}

function digits(number: number): string {
  return String(number).padStart(DIGITS, '0');
}

function idOf(key: string): number {
  return Number(key.slice(-DIGITS));
}

/** Returns the start time in the key of a scheduled job; null for a stray key. */
function startOf(key: string): number | null {
  const time = /#scheduled\/(\d{16})\/\d{16}$/u.exec(key)?.[1];
  return time === undefined ? null : Number(time);
}

function toStoredJob(entry: Entry<unknown>): StoredJob {
  return { id: idOf(entry.key), key: entry.key, revision: entry.modRevision, state: stateOf(entry) };
}

/** A state that another program has damaged counts as that of a new job, so that it does not stop the workers. */
function stateOf(entry: Entry<unknown>): JobState {
  try {
    const state = entry.json<JobState>();
    checkRetryOptions(state);
    if (Number.isSafeInteger(state.attempts)) return state;
  } catch {
    // The same as a state without a count.
  }
  return { attempts: 0 };
}
