/**
 * Generates the clients' random requests. They cover every kind of operation, on only a few keys so that
 * clients conflict. Each written value is unique within a run, so a read identifies the write that it
 * observed. The writes come from the table of operations (simulator/model/operations.ts).
 *
 *   r0 … r3   registers: put, conditional put, get, delete
 *   n0 n1     counters: increment, get
 *   s0 … s5   a set: put, delete, range delete, scan, count
 *   all keys  transactions, reads of earlier revisions, compactions
 */

import type { RandomStream } from '../../../../src/base/seeded-random.ts';
import type { Operation, Query, Revision } from '../../../../src/kv/contract/operation-and-query-types.ts';
import type { RequestedReadLevel } from '../../../../src/wire/messages/client-protocol.ts';
import { isReadOnly } from '../../../../src/wire/operations/txn-check.ts';
import { writeGeneratorsFor } from '../../model/operations.ts';
import type { KnownState } from './client-observed-state.ts';
import { generateCompact, generateHistoricalRead } from './historical-reads.ts';
import { generateGet, generateScan, getQuery, randomCounterKey, randomRegisterKey } from './keys.ts';
import { generateRandomTxn } from './random-transaction.ts';
import { generateReadTxn, generateTxn } from './transactions.ts';
import { createWriteSource, pickWeighted } from './writes.ts';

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
  {
    weight: 18,
    draw: (draws, known) => generateReadRequest(getQuery(randomRegisterKey(draws)), draws, known),
  },
  { weight: 8, draw: (draws, known) => generateReadRequest(getQuery(randomCounterKey(draws)), draws, known) },
  { weight: 4, draw: (draws, known) => generateReadRequest(generateGet(draws), draws, known) },
  { weight: 12, draw: (draws, known) => generateReadRequest(generateScan(draws), draws, known) },
];

export function generateOperation(
  draws: RandomStream,
  known: KnownState,
  unique: string,
  mix: RequestMix = 'mixed',
): WorkloadRequest {
  let request = generateAnyRequest(draws, known, unique);
  while (!fitsMix(request, mix)) request = generateAnyRequest(draws, known, unique);
  return request;
}

function fitsMix({ type }: WorkloadRequest, mix: RequestMix): boolean {
  return mix === 'mixed' || type === 'read';
}

function generateAnyRequest(draws: RandomStream, known: KnownState, unique: string): WorkloadRequest {
  if (draws.chance(COMPLEX_PERCENT)) return generateComplexRequest(draws, known, unique);
  return pickWeighted(draws, SINGLE).draw(draws, known, unique);
}

/** Draws a transaction, a read of an earlier revision, or a compaction. */
function generateComplexRequest(draws: RandomStream, known: KnownState, unique: string): WorkloadRequest {
  const kind = draws.below(100);
  if (kind < 25) return { type: 'write', operation: generateTxn(draws, known, unique) };
  if (kind < 60) return generateTxnRequest(draws, known, unique);
  if (kind < 65) return generateReadRequest(generateReadTxn(draws, known), draws, known);
  if (kind < 95) return generateReadRequest(generateHistoricalRead(draws, known), draws, known);
  return { type: 'write', operation: generateCompact(draws, known) };
}

/** Draws a random transaction. If it only reads, it is sent as a read request, as the SDK does. */
function generateTxnRequest(draws: RandomStream, known: KnownState, unique: string): WorkloadRequest {
  const operation = generateRandomTxn(draws, known, unique);
  return isReadOnly(operation) ? generateReadRequest(operation, draws, known) : { type: 'write', operation };
}

function generateReadRequest(query: Query, draws: RandomStream, known: KnownState): WorkloadRequest {
  const level = draws.chance(80) ? 'linearizable' : 'local';
  const minRevision = draws.chance(20) ? known.revision : 0;
  return { type: 'read', query, level, minRevision };
}
