/** Executes the operations of queues (ops/queues.ts). */

import type { FailureResponse } from '../../ops/failures.ts';
import type { OperationHandlers, OperationOf, QueueName, ResponseOf } from '../../ops/index.ts';
import {
  type JobState,
  parseJobState,
  parseStoredJobId,
  parseWorkerState,
  storedJobId,
  type WorkerState,
  workerIdOf,
} from '../../ops/queue-records.ts';
import { MAX_BYTES_PER_TAKE, MAX_JOBS_PER_TAKE, maxClaimsPerWorker } from '../../ops/queues.ts';
import { type Bytes, type KvRecord, keyWeight, NO_LEASE } from '../../ops/records.ts';
import type { JobCompletion } from '../../ops/spec.ts';
import type { Principal } from '../contract/principal.ts';
import { YIELD_THRESHOLD_US } from '../cost/meter.ts';
import { findRenewableLease } from '../leases/lease-operations.ts';
import type { StoredLease } from '../leases/lease-table.ts';
import { findSchedule, recordCompletion, recordStarts } from '../queues/last-jobs.ts';
import { encodeJson, encodeState, NO_EXPIRY, NO_VALUE, StoredQueue } from '../queues/stored-queue.ts';
import type { RowNumber } from '../rows/record-rows.ts';
import type { KvState } from '../state/state.ts';
import { keyToLatin1, latin1ToBytes, prefixTextRange } from '../tables/key-text.ts';

type Take = OperationOf<'queueTake'>;
type Pause = OperationOf<'queuePause'>;
type TakeResponse = ResponseOf<'queueTake'>;

/** The length to which errors and worker names are truncated while the store is full. */
const MAX_TEXT_LENGTH_WHEN_FULL = 100;

export const QUEUE_HANDLERS: OperationHandlers<KvState, QueueName> = {
  queuePush: push,
  queueTake: take,
  queueRetry: retry,
  queuePause: (state, request) => chargeToReserve(state, request.key, setPaused(state, request)),
};

function* push(
  state: KvState,
  { key, value, settings, delayMs, dedupId, dedupMs }: OperationOf<'queuePush'>,
): Generator<unknown, ResponseOf<'queuePush'>> {
  const queue = new StoredQueue(state, keyToLatin1(key));
  const dedup = keyToLatin1(dedupId);
  const firstId = dedup === '' ? '' : queue.text('dedup', dedup);
  const isReserved = firstId !== '' && (queue.isInDedupWindow(dedup) || queue.hasJob(firstId));
  const first = isReserved ? parseStoredJobId(firstId) : null;
  if (first !== null) return { type: 'queuePush', revision: state.revision, ...first, isDuplicate: true };
  const revision = state.allocateRevision();
  const ordinal = state.tables.records.count({
    start: queue.key('item', storedJobId(revision, 0)),
    end: queue.key('item', storedJobId(revision + 1, 0)),
  });
  const id = storedJobId(revision, ordinal);
  queue.put('item', id, value, NO_EXPIRY);
  const json = queue.decode(settings);
  const runAtMs = state.rules.parseRunAtMs(json);
  const runAtDeadlineMs = runAtMs === undefined ? null : state.tables.clocks.fromTimeOfDay(runAtMs);
  if (runAtDeadlineMs === null) queue.schedule(id, state.rules.parseJobState(json), delayMs);
  else queue.scheduleAtTimeOfDay(id, state.rules.parseJobState(json), runAtDeadlineMs);
  const deadlineMs = state.clusterTimeMs + 1 + dedupMs;
  if (dedup !== '') {
    queue.put('dedup', dedup, latin1ToBytes(id), { lease: NO_LEASE, deadlineMs });
    queue.put('dedupId', id, dedupId, NO_EXPIRY);
  }
  yield* queue.wakeWorkers();
  return { type: 'queuePush', revision, pushRevision: revision, ordinal, isDuplicate: false };
}

