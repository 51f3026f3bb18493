import { expect, test } from 'vitest';

import type { RequestPayload } from '../../../src/client/engine/rules/request-payload.ts';
import type { Operation, TxnStep } from '../../../src/kv/contract/operation-and-query-types.ts';
import { prefixRange } from '../../../src/wire/keys/ranges.ts';
import { encodeOperation } from '../../../src/wire/operations/operation-codec.ts';
import { EngineFixture, newLeader } from './engine-fixture.ts';
import { failedResponse, putResponse } from './scripted-node.ts';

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
function writesTo(fixture: EngineFixture): string[] {
  return ALL.flatMap((address) => fixture.sentTo(address)).filter((sent) => sent.startsWith('write'));
}

// Guarantees: WRITE-5
test.for<readonly [string, Operation, Operation]>([
  ['a put, by a deletion', putA, deleteA],
  ['a put, by a put', putA, { ...putA, value: Buffer.from('2') }],
  ['a deletion, by a put', deleteA, putA],
])(
  'a rejected write is not retried after a later write with which it conflicts: %s',
  ([, earlier, later]) => {
    const fixture = EngineFixture.threeNodes();
    const one = fixture.submit(write(earlier));
    const two = fixture.submit(write(later));
    fixture.clearSent();
    fixture.receive('a:1', failedResponse(one, 'OVERLOADED'), putResponse(two));
    fixture.advanceWithPongs(1_000);
    expect(writesTo(fixture)).toEqual([]);
    expect([fixture.result(one), fixture.result(two)]).toEqual(['OVERLOADED not-applied', 'ok']);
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
  const fixture = EngineFixture.threeNodes();
  const one = fixture.submit(write(earlier));
  const two = fixture.submit(write(later));
  fixture.clearSent();
  fixture.receive('a:1', failedResponse(one, 'OVERLOADED'), putResponse(two));
  fixture.advanceWithPongs(1_000);
  expect(writesTo(fixture)).toEqual([`write ${one}`]);
});

test('a rejected write is not retried until later writes to the same key have been acknowledged', () => {
  const fixture = EngineFixture.threeNodes();
  const one = fixture.submit(write(putA));
  const two = fixture.submit(write(deleteA));
  const three = fixture.submit(write(putA));
  fixture.clearSent();
  fixture.receive('a:1', failedResponse(one, 'OVERLOADED'));
  fixture.advanceWithPongs(1_000);
  expect(writesTo(fixture)).toEqual([]);
  fixture.receive('a:1', failedResponse(two, 'OVERLOADED'), failedResponse(three, 'OVERLOADED'));
  fixture.advanceWithPongs(1_000);
  expect(writesTo(fixture)).toEqual([`write ${one}`, `write ${two}`, `write ${three}`]);
});

test('a later write that was rejected too does not prevent the retry of an earlier one', () => {
  const fixture = EngineFixture.threeNodes();
  const one = fixture.submit(write(putA));
  const two = fixture.submit(write(txn(deleteA)));
  fixture.clearSent();
  fixture.receive('a:1', failedResponse(one, 'OVERLOADED'), failedResponse(two, 'OVERLOADED'));
  fixture.advanceWithPongs(1_000);
  expect(writesTo(fixture)).toEqual([`write ${one}`, `write ${two}`]);
});

test('a deletion that succeeds on a full disk is not undone by an earlier put that was rejected', () => {
  const fixture = EngineFixture.threeNodes();
  const one = fixture.submit(write(putA));
  fixture.receive('a:1', failedResponse(one, 'NO_SPACE'));
  const two = fixture.submit(write(deleteA));
  fixture.receive('a:1', putResponse(two));
  fixture.clearSent();
  fixture.advanceWithPongs(4_000);
  expect(writesTo(fixture)).toEqual([]);
  expect(fixture.result(one)).toBe('NO_SPACE not-applied');
});

test('without a session, a write that a former leader rejects is not sent to the new one after a later write', () => {
  const fixture = EngineFixture.threeNodes();
  const one = fixture.submit(write(putA));
  for (const address of ALL) fixture.receive(address, newLeader(2, 'n2'));
  const two = fixture.submit(write({ ...putA, value: Buffer.from('2') }));
  fixture.receive('b:1', putResponse(two));
  fixture.clearSent();
  fixture.receive('a:1', failedResponse(one, 'NO_QUORUM'));
  fixture.advanceWithPongs(1_000);
  expect(writesTo(fixture)).toEqual([]);
  expect([fixture.result(one), fixture.result(two)]).toEqual(['NO_QUORUM not-applied', 'ok']);
});

test('a write that is rejected after a change of leader is not retried after the write behind it', () => {
  const fixture = EngineFixture.threeNodes();
  const one = fixture.submit(write(putA));
  const two = fixture.submit(write(deleteA));
  for (const address of ALL) fixture.receive(address, newLeader(2, 'n2'));
  fixture.clearSent();
  fixture.receive('a:1', failedResponse(one, 'NO_QUORUM'), putResponse(two));
  fixture.advanceWithPongs(1_000);
  expect(writesTo(fixture)).toEqual([]);
  expect([fixture.result(one), fixture.result(two)]).toEqual(['NO_QUORUM not-applied', 'ok']);
});

test('two writes that are interrupted together are both repeated, the earlier one first', () => {
  const fixture = EngineFixture.threeNodes({ retry: true, sessions: false });
  const one = fixture.submit(write(putA));
  const two = fixture.submit(write(txn(deleteA)));
  fixture.clearSent();
  fixture.receive('a:1', failedResponse(one, 'SHUTTING_DOWN'), failedResponse(two, 'SHUTTING_DOWN'));
  fixture.disconnect('a:1');
  expect(writesTo(fixture)).toEqual([`write ${one}`, `write ${two}`]);
});
