/**
 * Spreads the jobs of a queue over its workers. A worker's load is the number of jobs that it holds, which
 * the state machine knows from its claims.
 *
 * Two rules are needed. A single job wakes the least busy worker. A burst wakes all workers, so each may
 * claim only its share, or the first to respond would fill all of its slots:
 *
 *   waiting jobs   loads before   loads after
 *              1   2, 1, 1, 2     2, 2, 1, 2
 *             12   0, 0, 0, 0     3, 3, 3, 3
 *             12   9, 0, 0, 0     10, 4, 4, 3    a worker that asks gets at least one job
 */
import { sumBy } from '../../base/sum.ts';

/** A worker that has room for a job: it is idle, or has been woken and has not responded yet. */
export interface AvailableWorker {
  readonly id: string;
  readonly load: number;
  /** The revision at which the worker became idle or was woken. */
  readonly sinceRevision: number;
}

/** Sorts the least busy worker first. Equally busy workers take turns: the longest idle one is next. */
export function compareWorkers(a: AvailableWorker, b: AvailableWorker): number {
  return a.load - b.load || a.sinceRevision - b.sinceRevision;
}

/**
 * Returns how many of the waiting jobs a worker with this `load` may claim, from 1 to `maxJobs`. It gets a
 * further job only if enough remain to make all `others` as busy as it is.
 *
 * The first job is unconditional, so a worker that is dead or slow cannot make the others wait for it
 * repeatedly.
 */
export function shareOf(
  { waitingJobs, maxJobs }: { readonly waitingJobs: number; readonly maxJobs: number },
  load: number,
  others: readonly AvailableWorker[],
): number {
  const jobsToReach = (level: number): number => sumBy(others, (other) => Math.max(0, level - other.load));
  let share = 1;
  while (share < maxJobs && share + jobsToReach(load + share) < waitingJobs) share += 1;
  return share;
}

/**
 * Returns the position, below `count`, at which the sample of a revision begins. Every node computes the same
 * one. Revisions often advance in equal steps, so they are hashed (Knuth, TAOCP volume 3, section 6.4).
 */
export function sampleOffset(revision: number, count: number): number {
  return Math.floor(((Math.imul(revision, 0x9e3779b1) >>> 0) / 2 ** 32) * count);
}
