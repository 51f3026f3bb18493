/**
 * Models which writes the fences permit. The current token of a line is the create revision of its first key. If the
 * model does not know that revision yet, it learns it from the answer.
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
 * Assumes that the fences let the write pass. Returns the state with what that reveals, or null if it is impossible.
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
 * Assumes that the write was refused with FENCED, naming `current` as the valid token. Returns the state with what that
 * reveals, or null if such a refusal is impossible.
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

/** Returns the first line that fences one of the write's keys and for which the write carries no token, or null. */
function lineMissing(keys: readonly string[], fences: Fences, input: FencedInput): string | null {
  if (fences.size === 0) return null;
  const { start, end } =
    input.type === 'delete' ? input.range : { start: keys[input.key] ?? '', end: `${keys[input.key]}\0` };
  const missing = [...linesOver(fences, start, end)].filter((line) => line !== input.fence?.line);
  return missing.toSorted()[0] ?? null;
}

/**
 * Checks that `token` can be the current fencing token of the lock whose keys have the prefix `line`. That token is the
 * create revision of the first such key; null means that there is no such key. Returns the state with this create
 * revision recorded, or null if the state contradicts it.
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

/** Returns the state after setting or removing a fence without a known answer; null if that changes nothing. */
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
