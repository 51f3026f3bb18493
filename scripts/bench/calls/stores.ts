/** The stores for express-session, express-rate-limit and Keyv, called as those libraries call them. */
import assert from 'node:assert/strict';

import type * as RateLimit from '../../../src/client/stores/express-rate-limit/index.ts';
import type * as Session from '../../../src/client/stores/express-session/index.ts';
import type * as Keyv from '../../../src/client/stores/keyv/index.ts';
import { importFrom } from '../checkout.ts';
import type { QuorateClients } from './clients.ts';
import { type Call, fixed, type Input, sized } from './contract.ts';
import { assertValues, TTL_MS } from './steps.ts';

type Given = QuorateClients & Input;

export const STORES: readonly Call[] = [
  sized('session set', ['put'], async (given) => {
    const store = await sessions(given);
    await given.timed(() => store.set('id', sessionOf(given.value)));
    assert.equal((await store.get('id'))?.cookie.path, given.value);
  }),
  sized('session get', ['get'], async (given) => {
    const store = await sessions(given);
    await store.set('id', sessionOf(given.value));
    assert.equal((await given.timed(() => store.get('id')))?.cookie.path, given.value);
  }),
  sized('session touch', ['commit'], async (given) => {
    const store = await sessions(given);
    await store.set('id', sessionOf(given.value));
    await given.timed(() => store.touch('id', sessionOf(given.value, 2 * TTL_MS)));
    const [entry] = await Array.fromAsync(given.db.scan({ prefix: given.key }));
    assert.ok(Number(entry?.remainingMs) > TTL_MS);
  }),
  fixed('session destroy', ['commit'], async (given) => {
    const store = await sessions(given);
    await store.set('id', sessionOf(given.value));
    await given.timed(() => store.destroy('id'));
    assert.equal(await store.get('id'), null);
  }),
  sized('session all', ['get'], async (given) => {
    const store = await sessions(given);
    await Promise.all(given.items.map(({ key, value }) => store.set(key, sessionOf(value))));
    assertValues(
      (await given.timed(() => store.all())).map(({ cookie }) => cookie.path),
      given.items,
    );
  }),

  fixed('rate limit increment', ['commit'], async (given) => {
    const store = await limits(given);
    assert.equal((await given.timed(() => store.increment('client'))).totalHits, 1);
  }),
  fixed('rate limit decrement', ['commit'], async (given) => {
    const store = await limits(given);
    await store.increment('client');
    await given.timed(() => store.decrement('client'));
    assert.equal((await store.get('client'))?.totalHits, 0);
  }),
  fixed('rate limit get', ['read'], async (given) => {
    const store = await limits(given);
    await store.increment('client');
    assert.equal((await given.timed(() => store.get('client')))?.totalHits, 1);
  }),

  sized('keyv set', ['put'], async (given) => {
    const store = await keyv(given);
    await given.timed(() => store.set('id', given.value, TTL_MS));
    assert.equal(await store.get('id'), given.value);
  }),
  sized('keyv get', ['get'], async (given) => {
    const store = await keyv(given);
    await store.set('id', given.value);
    assert.equal(await given.timed(() => store.get('id')), given.value);
  }),
  sized('keyv setMany', ['put'], async (given) => {
    const store = await keyv(given);
    await given.timed(() => store.setMany(given.items));
    assert.equal(await given.db.count({ prefix: given.key }), given.items.length);
  }),
  sized('keyv getMany', ['get'], async (given) => {
    const store = await keyv(given);
    await store.setMany(given.items);
    assertValues(await given.timed(() => store.getMany(given.items.map(({ key }) => key))), given.items);
  }),
  sized('keyv deleteMany', ['commit'], async (given) => {
    const store = await keyv(given);
    await store.setMany(given.items);
    assert.ok(await given.timed(() => store.deleteMany(given.items.map(({ key }) => key))));
    assert.equal(await given.db.count({ prefix: given.key }), 0);
  }),
];

/** Returns a session that has `value` as its cookie's path. */
function sessionOf(value: string, maxAgeMs = TTL_MS) {
  return { cookie: { originalMaxAge: maxAgeMs, expires: new Date(Date.now() + maxAgeMs), path: value } };
}

async function sessions({ checkout, db, key }: Given) {
  const { SessionStore }: typeof Session = await importFrom(checkout, 'client/stores/express-session');
  return new SessionStore(db, { prefix: `${key}/` });
}

async function limits({ checkout, db, key }: Given) {
  const { RateLimitStore }: typeof RateLimit = await importFrom(checkout, 'client/stores/express-rate-limit');
  return new RateLimitStore(db, { prefix: `${key}/` });
}

async function keyv({ checkout, db, key }: Given) {
  const { KeyvStore }: typeof Keyv = await importFrom(checkout, 'client/stores/keyv');
  return new KeyvStore(db, { prefix: `${key}/` });
}
