import { expect, test } from 'vitest';

import type { ClientMessage } from '../../../../src/wire/messages/client-protocol.ts';
import { applyRules } from '../../../support/access-rules.ts';
import { commandEntry, heartbeat, increment, LoopFixture, N1, N2, write } from '../loop/loop-fixture.ts';

// The principal of connection 1 is `user:1`.
const keys = [Uint8Array.of(1)];
/** Waits for a distant future revision. */
const WAITING: ClientMessage = {
  type: 'read',
  id: 1,
  timeoutMs: 5_000,
  level: 'local',
  minRevision: 2,
  query: { type: 'get', keys },
};
const WATCH: ClientMessage = {
  type: 'watch',
  id: 2,
  range: { start: Uint8Array.of(1), end: null },
  from: 1,
  filter: 'all',
  previous: false,
  progressMs: 0,
  creditBytes: 1_000,
};

test('a waiting read is rejected when its principal loses the permission', () => {
  const fixture = new LoopFixture(['n1', 'n2', 'n3']);
  fixture.becomeLeader(610);
  fixture.receiveFromClient(WAITING, 620);
  fixture.settle(620);
  fixture.setRules('user 1 write *\nuser 2 all', 630);
  fixture.connect(2);
  fixture.receiveFromClient(increment(3), 640, 2);
  fixture.settle(640);
  fixture.acknowledge(fixture.lastSent, 641);
  expect(fixture.responses()).toMatchObject([
    { type: 'writeResponse', id: 3 },
    { type: 'failed', id: 1, code: 'PERMISSION_DENIED' },
  ]);
});

test('a watch is canceled when its principal loses the permission, and others continue', () => {
  const fixture = new LoopFixture(['n1', 'n2', 'n3']);
  fixture.becomeLeader(610);
  fixture.connect(2);
  for (const connection of [1, 2]) fixture.receiveFromClient(WATCH, 620, connection);
  fixture.settle(620);
  fixture.setRules('user 1 write *\nuser 2 read *', 630);
  fixture.settle(630);
  expect(fixture.responses()).toMatchObject([{ type: 'failed', id: 2, code: 'PERMISSION_DENIED' }]);
  expect(fixture.loop.openRequests).toBe(0);
});

test('a forwarded write tells the leader its principal and its credential', () => {
  const fixture = new LoopFixture(['n1', 'n2', 'n3']);
  fixture.becomeFollower(10);
  const sender = { principal: 'user:2', credential: 'certificate:1F' } as const;
  fixture.loop.step({ type: 'clientOpened', connection: 2, ...sender, isLocal: true }, 20);
  for (const connection of [1, 2]) fixture.receiveFromClient(increment(7), 20, connection);
  fixture.settle(20);
  const forwarded = fixture.sent('forward').flatMap(({ requests }) => requests);
  expect(forwarded).toMatchObject([{ principal: 'user:1', credential: '' }, sender]);
});

test('a write that follows the loss of its permission in the log is rejected, although the leader accepted it', () => {
  const fixture = new LoopFixture(['n1', 'n2', 'n3']);
  fixture.becomeLeader(610);
  fixture.setRules('user 1 readwrite *\nuser 2 all', 620);
  fixture.connect(2);
  fixture.receiveFromClient(
    write(1, applyRules('user 1 read *\nuser 2 all', fixture.machine.access.rules)),
    630,
    2,
  );
  fixture.settle(630);
  fixture.receiveFromClient(increment(2), 630);
  for (const now of [631, 632]) {
    fixture.settle(now);
    fixture.acknowledge(fixture.lastSent, now);
  }
  expect(fixture.responses()).toMatchObject([
    { id: 1, response: { type: 'accessChange' } },
    { id: 2, response: { failure: { code: 'PERMISSION_DENIED' } } },
  ]);
});

test('a joining node offers no access rules to clients until it has applied the entry that added it', () => {
  const fixture = new LoopFixture(['n2']);
  const membership = { voters: [N2], outgoing: [], learners: [N1] };
  const entries = [
    commandEntry(1, applyRules('user 1 read *', fixture.machine.access.rules)),
    { kind: 'membership', index: 2, term: 1, membership } as const,
  ];
  fixture.receiveRaft({ ...heartbeat(10, 1), entries }, 10);
  expect(fixture.loop.access).toBeNull();
  fixture.receiveRaft({ ...heartbeat(20, 1), entries, leaderCommit: 2 }, 20);
  fixture.settle(21);
  expect(fixture.loop.access).toBe(fixture.machine.access);
});

test('a new leader does not reject a write whose permission the previous leader may have committed', () => {
  const fixture = new LoopFixture(['n1', 'n2', 'n3']);
  fixture.becomeFollower(10);
  const readOnly = commandEntry(1, applyRules('user 1 read *', fixture.machine.access.rules));
  fixture.receiveRaft({ ...heartbeat(10, 1), entries: [readOnly], leaderCommit: 1 }, 10);
  const grant = commandEntry(2, applyRules('user 1 readwrite *', fixture.machine.access.rules));
  fixture.receiveRaft({ ...heartbeat(20, 1), entries: [readOnly, grant], leaderCommit: 1 }, 20);
  fixture.settle(700);
  const vote = { from: N2, to: N1, term: 2, granted: true };
  fixture.receiveRaft({ type: 'preVoteResponse', ...vote, ahead: null }, 700);
  fixture.receiveRaft({ type: 'voteResponse', ...vote, clusterTime: null }, 700);
  expect(fixture.loop.view.isLeader).toBe(true);
  fixture.receiveFromClient(increment(1), 701);
  fixture.settle(701);
  expect(fixture.responses()).toEqual([]);
  expect(fixture.loop.openRequests).toBe(1);
});
