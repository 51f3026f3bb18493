/** Adds jobs at most once, and tells a schedule's next job from its other jobs. */
import { PUSH_TARGET } from '../../client/arguments/job-options.ts';
import { keyText } from '../../client/arguments/keys.ts';
import type { CallOptions, Db, JobInfo, JobOptions, PushResult } from '../../client/exports.ts';
import { parseScheduleRecord } from '../../client/queues/schedule.ts';
import type { QueueDirectory } from '../../wire/keys/queue-keys.ts';
import { waitQueuePrefix } from '../../wire/keys/wait-queue-keys.ts';

/** A dialog may stay open over a weekend, long after its job has completed. */
const DEDUP_MS = 7 * 24 * 3_600_000;

type Deduplication = Pick<JobOptions, 'dedupId' | 'dedupMs'>;

export function queuePrefixOf(queue: string): string {
  return keyText(waitQueuePrefix('queue', queue));
}

function queueKey(queue: string, dir: QueueDirectory, name: string): string {
  return `${queuePrefixOf(queue)}${dir}/${name}`;
}

/** Returns the options with which all pushes of one dialog add one job. */
export function newDeduplication(): Deduplication {
  // `randomUUID` is missing on a page without TLS.
  return { dedupId: `console-${crypto.getRandomValues(new Uint8Array(16)).toHex()}`, dedupMs: DEDUP_MS };
}

export function describePush({ id, isDuplicate }: PushResult): string {
  return isDuplicate
    ? `An earlier attempt had already added job ${id}. This one changed nothing.`
    : `Job ${id} was added.`;
}

/** Adds the same job as `queue.runSchedule`, which takes no `dedupId`. */
export async function runScheduleOnce(
  db: Db,
  queue: string,
  name: string,
  once: Deduplication,
): Promise<PushResult> {
  const [record, template] = await db.getMany([
    queueKey(queue, 'schedule', name),
    queueKey(queue, 'template', name),
  ]);
  if (record === undefined || template === undefined) throw new Error('the schedule no longer exists');
  const { jobOptions } = parseScheduleRecord(record.text());
  const target = db.queue(queue)[PUSH_TARGET];
  const settings = { schedule: name, occurrenceMs: Math.floor(target.wallMs()) };
  const push = { [PUSH_TARGET]: { ...target, settings } };
  const { results } = await db.txn({ do: [{ ...jobOptions, ...once, push, value: template.valueBytes }] });
  return results[0];
}

/** Returns whether workers replace this job if it is removed. The revision of a schedule is that job's ID. */
export async function isNextJobOfSchedule(
  db: Db,
  queue: string,
  { id, schedule, error }: JobInfo,
  options: CallOptions,
): Promise<boolean> {
  if (schedule === undefined || error !== undefined) return false;
  const record = await db.get(queueKey(queue, 'schedule', schedule.name), options);
  return String(record?.modRevision) === id;
}
