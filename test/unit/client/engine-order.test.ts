import { describe, expect, test, vi } from 'vitest';

import { WriteOrder } from '../../../src/client/engine/queues/write-order.ts';
import { writePayload } from '../../../src/client/engine/rules/request-payload.ts';
import type { Failure, Operation, TxnStep } from '../../../src/kv/contract/operation-and-query-types.ts';
import { prefixRange } from '../../../src/wire/keys/ranges.ts';
import type { ServerMessage } from '../../../src/wire/messages/client-protocol.ts';
import { DEFAULT_LIMITS } from '../../../src/wire/node-defaults.ts';
import { decodePrefixedOperation } from '../../../src/wire/operations/session-prefix.ts';
import { EngineFixture, newLeader } from './engine-fixture.ts';
import { failedResponse, putResponse } from './scripted-node.ts';

const PLAIN = { conditions: [], returnPrevious: false } as const;

function put(key: string) {
  return { type: 'put', key: Buffer.from(key), value: Buffer.from('1'), ...PLAIN } as const;
}

function remove(key: string) {
  return { type: 'delete', target: { start: Buffer.from(key), end: null }, ...PLAIN } as const;
}

function removePrefix(prefix: string) {
  return { type: 'delete', target: prefixRange(Buffer.from(prefix)), ...PLAIN } as const;
}

function txn(...steps: readonly TxnStep[]): Operation {
  return { type: 'txn', when: [], do: steps, otherwise: [] };
}

function submit(fixture: EngineFixture, ...operations: readonly Operation[]): readonly number[] {
  return operations.map((operation) => fixture.submit(writePayload(operation)));
}

/** Returns the writes since the last call, such as `#3 after 2 cancels 1`, by their sequence numbers. */
function takeWrites(fixture: EngineFixture): readonly string[] {
  const messages = ['a:1', 'b:1', 'c:1'].flatMap((address) => fixture.framesTo(address).flat());
  return messages.flatMap((message) => {
    if (message.type !== 'write') return [];
    const decoded = decodePrefixedOperation(message.operation, DEFAULT_LIMITS);
    if (!decoded.ok) throw new Error(decoded.message);
    const { operation, order } = decoded.value;
    if (operation.type === 'sessionOpen') return [`opens a session as ${message.id}`];
    const list = (label: string, distances: readonly number[] = []): string =>
      distances.length === 0 ? '' : ` ${label} ${distances.map((each) => message.sequence - each).join(' ')}`;
    return [`#${message.sequence}${list('after', order?.predecessors)}${list('cancels', order?.canceled)}`];
  });
}

function opened(id: number, session: bigint): ServerMessage {
  return { type: 'writeResponse', id, term: 1, response: { type: 'sessionOpen', revision: 2, session } };
}

function failure(
  id: number,
  code: Extract<Failure['code'], 'OUT_OF_ORDER' | 'SESSION_EXPIRED'>,
): ServerMessage {
  return {
    type: 'writeResponse',
    id,
    term: 1,
    response: { type: 'failure', revision: 2, failure: { code } },
  };
}

/** Three nodes with n1 as the leader, and a session whose next sequence number is 2. */
function withSession(random: () => number = () => 0.5): EngineFixture {
  const fixture = EngineFixture.threeNodes({ sessions: true, random });
  const first = fixture.submit(writePayload(put('first')));
  fixture.receive('a:1', opened(first + 1, 9n));
  fixture.receive('a:1', putResponse(first));
  fixture.clearSent();
  return fixture;
}

