/**
 * The moves of jobs in the reference model. It shares only the format of the records, and the position of a
 * sample of workers, with the state machine.
 */

import { sampleOffset } from '../../../src/kv/queues/load-balancing.ts';
import {
  ABANDONED_ERROR,
  DEFAULT_RETRY,
  type JobFailure,
  type JobState,
  MAX_STATE_BYTES,
  MAX_WORKER_STATE_BYTES,
  parseJobState,
  parseLastJob,
  parseQueueKey,
  parseStoredJobId,
  parseWorkerState,
  workerIdOf,
} from '../../../src/ops/queue-records.ts';
import { MAX_JOBS_PER_TAKE, WAKE_TIMEOUT_MS, WORKER_SAMPLE_SIZE } from '../../../src/ops/queues.ts';
import type { Bytes, KvRecord } from '../../../src/ops/records.ts';
import { clientDeadlineMs, deadlineAfter, TIME_OF_DAY_MARK } from './clocks.ts';
import {
  bytesToText,
  type ModelState,
  NO_LEASE,
  nextRevision,
  prefixSpan,
  textToBytes,
  withoutRecords,
  withRecord,
} from './state.ts';

/** Collects the changes of one operation to queues, which all get the same revision. */
export class QueueDraft {
  readonly #before: ModelState;
  #state: ModelState;
  /** How many workers each queue has to wake. */
  readonly #wakes = new Map<string, number>();

  constructor(before: ModelState) {
    this.#before = before;
    this.#state = { ...before, txnRevision: nextRevision(before) };
  }

  get(key: string): KvRecord | undefined {
    return this.#state.records.get(key);
  }

  /** Returns what follows `prefix` in each key that begins with it. */
  ids(prefix: string): string[] {
    const records = this.#state.records.values(prefix, prefixSpan(prefix).end);
    return records.map(({ key }) => bytesToText(key).slice(prefix.length));
  }

  text(key: string): string {
    const value = this.get(key)?.value;
    const maxBytes = parseQueueKey(key)?.dir === 'worker' ? MAX_WORKER_STATE_BYTES : MAX_STATE_BYTES;
    return value === undefined || value.length > maxBytes ? '' : utf8Text(value);
  }

  job(key: string): JobState {
    return this.parseJob(this.text(key));
  }

  parseJob(json: string): JobState {
    const job = parseJobState(json);
    return this.#state.rules !== '0.3' ? job : { ...job, startedAtMs: undefined };
  }

  /** Returns the state with which a waiting job is claimed. */
  startedJob(key: string): JobState {
    const { rules, clusterTimeMs } = this.#state;
    return { ...this.job(key), startedAtMs: rules !== '0.3' ? clusterTimeMs : undefined };
  }

  isPaused(queue: string): boolean {
    return this.#state.rules !== '0.3' && this.get(`${queue}paused/`) !== undefined;
  }

