/** The actions of the `session` commands. */
import type { Db, SessionState } from '../../../client/index.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { toPrintableText } from '../../terminal/bytes-to-text.ts';
import { filterByPrincipal, removeInBatches } from '../../terminal/filter-and-remove.ts';
import type { Output, OutputRow } from '../../terminal/output.ts';

const COLUMNS = ['SESSION', 'PRINCIPAL', 'TTL', 'REMAINING', 'RESPONSES', 'BYTES'];

export async function listSessions(db: Db, out: Output, principal: string | undefined): Promise<void> {
  await out.printMany(COLUMNS, toSessionRows(filterByPrincipal(db.sessions.list(), principal)));
}

async function* toSessionRows(sessions: AsyncIterable<SessionState>): AsyncGenerator<OutputRow> {
  for await (const { id, principal, ttlMs, remainingMs, responseCount, responseBytes } of sessions) {
    const raw = id.toString();
    const json = { session: raw, principal, ttlMs, remainingMs, responseCount, responseBytes };
    const times = [`${ttlMs} ms`, `${remainingMs} ms`];
    yield {
      json,
      raw,
      cells: [raw, toPrintableText(principal), ...times, String(responseCount), String(responseBytes)],
    };
  }
}

/**
 * After a lost response the SDK repeats a close, which then finds no session. So a session also counts as
 * closed if it was listed before and no longer is. The set is empty for a login that may not list sessions.
 */
async function listedIds(db: Db): Promise<ReadonlySet<bigint>> {
  const ids = new Set<bigint>();
  try {
    for await (const { id } of db.sessions.list()) ids.add(id);
  } catch (error) {
    if (!QuorateError.is(error) || error.code !== 'PERMISSION_DENIED') throw error;
  }
  return ids;
}

export async function closeSession(db: Db, out: Output, id: bigint): Promise<void> {
  const wasListed = (await listedIds(db)).has(id);
  const isClosed = (await db.sessions.close(id)) || (wasListed && !(await listedIds(db)).has(id));
  if (!isClosed) throw new QuorateError('NOT_FOUND', `session ${id} does not exist`);
  await out.printOne({ json: { session: id.toString() }, raw: id.toString(), cells: ['closed'] });
}

export async function closeSessionsByPrincipal(db: Db, out: Output, principal: string): Promise<void> {
  const asked: bigint[] = [];
  using task = out.progress.start({ label: 'closing', unit: 'sessions' });
  await removeInBatches(
    filterByPrincipal(db.sessions.list(), principal),
    ({ id }) => {
      asked.push(id);
      return db.sessions.close(id);
    },
    task,
  );
  const left = await listedIds(db);
  const closed = asked.filter((id) => !left.has(id)).length;
  await out.printOne({ json: { closed }, raw: String(closed), cells: [`closed ${closed} sessions`] });
}
