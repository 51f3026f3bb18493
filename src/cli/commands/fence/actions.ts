/** The actions of the `fence` commands. */

import { keyBytes } from '../../../client/arguments/keys.ts';
import type { Db, FencedPrefixInfo } from '../../../client/index.ts';
import { bytesToJson } from '../../../wire/bytes/json-bytes.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { bytesToPrintableText, toPrintableText } from '../../terminal/bytes-to-text.ts';
import { filterByPrincipal, removeInBatches } from '../../terminal/filter-and-remove.ts';
import type { Output, OutputRow } from '../../terminal/output.ts';

export async function setFence(db: Db, out: Output, prefix: string, lock: string): Promise<void> {
  await db.fences.set(prefix, { lock });
  const sentence = `writes under ${bytesToPrintableText(keyBytes(prefix, undefined))} now require a fencing token`;
  await out.printOne({ json: { prefix, lock }, raw: prefix, cells: [sentence] });
}

export async function listFences(db: Db, out: Output, principal: string | undefined): Promise<void> {
  await out.printMany(
    ['PREFIX', 'WAIT QUEUE', 'PRINCIPAL'],
    toFenceRows(filterByPrincipal(db.fences.list(), principal)),
  );
}

async function* toFenceRows(fences: AsyncIterable<FencedPrefixInfo>): AsyncGenerator<OutputRow> {
  for await (const { prefix, waitQueue, principal } of fences) {
    const prefixBytes = keyBytes(prefix, undefined);
    const waitQueueBytes = keyBytes(waitQueue, undefined);
    const names = [prefixBytes, waitQueueBytes].map(bytesToPrintableText);
    yield {
      json: { prefix: bytesToJson(prefixBytes), waitQueue: bytesToJson(waitQueueBytes), principal },
      raw: names.join('\t'),
      cells: [...names, toPrintableText(principal)],
    };
  }
}

export async function removeFence(db: Db, out: Output, prefix: string): Promise<void> {
  if (!(await db.fences.remove(prefix))) {
    throw new QuorateError('NOT_FOUND', `${bytesToPrintableText(keyBytes(prefix, undefined))} is not fenced`);
  }
  await out.printOne({ json: { prefix }, raw: prefix, cells: ['writes no longer require a fencing token'] });
}

export async function removeFencesByPrincipal(db: Db, out: Output, principal: string): Promise<void> {
  using task = out.progress.start({ label: 'removing', unit: 'fences' });
  const removed = await removeInBatches(
    filterByPrincipal(db.fences.list(), principal),
    ({ prefix }) => db.fences.remove(prefix),
    task,
  );
  await out.printOne({ json: { removed }, raw: String(removed), cells: [`removed ${removed} fences`] });
}
