/** The actions of the `fence` commands. */
import type { Db, FencedPrefixInfo } from '../../client/index.ts';
import { keyBytes } from '../../client/arguments/keys.ts';
import { QuorateError } from '../../server/cli-exports.ts';
import { cellOf, jsonOf } from '../terminal/bytes-text.ts';
import { endAll, ofCaller } from '../terminal/callers-rows.ts';
import type { Output, Shown } from '../terminal/output.ts';

export async function set(db: Db, out: Output, prefix: string, lock: string): Promise<void> {
  await db.fences.set(prefix, { lock });
  const sentence = `writes under ${cellOf(keyBytes(prefix, undefined))} now need the token of the lock`;
  await out.one({ json: { prefix, lock }, raw: prefix, cells: [sentence] });
}

export async function list(db: Db, out: Output, caller: string | undefined): Promise<void> {
  await out.many(['PREFIX', 'TICKETS', 'CALLER'], shown(ofCaller(db.fences.list(), caller)));
}

async function* shown(fences: AsyncIterable<FencedPrefixInfo>): AsyncGenerator<Shown> {
  for await (const { prefix, line, caller } of fences) {
    const [prefixBytes, lineBytes] = [keyBytes(prefix, undefined), keyBytes(line, undefined)];
    yield {
      json: { prefix: jsonOf(prefixBytes), line: jsonOf(lineBytes), caller },
      raw: Buffer.concat([prefixBytes, Buffer.from('\t'), lineBytes]),
      cells: [cellOf(prefixBytes), cellOf(lineBytes), cellOf(Buffer.from(caller))],
    };
  }
}

export async function remove(db: Db, out: Output, prefix: string): Promise<void> {
  if (!(await db.fences.remove(prefix))) {
    throw new QuorateError('NOT_FOUND', `${cellOf(keyBytes(prefix, undefined))} is not fenced`);
  }
  await out.one({ json: { prefix }, raw: prefix, cells: ['writes no longer need a fencing token'] });
}

export async function removeAllOf(db: Db, out: Output, caller: string): Promise<void> {
  const removed = await endAll(ofCaller(db.fences.list(), caller), ({ prefix }) => db.fences.remove(prefix));
  await out.one({ json: { removed }, raw: String(removed), cells: [`removed ${removed} fences`] });
}
