import { expect, test } from 'vitest';

import type { ClusterTimeReading } from '../../../../../src/raft/contract/types.ts';
import { heartbeat, LoopFixture, N1, N2 } from '../loop-fixture.ts';

/**
 * Returns a follower whose log ends with the no-op of term 2, whose leader has sent the cluster time `ms`.
 */
function follower(ms: number): LoopFixture {
  const fixture = new LoopFixture(['n1', 'n2', 'n3']);
  const entries = [{ kind: 'noop', index: 1, term: 2, termId: 0 } as const];
  fixture.receiveRaft({ ...heartbeat(0, 2), entries, clusterTimeMs: ms }, 0);
  return fixture;
}

/** Elects the node with a vote that carries `clusterTime`. Returns the cluster time in its first append. */
function elect(fixture: LoopFixture, clusterTime: ClusterTimeReading | null): number | undefined {
  const head = { from: N2, to: N1, term: fixture.loop.view.term + 1, granted: true };
  fixture.settle(2_000);
  fixture.receiveRaft({ type: 'preVoteResponse', ...head, ahead: null }, 2_000);
  fixture.receiveRaft({ type: 'voteResponse', ...head, clusterTime }, 2_000);
  return fixture.sent('raft').flatMap(({ message }) => (message.type === 'append' ? [message] : []))[0]
    ?.clusterTimeMs;
}

test('a new leader continues from the highest cluster time that it or a voter has heard', () => {
  expect(elect(follower(5_000), null)).toBe(5_000);
  expect(elect(follower(5_000), { term: 2, ms: 4_000 })).toBe(5_000);
  expect(elect(follower(5_000), { term: 2, ms: 6_000 })).toBe(6_000);
});

test('a new leader ignores cluster time from any other term than that of its last entry', () => {
  expect(elect(follower(5_000), { term: 1, ms: 9_000 })).toBe(5_000);
  const fixture = follower(5_000);
  fixture.receiveRaft({ ...heartbeat(10, 3), clusterTimeMs: 9_000 }, 10);
  expect(elect(fixture, null)).toBe(5_000);
});

test('a vote carries the cluster time that the voter has heard', () => {
  const fixture = follower(5_000);
  const last = { index: 1, term: 2 };
  fixture.receiveRaft({ type: 'vote', from: N2, to: N1, term: 3, lastLog: last, reason: 'transfer' }, 10);
  expect(fixture.sent('raft').at(-1)?.message).toMatchObject({ clusterTime: { term: 2, ms: 5_000 } });
});
