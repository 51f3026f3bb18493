/** The action of `locks --name`. */
import type { LockContender, Db } from '../../client/index.ts';
import { toPrintableText } from '../terminal/bytes-to-text.ts';
import type { Output, OutputRow } from '../terminal/output.ts';

const COLUMNS = ['STATE', 'WHO', 'TOKEN', 'LEASE', 'REMAINING'];

export async function printLockStatus(db: Db, out: Output, name: string): Promise<void> {
  const { holder, remainingMs, waiting } = await db.lockStatus(name);
  const waiters = waiting.map((contender) => toContenderRow('waiting', contender));
  await out.printMany(
    COLUMNS,
    holder === undefined ? [] : [toContenderRow('holding', holder, remainingMs), ...waiters],
  );
}

function toContenderRow(
  state: 'holding' | 'waiting',
  { who, token, lease }: LockContender,
  remainingMs?: number,
): OutputRow {
  const left = remainingMs === undefined ? '' : `${remainingMs} ms`;
  // Show `-` if the client's name (`who`) is empty. Browsers and older clients store no name.
  const cells = [state, toPrintableText(who) || '-', String(token), String(lease), left];
  return { json: { state, who, token, lease: String(lease), remainingMs }, raw: cells.join('\t'), cells };
}
