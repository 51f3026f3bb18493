/** The actions of `queue …`. */
import { isNotApplied, withOutcome } from '../../admin/failures.ts';
import type { PurgeOptions } from '../../client/coordination/queue.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { CommandContext } from '../command/context.ts';
import { allPages } from '../command/pages.ts';
import { bytesToJson, bytesToPrintableText } from '../terminal/bytes-to-text.ts';
import type { OutputRow } from '../terminal/output.ts';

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
      const { id, type, attempts, error, cause, stack, value } = job;
      const failedAt = job.failedAt?.toJSON();
      const json = { id, type, attempts, failedAt, error, cause, stack, value: bytesToJson(value) };
      yield toRow(json, [id, type, attempts, failedAt, error, cause, value]);
    }
  }
  const count = await out.printMany(['ID', 'TYPE', 'ATTEMPTS', 'FAILED', 'ERROR', 'CAUSE', 'VALUE'], rows());
  if (count === 0 && out.format === 'table') {
    printNotice('no dead-letter jobs found for this queue; check the name with quorate queue list');
  }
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
}

export async function purgeQueue(
  { db, out }: CommandContext,
  name: string,
  { status }: PurgeOptions,
): Promise<void> {
  await printJobCount(out, 'purged', await db.queue(name).purge({ status }));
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
