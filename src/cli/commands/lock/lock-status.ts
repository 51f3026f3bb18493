/** The action of `locks --name`. */
import type { Db, LockContender } from '../../../client/index.ts';
import { toPrintableText } from '../../terminal/bytes-to-text.ts';
import type { Output, OutputRow } from '../../terminal/output.ts';

const COLUMNS = ['STATE', 'LABEL', 'TOKEN', 'LEASE', 'REMAINING'];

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
  { label, token, lease }: LockContender,
  remainingMs?: number,
): OutputRow {
  const left = remainingMs === undefined ? '' : `${remainingMs} ms`;
  // Browsers store no label by default.
  const cells = [state, toPrintableText(label) || '-', String(token), String(lease), left];
  return { json: { state, label, token, lease: String(lease), remainingMs }, raw: cells.join('\t'), cells };
}
