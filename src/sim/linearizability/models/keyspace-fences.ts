/**
 * Models the fencing-token checks on writes. A lock (`line` in the code) is a queue of keys under one prefix. Its
 * current fencing token is the create revision of the first key. If the model does not know that revision yet, it
 * infers the revision from the answer to the write.
 */
import type { Revision } from '../../../kv/contract/operation.ts';
import { behind, linesOver } from '../history/fenced-lines.ts';
import type { Fences } from '../history/fenced-lines.ts';
import { keysInRange } from '../history/text.ts';
import type { KeyspaceInput, KeyspaceOutput } from './keyspace-forms.ts';
import { keyAt, presentIn, replaced } from './keyspace-state.ts';
import type { KeyspaceState } from './keyspace-state.ts';
import { createdAt } from './record.ts';

export type FencedInput = Extract<KeyspaceInput, { readonly fence: unknown }>;
type FenceInput = Extract<KeyspaceInput, { type: 'fenceSet' | 'fenceRemove' }>;

/**
 * Returns null if the write cannot have passed its fencing-token checks in this state. Otherwise returns the new state.
 * An accepted token is the create revision of the lock holder's key, so the new state records that revision.
 */
export function passing(
  keys: readonly string[],
  state: KeyspaceState,
  input: FencedInput,
): KeyspaceState | null {
  if (lineMissing(keys, state.fences, input) !== null) return null;
  const { fence } = input;
  return fence === null ? state : thatHolds(keys, state, fence.line, fence.token);
}

/**
 * Checks a FENCED error, which reports `current` as the valid fencing token. Returns null if the write cannot fail with
 * that error in this state. Otherwise returns the state, updated with the create revisions that the error reveals.
 */
export function barring(
  keys: readonly string[],
  state: KeyspaceState,
  input: FencedInput,
  current: Revision | null,
): KeyspaceState | null {
  const { fence } = input;
  const isStale = fence !== null && fence.token !== current;
  const stale = isStale ? thatHolds(keys, state, fence.line, current) : null;
  if (stale !== null) return stale;
  const held = fence === null ? state : thatHolds(keys, state, fence.line, fence.token);
  const missing = lineMissing(keys, state.fences, input);
  return held === null || missing === null ? null : thatHolds(keys, held, missing, current);
}

/** Returns the first lock whose fencing token the write needs but does not carry; null if there is no such lock. */
function lineMissing(keys: readonly string[], fences: Fences, input: FencedInput): string | null {
  if (fences.size === 0) return null;
  const { start, end } =
    input.type === 'delete' ? input.range : { start: keys[input.key] ?? '', end: `${keys[input.key]}\0` };
  const missing = [...linesOver(fences, start, end)].filter((line) => line !== input.fence?.line);
  return missing.toSorted()[0] ?? null;
}

/**
 * Checks whether `token` can be a lock's current fencing token in `state`, and returns null if not. The lock is the
 * queue of keys with the prefix `line`. Its token is the create revision of its first key, or null if it has no keys.
 * If the model does not know that revision yet, the returned state records `token` as that revision.
 */
function thatHolds(
  keys: readonly string[],
  state: KeyspaceState,
  line: string,
  token: Revision | null,
): KeyspaceState | null {
  const [from, to] = keysInRange(keys, line, behind(line) ?? '');
  const first = presentIn(state, from, to)[0];
  if (first === undefined || token === null) return first === undefined && token === null ? state : null;
  const told = createdAt(keyAt(state, first), token);
  return told === null ? null : replaced(state, first, told);
}

export function answeredFence(
  state: KeyspaceState,
  input: FenceInput,
  output: KeyspaceOutput,
): KeyspaceState | null {
  if (output.type !== input.type) return null;
  if (output.type === 'fenceRemove' && output.removed !== state.fences.has(input.prefix)) return null;
  return withFence(state, input);
}

/**
 * Applies a `fenceSet` or `fenceRemove` whose outcome is unknown. Returns the new state, or null if nothing changes.
 */
export function unheardFence(state: KeyspaceState, input: FenceInput): KeyspaceState | null {
  const isSame =
    input.type === 'fenceSet'
      ? state.fences.get(input.prefix) === input.line
      : !state.fences.has(input.prefix);
  return isSame ? null : withFence(state, input);
}

function withFence(state: KeyspaceState, input: FenceInput): KeyspaceState {
  const fences = new Map(state.fences);
  if (input.type === 'fenceSet') fences.set(input.prefix, input.line);
  else fences.delete(input.prefix);
  return { ...state, fences };
}
