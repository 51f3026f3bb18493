import { expect, test, vi } from 'vitest';

import { KeyWriteOrder } from '../../../src/client/engine/queues/key-write-order.ts';
import type { RequestPayload } from '../../../src/client/engine/rules/request-payload.ts';
import type { ServerMessage } from '../../../src/wire/messages/client-protocol.ts';
import { DEFAULT_LIMITS } from '../../../src/wire/node-defaults.ts';
import { decodeOperationWithAck } from '../../../src/wire/operations/acknowledged-operation.ts';
import { encodeOperation } from '../../../src/wire/operations/operation-codec.ts';
import { EngineFixture, newLeader } from './engine-fixture.ts';
import { failedResponse, putResponse } from './scripted-node.ts';

const ALL = ['a:1', 'b:1', 'c:1'] as const;

function put(key: string, value: string): RequestPayload {
  const keyBytes = Buffer.from(key);
  const valueBytes = Buffer.from(value);
  const plain = { conditions: [], returnPrevious: false };
  return {
    kind: 'write',
    operation: encodeOperation({ type: 'put', key: keyBytes, value: valueBytes, ...plain }),
  };
}

/** Returns all puts since the last call in order, as `key=value`. */
function putsTo(fixture: EngineFixture, ...addresses: readonly string[]): string[] {
  return addresses
    .flatMap((address) => fixture.framesTo(address).flat())
    .flatMap((message) => {
      const decoded = message.type === 'write' && decodeOperationWithAck(message.operation, DEFAULT_LIMITS);
      if (decoded === false || !decoded.ok || decoded.value.operation.type !== 'put') return [];
      const { key, value } = decoded.value.operation;
      return [`${Buffer.from(key).toString()}=${Buffer.from(value).toString()}`];
    });
}

/** Three nodes with n1 as the leader, and a session. */
function withSession(random: () => number = () => 0.5): EngineFixture {
  const fixture = EngineFixture.threeNodes({ sessions: true, random });
  const first = fixture.submit(put('first', ''));
  const opened: ServerMessage = {
    type: 'writeResponse',
    id: first + 1,
    term: 1,
    response: { type: 'sessionOpen', revision: 1, session: 9n },
  };
  fixture.receive('a:1', opened);
  fixture.receive('a:1', putResponse(first));
  fixture.clearSent();
  return fixture;
}

/** Rejects the request because there is no room for its response. */
function crowded(id: number): ServerMessage {
  const failure = { code: 'TOO_MANY_UNACKNOWLEDGED', acknowledgedThrough: 1 } as const;
  return { type: 'writeResponse', id, term: 1, response: { type: 'failure', revision: 2, failure } };
}

test('if two writes to a key are interrupted, the later one is retried after the earlier one is done', () => {
  const fixture = withSession();
  const one = fixture.submit(put('a', '1'));
  const two = fixture.submit(put('a', '2'));
  expect(putsTo(fixture, 'a:1')).toEqual(['a=1', 'a=2']);
  fixture.submit(put('b', '1'));
  fixture.disconnect('a:1');
  expect(putsTo(fixture, 'b:1', 'c:1').toSorted()).toEqual(['a=1', 'b=1']);
  fixture.receive('b:1', newLeader(2, 'n2'));
  for (const address of ['b:1', 'c:1']) fixture.receive(address, putResponse(one));
  expect(putsTo(fixture, 'b:1', 'c:1')).toEqual(['a=2']);
  fixture.receive('b:1', putResponse(two));
  expect([fixture.result(one), fixture.result(two)]).toEqual(['ok', 'ok']);
});

test('a rejected write is retried before later ones to its key, and other writes do not wait for it', () => {
  const fixture = withSession();
  const one = fixture.submit(put('a', '1'));
  fixture.receive('a:1', failedResponse(one, 'OVERLOADED'));
  fixture.clearSent();
  fixture.submit(put('a', '2'));
  fixture.submit(put('b', '1'));
  expect(putsTo(fixture, ...ALL)).toEqual(['b=1']);
  fixture.advanceWithPongs(500);
  // Both are sent at once, because messages on one connection do not overtake each other.
  expect(putsTo(fixture, ...ALL)).toEqual(['a=1', 'a=2']);
});

test('of two writes that were rejected together, the earlier one is retried first, whatever the random delays are', () => {
  const chances = [0.9, 0.1];
  const fixture = withSession(() => chances.shift() ?? 0.5);
  const one = fixture.submit(put('a', '1'));
  const two = fixture.submit(put('a', '2'));
  fixture.clearSent();
  fixture.receive('a:1', failedResponse(one, 'OVERLOADED'), failedResponse(two, 'OVERLOADED'));
  fixture.advanceWithPongs(500);
  expect(putsTo(fixture, ...ALL)).toEqual(['a=1', 'a=2']);
});

