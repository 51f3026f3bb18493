import { describe, expect, test } from 'vitest';

import { CanonicalEncoder } from '../../../src/kv/digest/canonical-encoder.ts';
import { SESSION_LIMITS, SessionTable } from '../../../src/kv/sessions/session-table.ts';
import { codeOf, Sessions } from './session-store.ts';
import { ALL, compact, increment, put, remove, Store } from './store.ts';

describe('the responses that a session keeps for retries', () => {
  test('are limited to 1,024 sequence numbers after the last acknowledged one, and a write beyond is refused', () => {
    const sessions = new Sessions();
    expect(codeOf(sessions.write(1_025, increment('n', 1n)))).toBe('TOO_MANY_UNACKNOWLEDGED');
    expect(sessions.write(1_024, increment('n', 1n))).toMatchObject({ value: 1n });
    expect(sessions.write(1_025, increment('n', 1n), { acknowledgedThrough: 1 })).toMatchObject({
      value: 2n,
    });
  });

  test('are limited in bytes per session, per principal and in total, but every session gets a minimum share', () => {
    const limits = { maxSessions: 8, maxUnacknowledged: 100, maxSessionBytes: 4_000, maxAllBytes: 14_000 };
    const sessions = new Sessions(limits);
    const kept = (session: bigint): number => {
      let sequence = 1;
      while (codeOf(sessions.write(sequence, put('a', ''), {}, session)) === 'put') sequence += 1;
      return sequence - 1;
    };
    // Each response counts as 256 bytes, plus 93 for the content of the response to a put: 349.
    const opened = [sessions.open(0), sessions.open(0, 'user:other'), sessions.open(0)];
    expect([sessions.id, ...opened].map(kept)).toEqual([12, 9, 11, 6]);
    expect(codeOf(sessions.write(13, put('a', ''), { acknowledgedThrough: 12 }))).toBe('put');
  });

  test('are measured without being encoded, because a response may contain 100,000 records', () => {
    let looks = 0;
    const record = {
      key: Buffer.from('key'),
      value: Buffer.from('value'),
      createRevision: 1,
      modRevision: 2,
      lease: 7n,
      get version() {
        looks += 1;
        return 2;
      },
    };
    const response = { type: 'delete', revision: 3, deleted: 2, previous: [record, record] } as const;
    const written = new CanonicalEncoder();
    written.write(response);
    const bytes = 256 + written.length;
    looks = 0;
    const hasRoomIn = (maxSessionBytes: number): boolean => {
      const table = new SessionTable({ ...SESSION_LIMITS, maxSessionBytes });
      table.open({ id: 1n, number: 1n, ttlMs: 1_000, deadlineMs: 1_000, principal: 'user:ci' });
      table.storeResponse(1n, 2, response);
      return table.canStoreResponse(1n, 3, 1);
    };
    expect([bytes, bytes + 1].map(hasRoomIn)).toEqual([false, true]);
    // One check for each stored copy.
    expect(looks).toBe(4);
  });

  test('do not block the write with the lowest unacknowledged sequence number, even at the byte limit', () => {
    const limits = { maxSessions: 4, maxUnacknowledged: 100, maxSessionBytes: 300, maxAllBytes: 8_000 };
    const sessions = new Sessions(limits);
    expect(codeOf(sessions.write(3, put('a', '')))).toBe('put');
    expect(codeOf(sessions.write(2, put('a', '')))).toBe('TOO_MANY_UNACKNOWLEDGED');
    expect(codeOf(sessions.write(1, put('a', '')))).toBe('put');
    expect(codeOf(sessions.write(2, put('a', ''), { acknowledgedThrough: 1 }))).toBe('put');
  });

  test('leave no trace in the digest after the session is closed', () => {
    const [with_, without] = [new Sessions(), new Store()];
    with_.write(1, put('a', '1', { returnPrevious: true }));
    with_.write(2, put('a', '2', { returnPrevious: true }), { acknowledgedThrough: 1 });
    with_.resolve(7);
    without.run(put('a', '1'), put('a', '2'));
    expect(with_.store.machine.digest()).not.toBe(without.machine.digest());
    expect(with_.outside({ type: 'sessionClose', id: with_.id })).toMatchObject({ closed: true });
    expect(with_.outside({ type: 'sessionClose', id: with_.id })).toMatchObject({ closed: false });
    expect(with_.store.machine.digest()).toBe(without.machine.digest());
  });

  test('are part of the digest, with their content, sequence numbers and acknowledgements', () => {
    const digests = [
      (each: Sessions) => each.write(1, compact(9)),
      (each: Sessions) => each.write(2, compact(9)),
      (each: Sessions) => each.write(2, compact(9), { acknowledgedThrough: 1 }),
      (each: Sessions) => each.write(1, remove(ALL)),
      (each: Sessions) => each.resolve(1),
      (each: Sessions) => each.open(0),
      (each: Sessions) => each.outside({ type: 'sessionClose', id: each.id }),
      () => undefined,
    ].map((act) => {
      const sessions = new Sessions();
      act(sessions);
      return sessions.store.machine.digest();
    });
    expect(new Set(digests).size).toBe(digests.length);
  });

  test('do not prevent a request from being resolved as never applied, even at the byte limit', () => {
    const limits = { maxSessions: 4, maxUnacknowledged: 100, maxSessionBytes: 300, maxAllBytes: 8_000 };
    const sessions = new Sessions(limits);
    sessions.write(1, put('a', ''));
    expect(codeOf(sessions.write(2, put('a', '')))).toBe('TOO_MANY_UNACKNOWLEDGED');
    expect(sessions.resolve(2)).toMatchObject({ resolution: { type: 'never' } });
    expect(codeOf(sessions.resolve(101))).toBe('TOO_MANY_UNACKNOWLEDGED');
    expect(codeOf(sessions.write(2, put('a', '')))).toBe('RESOLVED_NEVER');
  });
});
