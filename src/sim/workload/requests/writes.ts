/** Draws random writes with the generators in the table of operations (sim/model/operations.ts). */
import type { Bytes, Condition } from '../../../kv/contract/operation.ts';
import type { RandomStream } from '../../kernel/random.ts';
import type { Source } from '../../model/row.ts';
import { anyKey, anyRange, bytes, counter, member, register, SET } from './keys.ts';
import type { Seen } from './memory.ts';

const KEYS = { register, counter, member, text: textKey, any: anyKey };

/** Returns the random parts for the generators. `value` must return a text that is unique within the run. */
export function sourceOf(random: RandomStream, seen: Seen, value: () => string): Source {
  return {
    random,
    key: (kind) => bytes(KEYS[kind](random)),
    set: SET,
    range: () => anyRange(random),
    value: () => bytes(value()),
    condition: (key) => conditionOn(key, random, seen),
  };
}

/** Picks one of the choices, with a probability that is proportional to its weight. */
export function pickWeighted<Choice extends { readonly weight: number }>(
  random: RandomStream,
  choices: readonly Choice[],
): Choice {
  let rest = random.below(choices.reduce((sum, { weight }) => sum + weight, 0));
  for (const choice of choices) {
    rest -= choice.weight;
    if (rest < 0) return choice;
  }
  throw new RangeError('the weights must be whole numbers with a positive sum');
}

/** Draws a key for a string value. Counter keys are excluded, because their values must remain numeric. */
function textKey(random: RandomStream): string {
  const key = anyKey(random);
  return key.startsWith('n') ? register(random) : key;
}

function conditionOn(key: Bytes, random: RandomStream, { records }: Seen): Condition {
  const known = records.get(Buffer.from(key).toString());
  if (known === undefined || random.chance(20)) return { type: random.chance(50) ? 'absent' : 'present' };
  if (random.chance(20)) return { type: 'version', version: known.version };
  return { type: 'revision', modRevision: known.modRevision };
}