function* retry(
  state: KvState,
  { key, job }: OperationOf<'queueRetry'>,
): Generator<unknown, ResponseOf<'queueRetry'>> {
  const queue = new StoredQueue(state, keyToLatin1(key));
  const id = keyToLatin1(job);
  const wasDead = parseStoredJobId(id) !== null && queue.find('dead', id) !== undefined;
  if (wasDead) {
    queue.schedule(id, { ...queue.job('dead', id), attempts: 0 }, 0);
    queue.remove('dead', id);
    yield* queue.wakeWorkers();
  }
  return { type: 'queueRetry', revision: state.revision, wasDead };
}

function* setPaused(state: KvState, { key, isPaused }: Pause): Generator<unknown, ResponseOf<'queuePause'>> {
  const queue = new StoredQueue(state, keyToLatin1(key));
  const wasPaused = queue.find('paused', '') !== undefined;
  const weight = keyWeight(queue.key('paused', '').length);
  if (isPaused && !wasPaused) {
    queue.put('paused', '', NO_VALUE, NO_EXPIRY);
    state.drainReserve?.countPause(weight);
  } else if (wasPaused && !isPaused) {
    queue.remove('paused', '');
    state.drainReserve?.countPause(-weight);
    queue.wakeForWaitingJobs();
    yield* queue.wakeWorkers();
  }
  return { type: 'queuePause', revision: state.revision, wasPaused };
}

/** See `StateMachine.hasRoomForPause`. */
export function hasRoomForPause(state: KvState, { key, isPaused }: Pause, principal: Principal): boolean {
  const queue = new StoredQueue(state, keyToLatin1(key));
  // Failing jobs use up the reserve, which must not prevent the pause that stops them. A full store accepts no
  // new jobs, so these pauses are bounded too.
  const hasJobs = state.tables.records.order.isSorted && queue.has('item');
  if (!isPaused || queue.isPaused || hasJobs) return true;
  return state.drainReserve?.hasRoom(principal, keyToLatin1(key), 1 / 2) ?? true;
}

function chargeToReserve<T>(state: KvState, key: Bytes, work: Generator<unknown, T>): Generator<unknown, T> {
  return state.drainReserve?.charge(state.principal, keyToLatin1(key), work) ?? work;
}

function take(state: KvState, request: Take): FailureResponse | Generator<unknown, TakeResponse> {
  const { revision } = state;
  const lease = findRenewableLease(state, request.lease);
  if ('code' in lease) return { type: 'failure', revision, failure: lease };
  const queue = new StoredQueue(state, keyToLatin1(request.key));
  const row = queue.find('worker', workerIdOf(lease.id));
  const last = row === undefined ? null : state.tables.records.read(row, NO_VALUE, 'nothing');
  const fenced = { type: 'failure', revision, failure: { code: 'FENCED', current: null } } as const;
  if (request.number === last?.version) {
    const ids = queue.worker(lease.id).claimed?.split(' ', MAX_JOBS_PER_TAKE) ?? [];
    // The leader estimates the cost of a take from `maxJobs`, so a duplicate must not return more.
    return ids.length > request.maxJobs ? fenced : repeatTake(state, queue, lease, last.modRevision, ids);
  }
  const keysInQueue = last === null ? 0 : lease.keys.count(prefixTextRange(keyToLatin1(request.key)));
  if (request.number !== (last?.version ?? 0) + 1 || lease.keys.size > keysInQueue) return fenced;
  const claimCount = lease.keys.count(prefixTextRange(queue.key('running', '')));
  return chargeToReserve(state, request.key, endAndClaim(state, queue, request, claimCount));
}

/** See `StateMachine.restrictQueueTake`. */
export function restrictQueueTake(state: KvState, request: Take, principal: Principal): Take | null {
  const { records } = state.tables;
  const queue = new StoredQueue(state, keyToLatin1(request.key));
  // Idle workers get only half of the reserve, so that they cannot lock out workers that have jobs to drain.
  const fraction = !records.order.isSorted || queue.hasClaimableJobs ? 1 : 1 / 2;
  const hasRoom = state.drainReserve?.hasRoom(principal, keyToLatin1(request.key), fraction) ?? true;
  if (!hasRoom && request.number === 1) return null;
  const row = queue.find('worker', workerIdOf(request.lease));
  const isDuplicate = row !== undefined && records.read(row, NO_VALUE, 'nothing').version === request.number;
  const { who, ...settings } = parseWorkerState(queue.decode(request.worker));
  return {
    ...request,
    worker: encodeJson({ ...settings, who: who?.slice(0, MAX_TEXT_LENGTH_WHEN_FULL), claimed: undefined }),
    ends: request.ends.map((end) => {
      const { error } = parseJobState(queue.decode(end.failure));
      return { ...end, failure: encodeJson({ error: error?.slice(0, MAX_TEXT_LENGTH_WHEN_FULL) }) };
    }),
    maxJobs: hasRoom || isDuplicate ? request.maxJobs : 0,
  };
}

