/** The action of `lock-status`. */
import type { Contender, Db } from '../../client/index.ts';
import { cellOf } from '../terminal/bytes-text.ts';
import type { Output, Shown } from '../terminal/output.ts';

const COLUMNS = ['STATE', 'WHO', 'TOKEN', 'LEASE', 'LEFT'];

export async function showLock(db: Db, out: Output, name: string): Promise<void> {
  const { holder, remainingMs, waiting } = await db.lockStatus(name);
  const places = waiting.map((contender) => formsOf('waits', contender));
  await out.many(COLUMNS, holder === undefined ? [] : [formsOf('holds', holder, remainingMs), ...places]);
}

function formsOf(state: 'holds' | 'waits', { who, token, lease }: Contender, remainingMs?: number): Shown {
  const left = remainingMs === undefined ? '' : `${remainingMs} ms`;
  // Show `-` if the client's name (`who`) is empty. Browsers and older clients store no name.
  const cells = [state, cellOf(Buffer.from(who)) || '-', String(token), String(lease), left];
  return { json: { state, who, token, lease: String(lease), remainingMs }, raw: cells.join('\t'), cells };
}
