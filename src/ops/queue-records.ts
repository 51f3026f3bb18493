/**
 * The records of a queue. A job has a payload, which never changes, and one key with its `JobState`:
 *
 *   ~queue/mails#item/JOB        the payload
 *   ~queue/mails#delayed/JOB     state: the job may start at the deadline of this record
 *   ~queue/mails#waiting/JOB     state: the job waits for a worker
 *   ~queue/mails#suspect/JOB     state: the same for a job that must run alone. Its status is also `waiting`
 *   ~queue/mails#running/JOB     state: the claim of a worker, attached to its lease
 *   ~queue/mails#dead/JOB        state: the job has no attempts left
 *   ~queue/mails#dedup/TEXT      the JOB of the push with this `dedupId`. If the job outlasts its TTL, it stays without one
 *   ~queue/mails#dedupId/JOB     the TEXT, so that the end of the job can release it
 *   ~queue/mails#worker/LEASE    the `WorkerState`, attached to the lease. Its version counts the worker's requests
 *   ~queue/mails#idle/LEASE      the worker waits for the deletion of this key. It is attached to the lease
 *   ~queue/mails#alone/LEASE     the worker runs a suspect, or finishes its other jobs to do so. It is attached to the lease
 *   ~queue/mails#woken/LEASE     the worker has not yet reacted to that deletion. If this expires, others are woken
 *   ~queue/mails#paused/         no job may be claimed while this key exists
 *   ~queue/mails#schedule/NAME   a schedule. Only the SDK reads its value, and the next two keys
 *   ~queue/mails#template/NAME   the payload of the jobs of that schedule
 *   ~queue/mails#lastRun/NAME    the time of its latest job that has started, with a TTL
 *   ~queue/mails#lastJob/NAME    the `LastJob` of the schedule, which the state machine writes
 *
 *   push ─► delayed ─► waiting ─► running ─► (done)
 *              ▲          ▲        │  └────► dead
 *              └──────────┴────────┘
 *
 * A client with the permission to use a queue can write these keys by hand, so the parsers here accept any
 * text.
 */

export const JOB_STATUSES = ['waiting', 'delayed', 'running', 'dead'] as const;
/**
 * The status of a job.
 *
 * - `waiting`: ready for a worker.
 * - `delayed`: waiting for its start time or its next attempt.
 * - `running`: claimed by a worker.
 * - `dead`: in the dead-letter queue.
 *
 * @useDeclaredType
 */
export type JobStatus = (typeof JOB_STATUSES)[number];
/** The directories that hold the state of a job. */
export const STATE_DIRECTORIES = ['waiting', 'suspect', 'delayed', 'running', 'dead'] as const;
type StateDirectory = (typeof STATE_DIRECTORIES)[number];
type WorkerDirectory = 'worker' | 'idle' | 'alone' | 'woken';
type ScheduleDirectory = 'schedule' | 'template' | 'lastRun' | 'lastJob';
export type QueueDirectory =
  StateDirectory | WorkerDirectory | ScheduleDirectory | 'item' | 'dedup' | 'dedupId' | 'paused';

export function statusOfDirectory(dir: StateDirectory): JobStatus {
  return dir === 'suspect' ? 'waiting' : dir;
}

/** The most that a key adds to the prefix of its queue, except for a `dedupId` or a schedule. */
export const QUEUE_SUFFIX_BYTES = 30;
/** The size limits of stored states. A larger state was written by a put, and is ignored. */
export const MAX_STATE_BYTES = 4_096;
export const MAX_WORKER_STATE_BYTES = 8_192;
/**
 * A job that was delayed or retried keeps the place of its push, so the first one need not have waited
 * longest.
 */
export const OLDEST_JOB_CANDIDATES = 16;
/** About 17 years. */
export const MAX_DELAY_MS: number = 2 ** 39;
/** The longest texts in a state, in characters. */
export const MAX_TEXT_LENGTHS = {
  type: 100,
  schedule: 100,
  who: 500,
  error: 500,
  cause: 500,
  stack: 2_000,
} as const;
export const DEFAULT_RETRY = { maxAttempts: 5, backoffMs: 1_000, maxBackoffMs: 3_600_000 } as const;
export const ABANDONED_ERROR = 'the worker stopped or disconnected before finishing the job';