  /** Records the last of the claimed jobs of each schedule that has not started before. */
  recordStarts(queue: string, dir: string, ids: readonly string[]): void {
    const keys = ids.map((id) => {
      const { error, startedAtMs } = new QueueDraft(this.#before).job(`${queue}${dir}/${id}`);
      return (error ?? startedAtMs) === undefined ? this.lastJobKey(queue, id) : undefined;
    });
    for (const key of new Set(keys)) {
      if (key === undefined) continue;
      const at = keys.lastIndexOf(key);
      if (this.get(`${queue}schedule/${parseQueueKey(key)?.id}`) === undefined) continue;
      const { occurrenceMs } = this.job(`${queue}running/${ids[at]}`);
      this.put(key, jsonBytes({ job: ids[at], occurrenceMs, isDone: false }));
    }
  }

  /** Returns the key that records the last job of the schedule to which a running job belongs. */
  lastJobKey(queue: string, id: string): string | undefined {
    const { schedule } = this.job(`${queue}running/${id}`);
    if (schedule === undefined || this.#state.rules === '0.3') return undefined;
    return `${queue}lastJob/${bytesToText(Buffer.from(schedule))}`;
  }

  recordCompletion(key: string | undefined, id: string): void {
    if (key === undefined) return;
    const lastJob = parseLastJob(this.text(key));
    if (lastJob.job === id) this.put(key, jsonBytes({ ...lastJob, isDone: true }));
  }

  put(key: string, value: Bytes, lease = NO_LEASE, deadlineMs?: number): void {
    this.#state = withRecord(this.#state, textToBytes(key), value, lease, deadlineMs);
  }

  /** Puts a key that neither exists, nor existed before the operation. */
  create(key: string, value: Bytes, lease = NO_LEASE, deadlineMs?: number): void {
    if (!this.#before.records.has(key) && !this.#state.records.has(key)) {
      this.put(key, value, lease, deadlineMs);
    }
  }

  delete(key: string): void {
    const record = this.get(key);
    if (record !== undefined) this.#state = withoutRecords(this.#state, [record]);
  }

  wake(queue: string, count: number): void {
    this.#wakes.set(queue, (this.#wakes.get(queue) ?? 0) + count);
  }

  schedule(queue: string, id: string, job: JobState, delayMs: number): void {
    if (delayMs === 0) return this.enqueue(queue, id, { ...job, dueAtMs: this.#state.clusterTimeMs });
    const key = `${queue}delayed/${id}`;
    this.#delay(key, job, deadlineAfter(this.#state, key, delayMs + 1));
  }

  /** Schedules a job for a time of day. If that has come, the job still waits for earlier ones that are due. */
  scheduleAt(queue: string, id: string, job: JobState, runAtMs: number): void {
    const { clocks, clusterTimeMs, records } = this.#state;
    const key = `${queue}delayed/${id}`;
    const own = TIME_OF_DAY_MARK + runAtMs;
    const mustWait =
      clientDeadlineMs(clocks, key, own) > clusterTimeMs ||
      records.values().some(({ deadlineMs = 0 }) => TIME_OF_DAY_MARK <= deadlineMs && deadlineMs <= own);
    if (mustWait) this.#delay(key, job, own);
    else this.schedule(queue, id, job, 0);
  }

  #delay(key: string, job: JobState, deadlineMs: number): void {
    const dueAtMs = clientDeadlineMs(this.#state.clocks, key, deadlineMs);
    this.create(key, jsonBytes({ ...job, dueAtMs }), NO_LEASE, deadlineMs);
  }

  /** Enqueues a delayed job. If its deadline is not in cluster time, the job gets the time at which it was due. */
  endDelay(queue: string, id: string): void {
    const key = `${queue}delayed/${id}`;
    const deadlineMs = this.get(key)?.deadlineMs ?? 0;
    const dueAtMs = clientDeadlineMs(this.#state.clocks, key, deadlineMs);
    this.enqueue(queue, id, dueAtMs === deadlineMs ? this.job(key) : { ...this.job(key), dueAtMs });
  }

  enqueue(queue: string, id: string, job: JobState): void {
    this.create(`${queue}${job.runsAlone ? 'suspect' : 'waiting'}/${id}`, jsonBytes(job));
    this.wake(queue, 1);
  }

  hasJob(queue: string, id: string): boolean {
    return parseStoredJobId(id) !== null && this.get(`${queue}item/${id}`) !== undefined;
  }

  /** Deletes all that a job has besides its state. A reservation with a deadline expires by itself. */
  deleteJob(queue: string, id: string): void {
    this.delete(`${queue}item/${id}`);
    const link = this.get(`${queue}dedupId/${id}`);
    if (link === undefined) return;
    const dedup = `${queue}dedup/${bytesToText(link.value)}`;
    if (this.text(dedup) === id && this.get(dedup)?.deadlineMs === undefined) this.delete(dedup);
    this.delete(`${queue}dedupId/${id}`);
  }

  /** Whether a suspect waits, and one more worker may turn to it. */
  offersSuspect(queue: string): boolean {
    const alone = this.ids(`${queue}alone/`).length;
    const hasRoom = alone === 0 || 2 * (alone + 1) <= this.ids(`${queue}worker/`).length;
    return hasRoom && !this.isPaused(queue) && this.ids(`${queue}suspect/`).length > 0;
  }

  offersJob(queue: string): boolean {
    return this.offersSuspect(queue) || (!this.isPaused(queue) && this.ids(`${queue}waiting/`).length > 0);
  }

  fail(queue: string, id: string, how: 'failed' | 'dead' | 'abandoned', failure: JobFailure): void {
    const claim = `${queue}running/${id}`;
    const lease = this.get(claim)?.lease ?? NO_LEASE;
    const worker = parseWorkerState(this.text(`${queue}worker/${workerIdOf(lease)}`));
    const old = this.job(claim);
    const {
      maxAttempts = worker.maxAttempts ?? DEFAULT_RETRY.maxAttempts,
      backoffMs = worker.backoffMs ?? DEFAULT_RETRY.backoffMs,
      maxBackoffMs = worker.maxBackoffMs ?? Math.max(backoffMs, DEFAULT_RETRY.maxBackoffMs),
    } = old;
    const passedMs = this.#state.clusterTimeMs - worker.clusterMs;
    const job: JobState = {
      ...old,
      attempts: old.attempts + 1,
      error: failure.error,
      cause: failure.cause,
      stack: failure.stack,
      failedAtMs: worker.wallMs === undefined ? undefined : worker.wallMs + passedMs,
      runsAlone: how === 'abandoned' && old.attempts + 2 === maxAttempts ? true : undefined,
    };
    if (how === 'dead' || job.attempts >= maxAttempts) this.create(`${queue}dead/${id}`, jsonBytes(job));
    else this.schedule(queue, id, job, Math.min(maxBackoffMs, backoffMs * 2 ** Math.min(old.attempts, 64)));
  }

  /** Returns the number of jobs that the worker with this ID holds. */
  load(queue: string, worker: string): number {
    const leases = this.ids(`${queue}running/`).map((id) => this.get(`${queue}running/${id}`)?.lease);
    return leases.filter((lease) => lease && workerIdOf(lease) === worker).length;
  }

  /** Returns up to `max` IDs of a directory of workers. */
  sample(prefix: string, max: number): string[] {
    const ids = this.ids(prefix);
    const offset = ids.length > max ? sampleOffset(nextRevision(this.#before), ids.length) : 0;
    return [...ids.slice(offset), ...ids.slice(0, offset)].slice(0, max);
  }

  /** Wakes at least `count` workers. */
  wakeAtLeast(queue: string, count: number): void {
    this.#wakes.set(queue, Math.max(this.#wakes.get(queue) ?? 0, count));
  }

  /**
   * Wakes the longest idle workers other than `requester`, and returns the new state. The rules of 0.3 prefer
   * those with the fewest jobs.
   */
  finish(requester?: string): ModelState {
    for (const [queue, wakes] of this.#wakes) {
      if (!this.offersJob(queue)) continue;
      const count = Math.max(wakes, Number(this.offersSuspect(queue)));
      const idleSince = (id: string): number => this.get(`${queue}idle/${id}`)?.createRevision ?? 0;
      const loadOf = (id: string): number => (this.#state.rules === '0.3' ? this.load(queue, id) : 0);
      const chosen = this.sample(`${queue}idle/`, count - 1 + WORKER_SAMPLE_SIZE)
        .filter((id) => id !== requester)
        .toSorted((a, b) => loadOf(a) - loadOf(b) || idleSince(a) - idleSince(b))
        .slice(0, count);
      for (const id of chosen) {
        this.delete(`${queue}idle/${id}`);
        const deadlineMs = this.#state.clusterTimeMs + WAKE_TIMEOUT_MS;
        this.create(`${queue}woken/${id}`, textToBytes(''), NO_LEASE, deadlineMs);
      }
    }
    return { ...this.#state, txnRevision: this.#before.txnRevision };
  }
}

/**
 * Deletes records whose lease or time has ended, in the order of their keys, and moves the jobs among them.
 */
export function withoutExpiredRecords(state: ModelState, ended: readonly KvRecord[]): ModelState {
  const draft = new QueueDraft(state);
  const keys = ended.map(({ key }) => bytesToText(key));
  const handled = new Set<string>();
  const finished: [queue: string, id: string, lastJobKey: string | undefined][] = [];
  for (const { queue, dir, id } of keys.flatMap((key) => parseQueueKey(key) ?? [])) {
    draft.wake(queue, dir === 'woken' ? MAX_JOBS_PER_TAKE : 0);
    const key = `${queue}${dir}/${id}`;
    if (dir === 'dedup' && draft.get(key)?.deadlineMs !== undefined) {
      handled.add(key);
      const job = draft.text(key);
      if (draft.hasJob(queue, job) && draft.get(`${queue}dedupId/${job}`)) draft.put(key, textToBytes(job));
      else draft.delete(key);
    }
    if (dir !== 'running' && dir !== 'delayed') continue;
    const lastJobKey = dir === 'running' ? draft.lastJobKey(queue, id) : undefined;
    if (!draft.hasJob(queue, id)) finished.push([queue, id, lastJobKey]);
    else if (dir === 'running') draft.fail(queue, id, 'abandoned', { error: ABANDONED_ERROR });
    else draft.endDelay(queue, id);
  }
  for (const key of keys.toSorted()) if (!handled.has(key)) draft.delete(key);
  for (const [queue, id, lastJobKey] of finished) {
    draft.recordCompletion(lastJobKey, id);
    draft.deleteJob(queue, id);
  }
  return draft.finish();
}

export function utf8Text(bytes: Bytes): string {
  return Buffer.from(bytes).toString();
}

export function jsonBytes(value: object): Bytes {
  const fits = Buffer.byteLength(JSON.stringify(value)) <= MAX_STATE_BYTES;
  const stored = fits ? value : { ...value, cause: undefined, stack: undefined };
  return new Uint8Array(Buffer.from(JSON.stringify(stored)));
}