function* endAndClaim(
  state: KvState,
  queue: StoredQueue,
  request: Take,
  claimCount: number,
): Generator<unknown, TakeResponse> {
  const { lease } = request;
  const self = workerIdOf(lease);
  const worker = { ...parseWorkerState(queue.decode(request.worker)), clusterMs: state.clusterTimeMs };
  const ends = new Map<string, JobCompletion>();
  const rejected: number[] = [];
  for (const [at, end] of request.ends.entries()) {
    const id = keyToLatin1(end.job);
    const claim = queue.find('running', id);
    if (claim !== undefined && state.tables.records.lease(claim) === lease) ends.set(id, end);
    else rejected.push(at);
  }
  // The claims come first. A job that ends and waits again must not be claimed in the same revision.
  const batch = new JobBatch(state, queue);
  const maxJobs = Math.min(request.maxJobs, maxClaimsPerWorker(request.key) - claimCount + ends.size);
  // A worker with a single slot loses nothing by running a job alone, so any number of those may do it.
  const hasOneSlot = request.maxJobs === 1 && request.mayRunAlone;
  const { isPaused } = queue;
  const takesSuspect =
    maxJobs > 0 &&
    !isPaused &&
    queue.has('suspect') &&
    !(request.prefersRegular && queue.has('waiting')) &&
    (hasOneSlot || queue.find('alone', self) !== undefined || queue.needsWorkerForSuspects);
  const isBlocked = maxJobs <= 0 || (takesSuspect && !request.mayRunAlone);
  const taker = { id: self, load: claimCount - ends.size, room: maxJobs, isNew: request.number === 1 };
  const share = takesSuspect ? 1 : yield* state.rules.findShare(queue, taker);
  const dir = takesSuspect ? 'suspect' : 'waiting';
  if (!isBlocked && !isPaused) {
    yield* claimJobs(state, queue, batch, { dir, maxJobs: share ?? maxJobs, lease }, ends);
  }
  if (takesSuspect && !hasOneSlot) queue.create('alone', self, NO_VALUE, { lease });
  else queue.remove('alone', self);
  const claimed = batch.ids.join(' ') || undefined;
  queue.put('worker', self, encodeJson({ ...worker, claimed }), { lease });
  for (const end of ends.values()) {
    if (state.meter.stepUs >= YIELD_THRESHOLD_US) yield;
    endAttempt(state, queue, end, worker);
  }
  const { items, states } = batch;
  // A worker that has its share waits to be woken, or its next request would claim the shares of the others.
  const hasMoreToClaim = items.length === share ? queue.needsWorkerForSuspects : queue.hasClaimableJobs;
  const isIdle = items.length < maxJobs && !takesSuspect && !hasMoreToClaim;
  if (isIdle) queue.create('idle', self, NO_VALUE, { lease });
  else queue.remove('idle', self);
  // A worker that takes no job passes its wake-up on.
  if (items.length === 0 && queue.isWoken(self)) queue.wakeCount += 1;
  queue.remove('woken', self);
  // If no other worker is on its way, the jobs that this one has left need wake-ups of their own.
  if (state.rules.wakesForRemainingJobs && !queue.has('woken')) queue.wakeForWaitingJobs();
  yield* queue.wakeWorkers(self);
  const { revision } = state;
  return { type: 'queueTake', revision, token: revision, items, states, rejected, isIdle, isBlocked };
}

