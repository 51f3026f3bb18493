/** An exception fails one request, except while an entry is applied. */
import { expect, test } from 'vitest';

import { QuorateError } from '../../../../src/wire/errors.ts';
import type { ClientMessage } from '../../../../src/wire/messages/client-protocol.ts';
import { get, increment, LoopFixture, write } from './loop-fixture.ts';
import { originOf } from './sender.ts';

const NOW = 1_000;
const BUG = { type: 'failed', code: 'INTERNAL', outcome: 'not-applied' };

function leader(rules?: string): LoopFixture {
  const fixture = new LoopFixture(['n1']);
  fixture.settle(NOW);
  if (rules !== undefined) fixture.setRules(rules, NOW);
  return fixture;
}

function responsesTo(fixture: LoopFixture, ...messages: readonly ClientMessage[]): readonly unknown[] {
  fixture.toClient.length = 0;
  for (const message of messages) fixture.receiveFromClient(message, NOW);
  for (let turn = 0; turn < 30; turn += 1) fixture.settle(NOW);
  expect(fixture.closed).toEqual([]);
  return fixture.responses();
}

function breaks(): never {
  throw new RangeError('planted');
}

function failsToRead(): never {
  throw new QuorateError('IO_FAILED', 'the disk');
}

function* breaksAfter(steps: number): Generator<undefined, never> {
  for (let step = 0; step < steps; step += 1) yield;
  breaks();
}

test.for([
  ['at once', breaks],
  ['in its first steps', () => breaksAfter(3)],
  ['in a later turn', () => breaksAfter(100)],
] as const)('a query that throws %s fails its read, and the node continues', ([, ask]) => {
  const fixture = leader();
  const own = fixture.machine.queryInSteps.bind(fixture.machine);
  Object.assign(fixture.machine, { queryInSteps: ask });
  expect(responsesTo(fixture, get(1))).toMatchObject([BUG]);
  Object.assign(fixture.machine, {
    queryInSteps: own,
  });
  expect(responsesTo(fixture, increment(2))).toMatchObject([{ type: 'writeResponse' }]);
  expect(responsesTo(fixture, get(3))).toMatchObject([{ type: 'readResponse' }]);
});

test('a check that throws rejects its read, write or watch, and nothing enters the log', () => {
  const fixture = leader('user 1 readwrite *');
  Object.assign(fixture.machine.access.permissionsOf(originOf(1)) ?? expect.unreachable(), { check: breaks });
  const range = { start: Uint8Array.of(1), end: null };
  const watch = { range, from: 1, filter: 'all', previous: false, progressMs: 0, creditBytes: 1 } as const;
  const { appliedIndex } = fixture.machine;
  expect(responsesTo(fixture, get(1), increment(2), { type: 'watch', id: 3, ...watch })).toMatchObject([
    BUG,
    BUG,
    BUG,
  ]);
  expect(fixture.machine.appliedIndex).toBe(appliedIndex);
});

test('a failure of the disk during a read is not caught', () => {
  const fixture = leader();
  Object.assign(fixture.machine, { queryInSteps: failsToRead });
  expect(() => responsesTo(fixture, get(1))).toThrow('the disk');
});

test('an exception while an entry is applied is not caught', () => {
  const fixture = leader();
  Object.assign(fixture.machine, { begin: breaks });
  expect(() => responsesTo(fixture, increment(1))).toThrow('planted');
});

test.for([
  ['read *', 'PERMISSION_DENIED'],
  ['snapshot', 'PERMISSION_DENIED'],
  ['write one-key', 'granted'],
  ['lock nightly', 'granted'],
  ['all', 'granted'],
] as const)('with the rule "%s", a new lease or session is %s', ([permissions, outcome]) => {
  const responses = responsesTo(
    leader(`user 1 ${permissions}`),
    write(1, { type: 'leaseGrant', id: 0n, ttlMs: 1_000 }),
    write(2, { type: 'leaseGrant', id: 7n, ttlMs: 1_000 }),
    write(3, { type: 'sessionOpen', ttlMs: 1_000 }),
  );
  const expected = outcome === 'granted' ? { type: 'writeResponse' } : { code: outcome };
  expect(responses).toMatchObject([expected, expected, expected]);
});
