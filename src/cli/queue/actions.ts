/** The actions of `queue …`. */
import { isNotApplied, withOutcome } from '../../admin/failures.ts';
import type { PurgeOptions, Queue } from '../../client/coordination/queue.ts';
import { bytesToJson } from '../../wire/bytes/json-bytes.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { CommandContext } from '../command/context.ts';
import { allPages } from '../command/pages.ts';
import { bytesToPrintableText } from '../terminal/bytes-to-text.ts';
import type { OutputRow } from '../terminal/output.ts';

const SCHEDULES_REMAIN =
  'workers restore the next job of a schedule; to stop the schedule, use quorate queue unschedule';

export async function printQueues({ db, out }: CommandContext, prefix: string): Promise<void> {
  async function* rows(): AsyncGenerator<OutputRow> {
    for await (const queue of allPages((after) => db.listQueues({ prefix, after }))) {
      yield toRow(queue, [queue.name, queue.waiting, queue.delayed, queue.running, queue.dead]);
    }
  }
  await out.printMany(['NAME', 'WAITING', 'DELAYED', 'RUNNING', 'DEAD'], rows());
}

export async function printDeadLetterJobs(
  { db, out, printNotice }: CommandContext,
  name: string,
): Promise<void> {
  async function* rows(): AsyncGenerator<OutputRow> {
    for await (const job of db.queue(name).deadLetters()) {
      const { id, type, schedule, attempts, error, cause, stack, value } = job;
      const failedAt = job.failedAt?.toJSON();
      const json = { id, type, schedule, attempts, failedAt, error, cause, stack, value: bytesToJson(value) };
      yield toRow(json, [id, type, attempts, failedAt, error, cause, value]);
    }
  }
  const count = await out.printMany(['ID', 'TYPE', 'ATTEMPTS', 'FAILED', 'ERROR', 'CAUSE', 'VALUE'], rows());
  if (count === 0 && out.format === 'table') {
    printNotice('no dead-letter jobs found for this queue; check the name with quorate queue list');
  }
}

export async function printSchedules({ db, out, printNotice }: CommandContext, name: string): Promise<void> {
  async function* rows(): AsyncGenerator<OutputRow> {
    for await (const schedule of db.queue(name).schedules()) {
      const { cron, timezone, nextRunAt, status } = schedule;
      const nextRun = nextRunAt?.toJSON()?.replace(/\.\d+/u, '');
      yield toRow(schedule, [schedule.name, cron, timezone, nextRun, status]);
    }
  }
  const count = await out.printMany(['NAME', 'CRON', 'TIME ZONE', 'NEXT RUN', 'STATUS'], rows());
  if (count === 0 && out.format === 'table') {
    printNotice('no schedules found for this queue; check the name with quorate queue list');
  }
}

export async function removeSchedule(
  { db, out }: CommandContext,
  name: string,
  schedule: string,
): Promise<void> {
  if (!(await db.queue(name).unschedule(schedule))) {
    throw new QuorateError('NOT_FOUND', `queue "${name}" has no schedule "${schedule}"`);
  }
  await out.printOne({ json: { removed: 1 }, raw: '1', cells: ['removed 1 schedule'] });
}

export async function updateJobs(
  { db, out, printNotice }: CommandContext,
  verb: 'retry' | 'remove',
  name: string,
  target: { readonly id: string } | 'all',
): Promise<void> {
  const queue = db.queue(name);
  // Read first, so that a failed read cannot hide a successful removal.
  const counts = verb === 'remove' && target === 'all' ? await queue.counts() : null;
  const restoresJob = verb === 'remove' && target !== 'all' && (await hasSchedule(queue, target.id));
  let count = 0;
  try {
    for await (const { id } of target === 'all' ? queue.deadLetters() : [target]) {
      if (await queue[verb](id)) count += 1;
    }
  } catch (error) {
    throw count > 0 && isNotApplied(error) ? withOutcome(error, 'unknown') : error;
  }
  if (count === 0 && target !== 'all') {
    const statuses = verb === 'retry' ? 'dead-letter' : 'waiting, delayed or dead-letter';
    throw new QuorateError('NOT_FOUND', `queue "${name}" has no ${statuses} job ${target.id}`);
  }
  if (counts !== null && counts.waiting + counts.delayed > 0) {
    printNotice('waiting or delayed jobs remain; to delete them, use quorate queue purge');
  }
  await printJobCount(out, verb === 'retry' ? 'retried' : 'removed', count);
  if (restoresJob) printNotice(SCHEDULES_REMAIN);
}

export async function purgeQueue(
  { db, out, printNotice }: CommandContext,
  name: string,
  { status }: PurgeOptions,
): Promise<void> {
  const queue = db.queue(name);
  const restoresJobs = status !== 'dead' && (await hasSchedule(queue));
  await printJobCount(out, 'purged', await queue.purge({ status }));
  if (restoresJobs) printNotice(SCHEDULES_REMAIN);
}

/** Returns whether the queue has a schedule, or with `id`, a schedule whose next job that is. */
async function hasSchedule(queue: Queue, id?: string): Promise<boolean> {
  for await (const { jobId } of queue.schedules()) {
    if (id === undefined || id === jobId) return true;
  }
  return false;
}

async function printJobCount(out: CommandContext['out'], done: string, count: number): Promise<void> {
  await out.printOne({
    json: { [done]: count },
    raw: String(count),
    cells: [`${done} ${count} ${count === 1 ? 'job' : 'jobs'}`],
  });
}

function toRow(json: object, values: readonly (string | number | Uint8Array | undefined)[]): OutputRow {
  const cells = values.map((each) =>
    bytesToPrintableText(each instanceof Uint8Array ? each : Buffer.from(String(each ?? '-'))),
  );
  return { json, raw: cells.join('\t'), cells };
}
