import { expect, test } from 'vitest';
import { nodeId } from '../../../property/raft/ids.ts';
import type { Entry } from '../../../../src/raft/index.ts';
import { BoundedAge } from '../../../../src/sim/laws/service/bounded-age.ts';

const entry = (index: number): Entry => ({ index, term: 1, kind: 'command', data: new Uint8Array(0) });

/**
 * n1 has applied entry 1 at 1,000 ms, and others have applied entry 2 at 2,000. At 3,000, n1 answers from its own
 * state.
 */
function answers(ageMs: number, behindMs: (fromMs: number, toMs: number) => number): void {
  const law = new BoundedAge(behindMs);
  law.observe({ type: 'applied', node: nodeId('n1'), entry: entry(1), digest: null }, 1_000);
  law.observe({ type: 'applied', node: nodeId('n2'), entry: entry(2), digest: null }, 2_000);
  law.observe({ type: 'answered', node: nodeId('n1'), applied: 1, ageMs }, 3_000);
}

const sound = (): number => 0;
const slow = (fromMs: number, toMs: number): number => 0.95 * (toMs - fromMs);

test('a read that misses an entry older than the age it reports is a violation, and is valid with a higher age', () => {
  expect(() => answers(900, sound)).toThrow(
    'it says 900 ms and has applied 1, but 2 was applied before that',
  );
  expect(() => answers(1_001, sound)).not.toThrow();
});

test('if a clock runs 20 times too slowly, a read may be up to 20 times older than it reports, but no more', () => {
  expect(() => answers(51, slow)).not.toThrow();
  expect(() => answers(49, slow)).toThrow('it says 49 ms');
});
