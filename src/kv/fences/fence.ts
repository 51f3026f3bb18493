/** Checks the fencing tokens of writes, and executes the operations and queries on fenced prefixes. */
import { accessesOf, rangeOf } from '../../ops/access.ts';
import type { FenceName, Handlers } from '../../ops/index.ts';
import type { Access } from '../../ops/spec.ts';
import type { FenceTable } from './fence-table.ts';
import { keyText, textRange } from '../tables/key-text.ts';
import type {
  Fence,
  FenceQuery,
  FenceResult,
  OwnedFence,
  Revision,
  StepFailure,
  WriteOperation,
} from '../contract/operation.ts';
import type { StateWith } from '../entry/progress.ts';
import type { RecordTable } from '../records/record-table.ts';
import type { PageLimits } from '../contract/request.ts';

/** The part of the state that fences use. */
type FenceState = StateWith<{ readonly fences: FenceTable; readonly records: RecordTable }>;

/**
 * Returns a `FENCED` failure if the write's fencing token is stale or missing; null if the write may proceed. Every
 * write passes through this check. Only keys that are deleted together with their lease bypass it.
 */
export function barrierTo(state: FenceState, operation: WriteOperation): StepFailure | null {
  const { fence } = operation;
  if (fence === undefined && state.tables.fences.size === 0) return null;
  const line = fence === undefined ? null : keyText(fence.line);
  if (fence !== undefined && !holds(state, fence)) return fenced(state, keyText(fence.line));
  for (const access of accessesOf(operation)) {
    // A range delete may lack the fencing tokens of several locks. Sort the locks, so that every node reports the same
    // one: the insertion order of the fences can differ between nodes.
    const [missing] = [...linesOver(state, access)].filter((needed) => needed !== line).toSorted();
    if (missing === undefined) continue;
    state.tables.fences.keptOut(keyText(access.key), missing, state.clusterTimeMs);
    return fenced(state, missing);
  }
  return null;
}

const NONE: readonly string[] = [];

/** Returns the locks whose fencing tokens the access needs, each as the key prefix of its wait queue. */
function linesOver(state: FenceState, access: Access): Iterable<string> {
  const { fences } = state.tables;
  if (fences.size === 0 || access.does === 'read') return NONE;
  if (access.does === 'delete') return fences.linesIn(textRange(rangeOf(access)));
  const line = fences.lineOver(keyText(access.key));
  return line === null ? NONE : [line];
}

function fenced(state: FenceState, line: string): StepFailure {
  return { code: 'FENCED', current: tokenOf(state, line) };
}

function holds(state: FenceState, { line, token }: Fence): boolean {
  return tokenOf(state, keyText(line)) === token;
}

/**
 * Returns the fencing token of the lock's current holder. Returns null if the lock is free, or if its first ticket comes
 * from a backup: the old cluster may have given the lock to another program after the backup.
 */
function tokenOf(state: FenceState, line: string): Revision | null {
  const { records } = state.tables;
  const [first] = records.keys({ start: line, end: null }, false, 1);
  if (first?.startsWith(line) !== true) return null;
  const token = records.createRevision(records.rowOf(first));
  return token > state.origin.revision ? token : null;
}

export const FENCE_HANDLERS: Handlers<FenceState, FenceName> = {
  fenceSet: (state, operation) => {
    const { fences } = state.tables;
    const { revision, caller } = state;
    const isOwn = fences.callerOf(keyText(operation.prefix)) === caller;
    const failure = isOwn ? null : fences.shares.refusal('TOO_MANY_FENCES', state);
    if (failure !== null) return { type: 'failure', revision, failure };
    fences.set({ ...operation, caller });
    return { type: 'fenceSet', revision };
  },
  fenceRemove: ({ tables, revision }, { prefix }) => ({
    type: 'fenceRemove',
    revision,
    removed: tables.fences.remove(keyText(prefix)),
  }),
};

export function answerFenceQuery(state: FenceState, query: FenceQuery, limits: PageLimits): FenceResult {
  if (query.type === 'fenceVerify') {
    const current = tokenOf(state, keyText(query.line));
    return { type: 'fenceVerify', holds: current === query.token, current };
  }
  const after = query.after === null ? null : keyText(query.after);
  const all = state.tables.fences.list();
  const left = all.filter(({ prefix }) => after === null || keyText(prefix) > after);
  const fences = page(left, limits);
  return { type: 'fenceList', fences, more: fences.length < left.length };
}

/**
 * Returns the leading fences that fit within the page limits. Always includes the first fence, even if it is too large.
 */
function page(fences: readonly OwnedFence[], { pageRecordsMax, pageBytesMax }: PageLimits): OwnedFence[] {
  let bytes = 0;
  const end = fences.findIndex(({ prefix, line }, number) => {
    bytes += prefix.length + line.length;
    return number === pageRecordsMax || (number > 0 && bytes > pageBytesMax);
  });
  return fences.slice(0, end < 0 ? fences.length : end);
}
