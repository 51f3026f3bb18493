/**
 * Fencing tokens in the reference model. A lock is a wait queue of keys under one prefix, which the code
 * calls its `waitQueue`. The lock's fencing token is the create revision of its first key. A key prefix can
 * be fenced by a lock: writes under the prefix then need that lock's token.
 */
import type {
  FenceOperation,
  KeyRange,
  StepFailure,
  WriteOperation,
} from '../../../src/kv/contract/operation-and-query-types.ts';
import type { OperationModels, StepContext } from './operation-model.ts';
import { compareRevision } from './reads.ts';
import type { KeySpan, ModelState } from './state.ts';
import { bytesToText, nextRevision, prefixSpan, spanContainsKey, textToBytes, toKeySpan } from './state.ts';

export const FENCE_MODELS: OperationModels<FenceOperation['type']> = {
  fenceSet: {
    step(state, { prefix, waitQueue }) {
      const fences = new Map(state.fences).set(bytesToText(prefix), bytesToText(waitQueue));
      return { state: { ...state, fences }, response: { type: 'fenceSet', revision: state.revision } };
    },
    workload: [],
  },
  fenceRemove: {
    step(state, { prefix }) {
      const fences = new Map(state.fences);
      const removed = fences.delete(bytesToText(prefix));
      return {
        state: { ...state, fences },
        response: { type: 'fenceRemove', revision: state.revision, removed },
      };
    },
    workload: [],
  },
};

/** Returns the keys that a write may change. */
export function writeTargetOf(write: WriteOperation): KeyRange {
  return write.type === 'delete' ? write.target : { start: write.key, end: null };
}

/**
 * Returns the write as the store executes it. A put with the `sequential` option adds a waiter to a lock's
 * queue: the store appends the revision to the key as 16 digits, and writes that key only if it is absent.
 */
export function withSequentialKey(state: ModelState, write: WriteOperation): WriteOperation {
  if (write.type !== 'put' || write.sequential === undefined) return write;
  const { sequential: _, ...put } = write;
  const key = textToBytes(bytesToText(put.key) + String(nextRevision(state)).padStart(16, '0'));
  return { ...put, key, conditions: [{ type: 'absent' }] };
}

/** Returns FENCED if the write's token is stale, or if the write needs the token of another lock. */
export function checkFence(
  state: ModelState,
  write: WriteOperation,
  context: StepContext,
): StepFailure | null {
  const holderOf = (waitQueue: string) => state.records.values(waitQueue, prefixSpan(waitQueue).end)[0];
  const own =
    write.fence === undefined
      ? null
      : { waitQueue: bytesToText(write.fence.waitQueue), token: write.fence.token };
  if (own !== null) {
    const holder = holderOf(own.waitQueue);
    if (holder === undefined || !compareRevision(holder, 'createRevision', '=', own.token, context)) {
      return { code: 'FENCED', current: holder?.createRevision ?? null };
    }
  }
  if (state.fences.size === 0) return null;
  const missing = waitQueuesGuarding(state.fences, toKeySpan(writeTargetOf(write))).find(
    (waitQueue) => waitQueue !== own?.waitQueue,
  );
  return missing === undefined
    ? null
    : { code: 'FENCED', current: holderOf(missing)?.createRevision ?? null };
}

/**
 * Returns the sorted locks whose token is needed to write some key of the span. The guarding lock can change
 * only where a fenced prefix begins or ends. So it is enough to look up the start of the span and the prefix
 * boundaries inside it.
 */
function waitQueuesGuarding(fences: ModelState['fences'], span: KeySpan): readonly string[] {
  const edges = [span.start];
  const isOneKey = span.end === `${span.start}\0`;
  for (const prefix of isOneKey ? [] : fences.keys()) edges.push(prefix, prefixSpan(prefix).end ?? prefix);
  const waitQueues = edges
    .filter((edge) => spanContainsKey(span, edge))
    .map((edge) => waitQueueForKey(fences, edge));
  return waitQueues.filter((waitQueue) => waitQueue !== undefined).toSorted();
}

/** Returns the lock of the longest fenced prefix of the key. */
function waitQueueForKey(fences: ModelState['fences'], key: string): string | undefined {
  let longest: string | undefined;
  for (const prefix of fences.keys()) {
    if (key.startsWith(prefix) && prefix.length >= (longest?.length ?? 0)) longest = prefix;
  }
  return longest === undefined ? undefined : fences.get(longest);
}
