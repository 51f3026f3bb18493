import { expect, test } from 'vitest';

import type { MemberId, Membership } from '../../../../src/raft/index.ts';
import { nodeId } from '../../../property/raft/ids.ts';
import { createClusterModel } from '../../../simulator/invariants/all-invariants.ts';
import type { Observation } from '../../../simulator/invariants/model/invariant.ts';
import { CaughtUpVoters } from '../../../simulator/invariants/raft/caught-up-voters.ts';
import { History, VOTERS } from './history.ts';

const N4: MemberId = nodeId('n4');
const LEARNING: Membership = { voters: VOTERS, outgoing: [], learners: [N4] };
const VOTING: Membership = { voters: [...VOTERS, N4], outgoing: VOTERS, learners: [] };

/**
 * n1 is the leader for three seconds with 3 committed entries. Then it makes n4 a voter, which has stored
 * this log.
 */
function promotedWith(log: string): () => void {
  const { shadows } = createClusterModel();
  const invariant = new CaughtUpVoters(shadows);
  const see = (observation: Observation, nowMs: number): void => {
    shadows.observe(observation);
    invariant.observe(observation, nowMs);
  };
  for (const observation of new History().starts('n4').stores('n4', { log }).observations) {
    see(observation, 0);
  }
  const [turn] = new History().leads('n1', 1, { committed: 3, last: '3@1' }).observations;
  if (turn?.type !== 'turned') throw new Error('a turn');
  const learning = { ...turn, status: { ...turn.status, membership: LEARNING } };
  for (let nowMs = 0; nowMs < 3_000; nowMs += 50) see(learning, nowMs);
  const entry = { kind: 'membership', index: 4, term: 1, membership: VOTING } as const;
  const write = { seq: 1, hardState: null, truncateFrom: null, append: [entry], commitHint: 0 };
  return () => see({ type: 'persist', node: nodeId('n1'), write }, 3_000);
}

test('promoting a learner that lacks entries committed two seconds earlier is a violation', () => {
  expect(promotedWith('1@1 2@1')).toThrow(
    /it makes n4.* a voter, which has stored 2 entries; 3 were committed/u,
  );
  expect(promotedWith('1@1 2@1 3@1')).not.toThrow();
});
