/**
 * Records the last job of each schedule. The nodes do this, because only they see every claim and every
 * completion: also those of older workers, of workers that crash, and in a full store.
 */
import { type JobState, type LastJob, parseLastJob } from '../../ops/queue-records.ts';
import { keyToLatin1 } from '../tables/key-text.ts';
import { encodeJson, NO_EXPIRY, type QueueState, type StoredQueue } from './stored-queue.ts';

/** Records the jobs that one take has claimed, with their states before the claim. Only a first start counts. */
export function recordStarts(queue: StoredQueue, jobs: ReadonlyMap<string, JobState>): void {
  // A revision may change each key only once.
  const lastJobs = new Map<string, LastJob>();
  for (const [job, { schedule, occurrenceMs, error, startedAtMs }] of jobs) {
    // A job that has failed at level 0.3 has no start time.
    if (schedule !== undefined && startedAtMs === undefined && error === undefined) {
      lastJobs.set(toKeyText(schedule), { job, occurrenceMs, isDone: false });
    }
  }
  for (const [name, lastJob] of lastJobs) {
    if (queue.find('schedule', name) !== undefined) {
      queue.put('lastJob', name, encodeJson(lastJob), NO_EXPIRY);
    }
  }
}

/** Returns the NAME in the keys of a running job's schedule; undefined if `recordCompletion` has nothing to do. */
export function findSchedule({ rules }: QueueState, queue: StoredQueue, id: string): string | undefined {
  // Most queues have no schedule, and need not parse the state.
  if (!rules.recordsJobStarts || !queue.has('lastJob')) return undefined;
  const { schedule } = queue.job('running', id);
  return schedule === undefined ? undefined : toKeyText(schedule);
}

/** Marks a job as done if it is the last job of the schedule that `findSchedule` has returned. */
export function recordCompletion(queue: StoredQueue, id: string, name: string | undefined): void {
  if (name === undefined) return;
  const lastJob = parseLastJob(queue.text('lastJob', name));
  if (lastJob.job === id) queue.put('lastJob', name, encodeJson({ ...lastJob, isDone: true }), NO_EXPIRY);
}

function toKeyText(name: string): string {
  return keyToLatin1(Buffer.from(name));
}
