import { expect, test } from 'vitest';
import { AccessRules } from '../../../../src/server/authorization/access-rules.ts';
import type { ClientMessage } from '../../../../src/wire/messages/client-protocol.ts';
import { Bench, increment } from '../loop-bench.ts';

/** The principal of connection 1 is `token:1`. */
function setRules(bench: Bench, text: string, now: number): void {
  bench.loop.step({ type: 'rules', rules: AccessRules.parse(text, 'rules') }, now);
}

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

test('a waiting read is refused when its principal loses the right', () => {
  const bench = new Bench(['n1', 'n2', 'n3']);
  bench.lead(610);
  bench.say(WAITING, 620);
  bench.settle(620);
  setRules(bench, 'token:1 write *\ntoken:2 all', 630);
  bench.connect(2);
  bench.say(increment(3), 640, 2);
  bench.settle(640);
  bench.acknowledge(bench.lastSent, 641);
  expect(bench.responses()).toMatchObject([
    { type: 'writeResponse', id: 3 },
    { type: 'failed', id: 1, code: 'PERMISSION_DENIED' },
  ]);
});

test('a watch ends when its principal loses the right, and others continue', () => {
  const bench = new Bench(['n1', 'n2', 'n3']);
  bench.lead(610);
  bench.connect(2);
  for (const connection of [1, 2]) bench.say(WATCH, 620, connection);
  bench.settle(620);
  setRules(bench, 'token:1 write *\ntoken:2 read *', 630);
  bench.settle(630);
  expect(bench.responses()).toMatchObject([{ type: 'failed', id: 2, code: 'PERMISSION_DENIED' }]);
  expect(bench.loop.openRequests).toBe(0);
});

test('a forwarded write tells the leader whether its principal has restricted rights', () => {
  const bench = new Bench(['n1', 'n2', 'n3']);
  setRules(bench, 'token:1 readwrite *\ntoken:2 all', 0);
  bench.follow(10);
  bench.connect(2);
  for (const connection of [1, 2]) bench.say(increment(7), 20, connection);
  bench.settle(20);
  const forwarded = bench.sent('forward').flatMap(({ requests }) => requests);
  expect(forwarded.map(({ principal, isConfined }) => [principal, isConfined])).toEqual([
    ['token:1', true],
    ['token:2', false],
  ]);
});