/** Adds the first jobs of the directory to `batch`. */
function* claimJobs(
  { meter, rules, clusterTimeMs }: KvState,
  queue: StoredQueue,
  batch: JobBatch,
  { dir, maxJobs, lease }: Pick<Take, 'maxJobs' | 'lease'> & { readonly dir: 'waiting' | 'suspect' },
  ends: ReadonlyMap<string, JobCompletion>,
): Generator<unknown, void> {
  const startedAtMs = rules.recordsJobStarts ? clusterTimeMs : undefined;
  const claimed = new Map<string, JobState>();
  for (const id of queue.ids(dir, Math.min(maxJobs, MAX_JOBS_PER_TAKE))) {
    if (meter.stepUs >= YIELD_THRESHOLD_US) yield;
    if (ends.has(id)) continue;
    const item = queue.find('item', id);
    // A key that fails this test is left over from a change by hand, and is only removed.
    if (item !== undefined && parseStoredJobId(id) !== null && queue.find('running', id) === undefined) {
      const job = queue.job(dir, id);
      const encoded = encodeState({ ...job, startedAtMs });
      if (!batch.add(id, item, encoded)) break;
      queue.put('running', id, encoded, { lease });
      claimed.set(id, job);
    }
    if (item === undefined) queue.finish(id);
    queue.remove(dir, id);
  }
  if (rules.recordsJobStarts) recordStarts(queue, claimed);
}

function endAttempt(state: KvState, queue: StoredQueue, end: JobCompletion, worker: WorkerState): void {
  const id = keyToLatin1(end.job);
  if (end.outcome === 'done' || !queue.hasJob(id)) {
    recordCompletion(queue, id, findSchedule(state, queue, id));
    queue.finish(id);
  } else if (end.outcome === 'givenBack') {
    queue.schedule(id, queue.job('running', id), end.delayMs);
  } else {
    queue.fail(id, end.outcome, parseJobState(queue.decode(end.failure)), worker);
  }
  queue.remove('running', id);
}

/** Returns the jobs among `ids` that the worker claimed at the revision `token` and still holds. */
function* repeatTake(
  state: KvState,
  queue: StoredQueue,
  lease: StoredLease,
  token: number,
  ids: readonly string[],
): Generator<unknown, TakeResponse> {
  const { records } = state.tables;
  const batch = new JobBatch(state, queue);
  for (const id of ids) {
    if (state.meter.stepUs >= YIELD_THRESHOLD_US) yield;
    const claim = queue.find('running', id);
    if (claim === undefined || records.lease(claim) !== lease.id || records.createRevision(claim) !== token) {
      continue;
    }
    const item = queue.find('item', id);
    if (item !== undefined && !batch.add(id, item, encodeState(queue.job('running', id)))) break;
  }
  const { items, states } = batch;
  const { revision } = state;
  const isIdle = queue.find('idle', workerIdOf(lease.id)) !== undefined;
  return { type: 'queueTake', revision, token, items, states, rejected: [], isIdle, isBlocked: false };
}

/** The jobs of one response. */
class JobBatch {
  readonly ids: string[] = [];
  readonly items: KvRecord[] = [];
  readonly states: Bytes[] = [];
  readonly #state: KvState;
  readonly #queue: StoredQueue;
  #bytes = 0;

  constructor(state: KvState, queue: StoredQueue) {
    this.#state = state;
    this.#queue = queue;
  }

  /** Returns false if the response has no room for the job. */
  add(id: string, item: RowNumber, jobState: Bytes): boolean {
    const { tables, valueMode, clusterTimeMs } = this.#state;
    const { length } = this.items;
    this.#bytes += tables.records.valueBytes(item) + jobState.length;
    if (length > 0 && this.#bytes > MAX_BYTES_PER_TAKE) return false;
    const record = tables.records.read(item, latin1ToBytes(this.#queue.key('item', id)), valueMode);
    this.#state.largestTakeBytes = Math.max(this.#state.largestTakeBytes, this.#bytes);
    this.ids.push(id);
    this.items.push(tables.clocks.withRemainingMs(record, clusterTimeMs));
    this.states.push(jobState);
    return true;
  }
}
