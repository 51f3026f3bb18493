/**
 * The rules of feature level 0.3 (directory format 10). A job wakes the worker that holds the fewest jobs, and
 * a take claims no more than would make all workers equally busy. Only `delayMs` delays a job, and no
 * queue is paused.
 */
import { sumBy } from '../../base/sum.ts';
import { parseJobState } from '../../ops/queue-records.ts';
import { MAX_JOBS_PER_TAKE, WORKER_SAMPLE_SIZE } from '../../ops/queues.ts';
import type { AvailableWorker, QueueWorkers, Rules, Taker } from '../contract/rules.ts';

export const LEVEL_0_3_RULES: Rules = {
  limitsExaminedKeys: true,
  parseJobState: (json) => ({ ...parseJobState(json), startedAtMs: undefined }),
  parseRunAtMs: () => undefined,
  chooseWorkers: chooseLeastBusy,
  findShare,
  wakesForRemainingJobs: true,
  pausesQueues: false,
  recordsJobStarts: false,
  followsCollidingGrant: true,
  tracksClockLag: false,
};

function* chooseLeastBusy(
  workers: QueueWorkers,
  count: number,
  requester: string | undefined,
): Generator<unknown, readonly string[]> {
  const sample = yield* sampleLoads(workers, 'idle', count - 1 + WORKER_SAMPLE_SIZE);
  return sample
    .filter(({ id }) => id !== requester)
    .toSorted((a, b) => a.load - b.load || a.sinceRevision - b.sinceRevision)
    .slice(0, count)
    .map(({ id }) => id);
}

function* findShare(
  workers: QueueWorkers,
  { id: self, load, room }: Taker,
): Generator<unknown, number | null> {
  const waitingJobs = room > 1 ? workers.count('waiting') : 0;
  const maxJobs = Math.min(room, waitingJobs, MAX_JOBS_PER_TAKE);
  if (maxJobs <= 1) return null;
  const sample = [
    ...(yield* sampleLoads(workers, 'idle', WORKER_SAMPLE_SIZE)),
    ...(yield* sampleLoads(workers, 'woken', WORKER_SAMPLE_SIZE)),
  ];
  const others = sample.filter(({ id }) => id !== self);
  if (others.length === 0) return null;
  // The workers outside the sample get their part of the jobs too.
  const sampledJobs = (waitingJobs * sample.length) / (workers.count('idle') + workers.count('woken'));
  const jobsToReach = (level: number): number => sumBy(others, (other) => Math.max(0, level - other.load));
  let share = 1;
  while (share < maxJobs && share + jobsToReach(load + share) < sampledJobs) share += 1;
  return share < maxJobs ? share : null;
}

function sampleLoads(
  workers: QueueWorkers,
  dir: 'idle' | 'woken',
  max: number,
): Generator<unknown, (AvailableWorker & { readonly load: number })[]> {
  return workers.sampleWorkers(dir, max, (worker) => ({ ...worker, load: workers.loadOf(worker.id) }));
}
