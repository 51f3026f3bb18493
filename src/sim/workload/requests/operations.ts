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
import type { Operation, Query, Revision } from '../../../kv/contract/operation.ts';
import type { WantedLevel } from '../../../wire/messages/client-protocol.ts';
import { isReadOnly } from '../../../wire/operations/txn-check.ts';
import type { RandomStream } from '../../kernel/random.ts';
import { generatorsOn } from '../../model/operations.ts';
import { drawAnyTxn } from './any-transaction.ts';
import { counter, drawGet, drawScan, get, register } from './keys.ts';
import type { Seen } from './memory.ts';
import { drawCompact, drawPast } from './past.ts';
import { drawReadTxn, drawTxn } from './transactions.ts';
import { pickWeighted, sourceOf } from './writes.ts';

export type Asked =
  | { readonly type: 'write'; readonly operation: Operation }
  | {
      readonly type: 'read';
      readonly query: Query;
      readonly level: WantedLevel;
      readonly minRevision: Revision;
    };

/** Which requests a client sends: all kinds of operations, or only reads. */
export type Habit = 'mixed' | 'reads';

/** The percentage of requests that are transactions, reads of earlier revisions or compactions. */
const SEVERAL_PERCENT = 30;

interface Choice {
  readonly weight: number;
  readonly draw: (draws: RandomStream, seen: Seen, unique: string) => Asked;
}

const WRITES = (['registers', 'counters', 'set'] as const).flatMap(generatorsOn).map(
  ({ weight, draw }): Choice => ({
    weight,
    draw: (draws, seen, unique) => ({ type: 'write', operation: draw(sourceOf(draws, seen, () => unique)) }),
  }),
);

/** All requests except transactions, reads of earlier revisions and compactions. */
const SINGLE: readonly Choice[] = [
  ...WRITES,
  { weight: 18, draw: (draws, seen) => read(get(register(draws)), draws, seen) },
  { weight: 8, draw: (draws, seen) => read(get(counter(draws)), draws, seen) },
  { weight: 4, draw: (draws, seen) => read(drawGet(draws), draws, seen) },
  { weight: 12, draw: (draws, seen) => read(drawScan(draws), draws, seen) },
];

export function drawOperation(
  draws: RandomStream,
  seen: Seen,
  unique: string,
  habit: Habit = 'mixed',
): Asked {
  let asked = drawAny(draws, seen, unique);
  while (!suits(asked, habit)) asked = drawAny(draws, seen, unique);
  return asked;
}

function suits({ type }: Asked, habit: Habit): boolean {
  return habit === 'mixed' || type === 'read';
}

function drawAny(draws: RandomStream, seen: Seen, unique: string): Asked {
  if (draws.chance(SEVERAL_PERCENT)) return drawSeveral(draws, seen, unique);
  return pickWeighted(draws, SINGLE).draw(draws, seen, unique);
}

/** Draws a transaction, a read of an earlier revision, or a compaction. */
function drawSeveral(draws: RandomStream, seen: Seen, unique: string): Asked {
  const kind = draws.below(100);
  if (kind < 25) return { type: 'write', operation: drawTxn(draws, seen, unique) };
  if (kind < 60) return anyTxn(draws, seen, unique);
  if (kind < 65) return read(drawReadTxn(draws, seen), draws, seen);
  if (kind < 95) return read(drawPast(draws, seen), draws, seen);
  return { type: 'write', operation: drawCompact(draws, seen) };
}

/** Draws a random transaction. If it only reads, it is sent as a read request, as the SDK does. */
function anyTxn(draws: RandomStream, seen: Seen, unique: string): Asked {
  const operation = drawAnyTxn(draws, seen, unique);
  return isReadOnly(operation) ? read(operation, draws, seen) : { type: 'write', operation };
}

function read(query: Query, draws: RandomStream, seen: Seen): Asked {
  const level = draws.chance(80) ? 'linearizable' : 'local';
  const minRevision = draws.chance(20) ? seen.revision : 0;
  return { type: 'read', query, level, minRevision };
}
