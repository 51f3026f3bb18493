/** The actions of `queue …` that list queues, jobs and schedules. */
import { formatDuration } from '../../../base/format.ts';
import type { JobInfo, JobStatus } from '../../../client/index.ts';
import { bytesToJson } from '../../../wire/bytes/json-bytes.ts';
import type { CommandContext } from '../../arguments/context.ts';
import { allPages } from '../../arguments/pages.ts';
import { bytesToPrintableText } from '../../terminal/bytes-to-text.ts';
import type { OutputRow } from '../../terminal/output.ts';

/** Running jobs come first, because they are few, and a backlog would hide them. */
const LISTED_STATUSES: readonly JobStatus[] = ['running', 'waiting', 'delayed', 'dead'];

export async function printQueues({ db, out }: CommandContext, prefix: string): Promise<void> {
  async function* rows(): AsyncGenerator<OutputRow> {
    for await (const queue of allPages((after) => db.listQueues({ prefix, after }))) {
      const { name, waiting, delayed, running, dead, isPaused } = queue;
      yield toRow(queue, [name, waiting, delayed, running, dead, isPaused ? 'paused' : 'active']);
    }
  }
  await out.printMany(['NAME', 'WAITING', 'DELAYED', 'RUNNING', 'DEAD', 'STATUS'], rows());
}

export async function printJobs(
  context: CommandContext,
  name: string,
  status: JobStatus | undefined,
): Promise<void> {
  async function* rows(): AsyncGenerator<OutputRow> {
    for (const each of status === undefined ? LISTED_STATUSES : [status]) {
      for await (const job of context.db.queue(name).list({ status: each })) {
        const { id, type, schedule, attempts, holder, runningMs, startsInMs, value } = job;
        const json = { ...jobToJson(job), status: each, holder, runningMs, startsInMs };
        const [runningFor, startsIn] = [runningMs, startsInMs].map((ms) =>
          ms === undefined ? undefined : formatDuration(ms),
        );
        yield toRow(json, [
          id,
          each,
          type,
          schedule?.name,
          attempts,
          holder?.label,
          runningFor,
          startsIn,
          value,
        ]);
      }
    }
  }
  const columns = [
    'ID',
    'STATUS',
    'TYPE',
    'SCHEDULE',
    'ATTEMPTS',
    'HOLDER',
    'RUNNING FOR',
    'STARTS IN',
    'VALUE',
  ];
  await printRows(context, status === undefined ? 'jobs' : `${status} jobs`, columns, rows());
  if (await context.db.queue(name).isPaused()) context.printNotice('this queue is paused');
}

export async function printDeadLetterJobs(context: CommandContext, name: string): Promise<void> {
  async function* rows(): AsyncGenerator<OutputRow> {
    for await (const job of context.db.queue(name).deadLetters()) {
      const { id, type, attempts, failedAt, error, cause, value } = job;
      yield toRow(jobToJson(job), [id, type, attempts, failedAt?.toJSON(), error, cause, value]);
    }
  }
  const columns = ['ID', 'TYPE', 'ATTEMPTS', 'FAILED', 'ERROR', 'CAUSE', 'VALUE'];
  await printRows(context, 'dead-letter jobs', columns, rows());
}

export async function printSchedules(context: CommandContext, name: string): Promise<void> {
  async function* rows(): AsyncGenerator<OutputRow> {
    for await (const schedule of context.db.queue(name).schedules()) {
      const { cron, timezone, nextRunAt, status, lastRun } = schedule;
      const [next, last] = [nextRunAt, lastRun?.dueAt].map((time) => time?.toJSON()?.replace(/\.\d+/u, ''));
      const result =
        lastRun &&
        `${lastRun.status} (job ${lastRun.jobId})${lastRun.error === undefined ? '' : `: ${lastRun.error}`}`;
      yield toRow(schedule, [schedule.name, cron, timezone, next, status, last, result]);
    }
  }
  const columns = ['NAME', 'CRON', 'TIME ZONE', 'NEXT RUN', 'STATUS', 'LAST RUN', 'RESULT'];
  await printRows(context, 'schedules', columns, rows());
}

async function printRows(
  { out, printNotice }: CommandContext,
  what: string,
  columns: readonly string[],
  rows: AsyncIterable<OutputRow>,
): Promise<void> {
  if ((await out.printMany(columns, rows)) === 0 && out.format === 'table') {
    printNotice(`no ${what} found for this queue; check the name with quorate queue list`);
  }
}

function jobToJson({ id, type, schedule, attempts, failedAt, error, cause, stack, value }: JobInfo): object {
  return {
    id,
    type,
    schedule,
    attempts,
    failedAt: failedAt?.toJSON(),
    error,
    cause,
    stack,
    value: bytesToJson(value),
  };
}

function toRow(json: object, values: readonly (string | number | Uint8Array | undefined)[]): OutputRow {
  const cells = values.map((each) =>
    bytesToPrintableText(each instanceof Uint8Array ? each : Buffer.from(String(each ?? '-'))),
  );
  return { json, raw: cells.join('\t'), cells };
}
