import { expect, it } from 'vitest';
import { asMemberId } from '../../../src/wire/names/member-id.ts';
import { LeaderChangeLog } from '../../../src/server/events/leader-change-log.ts';
import { LeaderView } from '../../../src/server/loop/leader-view.ts';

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
    'the leader is lost {"event":"leader-lost","leader":"n2","term":1}',
    'n3 leads {"event":"leader","leader":"n3","term":2,"leaderlessMs":90}',
    'n1 leads {"event":"leader","leader":"n1","term":3,"leaderlessMs":0}',
  ]);
  expect(reports.changes(1_000)).toEqual([
    { leader: 'n1', term: 3, leaderlessMs: 0, msAgo: 300 },
    { leader: 'n3', term: 2, leaderlessMs: 90, msAgo: 410 },
    { leader: 'n2', term: 1, leaderlessMs: 0, msAgo: 990 },
  ]);
  for (let term = 4; term < 10; term += 1) sees('n2', term, term * 1_000);
  expect(reports.changes(9_000).map((change) => change.term)).toEqual([9, 8, 7, 6, 5]);
});

it('a leadership transfer is not reported as a lost leader, unless no successor is elected', () => {
  const lines: string[] = [];
  const say = (level: string) => (_: object, message: string) => void lines.push(`${level}: ${message}`);
  const log = { error: say('error'), warn: say('warn'), info: say('info'), debug: say('debug') };
  const reports = new LeaderChangeLog();
  const view = new LeaderView(asMemberId('n1'), 0);
  const sees = (leader: string | null, term: number, isTransfer: boolean): void => {
    const known = leader === null ? null : asMemberId(leader);
    view.update({ leader: known, term, role: 'follower', isTransfer }, term);
    const loss = reports.logLeaderChange(view, log, term);
    if (loss !== null) losses.push(loss);
  };
  const losses: unknown[] = [];
  sees('n1', 1, false);
  sees(null, 2, true);
  sees('n2', 2, false);
  expect(losses).toEqual([]);
  expect(lines.splice(0)).toEqual(['info: the leader is transferring leadership', 'info: n2 leads']);
  sees(null, 3, true);
  sees(null, 4, false);
  expect(lines.splice(0)).toEqual([
    'info: the leader is transferring leadership',
    'warn: the leader is lost',
  ]);
  sees('n3', 5, false);
  expect(losses).toEqual([{ from: 'n2', fromTerm: 2, to: 'n3', term: 5, lostAt: 3 }]);
});

it('a starting node logs once if it finds no leader', () => {
  const lines: string[] = [];
  const say = (_: object, message: string): void => void lines.push(message);
  const reports = new LeaderChangeLog();
  const view = new LeaderView(asMemberId('n1'), 0);
  for (const now of [5, 9_000, 10_006, 20_000]) {
    reports.logLeaderChange(view, { error: say, warn: say, info: say, debug: say }, now);
  }
  expect(lines).toHaveLength(1);
  expect(lines[0]).toContain('no leader yet');
});
