import { expect, test, vi } from 'vitest';

import { decodeOperationWithAck } from '../../../src/wire/operations/acknowledged-operation.ts';
import type { ServerMessage } from '../../../src/wire/messages/client-protocol.ts';
import { encodeOperation } from '../../../src/wire/operations/operation-codec.ts';
import { KeyWriteOrder } from '../../../src/client/engine/queues/key-write-order.ts';
import { EngineBench, newLeader } from './engine-fixture.ts';
import { failed, written } from './scripted-node.ts';
import type { RequestPayload } from '../../../src/client/engine/rules/request-payload.ts';
import { DEFAULT_LIMITS } from '../../../src/wire/node-defaults.ts';

const ALL = ['a:1', 'b:1', 'c:1'] as const;

function put(key: string, value: string): RequestPayload {
  const [keyBytes, valueBytes] = [Buffer.from(key), Buffer.from(value)];
  const plain = { conditions: [], returnPrevious: false };
  return {
    kind: 'write',
    operation: encodeOperation({ type: 'put', key: keyBytes, value: valueBytes, ...plain }),
  };
}

/** Returns all puts since the last call in order, as `key=value`. */
function putsTo(bench: EngineBench, ...addresses: readonly string[]): string[] {
  return addresses
    .flatMap((address) => bench.framesTo(address).flat())
    .flatMap((message) => {
      const decoded = message.type === 'write' && decodeOperationWithAck(message.operation, DEFAULT_LIMITS);
      if (decoded === false || !decoded.ok || decoded.value.operation.type !== 'put') return [];
      const { key, value } = decoded.value.operation;
      return [`${Buffer.from(key).toString()}=${Buffer.from(value).toString()}`];
    });
}

/** Three nodes with n1 as the leader, and a session. */
function withSession(random: () => number = () => 0.5): EngineBench {
  const bench = EngineBench.threeNodes({ sessions: true, random });
  const first = bench.submit(put('first', ''));
  const opened: ServerMessage = {
    type: 'writeResponse',
    id: first + 1,
    term: 1,
    response: { type: 'sessionOpen', revision: 1, session: 9n },
  };
  bench.say('a:1', opened);
  bench.say('a:1', written(first));
  bench.forgetSent();
  return bench;
}

/** Rejects the request because there is no room for its response. */
function crowded(id: number): ServerMessage {
  const failure = { code: 'TOO_MANY_UNACKNOWLEDGED', acknowledgedThrough: 1 } as const;
  return { type: 'writeResponse', id, term: 1, response: { type: 'failure', revision: 2, failure } };
}

test('if two writes to a key are interrupted, the later one is retried after the earlier one is done', () => {
  const bench = withSession();
  const [one, two] = [bench.submit(put('a', '1')), bench.submit(put('a', '2'))];
  expect(putsTo(bench, 'a:1')).toEqual(['a=1', 'a=2']);
  bench.submit(put('b', '1'));
  bench.cut('a:1');
  expect(putsTo(bench, 'b:1', 'c:1').toSorted()).toEqual(['a=1', 'b=1']);
  bench.say('b:1', newLeader(2, 'n2'));
  for (const address of ['b:1', 'c:1']) bench.say(address, written(one));
  expect(putsTo(bench, 'b:1', 'c:1')).toEqual(['a=2']);
  bench.say('b:1', written(two));
  expect([bench.result(one), bench.result(two)]).toEqual(['ok', 'ok']);
});

test('a rejected write is retried before later ones to its key, and other writes do not wait for it', () => {
  const bench = withSession();
  const one = bench.submit(put('a', '1'));
  bench.say('a:1', failed(one, 'OVERLOADED'));
  bench.forgetSent();
  bench.submit(put('a', '2'));
  bench.submit(put('b', '1'));
  expect(putsTo(bench, ...ALL)).toEqual(['b=1']);
  bench.passAlive(500);
  // Both are sent at once, because messages on one connection do not overtake each other.
  expect(putsTo(bench, ...ALL)).toEqual(['a=1', 'a=2']);
});

test('of two writes that were rejected together, the earlier one is retried first, whatever the random delays are', () => {
  const chances = [0.9, 0.1];
  const bench = withSession(() => chances.shift() ?? 0.5);
  const [one, two] = [bench.submit(put('a', '1')), bench.submit(put('a', '2'))];
  bench.forgetSent();
  bench.say('a:1', failed(one, 'OVERLOADED'), failed(two, 'OVERLOADED'));
  bench.passAlive(500);
  expect(putsTo(bench, ...ALL)).toEqual(['a=1', 'a=2']);
});