test('if the first of three rejected writes to a key needs a new sequence number, all three still succeed', () => {
  const fixture = withSession();
  const ids = ['1', '2', '3'].map((value) => fixture.submit(put('a', value)));
  const [one = 0, two = 0, three = 0] = ids;
  fixture.clearSent();
  fixture.receive(
    'a:1',
    crowded(one),
    failedResponse(two, 'OVERLOADED'),
    failedResponse(three, 'OVERLOADED'),
  );
  for (let turn = 0; turn < 5; turn += 1) {
    fixture.advanceWithPongs(500);
    for (const each of fixture.sentTo('a:1')) fixture.receive('a:1', putResponse(Number(each.split(' ')[1])));
  }
  expect(ids.map((id) => fixture.result(id))).toEqual(['ok', 'ok', 'ok']);
});

test('only later writes to the same key wait for a write that is still with the former leader', () => {
  const fixture = withSession();
  const one = fixture.submit(put('a', '1'));
  fixture.clearSent();
  fixture.receive('a:1', newLeader(2, 'n2'));
  fixture.receive('b:1', newLeader(2, 'n2'));
  fixture.submit(put('a', '2'));
  fixture.submit(put('b', '1'));
  expect(putsTo(fixture, ...ALL)).toEqual(['b=1']);
  fixture.receive('a:1', putResponse(one));
  expect(putsTo(fixture, 'b:1')).toEqual(['a=2']);
});

test('after a reconnect, a rejected write, one that waited for it and a new one to the same key are sent in order', () => {
  const fixture = withSession();
  const one = fixture.submit(put('a', '1'));
  fixture.receive('a:1', failedResponse(one, 'OVERLOADED'));
  fixture.submit(put('a', '2'));
  for (const address of ALL) fixture.disconnect(address);
  fixture.advance(200);
  fixture.submit(put('a', '3'));
  fixture.clearSent();
  fixture.welcome('a:1');
  fixture.answerRevisionRead('a:1', 2);
  expect(putsTo(fixture, 'a:1')).toEqual(['a=1', 'a=2', 'a=3']);
});

test('a thousand writes that wait behind a rejected one are not checked again when other writes are sent', () => {
  const fixture = withSession();
  const one = fixture.submit(put('a', '1'));
  fixture.receive('a:1', failedResponse(one, 'OVERLOADED'));
  for (let count = 0; count < 1_000; count += 1) fixture.engine.submit(put('a', '2'), 5_000, fixture.now);
  fixture.drain();
  const looks = vi.spyOn(KeyWriteOrder.prototype, 'mustWait');
  for (let count = 0; count < 10; count += 1) {
    fixture.receive('a:1', putResponse(fixture.submit(put('b', '1'))));
  }
  expect(looks.mock.calls.length).toBeLessThan(50);
  looks.mockRestore();
});

test('many writes that were rejected together are retried without a round trip for each', () => {
  const chances = [0.9, 0.1, 0.8, 0.3, 0.7, 0.2, 0.6, 0.5, 0.4];
  const fixture = withSession(() => chances.shift() ?? 0.5);
  const values = Array.from(chances, (_, index) => String(index));
  const ids = values.map((value) => fixture.submit(put('a', value)));
  fixture.clearSent();
  fixture.receive('a:1', ...ids.map((id) => failedResponse(id, 'OVERLOADED')));
  fixture.advance(200);
  expect(putsTo(fixture, ...ALL)).toEqual(values.map((value) => `a=${value}`));
});

test('if the client cannot reach the leader, writes to a key go through one follower without waiting for each other', () => {
  const fixture = withSession();
  fixture.disconnect('a:1');
  fixture.receive('b:1', putResponse(fixture.submit(put('a', '1'))));
  fixture.clearSent();
  for (const value of ['2', '3', '4']) fixture.submit(put('a', value));
  expect(putsTo(fixture, 'b:1')).toEqual(['a=2', 'a=3', 'a=4']);
});

test('if a write is rejected for lack of response space and a later one to its key is interrupted, only the later is resent', () => {
  const fixture = withSession();
  const one = fixture.submit(put('a', '1'));
  fixture.submit(put('a', '2'));
  const others = ['1', '2', '3', '4'].map((value) => fixture.submit(put('b', value)));
  // The first write gets a higher number than the second one has.
  fixture.receive('a:1', crowded(one), ...others.map((id) => putResponse(id)));
  fixture.clearSent();
  fixture.disconnect('a:1');
  fixture.advance(100);
  expect(putsTo(fixture, 'b:1', 'c:1')).toEqual(['a=2']);
  // The second one may have been applied before the connection broke.
  expect(fixture.result(one)).toBe('OVERLOADED not-applied');
});
