import { expect, test } from 'vitest';

import type { Entry } from '../../../../src/raft/index.ts';
import { nodeId } from '../../../property/raft/ids.ts';
import { BoundedStaleness } from '../../../simulator/invariants/service/bounded-staleness.ts';

const entry = (index: number): Entry => ({ index, term: 1, kind: 'command', data: new Uint8Array(0) });

/**
 * n1 has applied entry 1 at 1,000 ms, and others have applied entry 2 at 2,000. At 3,000, n1 answers from its
 * own state.
 */
function respond(ageMs: number, behindMs: (fromMs: number, toMs: number) => number): void {
  const invariant = new BoundedStaleness(behindMs);
  invariant.observe({ type: 'applied', node: nodeId('n1'), entry: entry(1), digest: null }, 1_000);
  invariant.observe({ type: 'applied', node: nodeId('n2'), entry: entry(2), digest: null }, 2_000);
  invariant.observe({ type: 'answered', node: nodeId('n1'), applied: 1, ageMs }, 3_000);
}

const sound = (): number => 0;
const slow = (fromMs: number, toMs: number): number => 0.95 * (toMs - fromMs);

test('a read that misses an entry older than the age it reports is a violation, and is valid with a higher age', () => {
  expect(() => respond(900, sound)).toThrow(
    'it reports an age of 900 ms at index 1, but index 2 was applied earlier',
  );
  expect(() => respond(1_001, sound)).not.toThrow();
});

test('if a clock runs 20 times too slowly, a read may be up to 20 times older than it reports, but no more', () => {
  expect(() => respond(51, slow)).not.toThrow();
  expect(() => respond(49, slow)).toThrow('it reports an age of 49 ms');
});
