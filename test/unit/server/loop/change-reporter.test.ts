import { expect, test } from 'vitest';

import type { LoopChange } from '../../../../src/server/contract/loop-types.ts';
import { heartbeat, increment, LoopFixture, N1, N2 } from './loop-fixture.ts';

const ACCESS = { type: 'access' };
const KNOWN = { type: 'leadership', leader: 'known' };
const AWAITED = { type: 'leadership', leader: 'awaited' };
const READY = { type: 'readiness', state: 'ready' };
const UNREADY = { type: 'readiness', state: 'unready' };

/** Returns the leader of three nodes, without the reports of its election. */
function leader(): LoopFixture {
  const fixture = new LoopFixture(['n1', 'n2', 'n3']);
  fixture.becomeLeader(600);
  expect(takeChanges(fixture).at(-1)).toEqual(READY);
  return fixture;
}

function takeChanges(fixture: LoopFixture): readonly LoopChange[] {
  return fixture.changes.splice(0);
}

test('the first turn reports the access rules, and that there is no leader yet', () => {
  const fixture = new LoopFixture(['n1', 'n2', 'n3']);
  fixture.settle(0);
  expect(takeChanges(fixture)).toEqual([ACCESS, AWAITED]);
});

test('a write reports nothing', () => {
  const fixture = leader();
  fixture.receiveFromClient(increment(1), 610);
  fixture.settle(610);
  fixture.acknowledge(fixture.lastSent, 611);
  expect(fixture.toClient.at(-1)).toMatchObject({ type: 'writeResponse', id: 1 });
  expect(takeChanges(fixture)).toEqual([]);
});

test('new access rules are reported once', () => {
  const fixture = leader();
  fixture.setRules('user 1 read *', 610);
  fixture.settle(620);
  expect(takeChanges(fixture)).toEqual([ACCESS]);
});

test('a new term reports the same access rules again, because they may now replace the stored ones', () => {
  const fixture = leader();
  const entries = [{ kind: 'noop', index: 2, term: 2, termId: 0 }] as const;
  const prevLog = { index: 1, term: 1 };
  fixture.receiveRaft({ ...heartbeat(610, 2), prevLog, entries, leaderCommit: 2 }, 610);
  expect(takeChanges(fixture)).toContainEqual(ACCESS);
});

test('a lost leader is reported immediately, and again when requests stop waiting for one', () => {
  const fixture = leader();
  const reports = [];
  for (let now = 600; now < 5_000; now = Math.max(now + 1, fixture.settle(now))) {
    reports.push(...takeChanges(fixture));
  }
  expect(reports.slice(0, 2)).toEqual([AWAITED, UNREADY]);
  expect(reports.at(-1)).toEqual({ type: 'leadership', leader: 'lost' });
});

test('a follower that is offered a snapshot is no longer ready', () => {
  const fixture = new LoopFixture(['n1', 'n2', 'n3']);
  fixture.becomeFollower(10);
  const entries = [{ kind: 'noop', index: 1, term: 1, termId: 0 }] as const;
  fixture.receiveRaft({ ...heartbeat(20, 1), entries, leaderCommit: 1 }, 20);
  expect(takeChanges(fixture).at(-1)).toEqual(READY);
  const offer = { from: N2, to: N1, term: 1, base: { index: 9, term: 1 }, readSeq: 0, sentAt: 30 };
  fixture.receiveRaft({ type: 'installSnapshot', ...offer }, 30);
  expect(takeChanges(fixture)).toEqual([UNREADY]);
});

test('after reportAgain, the next turn reports everything', () => {
  const fixture = leader();
  fixture.loop.reportAgain();
  fixture.settle(610);
  expect(takeChanges(fixture)).toEqual([ACCESS, KNOWN, READY]);
});
