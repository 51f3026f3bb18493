/** Draws random writes with the generators in the table of operations (simulator/model/operations.ts). */

import type { RandomStream } from '../../../../src/base/seeded-random.ts';
import type { Bytes, Condition } from '../../../../src/kv/contract/operation-and-query-types.ts';
import type { RandomWriteInputs } from '../../model/operation-model.ts';
import type { KnownState } from './client-observed-state.ts';
import {
  bytes,
  randomCounterKey,
  randomRange,
  randomRegisterKey,
  randomSetKey,
  randomWorkloadKey,
  SET_KEY_RANGE,
} from './keys.ts';

const KEYS = {
  register: randomRegisterKey,
  counter: randomCounterKey,
  member: randomSetKey,
  text: randomNonCounterKey,
  any: randomWorkloadKey,
};

/** Returns the random parts for the generators. `value` must return a text that is unique within the run. */
export function createWriteSource(
  random: RandomStream,
  known: KnownState,
  value: () => string,
): RandomWriteInputs {
  return {
    random,
    key: (kind) => bytes(KEYS[kind](random)),
    set: SET_KEY_RANGE,
    range: () => randomRange(random),
    value: () => bytes(value()),
    condition: (key) => generateCondition(key, random, known),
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
function randomNonCounterKey(random: RandomStream): string {
  const key = randomWorkloadKey(random);
  return key.startsWith('n') ? randomRegisterKey(random) : key;
}

function generateCondition(key: Bytes, random: RandomStream, { records }: KnownState): Condition {
  const known = records.get(Buffer.from(key).toString());
  if (known === undefined || random.chance(20)) return { type: random.chance(50) ? 'absent' : 'present' };
  if (random.chance(20)) return { type: 'version', version: known.version };
  return { type: 'revision', modRevision: known.modRevision };
}