// Guarantees: WRITE-5
describe('the predecessors of a write', () => {
  const increment = { type: 'increment', key: Buffer.from('a'), by: 1n } as const;
  const compare = {
    target: remove('a').target,
    operator: '=',
    operand: { type: 'count', number: 0 },
  } as const;
  const fence = { waitQueue: Buffer.from('~lock/x#'), token: 5 };
  const join = { ...put('~lock/x#'), sequential: true } as const;

  test.for<readonly [string, Operation, Operation]>([
    ['a put and a deletion', put('a'), remove('a')],
    ['two increments', increment, increment],
    ['a put and a transaction that writes its key', put('a'), txn(put('b'), put('a'))],
    ['a put and a transaction that reads its key', put('a'), txn({ type: 'get', keys: [Buffer.from('a')] })],
    ['a put and a comparison', put('a'), { type: 'txn', when: [compare], do: [put('b')], otherwise: [] }],
    ['a put and a range deletion', put('ab'), removePrefix('a')],
    ['nested ranges', removePrefix('ab'), removePrefix('')],
    ['two sequential puts', join, txn(join)],
    [
      'a put with a lease and its revocation',
      txn({ ...put('a'), lease: 7n }),
      { type: 'leaseRevoke', id: 7n },
    ],
  ])('include the other one of %s', ([, one, other]) => {
    for (const operations of [
      [one, other],
      [other, one],
    ]) {
      const fixture = withSession();
      submit(fixture, ...operations);
      expect(takeWrites(fixture)).toEqual(['#2', '#3 after 2']);
    }
  });

  test.for<readonly [string, Operation, Operation]>([
    ['puts of two keys', put('a'), put('ab')],
    ['a range and the key at its end', removePrefix('a'), put('b')],
    ['adjacent ranges', removePrefix('a'), removePrefix('b')],
    [
      'a put and the revocation of another lease',
      { ...put('a'), lease: 7n },
      { type: 'leaseRevoke', id: 8n },
    ],
    ['two puts with one lease', { ...put('a'), lease: 7n }, { ...put('b'), lease: 7n }],
    ['a deletion of all keys and a revocation', removePrefix(''), { type: 'leaseRevoke', id: 7n }],
    ['a call that waits for a lock and a write of its holder', join, { ...remove('a'), fence }],
  ])('do not include the other one of %s', ([, ...operations]) => {
    const fixture = withSession();
    submit(fixture, ...operations);
    expect(takeWrites(fixture)).toEqual(['#2', '#3']);
  });

  test('are the newest pending write of each of its keys', () => {
    const fixture = withSession();
    const [, , done = 0] = submit(fixture, put('a'), put('a'), put('c'), put('b'));
    fixture.receive('a:1', putResponse(done));
    fixture.clearSent();
    submit(fixture, txn(put('a'), put('b'), put('c')));
    expect(takeWrites(fixture)).toEqual(['#6 after 5 3']);
  });
});

describe('a write that a node rejects with OVERLOADED', () => {
  test('delays only the writes that follow it, and is resent together with them', () => {
    const fixture = withSession();
    const [one = 0] = submit(fixture, put('a'));
    fixture.receive('a:1', failedResponse(one, 'OVERLOADED'));
    submit(fixture, txn(put('a')), remove('b'), remove('a'));
    expect(takeWrites(fixture)).toEqual(['#2', '#3']);
    fixture.advanceWithPongs(500);
    expect(takeWrites(fixture)).toEqual(['#4', '#5 after 4', '#6 after 5']);
  });

  test('is resent before later writes whose random delays are shorter', () => {
    const chances = [0.9, 0.1, 0.8, 0.3];
    const fixture = withSession(() => chances.shift() ?? 0.5);
    const ids = submit(fixture, put('a'), put('a'), put('a'));
    fixture.clearSent();
    fixture.receive('a:1', ...ids.map((id) => failedResponse(id, 'OVERLOADED')));
    fixture.advance(200);
    expect(takeWrites(fixture)).toEqual(['#5', '#6 after 5', '#7 after 6']);
  });

  test('proves that an interrupted write behind it was not applied', () => {
    const fixture = withSession();
    const [one = 0, two = 0, three = 0] = submit(fixture, put('a'), put('a'), put('a'));
    fixture.receive('a:1', failedResponse(one, 'OVERLOADED'));
    fixture.disconnect('a:1');
    fixture.engine.abort(three, 'the test');
    fixture.clearSent();
    fixture.receive('b:1', newLeader(2, 'n2'));
    fixture.advance(100);
    expect(takeWrites(fixture)).toEqual(['#5', '#6 after 5']);
    expect([fixture.result(two), fixture.result(three)]).toEqual([undefined, 'ABORTED not-applied']);
  });

  test('is canceled by the write behind it if its retry fails, although the retry has a higher number', () => {
    const fixture = withSession();
    const [one = 0, two = 0, three = 0] = submit(fixture, put('a'), put('a'), put('a'), put('b'));
    fixture.receive('a:1', failedResponse(one, 'OVERLOADED'));
    fixture.advance(100);
    expect(takeWrites(fixture).at(-1)).toBe('#6');
    for (const id of [one, two]) fixture.engine.abort(id, 'the test');
    fixture.receive('b:1', newLeader(2, 'n2'));
    fixture.disconnect('a:1');
    fixture.advance(100);
    expect(takeWrites(fixture).toSorted()).toEqual(['#5 cancels 3', '#7 cancels 6 3']);
    expect(fixture.result(three)).toBeUndefined();
  });

  test('lets unrelated writes pass a backlog of 10,000 ranges behind it', () => {
    const fixture = withSession();
    const [one = 0] = submit(fixture, removePrefix('k'));
    fixture.receive('a:1', failedResponse(one, 'OVERLOADED'));
    for (let count = 0; count < 10_000; count += 1) {
      fixture.engine.submit(writePayload(removePrefix(`k${count}/`)), 5_000, fixture.now, null, false);
    }
    submit(fixture, remove('other'));
    expect(takeWrites(fixture)).toEqual(['#2', '#3']);
  });

  test('does not make other writes check the thousand writes that wait for it', () => {
    const fixture = withSession();
    const [one = 0] = submit(fixture, put('a'));
    fixture.receive('a:1', failedResponse(one, 'OVERLOADED'));
    submit(fixture, ...Array.from({ length: 1_000 }, () => put('a')));
    using checks = vi.spyOn(WriteOrder.prototype, 'canFollow');
    submit(fixture, put('b'), put('b'));
    expect(checks).toHaveBeenCalledTimes(1);
  });
});

