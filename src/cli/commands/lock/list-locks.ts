/** The actions of `locks` and `unlock`. */
import type { Db, LockKind, LockSummary } from '../../../client/index.ts';
import { errorWithHint } from '../../../wire/errors.ts';
import type { CommandContext } from '../../arguments/context.ts';
import { allPages } from '../../arguments/pages.ts';
import { toPrintableText } from '../../terminal/bytes-to-text.ts';
import type { OutputRow } from '../../terminal/output.ts';

export async function printLocks(
  { db, out }: CommandContext,
  prefix: string,
  kinds: readonly LockKind[],
): Promise<void> {
  await out.printMany(
    ['KIND', 'NAME', 'HOLDER', 'TOKEN', 'REMAINING', 'WAITING'],
    lockRows(db, prefix, kinds),
  );
}

export async function unlock(
  { db, out }: CommandContext,
  name: string,
  token: number,
  kind: LockKind,
): Promise<void> {
  if (!(await db.forceRelease(name, token, { kind }))) {
    const hint = "nothing was changed; run quorate locks to see each holder's kind and token";
    throw errorWithHint('CONFLICT', `token ${token} does not hold ${kind} "${name}"`, hint);
  }
  await out.printOne({
    json: { kind, name, token },
    raw: String(token),
    cells: [`released ${kind} "${name}" held by token ${token}`],
  });
}

async function* lockRows(db: Db, prefix: string, kinds: readonly LockKind[]): AsyncGenerator<OutputRow> {
  for (const kind of kinds) {
    for await (const lock of allPages((after) => db.listLocks({ kind, prefix, after }))) {
      yield toLockRow(lock);
    }
  }
}

function toLockRow(lock: LockSummary): OutputRow {
  const { kind, name, holders, holderCount, waitingCount } = lock;
  const more = holderCount > holders.length ? ` and ${holderCount - holders.length} more` : '';
  const cells = [
    kind,
    name,
    holders.map(({ label }) => label || '-').join(', ') + more,
    holders.map(({ token }) => token).join(', '),
    holders.map(({ remainingMs }) => (remainingMs === undefined ? '-' : `${remainingMs} ms`)).join(', '),
    String(waitingCount),
  ].map(toPrintableText);
  return { json: lock, raw: cells.join('\t'), cells };
}
