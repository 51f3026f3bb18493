import { expect, it } from 'vitest';

import type { Role } from '../../../../src/raft/contract/io.ts';
import { LeaderChangeLog } from '../../../../src/server/activity/leader-change-log.ts';
import { LeaderView } from '../../../../src/server/contract/leader-view.ts';
import { asMemberId } from '../../../../src/wire/names/member-id.ts';

it('a node logs the loss of a leader and each later leader, but not the first leader that it sees', () => {
  const lines: string[] = [];
  const say = (data: object, message: string): void => void lines.push(`${message} ${JSON.stringify(data)}`);
  const log = { error: say, warn: say, info: say, debug: say };
  const reports = new LeaderChangeLog();
  const view = new LeaderView(asMemberId('n1'), 0);
  const sees = (leader: string | null, term: number, now: number, isTransfer = false): void => {
    const known = leader === null ? null : asMemberId(leader);
    view.update({ leader: known, term, role: 'follower', isTransfer }, now);
    reports.logLeaderChange(view, log, now);
    reports.logLeaderChange(view, log, now);
  };
  sees(null, 0, 0);
  sees('n2', 1, 10);
  expect(lines).toEqual([]);
  sees(null, 1, 500);
  sees(null, 2, 510);
  sees('n3', 2, 590);
  sees('n1', 3, 700);
  expect(lines).toEqual([
    'this node has no contact with a leader {"event":"leader-lost","leader":"n2","term":1}',
    'n3 is the leader {"event":"leader","leader":"n3","term":2,"leaderlessMs":90}',
    'n1 is the leader {"event":"leader","leader":"n1","term":3,"leaderlessMs":0}',
  ]);
  expect(reports.changes(1_000)).toEqual([
    { leader: 'n1', term: 3, leaderlessMs: 0, msAgo: 300 },
    { leader: 'n3', term: 2, leaderlessMs: 90, msAgo: 410 },
    { leader: 'n2', term: 1, leaderlessMs: 0, msAgo: 990 },
  ]);
  for (let term = 4; term < 10; term += 1) sees('n2', term, term * 1_000);
  expect(reports.changes(9_000).map((change) => change.term)).toEqual([9, 8, 7, 6, 5]);
});

/** Returns what n3 logs when Raft announces these leaders, terms and marks of a transfer, a second apart. */
function narrate(...steps: readonly (readonly [string | null, number, 'transfer'?, Role?])[]) {
  const lines: string[] = [];
  const say = (data: { event?: string }): void => void lines.push(String(data.event));
  const reports = new LeaderChangeLog();
  const view = new LeaderView(asMemberId('n3'), 0);
  for (const [second, [leader, term, mark, role = 'follower']] of steps.entries()) {
    const known = leader === null ? null : asMemberId(leader);
    view.update({ leader: known, term, role, isTransfer: mark === 'transfer' }, 1_000 * second);
    reports.logLeaderChange(view, { error: say, warn: say, info: say, debug: say }, 1_000 * second);
  }
  const now = 1_000 * steps.length;
  return { lines, changes: reports.changes(now), leaderUptimeMs: view.leaderUptimeMs(now) };
}

it('a leadership transfer is not reported as a lost leader, unless no successor is elected', () => {
  expect(narrate(['n1', 1], [null, 2, 'transfer'], ['n2', 2]).lines).toEqual(['leader-transfer', 'leader']);
  const failed = ['leader-transfer', 'leader-lost'];
  expect(narrate(['n1', 1], [null, 2, 'transfer'], [null, 3]).lines).toEqual(failed);
  expect(narrate(['n1', 1], [null, 2, 'transfer'], [null, 2, 'transfer', 'preCandidate']).lines).toEqual(
    failed,
  );
});

it('a leader that came by a transfer and is then killed is only lost', () => {
  const { lines } = narrate(['n1', 1], [null, 2, 'transfer'], ['n2', 2], [null, 2, 'transfer'], ['n1', 3]);
  expect(lines).toEqual(['leader-transfer', 'leader', 'leader-lost', 'leader']);
});

it('a transfer is not attributed to the leader of an earlier term', () => {
  expect(narrate(['n1', 1], [null, 5, 'transfer']).lines).toEqual(['leader-lost']);
});

it('a node that misses its leader and finds it again reports no change of leader', () => {
  expect(narrate(['n1', 1], [null, 1], ['n1', 1])).toEqual({
    lines: ['leader-lost', 'leader-regained'],
    changes: [{ leader: 'n1', term: 1, leaderlessMs: 0, msAgo: 3_000 }],
    leaderUptimeMs: 3_000,
  });
});

it('a starting node logs once if it finds no leader', () => {
  const lines: string[] = [];
  const say = (_: object, message: string): void => void lines.push(message);
  const reports = new LeaderChangeLog();
  const view = new LeaderView(asMemberId('n1'), 0);
  const log = { error: say, warn: say, info: say, debug: say };
  reports.logLeaderChange(view, log, 5);
  for (const now of [5, 9_000, 10_006, 20_000]) reports.warnIfNoFirstLeader(log, now);
  expect(lines).toHaveLength(1);
  expect(lines[0]).toContain('no leader yet');
});
