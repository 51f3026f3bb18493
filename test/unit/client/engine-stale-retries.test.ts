import { expect, test } from 'vitest';

import type { Operation, TxnStep } from '../../../src/kv/contract/operation-and-query-types.ts';
import { encodeOperation } from '../../../src/wire/operations/operation-codec.ts';
import { prefixRange } from '../../../src/wire/keys/ranges.ts';
import { EngineBench, newLeader } from './engine-fixture.ts';
import { failed, written } from './scripted-node.ts';
import type { RequestPayload } from '../../../src/client/engine/rules/request-payload.ts';

const ALL = ['a:1', 'b:1', 'c:1'] as const;
const PLAIN = { conditions: [], returnPrevious: false } as const;

const putA = { type: 'put', key: Buffer.from('a'), value: Buffer.from('1'), ...PLAIN } as const;
const putB = { ...putA, key: Buffer.from('b') } as const;
const sequentialPut = { ...putA, sequential: true } as const;
const deleteA = { type: 'delete', target: { start: Buffer.from('a'), end: null }, ...PLAIN } as const;
const deleteAll = { type: 'delete', target: prefixRange(Buffer.from('')), ...PLAIN } as const;
const increment = { type: 'increment', key: Buffer.from('a'), by: 1n } as const;

function txn(...steps: readonly TxnStep[]): Operation {
  return { type: 'txn', when: [], do: steps, otherwise: [] };
}

function write(operation: Operation): RequestPayload {
  return { kind: 'write', operation: encodeOperation(operation) };
}

/** Returns the numbers of all writes that were sent since the last call. */
function writesTo(bench: EngineBench): string[] {
  return ALL.flatMap((address) => bench.sentTo(address)).filter((sent) => sent.startsWith('write'));
}

// Guarantees: WRITE-5
test.for<readonly [string, Operation, Operation]>([
  ['a put, by a deletion', putA, deleteA],
  ['a put, by a put', putA, { ...putA, value: Buffer.from('2') }],
  ['a deletion, by a put', deleteA, putA],
])(
  'a rejected write is not retried after a later write with which it conflicts: %s',
  ([, earlier, later]) => {
    const bench = EngineBench.threeNodes();
    const [one, two] = [bench.submit(write(earlier)), bench.submit(write(later))];
    bench.forgetSent();
    bench.say('a:1', failed(one, 'OVERLOADED'), written(two));
    bench.passAlive(1_000);
    expect(writesTo(bench)).toEqual([]);
    expect([bench.result(one), bench.result(two)]).toEqual(['OVERLOADED not-applied', 'ok']);
  },
);

// Guarantees: WRITE-5
test.for<readonly [string, Operation, Operation]>([
  ['of other keys', putA, putB],
  ['transactions', txn(putA), txn(deleteA)],
  ['a put, by a transaction', putA, txn(deleteA)],
  ['a deletion of a range', deleteAll, putA],
  ['increments', increment, increment],
  ['places in a queue', sequentialPut, sequentialPut],
  ['places that transactions take', txn(sequentialPut), txn(sequentialPut)],
])('a rejected write is retried if later writes do not conflict with it: %s', ([, earlier, later]) => {
  const bench = EngineBench.threeNodes();
  const [one, two] = [bench.submit(write(earlier)), bench.submit(write(later))];
  bench.forgetSent();
  bench.say('a:1', failed(one, 'OVERLOADED'), written(two));
  bench.passAlive(1_000);
  expect(writesTo(bench)).toEqual([`write ${one}`]);
});

test('a rejected write is not retried until later writes to the same key have been acknowledged', () => {
  const bench = EngineBench.threeNodes();
  const one = bench.submit(write(putA));
  const [two, three] = [bench.submit(write(deleteA)), bench.submit(write(putA))];
  bench.forgetSent();
  bench.say('a:1', failed(one, 'OVERLOADED'));
  bench.passAlive(1_000);
  expect(writesTo(bench)).toEqual([]);
  bench.say('a:1', failed(two, 'OVERLOADED'), failed(three, 'OVERLOADED'));
  bench.passAlive(1_000);
  expect(writesTo(bench)).toEqual([`write ${one}`, `write ${two}`, `write ${three}`]);
});

test('a later write that was rejected too does not prevent the retry of an earlier one', () => {
  const bench = EngineBench.threeNodes();
  const [one, two] = [bench.submit(write(putA)), bench.submit(write(txn(deleteA)))];
  bench.forgetSent();
  bench.say('a:1', failed(one, 'OVERLOADED'), failed(two, 'OVERLOADED'));
  bench.passAlive(1_000);
  expect(writesTo(bench)).toEqual([`write ${one}`, `write ${two}`]);
});

test('a deletion that succeeds on a full disk is not undone by an earlier put that was rejected', () => {
  const bench = EngineBench.threeNodes();
  const one = bench.submit(write(putA));
  bench.say('a:1', failed(one, 'NO_SPACE'));
  const two = bench.submit(write(deleteA));
  bench.say('a:1', written(two));
  bench.forgetSent();
  bench.passAlive(4_000);
  expect(writesTo(bench)).toEqual([]);
  expect(bench.result(one)).toBe('NO_SPACE not-applied');
});

test('without a session, a write that a former leader rejects is not sent to the new one after a later write', () => {
  const bench = EngineBench.threeNodes();
  const one = bench.submit(write(putA));
  for (const address of ALL) bench.say(address, newLeader(2, 'n2'));
  const two = bench.submit(write({ ...putA, value: Buffer.from('2') }));
  bench.say('b:1', written(two));
  bench.forgetSent();
  bench.say('a:1', failed(one, 'NO_QUORUM'));
  bench.passAlive(1_000);
  expect(writesTo(bench)).toEqual([]);
  expect([bench.result(one), bench.result(two)]).toEqual(['NO_QUORUM not-applied', 'ok']);
});

test('two writes that are interrupted together are both repeated, the earlier one first', () => {
  const bench = EngineBench.threeNodes({ retry: true, sessions: false });
  const [one, two] = [bench.submit(write(putA)), bench.submit(write(txn(deleteA)))];
  bench.forgetSent();
  bench.say('a:1', failed(one, 'SHUTTING_DOWN'), failed(two, 'SHUTTING_DOWN'));
  bench.cut('a:1');
  expect(writesTo(bench)).toEqual([`write ${one}`, `write ${two}`]);
});
