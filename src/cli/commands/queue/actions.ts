/** The actions of `queue …` that change a queue. */
import { formatDuration } from '../../../base/format.ts';
import type {
  Db,
  JobBatchOptions,
  JobInfo,
  JobOptions,
  PurgeOptions,
  PushResult,
  Queue,
} from '../../../client/index.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { waitQueuePrefix } from '../../../wire/keys/wait-queue-keys.ts';
import type { CommandContext } from '../../arguments/context.ts';
import type { Output } from '../../terminal/output.ts';

export interface PushFlags extends Pick<JobOptions, 'type' | 'dedupId' | 'maxAttempts'> {
  readonly delay?: number;
}

const SCHEDULES_REMAIN =
  'workers restore the next job of a schedule; to stop the schedule, use quorate queue unschedule';

const NEW_QUEUE = 'this queue had no jobs, schedules or workers; check the name with quorate queue list';

export async function pushJob(
  context: CommandContext,
  name: string,
  value: string | Uint8Array,
  { type, delay, dedupId, maxAttempts }: PushFlags,
): Promise<void> {
  await addJob(context, name, (queue) => queue.push(value, { type, delayMs: delay, dedupId, maxAttempts }));
}

export async function runSchedule(context: CommandContext, name: string, schedule: string): Promise<void> {
  await addJob(context, name, (queue) => queue.runSchedule(schedule));
}

export async function pauseQueue({ db, out, printNotice }: CommandContext, name: string): Promise<void> {
  // Read first, so that a failed read cannot hide a successful pause.
  const existed = await exists(db, name);
  const changed = await db.queue(name).pause();
  const sentence = changed ? `paused queue "${name}"` : `queue "${name}" was already paused`;
  await out.printOne({ json: { changed }, raw: String(changed), cells: [sentence] });
  if (!existed) printNotice(NEW_QUEUE);
}

export async function resumeQueue({ db, out }: CommandContext, name: string): Promise<void> {
  const changed = await db.queue(name).resume();
  const sentence = changed ? `resumed queue "${name}"` : `queue "${name}" was not paused`;
  await out.printOne({ json: { changed }, raw: String(changed), cells: [sentence] });
}

export async function removeSchedule(
  { db, out }: CommandContext,
  name: string,
  schedule: string,
): Promise<void> {
  if (!(await db.queue(name).unschedule(schedule))) {
    throw new QuorateError('NOT_FOUND', `queue "${name}" has no schedule "${schedule}"`);
  }
  await out.printSummary({ json: { removed: 1 }, raw: '1', cells: ['removed 1 schedule'] });
}

export async function retryJob({ db, out }: CommandContext, name: string, id: string): Promise<void> {
  const queue = db.queue(name);
  if (await queue.retry(id)) return await printJobCount(out, 'retried', 1);
  const job = await queue.get(id);
  const reason = job === undefined ? '' : `; that job is ${job.status}`;
  throw new QuorateError('NOT_FOUND', `queue "${name}" has no dead-letter job ${id}${reason}`);
}

export async function removeJob(
  { db, out, printNotice }: CommandContext,
  name: string,
  id: string,
): Promise<void> {
  const queue = db.queue(name);
  // Read first, so that a failed read cannot hide a successful removal.
  const restoresJob = await hasSchedule(queue, id);
  if (!(await queue.remove(id))) {
    const job = await queue.get(id);
    throw job === undefined
      ? new QuorateError('NOT_FOUND', `queue "${name}" has no job ${id}`)
      : runningJobError(job);
  }
  await printJobCount(out, 'removed', 1);
  if (restoresJob) printNotice(SCHEDULES_REMAIN);
}

export async function retryDeadLetters(context: CommandContext, name: string): Promise<void> {
  const queue = context.db.queue(name);
  const { dead } = await queue.counts();
  await changeJobs(context, ['retrying', 'retried'], dead, (options) => queue.retryDeadLetters(options));
}

export async function removeDeadLetters(context: CommandContext, name: string): Promise<void> {
  const queue = context.db.queue(name);
  const { dead, waiting, delayed } = await queue.counts();
  await changeJobs(context, ['removing', 'removed'], dead, (options) => queue.removeDeadLetters(options));
  if (waiting + delayed > 0) {
    context.printNotice('waiting or delayed jobs remain; to delete them, use quorate queue purge');
  }
}

export async function purgeQueue(
  context: CommandContext,
  name: string,
  { status }: PurgeOptions,
): Promise<void> {
  const queue = context.db.queue(name);
  const restoresJobs = status !== 'dead' && (await hasSchedule(queue));
  const counts = await queue.counts();
  const total = status === undefined ? counts.waiting + counts.delayed + counts.dead : counts[status];
  await changeJobs(context, ['purging', 'purged'], total, (options) => queue.purge({ ...options, status }));
  if (restoresJobs) context.printNotice(SCHEDULES_REMAIN);
}

async function changeJobs(
  { out, progress }: CommandContext,
  [label, done]: readonly [string, string],
  total: number,
  change: (options: JobBatchOptions) => Promise<number>,
): Promise<void> {
  using task = progress.start({ label, unit: 'jobs', total });
  // More jobs can reach the status while the call runs.
  const count = await change({ onProgress: (changed) => task.update(changed, Math.max(total, changed)) });
  task.finish();
  await printJobCount(out, done, count);
}

/** Explains why `remove` has rejected a job that exists. */
function runningJobError({ id, holder, runningMs }: JobInfo): QuorateError {
  if (holder === undefined) {
    return new QuorateError('CONFLICT', `job ${id} was running, but its attempt has just ended; try again`);
  }
  const duration = runningMs === undefined ? '' : ` for ${formatDuration(runningMs)}`;
  const message = `job ${id} cannot be removed: the worker "${holder.label}" has been running it${duration}`;
  const hint =
    'pause the queue, kill that worker, remove the job once its lease has expired, and resume the queue';
  return new QuorateError('CONFLICT', message, { details: { hint } });
}

/** Returns whether the queue has a schedule, or with `id`, a schedule whose next job that is. */
async function hasSchedule(queue: Queue, id?: string): Promise<boolean> {
  for await (const { jobId } of queue.schedules()) {
    if (id === undefined || id === jobId) return true;
  }
  return false;
}

/** Queues need no setup, so a misspelled name would go unnoticed. */
async function exists(db: Db, name: string): Promise<boolean> {
  return (await db.count({ prefix: waitQueuePrefix('queue', name) })) > 0;
}

async function addJob(
  { db, out, printNotice }: CommandContext,
  name: string,
  add: (queue: Queue) => Promise<PushResult>,
): Promise<void> {
  const queue = db.queue(name);
  // Read first, so that a failed read cannot hide a successful push.
  const [existed, isPaused] = await Promise.all([exists(db, name), queue.isPaused()]);
  const { id, isDuplicate } = await add(queue);
  const sentence = isDuplicate ? `added no job: job ${id} has the same deduplication ID` : `added job ${id}`;
  await out.printOne({ json: { id, isDuplicate }, raw: id, cells: [sentence] });
  if (!existed) printNotice(NEW_QUEUE);
  if (isPaused) printNotice('this queue is paused, so the job waits for quorate queue resume');
}

async function printJobCount(out: Output, done: string, count: number): Promise<void> {
  await out.printSummary({
    json: { [done]: count },
    raw: String(count),
    cells: [`${done} ${count} ${count === 1 ? 'job' : 'jobs'}`],
  });
}
