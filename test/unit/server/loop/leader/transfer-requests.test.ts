import { describe, expect, test } from 'vitest';
import { asMemberId } from '../../../../../src/wire/names/member-id.ts';
import { Bench, HEARTBEAT_MS, increment, N1, N2 } from '../loop-bench.ts';
import type { TransferOutcome } from '../../../../../src/server/runtime/contract/loop-types.ts';

const N3 = asMemberId('n3');

/** n1 is the leader, n2 has all entries, and n3 has never answered. */
function leader(): Bench {
  const bench = new Bench(['n1', 'n2', 'n3']);
  bench.lead(600);
  bench.loop.step({ type: 'peerUp', peer: N3, client: '' }, 600);
  bench.settle(600);
  return bench;
}

/** Requests a transfer, and returns its results so far. */
function ask(bench: Bench, to: string | null, now: number): readonly TransferOutcome[] {
  const told: TransferOutcome[] = [];
  bench.loop.step({ type: 'transfer', to, respond: (outcome) => told.push(outcome) }, now);
  bench.settle(now);
  return told;
}

function follow(bench: Bench, from: typeof N2, now: number): void {
  const at = {
    prev: { index: 1, term: 1 },
    entries: [],
    commit: 1,
    readSeq: 0,
    sentAt: now,
    clusterTimeMs: 0,
  };
  bench.hearRaft({ type: 'append', from, to: N1, term: 2, ...at }, now);
}

function rejection(bench: Bench, to: string | null, now: number): string | undefined {
  const [outcome] = ask(bench, to, now);
  return outcome?.ok === false ? outcome.reason : undefined;
}

describe('a leader that is asked to transfer its leadership', () => {
  test('returns the next leader and the time without a leader', () => {
    const bench = leader();
    const told = ask(bench, 'n2', 610);
    expect([told, bench.sent('raft').at(-1)?.message]).toMatchObject([[], { type: 'timeoutNow', to: 'n2' }]);
    follow(bench, N2, 617);
    expect(told).toEqual([{ ok: true, leader: 'n2', term: 2, leaderlessMs: 7 }]);
  });

  test('chooses a suitable successor if none is named', () => {
    const bench = leader();
    ask(bench, null, 610);
    expect(bench.sent('raft').at(-1)?.message).toMatchObject({ type: 'timeoutNow', to: 'n2' });
  });

  test('stays the leader if the successor does not take over, and reports that', () => {
    const bench = leader();
    const told = ask(bench, 'n2', 610);
    for (let now = 650; now <= 1_250; now += HEARTBEAT_MS) bench.acknowledge(1, now);
    expect(told).toEqual([
      { ok: false, code: 'TIMEOUT', reason: 'n2 did not take over within 640 ms; the leader is n1' },
    ]);
  });

  test('reports the new leader only after the election, even if the election outlasts the transfer timeout', () => {
    const bench = leader();
    const told = ask(bench, 'n2', 610);
    const vote = { type: 'vote', from: N2, to: N1, term: 2, last: { index: 1, term: 1 } } as const;
    bench.hearRaft({ ...vote, reason: 'transfer' }, 620);
    bench.settle(1_300);
    expect([told, bench.loop.view.leader]).toEqual([[], null]);
    follow(bench, N2, 1_400);
    expect(told).toEqual([{ ok: true, leader: 'n2', term: 2, leaderlessMs: 790 }]);
  });

  test('does nothing if it is itself the requested leader', () => {
    expect(ask(leader(), 'n1', 610)).toEqual([{ ok: true, leader: 'n1', term: 1, leaderlessMs: 0 }]);
  });
});

describe('a transfer is rejected, and writes continue,', () => {
  test('while the successor is disconnected or silent', () => {
    const bench = leader();
    bench.loop.step({ type: 'peerDown', peer: N3, closed: true }, 610);
    expect(rejection(bench, 'n3', 610)).toBe('n3 is not reachable from n1');
    bench.loop.step({ type: 'peerUp', peer: N3, client: '' }, 620);
    for (let now = 650; now <= 1_250; now += HEARTBEAT_MS) bench.acknowledge(1, now);
    expect(rejection(bench, 'n3', 1_250)).toMatch(/^n3 has not answered for \d+ ms$/u);
    expect(bench.raft.status().transferTarget).toBeNull();
  });

  test('while the successor is short of disk space or memory', () => {
    const bench = leader();
    bench.hear({ type: 'space', of: 'disk', isShort: true }, 610, N3);
    expect(rejection(bench, 'n3', 610)).toBe('n3 is short of disk space or memory');
  });

  test('while the successor is too far behind, but not because of the normal delay under load', () => {
    const bench = leader();
    for (let id = 1; id <= 1_001; id += 1) {
      bench.say(increment(id), 610);
      bench.settle(610);
      if (id % 500 === 0 || id === 1_001) bench.acknowledge(1 + id, 610);
    }
    expect(rejection(bench, 'n3', 610)).toBe('n3 is 1002 entries behind');
    const other = leader();
    other.say(increment(1), 610);
    other.settle(610);
    other.acknowledge(2, 610);
    expect(ask(other, 'n3', 610)).toEqual([]);
    expect(other.raft.status().transferTarget).toBe('n3');
  });

  test('while no node can take over, with a reason for each node', () => {
    const bench = leader();
    bench.hear({ type: 'space', of: 'disk', isShort: true }, 610, N3);
    bench.loop.step({ type: 'peerDown', peer: N2, closed: true }, 610);
    expect(rejection(bench, null, 610)).toBe(
      'no node can take over: n2 is not reachable from n1, n3 is short of disk space or memory',
    );
  });

  test('if there is no other node, or if this node is not the leader', () => {
    const alone = new Bench(['n1']);
    alone.settle(600);
    expect(rejection(alone, null, 610)).toBe('n1 is the only voter');
    const follower = new Bench(['n1', 'n2', 'n3']);
    expect(rejection(follower, null, 5)).toBe('there is no leader');
    follower.follow(10);
    expect(rejection(follower, 'n1', 20)).toBe('n1 is not the leader, n2 is');
  });
});
