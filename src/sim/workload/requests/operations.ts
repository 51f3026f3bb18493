/**
 * Generates the clients' random requests. They cover every kind of operation, on only a few keys so that clients
 * conflict. Each written value is unique within a run, so a read identifies the write that it observed. The writes come
 * from the table of operations (sim/model/operations.ts).
 *
 *   r0 … r3   registers: put, conditional put, get, delete
 *   n0 n1     counters: increment, get
 *   s0 … s5   a set: put, delete, range delete, scan, count
 *   all keys  transactions, reads of earlier revisions, compactions
 */
import type { Operation, Query, Revision } from '../../../kv/contract/operation-and-query-types.ts';
import type { RequestedReadLevel } from '../../../wire/messages/client-protocol.ts';
import { isReadOnly } from '../../../wire/operations/txn-check.ts';
import type { RandomStream } from '../../kernel/random.ts';
import { writeGeneratorsFor } from '../../model/operations.ts';
import { drawRandomTxn } from './random-transaction.ts';
import { drawCounterKey, drawGet, drawScan, getQuery, drawRegisterKey } from './keys.ts';
import type { KnownState } from './client-knowledge.ts';
import { drawCompact, drawHistoricalRead } from './historical-reads.ts';
import { drawReadTxn, drawTxn } from './transactions.ts';
import { pickWeighted, createWriteSource } from './writes.ts';

export type WorkloadRequest =
  | { readonly type: 'write'; readonly operation: Operation }
  | {
      readonly type: 'read';
      readonly query: Query;
      readonly level: RequestedReadLevel;
      readonly minRevision: Revision;
    };

/** Which requests a client sends: all kinds of operations, or only reads. */
export type RequestMix = 'mixed' | 'reads';

/** The percentage of requests that are transactions, reads of earlier revisions or compactions. */
const COMPLEX_PERCENT = 30;

interface WeightedRequest {
  readonly weight: number;
  readonly draw: (draws: RandomStream, known: KnownState, unique: string) => WorkloadRequest;
}

const WRITES = (['registers', 'counters', 'set'] as const).flatMap(writeGeneratorsFor).map(
  ({ weight, draw }): WeightedRequest => ({
    weight,
    draw: (draws, known, unique) => ({
      type: 'write',
      operation: draw(createWriteSource(draws, known, () => unique)),
    }),
  }),
);

/** All requests except transactions, reads of earlier revisions and compactions. */
const SINGLE: readonly WeightedRequest[] = [
  ...WRITES,
  { weight: 18, draw: (draws, known) => drawReadRequest(getQuery(drawRegisterKey(draws)), draws, known) },
  { weight: 8, draw: (draws, known) => drawReadRequest(getQuery(drawCounterKey(draws)), draws, known) },
  { weight: 4, draw: (draws, known) => drawReadRequest(drawGet(draws), draws, known) },
  { weight: 12, draw: (draws, known) => drawReadRequest(drawScan(draws), draws, known) },
];

export function drawOperation(
  draws: RandomStream,
  known: KnownState,
  unique: string,
  mix: RequestMix = 'mixed',
): WorkloadRequest {
  let request = drawAnyRequest(draws, known, unique);
  while (!fitsMix(request, mix)) request = drawAnyRequest(draws, known, unique);
  return request;
}

function fitsMix({ type }: WorkloadRequest, mix: RequestMix): boolean {
  return mix === 'mixed' || type === 'read';
}

function drawAnyRequest(draws: RandomStream, known: KnownState, unique: string): WorkloadRequest {
  if (draws.chance(COMPLEX_PERCENT)) return drawComplexRequest(draws, known, unique);
  return pickWeighted(draws, SINGLE).draw(draws, known, unique);
}

/** Draws a transaction, a read of an earlier revision, or a compaction. */
function drawComplexRequest(draws: RandomStream, known: KnownState, unique: string): WorkloadRequest {
  const kind = draws.below(100);
  if (kind < 25) return { type: 'write', operation: drawTxn(draws, known, unique) };
  if (kind < 60) return drawTxnRequest(draws, known, unique);
  if (kind < 65) return drawReadRequest(drawReadTxn(draws, known), draws, known);
  if (kind < 95) return drawReadRequest(drawHistoricalRead(draws, known), draws, known);
  return { type: 'write', operation: drawCompact(draws, known) };
}

/** Draws a random transaction. If it only reads, it is sent as a read request, as the SDK does. */
function drawTxnRequest(draws: RandomStream, known: KnownState, unique: string): WorkloadRequest {
  const operation = drawRandomTxn(draws, known, unique);
  return isReadOnly(operation) ? drawReadRequest(operation, draws, known) : { type: 'write', operation };
}

function drawReadRequest(query: Query, draws: RandomStream, known: KnownState): WorkloadRequest {
  const level = draws.chance(80) ? 'linearizable' : 'local';
  const minRevision = draws.chance(20) ? known.revision : 0;
  return { type: 'read', query, level, minRevision };
}
