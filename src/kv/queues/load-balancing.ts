/**
 * Spreads the jobs of a queue over the workers that have room, in turns. The number of jobs that a worker holds
 * must not count: one that fails at once holds none, and would get nearly all of them.
 *
 * Two rules are needed. A single job wakes the longest idle worker. A burst wakes all workers, so each may claim
 * only its share, or the first to respond would fill all of its slots.
 *
 * The workers of a large queue are sampled, because an index by idle time would add two writes to each job.
 */
import { MAX_JOBS_PER_TAKE, WORKER_SAMPLE_SIZE } from '../../ops/queues.ts';
import type { QueueWorkers, Taker } from '../contract/rules.ts';

export function* chooseLongestIdle(
  workers: QueueWorkers,
  count: number,
  requester: string | undefined,
): Generator<unknown, readonly string[]> {
  const sample = yield* workers.sampleWorkers('idle', count - 1 + WORKER_SAMPLE_SIZE, (worker) => worker);
  return sample
    .filter(({ id }) => id !== requester)
    .toSorted((a, b) => a.sinceRevision - b.sinceRevision)
    .slice(0, count)
    .map(({ id }) => id);
}

/**
 * Divides the waiting jobs equally between the taker and the woken workers. The share of a worker that only
 * returns with an outcome is rounded down, so that it does not claim the jobs for which others were woken. A
 * dead or slow worker thus holds up its own share, until its wake-up times out.
 */
// oxlint-disable-next-line require-yield -- an earlier rule needs steps
export function* findEqualShare(
  workers: QueueWorkers,
  { id, room, isNew }: Taker,
): Generator<unknown, number | null> {
  const isWoken = workers.isWoken(id);
  const others = workers.count('woken') - (isWoken ? 1 : 0);
  if (others === 0) return null;
  // While a suspect needs a worker, none becomes idle, and one without a job would ask again at once.
  const round = isWoken || isNew || workers.needsWorkerForSuspects ? Math.ceil : Math.floor;
  const share = round(workers.count('waiting') / (others + 1));
  return share < Math.min(room, MAX_JOBS_PER_TAKE) ? share : null;
}

/**
 * Returns the position, below `count`, at which the sample of a revision begins. Every node computes the same
 * one. Revisions often advance in equal steps, so they are hashed (Knuth, TAOCP volume 3, section 6.4).
 */
export function sampleOffset(revision: number, count: number): number {
  return Math.floor(((Math.imul(revision, 0x9e3779b1) >>> 0) / 2 ** 32) * count);
}
