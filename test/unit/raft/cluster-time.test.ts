import { expect, test } from 'vitest';

import { RaftLog } from '../../../src/raft/log/log.ts';
import { knownClusterTimeMs } from '../../../src/raft/state/cluster-time.ts';
import { nodeId } from '../../property/raft/ids.ts';

/** Returns a log with entries of these terms, of which the first is the last compacted one. */
function logOf(terms: readonly number[]): RaftLog {
  const positions = terms.map((term, index) => ({ index, term }));
  const [base = { index: 0, term: 0 }] = positions;
  return new RaftLog({
    hardState: { term: 9, votedFor: null },
    base,
    last: positions.at(-1) ?? base,
    terms: positions
      .filter(({ index, term }) => terms[index - 1] !== term)
      .map(({ index, term }) => ({ from: index, term, id: 0 })),
    memberships: [{ index: 0, membership: { voters: [nodeId('a')], outgoing: [], learners: [] } }],
    commitHint: 0,
  });
}

test.each([
  ['ends in that term', [0, 1, 1, 2, 2], true],
  ['has only no-ops after that term', [0, 2, 2, 3, 5], true],
  ['has a write after that term', [0, 2, 3, 3, 5], false],
  ['skips that term', [0, 1, 1, 3], false],
  ['ends before that term', [0, 1, 1], false],
  ['is compacted beyond that term', [3, 4], false],
])('whether a node continues from a reading of term 2, if its log %s', (_, terms, isUsable) => {
  const clusterTime = { term: 2, ms: 5_000 };
  expect(knownClusterTimeMs({ clusterTime, log: logOf(terms) })).toBe(isUsable ? 5_000 : 0);
});
