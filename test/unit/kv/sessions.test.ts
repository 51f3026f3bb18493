import { describe, expect, test } from 'vitest';

import type { Operation, OperationResponse } from '../../../src/kv/index.ts';
import { codeOf, open, Sessions, TERM, TTL_MS } from './session-store.ts';
import { ALL, between, bytes, increment, put, remove, request, Store } from './store.ts';

const expire = (sessions: Sessions, atMs: number, term = TERM): OperationResponse =>
  sessions.withoutSession({ type: 'sessionExpire', ids: [sessions.id], term: TERM }, atMs, term);

describe('a retried request', () => {
  // Guarantees: SESSION-1
  test('gets its original response, and changes nothing', () => {
    const sessions = new Sessions();
    const first = sessions.write(1, increment('n', 5n));
    const digest = sessions.store.machine.digest();
    const revision = sessions.store.machine.revision;
    sessions.write(2, put('a', '1'));
    const other = sessions.store.machine.digest();
    expect(sessions.write(1, increment('n', 5n))).toEqual(first);
    expect(sessions.store.machine.digest()).toBe(other);
    expect(other).not.toBe(digest);
    expect(sessions.store.machine.revision).toBe(revision + 1);
    expect(sessions.store.machine.history.eventCount).toBe(2);
  });

  test('gets its original rejection, even if it would succeed now', () => {
    const sessions = new Sessions();
    sessions.store.run(put('a', '1'));
    const rejected = sessions.write(1, put('a', '2', { conditions: [{ type: 'absent' }] }));
    sessions.store.run(remove(ALL));
    expect(codeOf(rejected)).toBe('CONFLICT');
    expect(sessions.write(1, put('a', '2', { conditions: [{ type: 'absent' }] }))).toEqual(rejected);
    expect(sessions.store.get('a')).toBeNull();
  });

  test('is applied once per session, and every time if it has no session', () => {
    const sessions = new Sessions();
    const other = sessions.open(0);
    for (const session of [sessions.id, other, sessions.id, other, 0n, 0n]) {
      sessions.write(1, increment('n', 1n), {}, session);
    }
    expect(sessions.store.response(increment('n', 0n))).toMatchObject({ value: 4n });
  });

  test('gets its original response even if a lower sequence number was applied in between', () => {
    const sessions = new Sessions();
    const third = sessions.write(3, put('a', '3'));
    expect(codeOf(sessions.write(1, put('a', '1')))).toBe('put');
    expect(sessions.write(3, put('a', '3'))).toEqual(third);
    expect(sessions.store.get('a')).toMatchObject({ version: 2 });
  });

  test('gets a response whose value is a copy, not a view of a larger buffer', () => {
    const sessions = new Sessions();
    const block = Buffer.alloc(1 << 16);
    const value = new Uint8Array(block.buffer, block.byteOffset + 8, 3).fill(7);
    const given: Operation = { type: 'put', key: bytes('a'), value, conditions: [], returnPrevious: true };
    sessions.store.run(given);
    sessions.write(1, given);
    const again = sessions.write(1, given);
    if (again.type !== 'put' || again.previous === null) throw new Error('no previous record');
    expect([...again.previous.value]).toEqual([7, 7, 7]);
    expect(again.previous.value.buffer.byteLength).toBe('a'.length + 3);
  });

  test('gets all records of its response in one buffer, because a buffer per record would be slow', () => {
    const sessions = new Sessions();
    for (const key of ['a', 'b', 'c']) sessions.store.run(put(key, key.repeat(3)));
    const first = sessions.write(1, remove(ALL, { returnPrevious: true }));
    const again = sessions.write(1, remove(ALL, { returnPrevious: true }));
    expect(again).toEqual(first);
    const records = again.type === 'delete' ? again.previous : [];
    const pieces = new Set(records.flatMap(({ key, value }) => [key.buffer, value.buffer]));
    expect([...pieces].map(({ byteLength }) => byteLength)).toEqual([3 * 4]);
  });

  test('is rejected and not applied after its response was acknowledged', () => {
    const sessions = new Sessions();
    sessions.write(1, increment('n', 1n));
    sessions.write(2, increment('n', 1n), { acknowledgedThrough: 1 });
    const again = sessions.write(1, increment('n', 1n));
    expect(again).toMatchObject({ failure: { code: 'SEQUENCE_ACKNOWLEDGED', acknowledgedThrough: 1 } });
    expect(codeOf(sessions.write(0, increment('n', 1n)))).toBe('SEQUENCE_ACKNOWLEDGED');
    expect(sessions.store.response(increment('n', 0n))).toMatchObject({ value: 2n });
  });

  test('is still rejected as acknowledged after a later request has carried a lower acknowledgement', () => {
    const sessions = new Sessions();
    sessions.write(3, increment('n', 1n), { acknowledgedThrough: 2 });
    sessions.write(4, increment('n', 1n), { acknowledgedThrough: 0 });
    expect(codeOf(sessions.write(2, increment('n', 1n)))).toBe('SEQUENCE_ACKNOWLEDGED');
  });

  test('gets its original response even if it claims to acknowledge its own sequence number', () => {
    const sessions = new Sessions();
    const first = sessions.write(1, increment('n', 1n), { acknowledgedThrough: 9 });
    expect(sessions.write(1, increment('n', 1n), { acknowledgedThrough: 9 })).toEqual(first);
  });
});

