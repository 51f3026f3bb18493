/** An exception fails one request, except while an entry is applied. */
import { expect, test } from 'vitest';

import { QuorateError } from '../../../../src/wire/errors.ts';
import type { ClientMessage } from '../../../../src/wire/messages/client-protocol.ts';
import { Bench, get, increment, write } from './loop-bench.ts';
import { from } from './sender.ts';

const NOW = 1_000;
const BUG = { type: 'failed', code: 'INTERNAL', outcome: 'not-applied' };

function leader(rules?: string): Bench {
  const bench = new Bench(['n1']);
  bench.settle(NOW);
  if (rules !== undefined) bench.setRules(rules, NOW);
  return bench;
}

function responsesTo(bench: Bench, ...messages: readonly ClientMessage[]): readonly unknown[] {
  bench.toClient.length = 0;
  for (const message of messages) bench.say(message, NOW);
  for (let turn = 0; turn < 30; turn += 1) bench.settle(NOW);
  expect(bench.closed).toEqual([]);
  return bench.responses();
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
  const bench = leader();
  const own = bench.machine.queryInSteps.bind(bench.machine);
  Object.assign(bench.machine, { queryInSteps: ask });
  expect(responsesTo(bench, get(1))).toMatchObject([BUG]);
  Object.assign(bench.machine, {
    queryInSteps: own,
  });
  expect(responsesTo(bench, increment(2))).toMatchObject([{ type: 'writeResponse' }]);
  expect(responsesTo(bench, get(3))).toMatchObject([{ type: 'readResponse' }]);
});

test('a check that throws rejects its read, write or watch, and nothing enters the log', () => {
  const bench = leader('user 1 readwrite *');
  Object.assign(bench.machine.access.permissionsOf(from(1)) ?? expect.unreachable(), { check: breaks });
  const range = { start: Uint8Array.of(1), end: null };
  const watch = { range, from: 1, filter: 'all', previous: false, progressMs: 0, creditBytes: 1 } as const;
  const { appliedIndex } = bench.machine;
  expect(responsesTo(bench, get(1), increment(2), { type: 'watch', id: 3, ...watch })).toMatchObject([
    BUG,
    BUG,
    BUG,
  ]);
  expect(bench.machine.appliedIndex).toBe(appliedIndex);
});

test('a failure of the disk during a read is not caught', () => {
  const bench = leader();
  Object.assign(bench.machine, { queryInSteps: failsToRead });
  expect(() => responsesTo(bench, get(1))).toThrow('the disk');
});

test('an exception while an entry is applied is not caught', () => {
  const bench = leader();
  Object.assign(bench.machine, { begin: breaks });
  expect(() => responsesTo(bench, increment(1))).toThrow('planted');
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
