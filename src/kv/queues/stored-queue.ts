import { exponentialBackoffMs } from '../../base/backoff.ts';
import {
  DEFAULT_RETRY,
  type JobFailure,
  type JobState,
  type LastJob,
  MAX_STATE_BYTES,
  MAX_WORKER_STATE_BYTES,
  maxAttemptsOf,
  parseStoredJobId,
  parseWorkerId,
  parseWorkerState,
  type QueueDirectory,
  type WorkerState,
  workerIdOf,
} from '../../ops/queue-records.ts';
import { MAX_JOBS_PER_TAKE, MAX_WAKEUP_WEIGHT, WAKE_TIMEOUT_MS } from '../../ops/queues.ts';
import { type Bytes, type KeyLifetime, NO_LEASE } from '../../ops/records.ts';
import { type AvailableWorker, type QueueWorkers, type Rules } from '../contract/rules.ts';
import { COST_US, YIELD_THRESHOLD_US } from '../cost/meter.ts';
import type { StateWithTables } from '../entry/apply-progress.ts';
import type { KeyHistory } from '../history/history.ts';
import type { RecordTable } from '../records/record-table.ts';
import type { RowNumber } from '../rows/record-rows.ts';
import type { DeadlineClocks } from '../tables/deadline-clocks.ts';
import { keyToLatin1, latin1ToBytes, prefixTextRange } from '../tables/key-text.ts';
import type { ReadonlyOrderedKeys } from '../tables/ordered-keys.ts';
import { sampleOffset } from './load-balancing.ts';

type QueueTables = {
  readonly records: RecordTable;
  readonly history: KeyHistory;
  readonly clocks: DeadlineClocks;
  readonly leases: { find(id: bigint): { readonly keys: ReadonlyOrderedKeys } | null };
};

export type QueueState = StateWithTables<QueueTables> & { readonly rules: Rules };

export const NO_EXPIRY: KeyLifetime = { lease: NO_LEASE };
export const NO_VALUE: Bytes = new Uint8Array(0);

/** The records of one queue (ops/queue-records.ts), while one operation changes them. */
export class StoredQueue implements QueueWorkers {
  readonly #state: QueueState;
  readonly #records: RecordTable;
  readonly #prefix: string;
  readonly #firstEvent: number;
  readonly #workers = new Map<bigint, WorkerState>();
  /** The number of workers that `wakeWorkers` will wake. Each job that begins to wait adds one. */
  wakeCount = 0;

  constructor(state: QueueState, prefix: string) {
    this.#state = state;
    this.#records = state.tables.records;
    this.#prefix = prefix;
    this.#firstEvent = state.tables.history.events.next;
  }

  get isPaused(): boolean {
    return this.#state.rules.pausesQueues && this.find('paused', '') !== undefined;
  }

  get hasClaimableJobs(): boolean {
    return (this.has('waiting') && !this.isPaused) || this.needsWorkerForSuspects;
  }

  /**
   * At most half of the workers, but at least one, may run suspects. The others keep regular jobs flowing.
   */
  get needsWorkerForSuspects(): boolean {
    if (!this.has('suspect') || this.isPaused) return false;
    return this.count('alone') < Math.max(1, Math.floor(this.count('worker') / 2));
  }

  count(dir: QueueDirectory): number {
    return this.#records.count(prefixTextRange(this.key(dir, '')));
  }

  has(dir: QueueDirectory): boolean {
    return this.ids(dir, 1).length > 0;
  }

  /** Tests for the payload, because `tx.complete` finishes a job by deleting that. */
  hasJob(id: string): boolean {
    return parseStoredJobId(id) !== null && this.find('item', id) !== undefined;
  }