// Guarantees: WRITE-5
describe('a write that fails', () => {
  test.for([
    ['the state machine', (id: number) => failure(id, 'OUT_OF_ORDER')],
    ['the node', (id: number) => failedResponse(id, 'OUT_OF_ORDER')],
  ] as const)('leaves a gap: writes that %s rejects for it are resent at once', ([, outOfOrder]) => {
    const fixture = withSession();
    const [one = 0, two = 0, three = 0] = submit(fixture, put('a'), put('a'), put('a'));
    fixture.clearSent();
    fixture.receive('a:1', failedResponse(one, 'PERMISSION_DENIED'), outOfOrder(two), outOfOrder(three));
    expect(takeWrites(fixture)).toEqual(['#3', '#4 after 3']);
  });

  test('keeps new writes from being sent behind writes that will fail because of the gap', () => {
    const fixture = withSession();
    const [one = 0, two = 0] = submit(fixture, put('a'), put('a'), put('a'));
    fixture.clearSent();
    fixture.receive('a:1', failedResponse(one, 'PERMISSION_DENIED'), failure(two, 'OUT_OF_ORDER'));
    submit(fixture, put('a'));
    expect(takeWrites(fixture)).toEqual(['#3']);
  });

  test('passes its predecessor on to later writes, which cancel it until one of them has succeeded', () => {
    const fixture = withSession();
    const [, two = 0] = submit(fixture, put('a'), put('a'));
    fixture.engine.abort(two, 'the test');
    fixture.clearSent();
    const [, other = 0] = submit(fixture, put('a'), put('b'));
    fixture.receive('a:1', putResponse(other));
    submit(fixture, put('c'));
    expect(takeWrites(fixture)).toEqual(['#4 after 2 cancels 3', '#5 cancels 3', '#6']);
  });
});

test('a write that has overtaken its predecessor is not resent until that one is resent or done', () => {
  const fixture = withSession();
  const [one = 0] = submit(fixture, put('a'));
  for (const address of ['a:1', 'b:1']) fixture.receive(address, newLeader(2, 'n2'));
  const [two = 0] = submit(fixture, put('a'));
  fixture.clearSent();
  fixture.receive('b:1', failure(two, 'OUT_OF_ORDER'));
  expect(takeWrites(fixture)).toEqual([]);
  fixture.receive('a:1', putResponse(one));
  expect(takeWrites(fixture)).toEqual(['#3']);
});

test('writes that have overtaken each other at two followers are resent on one connection', () => {
  const fixture = withSession();
  const [one = 0, two = 0, three = 0] = submit(fixture, put('a'), put('a'), put('a'));
  fixture.receive('a:1', ...[one, two, three].map((id) => failedResponse(id, 'NO_SPACE')));
  fixture.advance(100);
  fixture.clearSent();
  fixture.receive('c:1', failure(two, 'OUT_OF_ORDER'));
  fixture.receive('b:1', putResponse(one), failure(three, 'OUT_OF_ORDER'));
  expect(fixture.sentTo('a:1')).toEqual([`write ${two}`, `write ${three}`]);
});

// Guarantees: WRITE-5
test('writes move to a new session in order, and wait for a predecessor in the old one', () => {
  const fixture = withSession();
  const [one = 0, two = 0] = submit(fixture, put('a'), put('a'));
  fixture.clearSent();
  fixture.receive('a:1', failure(one, 'SESSION_EXPIRED'));
  const [three = 0] = submit(fixture, put('a'));
  expect(takeWrites(fixture)).toEqual([`opens a session as ${three - 1}`]);
  fixture.receive('a:1', opened(three - 1, 10n));
  expect(takeWrites(fixture)).toEqual(['#1']);
  fixture.receive('a:1', failure(two, 'SESSION_EXPIRED'));
  expect(takeWrites(fixture)).toEqual(['#2 after 1', '#3 after 2']);
});

