/**
 * Runs each attack of test/faults/attacks/kinds/ at its small size. The nodes have a small heap, so that
 * each takes only seconds.
 * @module-tag long
 */
import { expect, test } from 'vitest';

import { testOverTrials } from '../support/trials/trials.ts';
import {
  attackNamed,
  attackNames,
  missesOf,
  runAnonymously,
  runAttack,
  violationsOf,
} from './attacks/attack.ts';

/** Not a guarantee, only a timeout. On a busy machine it takes a minute to fill the memory of three nodes. */
const TIMEOUT_MS = 240_000;

for (const name of await attackNames()) {
  const attack = await attackNamed(name);
  if (attack.small === undefined) continue;
  const options = { tags: ['linux'], timeout: TIMEOUT_MS };
  testOverTrials(`neither a node nor an honest client fails by ${attack.title}`, options, async (bound) => {
    const outcome = await runAttack(name, 'small');
    expect(violationsOf(outcome)).toEqual([]);
    for (const miss of missesOf(outcome, attack)) bound(() => expect.fail(miss));
  });
}

test('no attack crashes a node with TLS when it is made without credentials', {
  tags: ['linux'],
  timeout: TIMEOUT_MS,
}, async () => {
  const outcome = await runAnonymously(await attackNames(), 'small');
  expect(violationsOf(outcome)).toEqual([]);
  expect(outcome.unauthenticated, 'the attacks reached the nodes').toBeGreaterThan(0);
});
