import { expect, test } from 'vitest';
import type { ClientMessage } from '../../../../src/wire/messages/client-protocol.ts';
import { applyRules } from '../../../support/access-rules.ts';
import { Bench, increment, write } from '../loop/loop-bench.ts';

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
  const bench = new Bench(['n1', 'n2', 'n3']);
  bench.lead(610);
  bench.say(WAITING, 620);
  bench.settle(620);
  bench.setRules('user 1 write *\nuser 2 all', 630);
  bench.connect(2);
  bench.say(increment(3), 640, 2);
  bench.settle(640);
  bench.acknowledge(bench.lastSent, 641);
  expect(bench.responses()).toMatchObject([
    { type: 'writeResponse', id: 3 },
    { type: 'failed', id: 1, code: 'PERMISSION_DENIED' },
  ]);
});

test('a watch ends when its principal loses the permission, and others continue', () => {
  const bench = new Bench(['n1', 'n2', 'n3']);
  bench.lead(610);
  bench.connect(2);
  for (const connection of [1, 2]) bench.say(WATCH, 620, connection);
  bench.settle(620);
  bench.setRules('user 1 write *\nuser 2 read *', 630);
  bench.settle(630);
  expect(bench.responses()).toMatchObject([{ type: 'failed', id: 2, code: 'PERMISSION_DENIED' }]);
  expect(bench.loop.openRequests).toBe(0);
});

test('a forwarded write tells the leader its principal and its credential', () => {
  const bench = new Bench(['n1', 'n2', 'n3']);
  bench.follow(10);
  const sender = { principal: 'user:2', credential: 'certificate:1F' } as const;
  bench.loop.step({ type: 'clientOpened', connection: 2, ...sender, isLocal: true }, 20);
  for (const connection of [1, 2]) bench.say(increment(7), 20, connection);
  bench.settle(20);
  const forwarded = bench.sent('forward').flatMap(({ requests }) => requests);
  expect(forwarded).toMatchObject([{ principal: 'user:1', credential: '' }, sender]);
});

test('a write that follows the loss of its permission in the log is rejected, although the leader accepted it', () => {
  const bench = new Bench(['n1', 'n2', 'n3']);
  bench.lead(610);
  bench.setRules('user 1 readwrite *\nuser 2 all', 620);
  bench.connect(2);
  bench.say(write(1, applyRules('user 1 read *\nuser 2 all', bench.machine.access.rules)), 630, 2);
  bench.settle(630);
  bench.say(increment(2), 630);
  for (const now of [631, 632]) {
    bench.settle(now);
    bench.acknowledge(bench.lastSent, now);
  }
  expect(bench.responses()).toMatchObject([
    { id: 1, response: { type: 'accessChange' } },
    { id: 2, response: { failure: { code: 'PERMISSION_DENIED' } } },
  ]);
});
