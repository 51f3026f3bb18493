/** The arguments of the stores. test/package/stores.test.ts runs them with their libraries. */
import { Cookie } from 'express-session';
import { describe, expect, test } from 'vitest';

import { connect } from '../../../src/client/index.ts';
import { RateLimitStore } from '../../../src/client/stores/express-rate-limit/index.ts';
import { SessionStore } from '../../../src/client/stores/express-session/index.ts';
import { KeyvStore } from '../../../src/client/stores/keyv/index.ts';
import { StoreNode } from './store-node.ts';

const UNUSED_URL = 'quorate://127.0.0.1:1';

function invalid(text: string): unknown {
  return expect.objectContaining({ code: 'INVALID_ARGUMENT', message: expect.stringContaining(text) });
}

describe.for([SessionStore, RateLimitStore, KeyvStore])('$name', (Store) => {
  test('rejects a first argument that is not a client', async () => {
    await using db = await connect(UNUSED_URL, { lazy: true });
    for (const given of [undefined, UNUSED_URL, { client: db }, Promise.resolve(db)]) {
      expect(() => Reflect.construct(Store, [given])).toThrow(invalid('must be a client or a namespace'));
    }
  });

  test('rejects unknown and invalid options', async () => {
    await using db = await connect(UNUSED_URL, { lazy: true });
    expect(() => Reflect.construct(Store, [db, { ttl: 60 }])).toThrow(invalid('unknown field "ttl"'));
    expect(() => Reflect.construct(Store, [db, 'app/'])).toThrow(invalid('must be an object'));
    expect(() => Reflect.construct(Store, [db, { prefix: 1 }])).toThrow(invalid('must be a string'));
    expect(() => Reflect.construct(Store, [db, { ttlMs: 0 }])).toThrow(invalid('ttlMs'));
  });

  test('rejects keys that a session store of the client would clear, in either order', async () => {
    await using db = await connect(UNUSED_URL, { lazy: true });
    const outer = (prefix: string) => new SessionStore(db, { prefix });
    const inner = (prefix: string) => new Store(db.withTimeout(1_000).namespace(prefix));
    outer('a/');
    expect(() => inner('a/')).toThrow(invalid('overlap with those of a SessionStore under "a/"'));
    inner('b/');
    expect(() => outer('b/')).toThrow(invalid(`overlap with those of a ${Store.name}`));
    expect(inner('b/')).toBeInstanceOf(Store);
  });
});

test('a Keyv namespace cannot select the keys of another store', async () => {
  await using db = await connect(UNUSED_URL, { lazy: true });
  const values = new KeyvStore(db, { prefix: 'app/' });
  expect(new SessionStore(db, { prefix: 'app/sessions/' })).toBeInstanceOf(SessionStore);
  expect(() => Object.assign(values, { namespace: 'sessions' })).toThrow(invalid('overlap'));
});

test.for(['', 'user'])(
  'a session store with the prefix %j keeps its sessions, but cannot be cleared',
  async (prefix) => {
    await using store = await StoreNode.start();
    await using db = await connect(store.node.url);
    await db.put('users/ann', 'of the application');
    const sessions = new SessionStore(db, { prefix });
    await sessions.set('id', { cookie: new Cookie() });
    await expect(sessions.clear()).rejects.toThrow(invalid('does not end with a separator'));
    expect(await sessions.get('id')).toMatchObject({ cookie: { path: '/' } });
    expect((await db.get('users/ann'))?.text()).toBe('of the application');
  },
);

test('two limiters share neither a store nor, without an explicit prefix, their settings', async () => {
  await using db = await connect(UNUSED_URL, { lazy: true });
  const settings = { windowMs: 1_000, limit: 5 };
  const store = new RateLimitStore(db);
  store.init(settings);
  expect(() => store.init({ windowMs: 2_000 })).toThrow(invalid('already belongs to a limiter'));
  expect(() => new RateLimitStore(db.withTimeout(1_000)).init(settings)).toThrow(invalid('already uses'));
  for (const named of [1, 2].map(() => new RateLimitStore(db, { prefix: 'login/' }))) {
    named.init(settings);
    expect(named.prefix).toBe('login/5-in-1000ms/');
  }
});

test('a KeyvStore rejects a value that it could not return', async () => {
  await using db = await connect(UNUSED_URL, { lazy: true });
  const store = new KeyvStore(db);
  const bytes = Object(Uint8Array.of(255));
  await expect(store.set('a', bytes)).rejects.toEqual(invalid('stores text'));
});

test('a store writes a record without conditions as a put, not as a transaction', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  const types: string[] = [];
  store.beforeWrite = ({ type }) => void types.push(type);
  await new KeyvStore(db).setMany([
    { key: 'a', value: '1' },
    { key: 'b', value: '2', ttl: 60_000 },
  ]);
  await new SessionStore(db).set('c', { cookie: new Cookie() });
  expect(types).toEqual(['put', 'put', 'put']);
});
