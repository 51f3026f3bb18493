/** The actions of the `session` commands. */
import type { Db, SessionState } from '../../client/index.ts';
import { QuorateError } from '../../wire/errors.ts';
import { bytesToPrintableText } from '../terminal/bytes-text.ts';
import { removeInBatches, filterByPrincipal } from '../terminal/filter-and-remove.ts';
import type { Output, OutputRow } from '../terminal/output.ts';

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
      cells: [
        raw,
        bytesToPrintableText(Buffer.from(principal)),
        ...times,
        String(responseCount),
        String(responseBytes),
      ],
    };
  }
}

export async function closeSession(db: Db, out: Output, id: bigint): Promise<void> {
  if (!(await db.sessions.close(id))) throw new QuorateError('NOT_FOUND', `session ${id} does not exist`);
  await out.printOne({ json: { session: id.toString() }, raw: id.toString(), cells: ['closed'] });
}

export async function closeSessionsOfPrincipal(db: Db, out: Output, principal: string): Promise<void> {
  const closed = await removeInBatches(filterByPrincipal(db.sessions.list(), principal), ({ id }) =>
    db.sessions.close(id),
  );
  await out.printOne({ json: { closed }, raw: String(closed), cells: [`closed ${closed} sessions`] });
}
