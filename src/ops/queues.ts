/**
 * The operations of work queues. queue-records.ts describes their keys. Jobs also move when such a key
 * expires by itself: `keyExpire` makes delayed jobs wait for a worker, and the end of a lease fails the
 * attempts of its worker.
 *
 * Each job that begins to wait wakes one idle worker, and a take claims only the worker's share of the
 * waiting jobs. kv/queues/load-balancing.ts has both rules.
 */
import { parseQueueKey, QUEUE_SUFFIX_BYTES } from './queue-records.ts';
import { type Bytes, keyWeight } from './records.ts';
import { defineOp, defineWrite, type KeyAccess } from './spec.ts';

/** The most jobs that one `queueTake` completes, and the most that it claims. */
export const MAX_JOBS_PER_TAKE = 128;
/** The most bytes of payloads and states that one `queueTake` claims. Its first job may be larger. */
export const MAX_BYTES_PER_TAKE = 1_048_576;
/**
 * The most jobs that one worker may hold. All other writes wait while they are requeued after its lease
 * expires.
 */
export const MAX_CLAIMS = 10_000;
/** If a woken worker sends no request within this time, up to `MAX_JOBS_PER_TAKE` others are woken. */
export const WAKE_TIMEOUT_MS = 500;
/**
 * The number of idle workers that a push or take compares. A larger queue is sampled, so that the cost does
 * not grow with its workers (Mitzenmacher, "The Power of Two Choices in Randomized Load Balancing").
 */
export const WORKER_SAMPLE_SIZE = 16;
/**
 * The total `keyWeight` of the `woken/` keys of all queues. Further workers are woken without a timeout. Each
 * expiry can create 128 such keys, even in a full store, so without a limit one request could double the
 * heap.
 */
export const MAX_WAKEUP_WEIGHT = 8_192;

/**
 * Returns the claim limit per worker for the queue with this key prefix. A long queue name lowers the limit.
 */
export function maxClaimsPerWorker(prefix: Bytes): number {
  return Math.floor(MAX_CLAIMS / keyWeight(prefix.length + QUEUE_SUFFIX_BYTES));
}

/**
 * Returns how much a key counts toward the `limit` of a `keyExpire`, including the workers that its expiry
 * wakes.
 */
export function expiryWeight(key: string): number {
  return keyWeight(key.length) * (parseQueueKey(key)?.dir === 'woken' ? MAX_JOBS_PER_TAKE : 1);
}

export const DEDUP_DIRECTORY = Array.from('dedup/', (letter) => letter.charCodeAt(0));

/** Adds a job. A transaction may push several jobs to one queue. */
export const queuePush = defineWrite({
  tag: 25,
  since: 3,
  priority: 'sheddable',
  request: {
    key: 'queue',
    value: 'value',
    /**
     * The first `JobState` as JSON: the job's type and retry settings. From feature level 0.4, its field
     * `runAtMs` replaces `delayMs` if the cluster knows the time of day.
     */
    settings: 'note',
    delayMs: 'delayMs',
    /**
     * If not empty, further pushes with this text only report the first job, while it exists and for at least
     * `dedupMs`.
     */
    dedupId: 'note',
    dedupMs: 'delayMs',
  },
  /** The two numbers identify the job. */
  response: { pushRevision: 'count', ordinal: 'count', isDuplicate: 'bool' },
  touches: ({ key, dedupId }) => [
    { does: 'write', key, isPrefix: true, hasDynamicKeys: true },
    ...(dedupId.length > 0 ? [readDedupKey(key, dedupId)] : []),
  ],
});

/**
 * Completes attempts of the worker with this lease, and claims its next jobs in the order of their ids. If
 * the worker wants more jobs than there are, or than its share of them, it becomes idle.
 *
 * It needs no session, so no node stores or hashes the payloads of its response. `number` counts the worker's
 * requests from 1. A copy of the last request changes nothing, and returns the same jobs. Any other number
 * fails with FENCED, and so does a request whose lease has keys outside the queue: a lease serves one worker,
 * which bounds its claims.
 */
export const queueTake = defineOp({
  tag: 26,
  since: 3,
  priority: 'normal',
  permission: 'keys',
  request: {
    key: 'queue',
    lease: 'int64',
    number: 'count',
    /** The `WorkerState` as JSON. */
    worker: 'note',
    ends: 'jobEnds',
    maxJobs: 'count',
    /** Whether the worker accepts a job that must run alone. It then gets no other. */
    mayRunAlone: 'bool',
    /** Whether the worker wants such a job only if no regular job is waiting. */
    prefersRegular: 'bool',
  },
  response: {
    /** The fencing token of the new claims. */
    token: 'count',
    /** The payload and the `JobState` of each claimed job. */
    items: 'records',
    states: 'values',
    /** The positions of the `ends` whose jobs the worker does not hold. A copy of a request reports none. */
    rejected: 'counts',
    isIdle: 'bool',
    /**
     * Whether the worker got no job because it has no room for one, or because the next job must run alone.
     */
    isBlocked: 'bool',
  },
  uses: movesJobs,
});

/** Requeues a dead-letter job and resets its attempt count. */
export const queueRetry = defineOp({
  tag: 27,
  since: 3,
  priority: 'normal',
  permission: 'keys',
  request: { key: 'queue', job: 'note' },
  response: { wasDead: 'bool' },
  uses: movesJobs,
});

/**
 * Pauses or resumes a queue. While it is paused, a take claims no job and makes its worker idle, so a worker
 * needs no knowledge of pauses. Resuming wakes idle workers for the waiting jobs. A pause has no time limit,
 * because resuming during a long outage would send the jobs to the dead-letter queue.
 */
export const queuePause = defineOp({
  tag: 29,
  since: 4,
  priority: 'normal',
  permission: 'keys',
  request: { key: 'queue', isPaused: 'bool' },
  response: { wasPaused: 'bool' },
  uses: movesJobs,
});

/**
 * Declares a deletion, so that a full store can be drained or paused. kv/queues/drain-reserve.ts bounds what
 * that adds.
 */
function movesJobs({ key }: { readonly key: Bytes }): readonly KeyAccess[] {
  const end = key.map((byte, at) => (at === key.length - 1 ? byte + 1 : byte));
  return [
    { does: 'delete', key, end },
    { does: 'read', key, end },
  ];
}

function readDedupKey(queue: Bytes, dedupId: Bytes): KeyAccess {
  const key = new Uint8Array(queue.length + DEDUP_DIRECTORY.length + dedupId.length);
  key.set(queue);
  key.set(DEDUP_DIRECTORY, queue.length);
  key.set(dedupId, queue.length + DEDUP_DIRECTORY.length);
  return { does: 'read', key };
}