describe('in a full store', () => {
  test('a put keeps waiting for space while other keys are deleted, and while its key is put again', () => {
    const fixture = withSession();
    const [one = 0] = submit(fixture, put('a'));
    fixture.receive('a:1', failedResponse(one, 'NO_SPACE'));
    submit(fixture, remove('b'), put('a'));
    expect(takeWrites(fixture)).toEqual(['#2', '#3']);
    expect(fixture.result(one)).toBeUndefined();
  });

  /** Returns a client with 3,000 lock calls that wait for space, and have used all the retries that they may. */
  function withWaitingLocks(): EngineFixture {
    const fixture = withSession();
    const rejectAll = (address: string): boolean => {
      const writes = fixture
        .framesTo(address)
        .flat()
        .filter((message) => message.type === 'write');
      if (writes.length > 0) {
        fixture.receive(address, ...writes.map(({ id }) => failedResponse(id, 'NO_SPACE')));
      }
      return writes.length > 0;
    };
    for (let count = 0; count < 3_000; count += 1) {
      const join = writePayload({ ...put(`~lock/${count}#`), sequential: true });
      fixture.engine.submit(join, 5_000, fixture.now, null, false);
    }
    fixture.drain();
    for (let round = 0; round < 10; round += 1) {
      fixture.advance(10);
      while (['a:1', 'b:1', 'c:1'].some(rejectAll));
    }
    return fixture;
  }

  test('a deletion passes the lock calls that wait for space', () => {
    const fixture = withWaitingLocks();
    const [deletion = 0] = submit(fixture, remove('a'));
    expect(fixture.sentTo('a:1')).toContain(`write ${deletion}`);
  });

  test('a deletion whose connection breaks is resent, although waiting writes use up their retries', () => {
    const fixture = withWaitingLocks();
    const [deletion = 0] = submit(fixture, remove('a'));
    fixture.receive('b:1', newLeader(2, 'n2'));
    fixture.disconnect('a:1');
    fixture.advance(1);
    expect(fixture.sentTo('b:1')).toContain(`write ${deletion}`);
  });

  test('a write behind such a put times out with NO_SPACE too', () => {
    const fixture = withSession();
    const [one = 0] = submit(fixture, put('a'));
    fixture.receive('a:1', failedResponse(one, 'NO_SPACE'));
    const two = fixture.submit(writePayload(put('a')), 1);
    fixture.advance(1);
    expect(fixture.result(two)).toBe('NO_SPACE not-applied');
  });

  test.for([
    ['with', withSession],
    ['without', () => EngineFixture.threeNodes({ sessions: false })],
  ] as const)('the puts before a deletion of their key are not retried %s a session', ([, connect]) => {
    const fixture = connect();
    const [one = 0, two = 0, deletion = 0] = submit(fixture, put('a'), put('a'), txn(removePrefix('')));
    fixture.clearSent();
    // Without a session, only the first write was sent, so the engine ignores the other responses.
    fixture.receive(
      'a:1',
      ...[one, two].map((id) => failedResponse(id, 'NO_SPACE')),
      failure(deletion, 'OUT_OF_ORDER'),
    );
    expect([one, two].map((id) => fixture.result(id))).toEqual([
      'NO_SPACE not-applied',
      'NO_SPACE not-applied',
    ]);
    expect(fixture.sentTo('a:1')).toEqual([`write ${deletion}`]);
  });
});

// Guarantees: SESSION-3
test('without a session, a write waits for the result of its predecessor, including all retries', () => {
  const fixture = EngineFixture.threeNodes({ sessions: false });
  const [one = 0, two = 0, other = 0] = submit(fixture, put('a'), txn(remove('a')), put('b'));
  expect(fixture.sentTo('a:1')).toEqual([`write ${one}`, `write ${other}`]);
  fixture.receive('a:1', failedResponse(one, 'OVERLOADED'), putResponse(other));
  fixture.advanceWithPongs(500);
  expect(fixture.sentTo('a:1')).toEqual([`write ${one}`]);
  fixture.receive('a:1', putResponse(one));
  expect(fixture.sentTo('a:1')).toEqual([`write ${two}`]);
});
