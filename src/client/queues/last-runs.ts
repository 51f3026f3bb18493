/** Reads the last runs of schedules. The nodes record them (kv/queues/last-jobs.ts). */
import { parseJobState, parseLastJob, STATE_DIRECTORIES } from '../../wire/keys/queue-keys.ts';
import { jobIdFromKey } from '../arguments/job-ids.ts';
import type { Call } from '../requests/call.ts';
import type { QueueStore } from './store.ts';

/** The run of a schedule that started last, including one from `runSchedule`. */
export interface LastRun {
  /** The ID of its job. */
  readonly jobId: string;
  /** The time for which the job was due. */
  readonly dueAt: Date;
  /**
   * What has become of the job.
   *
   * - `running`: a worker holds it.
   * - `retrying`: it waits for its next attempt.
   * - `done`: it was completed.
   * - `dead`: it is in the dead-letter queue.
   * - `removed`: it was removed or purged before it was completed.
   */
  readonly status: 'running' | 'retrying' | 'done' | 'dead' | 'removed';
  /** The error message of the last failed attempt, while the job exists. */
  readonly error: string | undefined;
}

/** Returns the last run of each schedule, in the order of `names`. */
export async function readLastRuns(
  queue: QueueStore<unknown>,
  names: readonly string[],
  call: Call,
): Promise<readonly (LastRun | undefined)[]> {
  const store = queue.context.store(call);
  const recordKeys = names.map((name) => queue.key('lastJob', name));
  const ids = (await store.getMany(recordKeys)).map((entry) => parseLastJob(entry?.text() ?? '').job);
  const stateKeys = ids.flatMap((id) => (id ? STATE_DIRECTORIES.map((dir) => queue.key(dir, id)) : []));
  if (stateKeys.length === 0) return [];
  // The records are read again with the states, or a job that completes in between would count as removed.
  const entries = await store.getMany([...recordKeys, ...stateKeys]);
  const states = new Map(entries.slice(names.length).map((entry) => [entry?.key, entry]));
  return ids.map((expectedId, at) => {
    const { job, occurrenceMs = 0, isDone } = parseLastJob(entries[at]?.text() ?? '');
    if (job === undefined) return undefined;
    const run = { jobId: jobIdFromKey(job), dueAt: new Date(occurrenceMs), error: undefined };
    if (isDone) return { ...run, status: 'done' };
    if (job !== expectedId) return { ...run, status: 'running' };
    const dir = STATE_DIRECTORIES.find((each) => states.has(queue.key(each, job)));
    if (dir === undefined) return { ...run, status: 'removed' };
    const { error } = parseJobState(states.get(queue.key(dir, job))?.text() ?? '');
    return { ...run, error, status: dir === 'running' || dir === 'dead' ? dir : 'retrying' };
  });
}
