/**
 * Fencing tokens in the reference model. A lock is a wait queue of keys under one prefix, which the code calls its
 * `line`. The lock's fencing token is the create revision of its first key. A key prefix can be fenced by a lock:
 * writes under the prefix then need that lock's token.
 */
import type { FenceOperation, KeyRange, StepFailure, WriteOperation } from '../../kv/contract/operation.ts';
import { compareRevision } from './reads.ts';
import type { Context, Rows } from './row.ts';
import { bytesText, contains, nextRevision, prefixSpan, spanOf, textBytes } from './state.ts';
import type { Span, State } from './state.ts';

export const FENCE_ROWS: Rows<FenceOperation['type']> = {
  fenceSet: {
    step(state, { prefix, line }) {
      const fences = new Map(state.fences).set(bytesText(prefix), bytesText(line));
      return { state: { ...state, fences }, reply: { type: 'fenceSet', revision: state.revision } };
    },
    workload: [],
  },
  fenceRemove: {
    step(state, { prefix }) {
      const fences = new Map(state.fences);
      const removed = fences.delete(bytesText(prefix));
      return {
        state: { ...state, fences },
        reply: { type: 'fenceRemove', revision: state.revision, removed },
      };
    },
    workload: [],
  },
};

/** Returns the keys that a write may change. */
export function targetOf(write: WriteOperation): KeyRange {
  return write.type === 'delete' ? write.target : { start: write.key, end: null };
}

/**
 * Returns the write as the store executes it. A put with the `ticket` option adds a waiter to a lock's queue: the store
 * appends the revision to the key as 16 digits, and writes that key only if it is absent.
 */
export function withSequentialKey(state: State, write: WriteOperation): WriteOperation {
  if (write.type !== 'put' || write.ticket === undefined) return write;
  const { ticket: _, ...put } = write;
  const key = textBytes(bytesText(put.key) + String(nextRevision(state)).padStart(16, '0'));
  return { ...put, key, conditions: [{ type: 'absent' }] };
}

/** Returns FENCED if the write's token is stale, or if the write needs the token of another lock. */
export function checkFence(state: State, write: WriteOperation, context: Context): StepFailure | null {
  const holderOf = (line: string) => state.records.values(line, prefixSpan(line).end)[0];
  const own =
    write.fence === undefined ? null : { line: bytesText(write.fence.line), token: write.fence.token };
  if (own !== null) {
    const holder = holderOf(own.line);
    if (holder === undefined || !compareRevision(holder, 'createRevision', '=', own.token, context)) {
      return { code: 'FENCED', current: holder?.createRevision ?? null };
    }
  }
  if (state.fences.size === 0) return null;
  const missing = linesOver(state.fences, spanOf(targetOf(write))).find((line) => line !== own?.line);
  return missing === undefined
    ? null
    : { code: 'FENCED', current: holderOf(missing)?.createRevision ?? null };
}

/**
 * Returns the sorted locks whose token is needed to write some key of the span. The guarding lock can change only where
 * a fenced prefix begins or ends. So it is enough to look up the start of the span and the prefix boundaries inside it.
 */
function linesOver(fences: State['fences'], span: Span): readonly string[] {
  const edges = [span.start];
  const isOneKey = span.end === `${span.start}\0`;
  for (const prefix of isOneKey ? [] : fences.keys()) edges.push(prefix, prefixSpan(prefix).end ?? prefix);
  const lines = edges.filter((edge) => contains(span, edge)).map((edge) => lineOver(fences, edge));
  return lines.filter((line) => line !== undefined).toSorted();
}

/** Returns the lock of the longest fenced prefix of the key. */
function lineOver(fences: State['fences'], key: string): string | undefined {
  let longest: string | undefined;
  for (const prefix of fences.keys()) {
    if (key.startsWith(prefix) && prefix.length >= (longest?.length ?? 0)) longest = prefix;
  }
  return longest === undefined ? undefined : fences.get(longest);
}