  key(dir: QueueDirectory, id: string): string {
    // Unlike `+`, `join` makes a flat string, which does not keep its parts in memory.
    return [this.#prefix, dir, '/', id].join('');
  }

  find(dir: QueueDirectory, id: string): RowNumber | undefined {
    return this.#records.find(this.key(dir, id));
  }

  ids(dir: QueueDirectory, max: number, offset = 0): string[] {
    const start = this.key(dir, '');
    return this.#records.keysFrom(prefixTextRange(start), offset, max).map((key) => key.slice(start.length));
  }

  isWoken(worker: string): boolean {
    return this.find('woken', worker) !== undefined;
  }

  loadOf(worker: string): number {
    const lease = this.#state.tables.leases.find(parseWorkerId(worker) ?? NO_LEASE);
    return lease?.keys.count(prefixTextRange(this.key('running', ''))) ?? 0;
  }

  /** A sample consists of consecutive workers, from a position that changes with each revision. */
  *sampleWorkers<T>(
    dir: 'idle' | 'woken',
    max: number,
    describe: (worker: AvailableWorker) => T,
  ): Generator<unknown, T[]> {
    const count = this.count(dir);
    if (count === 0) return [];
    const offset = count > max ? sampleOffset(this.#state.allocateRevision(), count) : 0;
    const ids = this.ids(dir, max, offset);
    const wrappedAround = offset + max > count ? this.ids(dir, Math.min(offset, max - ids.length)) : [];
    const workers: T[] = [];
    for (const id of [...ids, ...wrappedAround]) {
      if (this.#state.meter.stepUs >= YIELD_THRESHOLD_US) yield;
      const sinceRevision = this.#records.createRevision(this.#records.rowOf(this.key(dir, id)));
      workers.push(describe({ id, sinceRevision }));
    }
    return workers;
  }

  /** Returns a small value as text; an empty text if it is missing or too large. */
  text(dir: QueueDirectory, id: string, maxBytes = MAX_STATE_BYTES): string {
    const row = this.find(dir, id);
    if (row === undefined || this.#records.valueBytes(row) > maxBytes) return '';
    return this.decode(this.#records.value(row));
  }

  /** Decodes UTF-8, and charges for parsing it as JSON. */
  decode(bytes: Bytes): string {
    this.#state.meter.charge(COST_US.jobStateByte * bytes.length);
    return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString();
  }

  job(dir: QueueDirectory, id: string): JobState {
    return this.#state.rules.parseJobState(this.text(dir, id));
  }

  /**
   * Returns the stored state of the worker with this lease. Parses it once, however many jobs the worker
   * holds.
   */
  worker(lease: bigint): WorkerState {
    const worker =
      this.#workers.get(lease) ??
      parseWorkerState(this.text('worker', workerIdOf(lease), MAX_WORKER_STATE_BYTES));
    this.#workers.set(lease, worker);
    return worker;
  }

  put(dir: QueueDirectory, id: string, value: Bytes, lifetime: KeyLifetime): void {
    const text = this.key(dir, id);
    const revision = this.#state.allocateRevision();
    this.#records.put(text, this.#records.find(text), Buffer.from(text, 'latin1'), value, revision, lifetime);
  }

  /**
   * Puts a key unless it exists or has just been deleted, because a revision may change each key only once.
   */
  create(dir: QueueDirectory, id: string, value: Bytes, lifetime: KeyLifetime): void {
    const text = this.key(dir, id);
    if (this.#records.find(text) === undefined && this.#records.lastEvent(text) < this.#firstEvent) {
      this.put(dir, id, value, lifetime);
    }
  }

  remove(dir: QueueDirectory, id: string): void {
    const text = this.key(dir, id);
    const row = this.#records.find(text);
    if (row !== undefined) this.#records.remove(text, row, this.#state.allocateRevision());
  }

  /** Stores the job as waiting or delayed. The caller removes its previous state. */
  schedule(id: string, job: JobState, delayMs: number): void {
    const { clusterTimeMs } = this.#state;
    if (delayMs === 0) return this.enqueue(id, { ...job, dueAtMs: clusterTimeMs });
    // Cluster time is rounded down, so the job could start early without the additional millisecond.
    const dueAtMs = clusterTimeMs + 1 + delayMs;
    this.#delay(id, job, this.#state.tables.clocks.fromClusterTime(this.key('delayed', id), dueAtMs));
  }

  /** Like `schedule`, for a deadline from `DeadlineClocks.fromTimeOfDay`. */
  scheduleAtTimeOfDay(id: string, job: JobState, deadlineMs: number): void {
    const { clusterTimeMs, tables } = this.#state;
    const isDue = tables.clocks.toClusterTime(this.key('delayed', id), deadlineMs) <= clusterTimeMs;
    // A job that is due must not overtake an earlier push for the same time, which the next expiry moves.
    if (isDue && this.#records.expiring.earliestOn('timeOfDay') > deadlineMs) this.schedule(id, job, 0);
    else this.#delay(id, job, deadlineMs);
  }

  #delay(id: string, job: JobState, deadlineMs: number): void {
    const dueAtMs = this.#state.tables.clocks.toClusterTime(this.key('delayed', id), deadlineMs);
    this.create('delayed', id, encodeState({ ...job, dueAtMs }), { lease: NO_LEASE, deadlineMs });
  }

  /** Makes a delayed job wait for a worker. The caller removes its previous state. */
  endDelay(id: string): void {
    const key = this.key('delayed', id);
    const deadlineMs = this.#records.deadlineMs(this.#records.rowOf(key)) ?? 0;
    const dueAtMs = this.#state.tables.clocks.toClusterTime(key, deadlineMs);
    // An outage may have made the job due at an earlier cluster time than its state says.
    this.enqueue(id, { ...this.job('delayed', id), ...(dueAtMs !== deadlineMs && { dueAtMs }) });
  }

  enqueue(id: string, job: JobState): void {
    this.create(job.runsAlone ? 'suspect' : 'waiting', id, encodeState(job), NO_EXPIRY);
    this.wakeCount += 1;
  }

  /**
   * Counts the attempt of a running job, and stores the job for its next one or as dead. The caller removes
   * the claim.
   */
  fail(id: string, how: 'failed' | 'dead' | 'abandoned', failure: JobFailure, worker: WorkerState): void {
    const before = this.job('running', id);
    const attempts = before.attempts + 1;
    const attemptsLeft = how === 'dead' ? 0 : maxAttemptsOf(before, worker) - attempts;
    const { error, cause, stack } = failure;
    const { wallMs, clusterMs } = worker;
    const failedAtMs = wallMs === undefined ? undefined : wallMs + (this.#state.clusterTimeMs - clusterMs);
    const runsAlone = (how === 'abandoned' && attemptsLeft === 1) || undefined;
    const job: JobState = { ...before, attempts, error, cause, stack, failedAtMs, runsAlone };
    if (attemptsLeft > 0) this.schedule(id, job, backoffMsOf(job, worker));
    else this.create('dead', id, encodeState(job), NO_EXPIRY);
  }

  /** Whether the `dedupMs` of this ID is still running. */
  isInDedupWindow(dedupId: string): boolean {
    const row = this.find('dedup', dedupId);
    return row !== undefined && this.#records.deadlineMs(row) !== undefined;
  }

  /** Releases the ID, unless its job still exists. */
  endDedupWindow(dedupId: string): void {
    const id = this.text('dedup', dedupId);
    if (this.hasJob(id) && this.find('dedupId', id) !== undefined) {
      this.put('dedup', dedupId, latin1ToBytes(id), NO_EXPIRY);
    } else {
      this.remove('dedup', dedupId);
    }
  }

  /**
   * Removes the payload, and releases the `dedupId` if its `dedupMs` has passed. The caller removes the
   * state.
   */
  finish(id: string): void {
    this.remove('item', id);
    const row = this.find('dedupId', id);
    if (row === undefined) return;
    const dedupId =
      this.#records.valueBytes(row) > MAX_STATE_BYTES ? '' : keyToLatin1(this.#records.value(row));
    if (!this.isInDedupWindow(dedupId) && this.text('dedup', dedupId) === id) this.remove('dedup', dedupId);
    this.remove('dedupId', id);
  }

  /** Makes `wakeWorkers` wake a worker for each waiting job. Those that respond wake further ones. */
  wakeForWaitingJobs(): void {
    this.wakeCount = Math.max(this.wakeCount, Math.min(this.count('waiting'), MAX_JOBS_PER_TAKE));
  }

  /** Wakes `wakeCount` idle workers. `requester` is the worker whose take this is. Call it after all other changes. */
  *wakeWorkers(requester?: string): Generator<unknown, void> {
    if (this.wakeCount === 0 && this.needsWorkerForSuspects) this.wakeCount = 1;
    if (this.wakeCount === 0 || !this.has('idle') || !this.hasClaimableJobs) return;
    const idle = yield* this.#state.rules.chooseWorkers(this, this.wakeCount, requester);
    const deadlineMs = this.#state.clusterTimeMs + WAKE_TIMEOUT_MS;
    for (const [at, id] of idle.entries()) {
      if (at > 0) yield;
      this.remove('idle', id);
      if (this.#records.expiring.wokenWeight < MAX_WAKEUP_WEIGHT) {
        this.create('woken', id, NO_VALUE, { lease: NO_LEASE, deadlineMs });
      }
    }
  }
}

/**
 * Encodes a job's state. Omits the cause and the stack if the state would exceed `MAX_STATE_BYTES` with them.
 */
export function encodeState(job: JobState): Bytes {
  const whole = encodeJson(job);
  return whole.length <= MAX_STATE_BYTES ? whole : encodeJson({ ...job, cause: undefined, stack: undefined });
}

export function encodeJson(state: JobState | JobFailure | LastJob | WorkerState): Bytes {
  return Buffer.from(JSON.stringify(state));
}

/** Returns the delay after the job's last failed attempt. */
function backoffMsOf(job: JobState, worker: WorkerState): number {
  const firstMs = job.backoffMs ?? worker.backoffMs ?? DEFAULT_RETRY.backoffMs;
  const maxMs = job.maxBackoffMs ?? worker.maxBackoffMs ?? Math.max(firstMs, DEFAULT_RETRY.maxBackoffMs);
  return exponentialBackoffMs(firstMs, job.attempts - 1, maxMs);
}