describe('resolving a request (asking for its outcome)', () => {
  test('returns its original response or rejection if it was applied', () => {
    const sessions = new Sessions();
    const response = sessions.write(1, increment('n', 3n));
    const rejected = sessions.write(2, put('n', '', { conditions: [{ type: 'absent' }] }));
    expect(sessions.resolve(1)).toMatchObject({ resolution: { type: 'applied', response } });
    expect(sessions.resolve(2)).toMatchObject({ resolution: { type: 'applied', response: rejected } });
  });

  test('ensures that a request that was not applied is never applied, however often it is retried', () => {
    const sessions = new Sessions();
    for (let time = 0; time < 2; time += 1) {
      expect(sessions.resolve(1)).toMatchObject({ resolution: { type: 'never' } });
      expect(codeOf(sessions.write(1, increment('n', 3n)))).toBe('WRITE_CANCELED');
    }
    expect(sessions.store.get('n')).toBeNull();
    expect(sessions.write(2, increment('n', 3n))).toMatchObject({ value: 3n });
  });

  test('fails if the request was acknowledged, its sequence number is too far ahead, or its session is unknown', () => {
    const sessions = new Sessions();
    sessions.write(2, increment('n', 3n), { acknowledgedThrough: 1 });
    const codes = [sessions.resolve(1), sessions.resolve(1_026), sessions.resolve(1, 77n)].map(codeOf);
    expect(codes).toEqual(['SEQUENCE_ACKNOWLEDGED', 'TOO_MANY_UNACKNOWLEDGED', 'SESSION_EXPIRED']);
  });
});

describe('a session', () => {
  test('gets an id that is derived from its log position', () => {
    const { machine } = new Store();
    const responses = machine.apply(1, 0, [request(open), request(open)]);
    expect(responses).toMatchObject([{ session: 1n << 20n }, { session: (1n << 20n) + 1n }]);
    expect(machine.sessionCount).toBe(2);
  });

  test('expires at its deadline, not a millisecond before', () => {
    const sessions = new Sessions();
    const { machine } = sessions.store;
    expect(machine.sessionsDue(TTL_MS - 1, 9)).toEqual([]);
    expect(machine.sessionsDue(TTL_MS, 9)).toEqual([sessions.id]);
    expect(expire(sessions, TTL_MS - 1)).toMatchObject({ expired: [] });
    expect(expire(sessions, TTL_MS)).toMatchObject({ expired: [sessions.id] });
    expect(codeOf(sessions.write(1, increment('n', 1n)))).toBe('SESSION_EXPIRED');
    expect(sessions.store.get('n')).toBeNull();
  });

  test('is not expired by a command that was created in another term than that of its log entry', () => {
    const sessions = new Sessions();
    expect(expire(sessions, TTL_MS, TERM + 1)).toMatchObject({ expired: [] });
    const { machine } = sessions.store;
    const end = request({ type: 'sessionExpire', ids: [sessions.id], term: TERM });
    expect(machine.apply(machine.appliedIndex + 1, TTL_MS, [end])).toMatchObject([{ expired: [] }]);
    expect(codeOf(sessions.write(1, increment('n', 1n)))).toBe('increment');
  });

  test('stays open if it is renewed after its deadline but before the expiry is applied', () => {
    const sessions = new Sessions();
    const renewed = sessions.withoutSession({ type: 'sessionRenew', ids: [5n, sessions.id] }, TTL_MS + 50);
    expect(renewed).toMatchObject({ ttlsMs: [0, TTL_MS] });
    expect(expire(sessions, TTL_MS + 60)).toMatchObject({ expired: [] });
    expect(sessions.store.machine.sessionsDue(2 * TTL_MS + 49, 9)).toEqual([]);
    expect(expire(sessions, 2 * TTL_MS + 50)).toMatchObject({ expired: [sessions.id] });
    expect(sessions.withoutSession({ type: 'sessionRenew', ids: [sessions.id] })).toMatchObject({
      ttlsMs: [0],
    });
  });

  test('is listed as due for expiry in deadline order, up to the requested count, and listing does not remove it', () => {
    const sessions = new Sessions();
    const second = sessions.open(1);
    const third = sessions.open(2);
    sessions.withoutSession({ type: 'sessionRenew', ids: [sessions.id] }, 3);
    const { machine } = sessions.store;
    for (let time = 0; time < 2; time += 1) {
      expect(machine.sessionsDue(9_999, 2)).toEqual([second, third]);
      expect(machine.sessionsDue(9_999, 9)).toEqual([second, third, sessions.id]);
    }
  });

  test('expires at most ten minutes after its last renewal, whatever TTL the log contains', () => {
    const sessions = new Sessions();
    const opened = sessions.withoutSession({ type: 'sessionOpen', ttlMs: 2 ** 40 });
    const id = opened.type === 'sessionOpen' ? opened.session : 0n;
    expect(sessions.store.machine.sessionsDue(600_000, 9)).toEqual([sessions.id, id]);
    expect(sessions.withoutSession({ type: 'sessionRenew', ids: [id] })).toMatchObject({ ttlsMs: [600_000] });
  });

  test('is ignored for a request that opens or closes a session, which is applied directly', () => {
    const sessions = new Sessions();
    const closed = sessions.write(1, { type: 'sessionClose', id: sessions.id });
    expect(closed).toMatchObject({ closed: true });
    expect(codeOf(sessions.write(1, open, {}, 99n))).toBe('sessionOpen');
  });

  test('keeps the complete response of a transaction', () => {
    const sessions = new Sessions();
    const steps = [
      { type: 'put', key: bytes('a'), value: bytes('1'), conditions: [], returnPrevious: true },
      { type: 'get', keys: [bytes('a'), bytes('b')] },
      { type: 'scan', range: between('a', 'z'), limit: 0, reverse: false, keysOnly: false, countOnly: false },
    ] as const;
    const txn: Operation = { type: 'txn', when: [], do: steps, otherwise: [] };
    const response = sessions.write(1, txn);
    expect(codeOf(response)).toBe('txn');
    expect(sessions.write(1, txn)).toEqual(response);
  });
});
