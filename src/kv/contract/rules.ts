/** The parts of the state machine that have changed since its oldest readable format. */
import type { JobState } from '../../ops/queue-records.ts';

/**
 * Each entry names the rules under which it was appended, so that it always replays to the same state. A name
 * is a feature level, or one of the directory formats before the first level.
 */
export type RulesName = 'format 8' | 'format 9' | '0.3' | '0.4' | '0.5';

export interface Rules {
  /** Whether a transaction's read limits also apply within a compared range, and include `maxTxnReadKeys`. */
  readonly limitsExaminedKeys: boolean;
  readonly parseJobState: (json: string) => JobState;
  /** Returns the time of day at which the settings of a push make its job due; undefined if its delay does. */
  readonly parseRunAtMs: (json: string) => number | undefined;
  /** Returns up to `count` idle workers to wake. `requester` is the worker whose take this is, if any. */
  readonly chooseWorkers: (
    workers: QueueWorkers,
    count: number,
    requester: string | undefined,
  ) => Generator<unknown, readonly string[]>;
  /** Returns how many waiting jobs a take may claim; null if it need not leave any to other workers. */
  readonly findShare: (workers: QueueWorkers, taker: Taker) => Generator<unknown, number | null>;
  /** Whether a take wakes workers for the jobs that it leaves. */
  readonly wakesForRemainingJobs: boolean;
  /** Whether the key `paused/` keeps workers from claiming jobs. */
  readonly pausesQueues: boolean;
  /** Whether a claim stores its time, and a schedule's job is recorded in `lastJob/`. */
  readonly recordsJobStarts: boolean;
  /** Whether a write is executed behind a predecessor that has failed with LEASE_EXISTS. */
  readonly followsCollidingGrant: boolean;
  /** Whether the state remembers how far the clocks are behind the latest time of day that it has seen. */
  readonly tracksClockLag: boolean;
}

/** The worker that sends a take. */
export interface Taker {
  readonly id: string;
  /** The number of jobs that it holds after this request's outcomes, and the most that it can add. */
  readonly load: number;
  readonly room: number;
  /** Whether this is its first request. */
  readonly isNew: boolean;
}

/** A worker that has room for a job: it is idle, or has been woken and has not responded yet. */
export interface AvailableWorker {
  readonly id: string;
  /** The revision at which the worker became idle or was woken. */
  readonly sinceRevision: number;
}

/** What the choice of workers may know of a queue (queues/stored-queue.ts). */
export interface QueueWorkers {
  readonly needsWorkerForSuspects: boolean;
  count(dir: 'waiting' | 'idle' | 'woken'): number;
  isWoken(worker: string): boolean;
  /** Returns the number of jobs that a worker holds. */
  loadOf(worker: string): number;
  /** Returns up to `max` ids in ascending order, after skipping the first `offset`. */
  ids(dir: 'idle', max: number, offset: number): string[];
  /** Returns `describe` of each worker of a directory, or of a sample of `max` of them. */
  sampleWorkers<T>(
    dir: 'idle' | 'woken',
    max: number,
    describe: (worker: AvailableWorker) => T,
  ): Generator<unknown, T[]>;
}
