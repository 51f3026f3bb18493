import { describe, expect, test } from 'vitest';

import type { TransferOutcome } from '../../../../../src/server/contract/loop-types.ts';
import { asMemberId } from '../../../../../src/wire/names/member-id.ts';
import { HEARTBEAT_MS, increment, LoopFixture, N1, N2 } from '../loop-fixture.ts';

const N3 = asMemberId('n3');

/** n1 is the leader, n2 has all entries, and n3 has never answered. */
function leader(): LoopFixture {
  const fixture = new LoopFixture(['n1', 'n2', 'n3']);
  fixture.becomeLeader(600);
  fixture.loop.step({ type: 'peerUp', peer: N3, client: '' }, 600);
  fixture.settle(600);
  return fixture;
}

/** Requests a transfer, and returns its results so far. */
function ask(fixture: LoopFixture, to: string | null, now: number): readonly TransferOutcome[] {
  const told: TransferOutcome[] = [];
  fixture.loop.step({ type: 'transfer', to, respond: (outcome) => told.push(outcome) }, now);
  fixture.settle(now);
  return told;
}

function follow(fixture: LoopFixture, from: typeof N2, now: number): void {
  const at = {
    prevLog: { index: 1, term: 1 },
    entries: [],
    leaderCommit: 1,
    readSeq: 0,
    sentAt: now,
    clusterTimeMs: 0,
    quorumWriteLatencyMs: 0,
  };
  fixture.receiveRaft({ type: 'append', from, to: N1, term: 2, ...at }, now);
}

function rejection(fixture: LoopFixture, to: string | null, now: number): string | undefined {
  const [outcome] = ask(fixture, to, now);
  return outcome?.ok === false ? outcome.reason : undefined;
}

describe('a leader that is asked to transfer its leadership', () => {
  test('returns the next leader and the time without a leader', () => {
    const fixture = leader();
    const told = ask(fixture, 'n2', 610);
    expect([told, fixture.sent('raft').at(-1)?.message]).toMatchObject([
      [],
      { type: 'timeoutNow', to: 'n2' },
    ]);
    follow(fixture, N2, 617);
    expect(told).toEqual([{ ok: true, leader: 'n2', term: 2, leaderlessMs: 7 }]);
  });

  test('chooses a suitable successor if none is named', () => {
    const fixture = leader();
    ask(fixture, null, 610);
    expect(fixture.sent('raft').at(-1)?.message).toMatchObject({ type: 'timeoutNow', to: 'n2' });
  });

  test('stays the leader if the successor does not take over, and reports that', () => {
    const fixture = leader();
    const told = ask(fixture, 'n2', 610);
    for (let now = 650; now <= 1_250; now += HEARTBEAT_MS) fixture.acknowledge(1, now);
    expect(told).toEqual([
      { ok: false, code: 'TIMEOUT', reason: 'n2 did not become leader within 640 ms; the leader is n1' },
    ]);
  });

  test('reports the new leader only after the election, even if the election outlasts the transfer timeout', () => {
    const fixture = leader();
    const told = ask(fixture, 'n2', 610);
    const vote = { type: 'vote', from: N2, to: N1, term: 2, lastLog: { index: 1, term: 1 } } as const;
    fixture.receiveRaft({ ...vote, reason: 'transfer' }, 620);
    fixture.settle(1_300);
    expect([told, fixture.loop.view.leader]).toEqual([[], null]);
    follow(fixture, N2, 1_400);
    expect(told).toEqual([{ ok: true, leader: 'n2', term: 2, leaderlessMs: 790 }]);
  });

  test('does nothing if it is itself the requested leader', () => {
    expect(ask(leader(), 'n1', 610)).toEqual([{ ok: true, leader: 'n1', term: 1, leaderlessMs: 0 }]);
  });
});

describe('a transfer is rejected, and writes continue,', () => {
  test('while the successor is disconnected or unresponsive', () => {
    const fixture = leader();
    fixture.loop.step({ type: 'peerDown', peer: N3, closed: true }, 610);
    expect(rejection(fixture, 'n3', 610)).toBe('n3 is not reachable from n1');
    fixture.loop.step({ type: 'peerUp', peer: N3, client: '' }, 620);
    for (let now = 650; now <= 1_250; now += HEARTBEAT_MS) fixture.acknowledge(1, now);
    expect(rejection(fixture, 'n3', 1_250)).toMatch(/^n3 has not responded for \d+ ms$/u);
    expect(fixture.raft.status().transferTarget).toBeNull();
  });

  test('while the successor is low on disk space or memory', () => {
    const fixture = leader();
    fixture.receiveFromPeer({ type: 'space', of: 'disk', isLow: true }, 610, N3);
    expect(rejection(fixture, 'n3', 610)).toBe('n3 is low on disk space or memory');
  });

  test('while the successor lags too far behind, but not because of the normal delay under load', () => {
    const fixture = leader();
    for (let id = 1; id <= 1_001; id += 1) {
      fixture.receiveFromClient(increment(id), 610);
      fixture.settle(610);
      if (id % 500 === 0 || id === 1_001) fixture.acknowledge(1 + id, 610);
    }
    expect(rejection(fixture, 'n3', 610)).toBe('n3 is 1002 entries behind');
    const other = leader();
    other.receiveFromClient(increment(1), 610);
    other.settle(610);
    other.acknowledge(2, 610);
    expect(ask(other, 'n3', 610)).toEqual([]);
    expect(other.raft.status().transferTarget).toBe('n3');
  });

  test('while no eligible transfer target, with a reason for each node', () => {
    const fixture = leader();
    fixture.receiveFromPeer({ type: 'space', of: 'disk', isLow: true }, 610, N3);
    fixture.loop.step({ type: 'peerDown', peer: N2, closed: true }, 610);
    expect(rejection(fixture, null, 610)).toBe(
      'no eligible transfer target: n2 is not reachable from n1, n3 is low on disk space or memory',
    );
  });

  test('if there is no other node, or if this node is not the leader', () => {
    const alone = new LoopFixture(['n1']);
    alone.settle(600);
    expect(rejection(alone, null, 610)).toBe('n1 is the only voter');
    const follower = new LoopFixture(['n1', 'n2', 'n3']);
    expect(rejection(follower, null, 5)).toBe('there is no leader');
    follower.becomeFollower(10);
    expect(rejection(follower, 'n1', 20)).toBe('n1 is not the leader; the leader is n2');
  });
});