test('if the first of three rejected writes to a key needs a new sequence number, all three still succeed', () => {
  const bench = withSession();
  const ids = ['1', '2', '3'].map((value) => bench.submit(put('a', value)));
  const [one = 0, two = 0, three = 0] = ids;
  bench.forgetSent();
  bench.say('a:1', crowded(one), failed(two, 'OVERLOADED'), failed(three, 'OVERLOADED'));
  for (let turn = 0; turn < 5; turn += 1) {
    bench.passAlive(500);
    for (const each of bench.sentTo('a:1')) bench.say('a:1', written(Number(each.split(' ')[1])));
  }
  expect(ids.map((id) => bench.result(id))).toEqual(['ok', 'ok', 'ok']);
});

test('only later writes to the same key wait for a write that is still with the former leader', () => {
  const bench = withSession();
  const one = bench.submit(put('a', '1'));
  bench.forgetSent();
  bench.say('a:1', newLeader(2, 'n2'));
  bench.say('b:1', newLeader(2, 'n2'));
  bench.submit(put('a', '2'));
  bench.submit(put('b', '1'));
  expect(putsTo(bench, ...ALL)).toEqual(['b=1']);
  bench.say('a:1', written(one));
  expect(putsTo(bench, 'b:1')).toEqual(['a=2']);
});

test('after a reconnect, a rejected write, one that waited for it and a new one to the same key are sent in order', () => {
  const bench = withSession();
  const one = bench.submit(put('a', '1'));
  bench.say('a:1', failed(one, 'OVERLOADED'));
  bench.submit(put('a', '2'));
  for (const address of ALL) bench.cut(address);
  bench.pass(200);
  bench.submit(put('a', '3'));
  bench.forgetSent();
  bench.welcome('a:1');
  bench.tellRevision('a:1', 2);
  expect(putsTo(bench, 'a:1')).toEqual(['a=1', 'a=2', 'a=3']);
});

test('a thousand writes that wait behind a rejected one are not checked again when other writes are sent', () => {
  const bench = withSession();
  const one = bench.submit(put('a', '1'));
  bench.say('a:1', failed(one, 'OVERLOADED'));
  for (let count = 0; count < 1_000; count += 1) bench.engine.submit(put('a', '2'), 5_000, bench.now);
  bench.drain();
  const looks = vi.spyOn(KeyWriteOrder.prototype, 'mustWait');
  for (let count = 0; count < 10; count += 1) bench.say('a:1', written(bench.submit(put('b', '1'))));
  expect(looks.mock.calls.length).toBeLessThan(50);
  looks.mockRestore();
});

test('many writes that were rejected together are retried without a round trip for each', () => {
  const chances = [0.9, 0.1, 0.8, 0.3, 0.7, 0.2, 0.6, 0.5, 0.4];
  const bench = withSession(() => chances.shift() ?? 0.5);
  const values = Array.from(chances, (_, index) => String(index));
  const ids = values.map((value) => bench.submit(put('a', value)));
  bench.forgetSent();
  bench.say('a:1', ...ids.map((id) => failed(id, 'OVERLOADED')));
  bench.pass(200);
  expect(putsTo(bench, ...ALL)).toEqual(values.map((value) => `a=${value}`));
});

test('if the client cannot reach the leader, writes to a key go through one follower without waiting for each other', () => {
  const bench = withSession();
  bench.cut('a:1');
  bench.say('b:1', written(bench.submit(put('a', '1'))));
  bench.forgetSent();
  for (const value of ['2', '3', '4']) bench.submit(put('a', value));
  expect(putsTo(bench, 'b:1')).toEqual(['a=2', 'a=3', 'a=4']);
});

test('if a write is rejected for lack of response space and a later one to its key is interrupted, only the later is resent', () => {
  const bench = withSession();
  const one = bench.submit(put('a', '1'));
  bench.submit(put('a', '2'));
  const others = ['1', '2', '3', '4'].map((value) => bench.submit(put('b', value)));
  // The first write gets a higher number than the second one has.
  bench.say('a:1', crowded(one), ...others.map((id) => written(id)));
  bench.forgetSent();
  bench.cut('a:1');
  bench.pass(100);
  expect(putsTo(bench, 'b:1', 'c:1')).toEqual(['a=2']);
  // The second one may have been applied before the connection broke.
  expect(bench.result(one)).toBe('OVERLOADED not-applied');
});
