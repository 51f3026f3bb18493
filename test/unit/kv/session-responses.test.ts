import { describe, expect, test } from 'vitest';

import { STATE_LIMITS } from '../../../src/kv/cost/limits.ts';
import { codeOf, Sessions } from './session-store.ts';
import { ALL, compact, increment, put, remove, Store } from './store.ts';

const swap = (letter: string) => put('a', letter.repeat(6_000), { returnPrevious: true });

describe('the responses that a session keeps for retries', () => {
  test('are limited to 1,024 sequence numbers after the last acknowledged one, and a write beyond is rejected', () => {
    const sessions = new Sessions();
    expect(codeOf(sessions.write(1_025, increment('n', 1n)))).toBe('TOO_MANY_UNACKNOWLEDGED');
    expect(sessions.write(1_024, increment('n', 1n))).toMatchObject({ value: 1n });
    expect(sessions.write(1_025, increment('n', 1n), { acknowledgedThrough: 1 })).toMatchObject({
      value: 2n,
    });
  });

  test('are limited in bytes per session, per principal and in total, but every session gets a minimum share', () => {
    const limits = { ...STATE_LIMITS, maxSessions: 28, maxSessionBytes: 4_000, maxAllBytes: 28_000 };
    const sessions = new Sessions(limits);
    const kept = (session: bigint): number => {
      let sequence = 1;
      while (codeOf(sessions.write(sequence, put('a', ''), {}, session)) === 'put') sequence += 1;
      return sequence - 1;
    };
    // Each response counts as 256 bytes, plus 97 for the content of the response to a put: 353.
    const opened = [sessions.open(0), sessions.open(0, 'user:other'), sessions.open(0)];
    expect([sessions.id, ...opened].map(kept)).toEqual([12, 7, 9, 1]);
    expect(codeOf(sessions.write(13, put('a', ''), { acknowledgedThrough: 12 }))).toBe('put');
  });

  test('fail a write whose response is beyond the share of its principal, and the write has no effect', () => {
    const sessions = new Sessions({ ...STATE_LIMITS, maxSessions: 20, maxAllBytes: 40_000 });
    const second = sessions.open(0);
    const ofOther = sessions.open(0, 'user:other');
    sessions.withoutSession(swap('x'));
    expect(codeOf(sessions.write(1, swap('y')))).toBe('put');
    const before = sessions.store.get('a');
    expect(codeOf(sessions.write(1, swap('z'), {}, second))).toBe('RESULT_TOO_LARGE');
    expect(
      codeOf(sessions.write(2, remove(ALL, { returnPrevious: true }), { acknowledgedThrough: 1 }, second)),
    ).toBe('RESULT_TOO_LARGE');
    expect([sessions.store.get('a'), sessions.store.machine.revision]).toEqual([before, 3]);
    expect(codeOf(sessions.write(1, put('b', ''), {}, ofOther))).toBe('put');
    sessions.withoutSession({ type: 'sessionClose', id: sessions.id });
    // The client was told that the write has failed, so a late copy must fail too.
    expect(codeOf(sessions.write(2, remove(ALL, { returnPrevious: true }), {}, second))).toBe(
      'RESULT_TOO_LARGE',
    );
    expect(codeOf(sessions.write(3, swap('z'), {}, second))).toBe('put');
  });

  test('count cancelled requests toward the share of their principal', () => {
    const sessions = new Sessions({ ...STATE_LIMITS, maxSessions: 20, maxAllBytes: 40_000 });
    const codes = Array.from({ length: 100 }, (_, at) => codeOf(sessions.resolve(at + 2)));
    expect(codes.indexOf('TOO_MANY_UNACKNOWLEDGED')).toBe(34);
    expect(codeOf(sessions.resolve(1))).toBe('resolve');
  });

  test('do not block the write with the lowest unacknowledged sequence number, even at the byte limit', () => {
    const limits = {
      ...STATE_LIMITS,
      maxSessions: 4,
      maxUnacknowledged: 100,
      maxSessionBytes: 300,
      maxAllBytes: 8_000,
    };
    const sessions = new Sessions(limits);
    expect(codeOf(sessions.write(3, put('a', '')))).toBe('put');
    expect(codeOf(sessions.write(2, put('a', '')))).toBe('TOO_MANY_UNACKNOWLEDGED');
    expect(codeOf(sessions.write(1, put('a', '')))).toBe('put');
    expect(codeOf(sessions.write(2, put('a', ''), { acknowledgedThrough: 1 }))).toBe('put');
  });

  test('leave no trace in the digest after the session is closed', () => {
    const withSession = new Sessions();
    const without = new Store();
    withSession.write(1, put('a', '1', { returnPrevious: true }));
    withSession.write(2, put('a', '2', { returnPrevious: true }), { acknowledgedThrough: 1 });
    withSession.resolve(7);
    without.run(put('a', '1'), put('a', '2'));
    expect(withSession.store.machine.digest()).not.toBe(without.machine.digest());
    expect(withSession.withoutSession({ type: 'sessionClose', id: withSession.id })).toMatchObject({
      closed: true,
    });
    expect(withSession.withoutSession({ type: 'sessionClose', id: withSession.id })).toMatchObject({
      closed: false,
    });
    expect(withSession.store.machine.digest()).toBe(without.machine.digest());
  });

  test('are part of the digest, with their content, sequence numbers and acknowledgements', () => {
    const digests = [
      (each: Sessions) => each.write(1, compact(9)),
      (each: Sessions) => each.write(2, compact(9)),
      (each: Sessions) => each.write(2, compact(9), { acknowledgedThrough: 1 }),
      (each: Sessions) => each.write(1, remove(ALL)),
      (each: Sessions) => each.resolve(1),
      (each: Sessions) => each.open(0),
      (each: Sessions) => each.withoutSession({ type: 'sessionClose', id: each.id }),
      () => undefined,
    ].map((act) => {
      const sessions = new Sessions();
      act(sessions);
      return sessions.store.machine.digest();
    });
    expect(new Set(digests).size).toBe(digests.length);
  });

  test('do not prevent a request from being resolved as never applied, even at the byte limit', () => {
    const limits = {
      ...STATE_LIMITS,
      maxSessions: 4,
      maxUnacknowledged: 100,
      maxSessionBytes: 300,
      maxAllBytes: 8_000,
    };
    const sessions = new Sessions(limits);
    sessions.write(1, put('a', ''));
    expect(codeOf(sessions.write(2, put('a', '')))).toBe('TOO_MANY_UNACKNOWLEDGED');
    expect(sessions.resolve(2)).toMatchObject({ resolution: { type: 'never' } });
    expect(codeOf(sessions.resolve(101))).toBe('TOO_MANY_UNACKNOWLEDGED');
    expect(codeOf(sessions.write(2, put('a', '')))).toBe('WRITE_CANCELED');
  });
});
