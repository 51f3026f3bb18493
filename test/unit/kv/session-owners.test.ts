import { describe, expect, it } from 'vitest';

import { open, PRINCIPAL, Sessions } from './session-store.ts';
import { increment, PAGE } from './store.ts';

describe('a session belongs to the principal that has opened it', () => {
  const OTHERS = ['user:other', 'user:ci2', 'address:10.0.0.7'] as const;

  it.each(OTHERS)(
    'another principal (%s) cannot use, renew or close the session, even with its id',
    (other) => {
      const sessions = new Sessions();
      const { id } = sessions;
      const rejected = { type: 'failure', failure: { code: 'SESSION_NOT_OWNED', owner: PRINCIPAL } };
      sessions.write(1, increment('k', 1n));
      expect(
        sessions.as(other, increment('k', 1n), { session: id, sequence: 2, acknowledgedThrough: 1 }),
      ).toMatchObject(rejected);
      for (const sequence of [1, 2]) {
        expect(sessions.as(other, { type: 'resolve', session: id, sequence })).toMatchObject(rejected);
      }
      expect(sessions.as(other, { type: 'sessionClose', id })).toMatchObject(rejected);
      expect(sessions.as(other, { type: 'sessionRenew', ids: [id] })).toMatchObject({ ttlsMs: [0] });
      // These attempts have acknowledged or resolved nothing.
      expect(sessions.write(1, increment('k', 1n))).toMatchObject({ type: 'increment', value: 1n });
      expect(sessions.write(2, increment('k', 1n))).toMatchObject({ type: 'increment', value: 2n });
    },
  );

  it('a client without a token or certificate can retry from another address, and its write is applied once', () => {
    const sessions = new Sessions();
    const opened = sessions.as('address:10.0.0.7', { ...open, secret: 12_345n });
    const session = opened.type === 'sessionOpen' ? opened.session : 0n;
    const place = { session, sequence: 1 };
    expect(sessions.as('address:10.0.0.7', increment('k', 1n), place)).toMatchObject({ value: 1n });
    expect(sessions.as('address:192.168.0.7', increment('k', 1n), place)).toMatchObject({ value: 1n });
  });

  it('the session list shows ids without their secret bits, so another principal cannot use a listed id', () => {
    const sessions = new Sessions();
    const secret = 2n ** 62n + 99n;
    const opened = sessions.as('address:10.0.0.7', { ...open, secret });
    const id = opened.type === 'sessionOpen' ? opened.session : 0n;
    const listed = sessions.store.machine.query({ type: 'sessionList', after: null, limit: 0 }, PAGE);
    const number = listed.type === 'sessionList' ? (listed.sessions.at(-1)?.id ?? 0n) : 0n;
    expect(number ^ id).toBe(secret);
    const rejected = { failure: { code: 'SESSION_EXPIRED' } };
    expect(sessions.as('address:10.0.0.8', { type: 'resolve', session: number, sequence: 1 })).toMatchObject(
      rejected,
    );
    expect(sessions.as('address:10.0.0.8', { type: 'sessionClose', id: number })).toMatchObject({
      failure: { code: 'SESSION_NOT_OWNED', owner: 'address:10.0.0.7' },
    });
    expect(sessions.as('address:10.0.0.7', { type: 'sessionClose', id: number })).toMatchObject({
      closed: true,
    });
    expect(sessions.as('address:10.0.0.7', { type: 'sessionRenew', ids: [id] })).toMatchObject({
      ttlsMs: [0],
    });
  });
});
