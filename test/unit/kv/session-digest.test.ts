import { expect, test } from 'vitest';

import { hashPrincipal } from '../../../src/kv/digest/state-hash.ts';
import type { HashedResponse, HashedSession } from '../../../src/kv/sessions/session-digest.ts';
import { SessionDigest } from '../../../src/kv/sessions/session-digest.ts';

const RESPONSES = 5_000;
const NEW = { hash: null, isDirty: false };
const owner = { hash: hashPrincipal('user:ci') };

test('the session digest is the same whether it is computed after each response or once after thousands', () => {
  const often = new SessionDigest();
  const seldom = new SessionDigest();
  for (const digest of [often, seldom]) {
    const session = {
      id: 7n,
      number: 7n,
      ttlMs: 60_000,
      deadlineMs: 60_000,
      acknowledgedThrough: 0,
      owner,
      ...NEW,
    };
    const kept: HashedResponse[] = [];
    digest.markDirty(session);
    for (let sequence = 1; sequence <= RESPONSES; sequence += 1) {
      const response: HashedResponse = { session: 7n, sequence, response: null, bytes: 300, ...NEW };
      kept.push(response);
      digest.addResponse(response);
      if (sequence % 3 === 0) {
        const old = kept.shift();
        if (old !== undefined) digest.removeResponse(old);
        session.acknowledgedThrough += 1;
        digest.markDirty(session);
      }
      if (digest === often) digest.value.toHex();
    }
  }
  expect(seldom.value.toHex()).toBe(often.value.toHex());
});

test('removed responses leave no trace in the session digest, whether or not they were already hashed', () => {
  const empty = new SessionDigest().value.toHex();
  const digest = new SessionDigest();
  const times = { ttlMs: 1_000, deadlineMs: 1_000 };
  const session: HashedSession = { id: 7n, number: 7n, ...times, acknowledgedThrough: 0, owner, ...NEW };
  const [seen, unseen] = [1, 2].map(
    (sequence): HashedResponse => ({ session: 7n, sequence, response: null, bytes: 300, ...NEW }),
  );
  if (seen === undefined || unseen === undefined) throw new Error('two responses');
  digest.markDirty(session);
  digest.addResponse(seen);
  expect(digest.value.toHex()).not.toBe(empty);
  digest.addResponse(unseen);
  digest.removeResponse(unseen);
  digest.removeResponse(seen);
  digest.removeSession(session);
  expect(digest.value.toHex()).toBe(empty);
});

test('a response is hashed only when the digest is needed or the unhashed responses become large', () => {
  let hashed = 0;
  const responseOf = (sequence: number, bytes: number): HashedResponse => ({
    session: 7n,
    sequence,
    bytes,
    ...NEW,
    get response() {
      hashed += 1;
      return null;
    },
  });
  const digest = new SessionDigest();
  digest.addResponse(responseOf(1, 300));
  expect(hashed).toBe(0);
  digest.addResponse(responseOf(2, 2 << 20));
  expect(hashed).toBe(2);
  digest.addResponse(responseOf(3, 300));
  expect(hashed).toBe(2);
  digest.value.toHex();
  expect(hashed).toBe(3);
});
