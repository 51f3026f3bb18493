import { expect, test } from 'vitest';

import type { Membership } from '../../../../../src/raft/contract/membership.ts';
import type { MemberId } from '../../../../../src/raft/contract/types.ts';
import { PeerStability } from '../../../../../src/server/cluster/placement/peer-stability.ts';
import { asMemberId } from '../../../../../src/wire/names/member-id.ts';

const A = asMemberId('a');
const B = asMemberId('b');
const C = asMemberId('c');
const MEMBERSHIP: Membership = {
  voters: [A, B, C],
  outgoing: [],
  learners: [],
  roster: [A, B, C].map((id) => ({ id, address: 'host:1', zone: id })),
  placement: { voters: [{ zone: 'a', count: 1 }], leaderZones: ['a', 'b'], replaceAfterMs: 30_000 },
};

/** What c has seen. It has been connected to a and b since its start at time 0. */
class Observer {
  readonly stability = new PeerStability(MEMBERSHIP, 0);
  #term = 0;

  constructor() {
    for (const id of [A, B]) this.stability.linkUp(id, 0);
  }

  seesLeader(leader: MemberId, after: 'loss' | 'transfer', now: number): void {
    this.#term += 1;
    const status = { role: 'follower', term: this.#term } as const;
    this.stability.onLeadershipChanged({ ...status, leader: null, isTransfer: after === 'transfer' }, now);
    this.stability.onLeadershipChanged({ ...status, leader, isTransfer: false }, now);
  }

  /** Returns in how many seconds the peer will be stable. */
  waitOf(id: MemberId, now: number): number {
    let seconds = 0;
    while (!this.stability.isStable(id, now + seconds * 1_000)) seconds += 1;
    return seconds;
  }
}

test('a peer is stable immediately in a new cluster, and ten seconds after it has reconnected or been unresponsive', () => {
  const observer = new Observer();
  expect(observer.waitOf(A, 1)).toBe(0);
  observer.stability.linkDown(A);
  observer.stability.linkUp(A, 2_000);
  observer.stability.recordTrouble(B, 2_000);
  expect([observer.waitOf(A, 2_000), observer.waitOf(B, 2_000)]).toEqual([10, 10]);
});

test('a node that has just joined may get a vote immediately, but not after a later reconnection', () => {
  const { stability } = new Observer();
  const joiner = asMemberId('d');
  stability.onMembersChanged({ ...MEMBERSHIP, learners: [joiner] }, 60_000);
  const afterReconnecting = [60_100, 61_000, 71_000].map((now) => {
    stability.linkDown(joiner);
    stability.linkUp(joiner, now);
    return stability.isLongConnected(joiner, now);
  });
  expect(afterReconnecting).toEqual([true, true, false]);
});

test('the waiting time doubles with each loss of the leadership up to ten minutes, and starts again after an hour', () => {
  const observer = new Observer();
  const waits = [1, 2, 3, 4, 5, 6, 7, 8, 70].map((minute) => {
    observer.seesLeader(A, 'transfer', minute * 60_000 - 30_000);
    observer.seesLeader(B, 'loss', minute * 60_000);
    return observer.waitOf(A, minute * 60_000);
  });
  expect(waits).toEqual([10, 20, 40, 80, 160, 320, 600, 600, 10]);
});

test.each([
  { what: 'after a long time has not failed', ledMs: 30_000, waits: [10, 10, 10] },
  { what: 'at once has failed', ledMs: 2_000, waits: [10, 20, 40] },
])('a leader that transfers to a less preferred zone $what', ({ ledMs, waits }) => {
  const observer = new Observer();
  const seen = [60_000, 120_000, 180_000].map((now) => {
    observer.seesLeader(A, 'transfer', now - ledMs);
    observer.seesLeader(B, 'transfer', now);
    return observer.waitOf(A, now);
  });
  expect(seen).toEqual(waits);
});

test('a leader that transfers to a more preferred zone stays stable', () => {
  const observer = new Observer();
  observer.seesLeader(B, 'loss', 1_000);
  observer.seesLeader(A, 'transfer', 2_000);
  expect(observer.waitOf(B, 2_000)).toBe(0);
});
