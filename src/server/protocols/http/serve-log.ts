/**
 * `GET /v1/log?after=INDEX`: sends the committed entries after an index as one page (recovery/log-page.ts).
 * The node first confirms with the leader that it has every acknowledged write. So an empty page proves that
 * nothing was written, and a node that is partitioned fails instead of sending stale data.
 */

import { parseQuery } from '../../../admin/params.ts';
import { ROUTES } from '../../../admin/routes.ts';
import type { Principal } from '../../../kv/contract/principal.ts';
import type { Entry } from '../../../raft/contract/entry.ts';
import type { LogIndex } from '../../../raft/contract/types.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { encodedEntriesBytes } from '../../../wire/log/entry-codec.ts';
import type { NodeAdmin } from '../../admin/node-admin.ts';
import type { CommittedEntries } from '../../admin/node-admin-deps.ts';
import { encodeLogPage, isSamePosition, type LogPage, pageEndPosition } from '../../recovery/log-page.ts';
import type { HttpExchange } from './exchange.ts';
import { sendBody } from './responses.ts';

export interface PageSizes {
  /** A page ends with the piece that reaches this size. */
  readonly pageBytes: number;
  /** How much is read from the log, or sent, in one task of the lane `io`. */
  readonly pieceBytes: number;
}

const SIZES: PageSizes = { pageBytes: 4 * 1024 * 1024, pieceBytes: 128 * 1024 };

/**
 * The principal whose reading of the log was last audited, for each connection. A job asks four times a
 * second.
 */
const auditedReaders = new WeakMap<object, Principal>();

export async function serveLog(exchange: HttpExchange): Promise<void> {
  const { response, url, admin, caller } = exchange;
  const request = { ...parseQuery(ROUTES.log.params, url.searchParams), ...SIZES };
  const send = (): Promise<void> => sendPage(exchange, request);
  const { socket } = response.req;
  if (auditedReaders.get(socket) === caller.principal) return await send();
  await admin.runAudited(caller, 'log', `entries after ${request.after}`, send);
  auditedReaders.set(socket, caller.principal);
}

async function sendPage(
  { response, admin, caller, bodies }: HttpExchange,
  request: PageRequest,
): Promise<void> {
  const { principal } = caller;
  const { memory } = bodies;
  if (!memory.hasBudgetFor(principal)) {
    throw new QuorateError(
      'OVERLOADED',
      `buffered responses for ${principal} have reached the per-principal memory limit`,
    );
  }
  const reservation = memory.open(principal, () => response.destroy());
  const beforePiece = async (bytes: number): Promise<void> => {
    memory.setUsage(reservation, 0, bytes + request.pieceBytes);
    memory.enforceLimit();
    await bodies.waitForTurn(principal);
    if (response.destroyed) throw new QuorateError('ABORTED', 'the client disconnected');
  };
  const node: LogSource = {
    catchUp: (timeoutMs) => admin.catchUp(timeoutMs),
    readLog: async (after, maxBytes) => {
      admin.require(caller, { permission: 'snapshot' }, 'log');
      return await admin.requireRuntime().readLog(after, maxBytes);
    },
  };
  const page = await readLogPage(node, request, beforePiece).finally(() => memory.close(reservation));
  admin.backups.jobs.recordArchived(request.after, admin.status().uptimeMs);
  const bytes = encodeLogPage(page);
  const pieces = Array.from({ length: Math.ceil(bytes.length / request.pieceBytes) }, (_, piece) =>
    bytes.subarray(piece * request.pieceBytes, (piece + 1) * request.pieceBytes),
  );
  sendBody(response, 'application/octet-stream', { bytes: bytes.length, pieces }, { bodies, principal });
}

interface LogSource extends Pick<NodeAdmin, 'catchUp'> {
  readLog(after: LogIndex, maxBytes: number): Promise<CommittedEntries>;
}

export interface PageRequest extends PageSizes {
  readonly after: LogIndex;
  readonly timeoutMs: number;
}

/**
 * Reads a page. `beforePiece` gets the bytes that were read so far, and resolves when the next piece may be
 * read.
 */
export async function readLogPage(
  node: LogSource,
  { after: index, timeoutMs, pageBytes, pieceBytes }: PageRequest,
  beforePiece: (bytes: number) => Promise<void>,
): Promise<LogPage> {
  await beforePiece(0);
  const revision = await node.catchUp(timeoutMs);
  const first = await node.readLog(index, pieceBytes);
  const entries: Entry[] = [...first.entries];
  let bytes = encodedEntriesBytes(entries);
  let last = pageEndPosition(first);
  while (last.index < first.lastIndex && bytes < pageBytes) {
    await beforePiece(bytes);
    const piece = await node.readLog(last.index, pieceBytes);
    // The node may have replaced its data meanwhile.
    if (piece.entries.length === 0 || !isSamePosition(piece.after, last)) break;
    for (const entry of piece.entries) entries.push(entry);
    bytes += encodedEntriesBytes(piece.entries);
    last = pageEndPosition(piece);
  }
  const currentRevision = last.index >= first.lastIndex ? revision : null;
  return { after: first.after, entries, currentRevision, receivedAtMs: 0 };
}