const MAX_DATE_MS = 8.64e15;
/** 2^47, a time in the year 6429. Bundlers would keep the expression. */
const MAX_RUN_AT_MS = 140_737_488_355_328;
const QUEUE_PREFIX = /^~queue\/[^#]{1,4096}#/u;
const JOB_ID = /^(\d{16})-(\d{5})$/u;
const WORKER_ID = /^\d{20}$/u;
/**
 * Matches an object of at most 16 scalar fields. Nested or wide JSON takes many times longer to parse per
 * byte.
 */
const FLAT_OBJECT = /^\{(?:\s*"\w{1,32}"\s*:\s*(?:"[^"\\]*(?:\\.[^"\\]*)*"|[\w.+-]{1,32})\s*[,}]){1,16}\s*$/u;

export interface RetrySettings {
  readonly maxAttempts?: number | undefined;
  readonly backoffMs?: number | undefined;
  readonly maxBackoffMs?: number | undefined;
}

export interface JobFailure {
  readonly error?: string | undefined;
  readonly cause?: string | undefined;
  readonly stack?: string | undefined;
}

/** Tells a handler which run of a schedule its job is. The state machine only passes these fields on. */
export interface JobOccurrence {
  /** The name of the schedule. */
  readonly schedule?: string | undefined;
  /** The time that matched the schedule's pattern, in milliseconds since 1970. */
  readonly occurrenceMs?: number | undefined;
}

/** It has the producer's settings, and the last failure. */
export interface JobState extends RetrySettings, JobOccurrence, JobFailure {
  readonly type?: string | undefined;
  /** The number of attempts that have failed. */
  readonly attempts: number;
  /** The cluster time from which the job could, or can, start. */
  readonly dueAtMs: number;
  /** The time of the last failure in milliseconds since 1970, by the clock of its worker. */
  readonly failedAtMs?: number | undefined;
  /**
   * Set if the next attempt is the last, and the worker of the previous one died. Either this job killed that
   * process, or another job in it did. If the attempt runs alone, only the job that caused it is
   * dead-lettered.
   */
  readonly runsAlone?: true | undefined;
  /** The cluster time at which a worker last claimed the job. Absent before feature level 0.4. */
  readonly startedAtMs?: number | undefined;
}

/** The job of a schedule whose first attempt started last. */
export interface LastJob extends Pick<JobOccurrence, 'occurrenceMs'> {
  /** The JOB of its keys. */
  readonly job: string | undefined;
  /** Distinguishes a completed job from a removed one, because neither leaves a key. */
  readonly isDone: boolean;
}

/** Its settings apply where a job has none. */
export interface WorkerState extends RetrySettings {
  /**
   * The worker's `label` option. The stored name must not change: the state machine writes this JSON, so an
   * existing log would replay to different bytes than other replicas hold.
   */
  readonly who?: string | undefined;
  /** The worker's time of day, and the cluster time, at its last request. */
  readonly wallMs?: number | undefined;
  readonly clusterMs: number;
  /**
   * The space-separated IDs of the jobs that the last request claimed. A duplicate of that request returns
   * them.
   */
  readonly claimed?: string | undefined;
}

export function isQueuePrefix(text: string): boolean {
  return QUEUE_PREFIX.exec(text)?.[0] === text;
}

/** Splits a key into the prefix of its queue, its directory and the rest. Returns null for any other key. */
export function parseQueueKey(
  text: string,
): { readonly queue: string; readonly dir: string; readonly id: string } | null {
  const queue = QUEUE_PREFIX.exec(text)?.[0];
  if (queue === undefined) return null;
  const slash = text.indexOf('/', queue.length);
  return slash < 0 ? null : { queue, dir: text.slice(queue.length, slash), id: text.slice(slash + 1) };
}

/** Returns the JOB of keys. `ordinal` counts the earlier pushes of the same transaction to the queue. */
export function storedJobId(pushRevision: number, ordinal: number): string {
  return `${String(pushRevision).padStart(16, '0')}-${String(ordinal).padStart(5, '0')}`;
}

export function parseStoredJobId(
  id: string,
): { readonly pushRevision: number; readonly ordinal: number } | null {
  const [, revision, ordinal] = JOB_ID.exec(id) ?? [];
  const pushRevision = Number(revision);
  return Number.isSafeInteger(pushRevision) ? { pushRevision, ordinal: Number(ordinal) } : null;
}

/** Returns the LEASE of keys. */
export function workerIdOf(lease: bigint): string {
  return String(lease).padStart(20, '0');
}

/** Returns the lease that a LEASE of keys names; null for any other text. */
export function parseWorkerId(id: string): bigint | null {
  return WORKER_ID.test(id) ? BigInt(id) : null;
}

/** Every field of the result is present, so a changed copy is serialized in the same order. */
export function parseJobState(json: string): JobState {
  const fields = parseFields(json);
  return {
    type: textOf(fields, 'type'),
    schedule: textOf(fields, 'schedule'),
    occurrenceMs: countOf(fields['occurrenceMs'], MAX_DATE_MS),
    attempts: countOf(fields['attempts']) ?? 0,
    dueAtMs: countOf(fields['dueAtMs']) ?? 0,
    error: textOf(fields, 'error'),
    cause: textOf(fields, 'cause'),
    stack: textOf(fields, 'stack'),
    failedAtMs: countOf(fields['failedAtMs'], MAX_DATE_MS),
    runsAlone: fields['runsAlone'] === true || undefined,
    ...retrySettingsOf(fields),
    startedAtMs: countOf(fields['startedAtMs']),
  };
}

export function parseLastJob(json: string): LastJob {
  const fields = parseFields(json);
  const { job } = fields;
  return {
    job: typeof job === 'string' && JOB_ID.test(job) ? job : undefined,
    occurrenceMs: countOf(fields['occurrenceMs'], MAX_DATE_MS),
    isDone: fields['isDone'] === true,
  };
}

/** Returns the `runAtMs` in the settings of a push, in milliseconds since 1970. It is not stored in the state. */
export function parseRunAtMs(json: string): number | undefined {
  return json.includes('"runAtMs"') ? countOf(parseFields(json)['runAtMs'], MAX_RUN_AT_MS) : undefined;
}

export function parseWorkerState(json: string): WorkerState {
  const fields = parseFields(json);
  return {
    who: textOf(fields, 'who'),
    wallMs: countOf(fields['wallMs']),
    clusterMs: countOf(fields['clusterMs']) ?? 0,
    claimed: typeof fields['claimed'] === 'string' ? fields['claimed'] : undefined,
    ...retrySettingsOf(fields),
  };
}

/** Returns `who` of a worker's state, which is all that the SDK reads. */
export function parseWorkerLabel(json: string): string | undefined {
  return textOf(parseFields(json), 'who');
}

export function maxAttemptsOf(job: RetrySettings, worker: RetrySettings): number {
  return job.maxAttempts ?? worker.maxAttempts ?? DEFAULT_RETRY.maxAttempts;
}

type Fields = Readonly<Record<string, unknown>>;

function parseFields(json: string): Fields {
  try {
    return FLAT_OBJECT.test(json) ? JSON.parse(json) : {};
  } catch {
    return {};
  }
}

function retrySettingsOf(fields: Fields): RetrySettings {
  return {
    maxAttempts: countOf(fields['maxAttempts']),
    backoffMs: countOf(fields['backoffMs'], MAX_DELAY_MS),
    maxBackoffMs: countOf(fields['maxBackoffMs'], MAX_DELAY_MS),
  };
}

function countOf(value: unknown, max = Number.MAX_SAFE_INTEGER): number | undefined {
  const isValid = typeof value === 'number' && Number.isInteger(value) && value >= 0 && value <= max;
  return isValid ? value : undefined;
}

function textOf(fields: Fields, name: keyof typeof MAX_TEXT_LENGTHS): string | undefined {
  const value = fields[name];
  return typeof value === 'string' ? value.slice(0, MAX_TEXT_LENGTHS[name]) : undefined;
}

/**
 * Returns why a client may not give the key a lease or a TTL; null if it may. The expiry of these keys moves
 * jobs or wakes workers, so forging them would bypass `MAX_CLAIMS` or use up `MAX_WAKEUP_WEIGHT` (queues.ts).
 */
export function checkQueueKeyLifetime(
  key: Uint8Array,
  { lease, ttlMs }: { readonly lease?: unknown; readonly ttlMs?: unknown },
): string | null {
  if (key[0] !== '~'.charCodeAt(0) || (lease ?? ttlMs) === undefined) return null;
  const dir = parseQueueKey(Reflect.apply(String.fromCharCode, null, key))?.dir;
  if (dir === 'woken') return 'queue keys under woken/ cannot have a lease or a TTL';
  const isJob = dir === 'running' || dir === 'delayed';
  return isJob && lease !== undefined ? `queue keys under ${dir}/ cannot have a lease` : null;
}
