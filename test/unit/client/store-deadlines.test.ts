/** Which calls of the stores use the client's timeout as a deadline. The client's clock is simulated. */
import { expect, test } from 'vitest';

import { connectWithPlatform } from '../../../src/client/connect.ts';
import type { Db } from '../../../src/client/index.ts';
import { RateLimitStore } from '../../../src/client/stores/express-rate-limit/index.ts';
import { SessionStore } from '../../../src/client/stores/express-session/index.ts';
import { KeyvStore } from '../../../src/client/stores/keyv/index.ts';
import { nodePlatform } from '../../support/node-platform.ts';
import { LIMITS } from './scripted-node.ts';
import { StoreNode } from './store-node.ts';

const TIMEOUT_MS = 3_000;
const COUNTER = 'limits/any-in-60000ms/ada';
const SESSION = { cookie: { originalMaxAge: null } };

type Call = (db: Db) => Promise<unknown>;

/** Connects a client whose clock advances only when the node serves a read, by `readMs`. */
function connectWithSlowReads(store: StoreNode, readMs: number): Promise<Db> {
  let nowMs = 0;
  store.scheduleReadResponse = (respond) => {
    nowMs += readMs;
    respond();
  };
  const platform = { ...nodePlatform, now: () => nowMs, random: () => 0 };
  return connectWithPlatform(platform, store.node.url, { timeoutMs: TIMEOUT_MS });
}

/** Makes a call behind reads that progress steadily, and take 1.5 timeouts in total. */
async function behindBurst(call: Call): Promise<void> {
  const length = 12 * LIMITS.maxInFlight;
  await using store = await StoreNode.start();
  await using db = await connectWithSlowReads(store, (1.5 * TIMEOUT_MS) / length);
  await db.put(COUNTER, '1');
  await Promise.all([...Array.from({ length }, () => db.get('a')), call(db)]);
}

test.for<[string, Call]>([
  ['RateLimitStore.increment', (db) => new RateLimitStore(db).increment('ada')],
  ['RateLimitStore.get', (db) => new RateLimitStore(db.namespace('app/')).get('ada')],
  ['RateLimitStore.resetKey', (db) => new RateLimitStore(db).resetKey('ada')],
  ['SessionStore.get', (db) => new SessionStore(db).get('ada')],
  ['SessionStore.set', (db) => new SessionStore(db).set('ada', SESSION)],
  ['SessionStore.compareAndSet', (db) => new SessionStore(db).compareAndSet('ada', 'ada', SESSION)],
  ['SessionStore.touch', (db) => new SessionStore(db).touch('ada', SESSION)],
  ['SessionStore.destroy', (db) => new SessionStore(db).destroy('ada')],
])('%s times out behind a burst', async ([, call]) => {
  await expect(behindBurst(call)).rejects.toMatchObject({ code: 'TIMEOUT' });
});

test('RateLimitStore.decrement gives up behind a burst, and the request stays counted', async () => {
  await behindBurst(async (db) => {
    await new RateLimitStore(db).decrement('ada');
    expect((await db.get(COUNTER))?.text()).toBe('1');
  });
});

test('listing, clearing and Keyv wait behind a burst', async () => {
  const calls = behindBurst((db) => {
    const sessions = new SessionStore(db);
    const keyv = new KeyvStore(db);
    return Promise.all([
      sessions.all(),
      sessions.length(),
      sessions.clear(),
      new RateLimitStore(db).resetAll(),
      keyv.setMany([{ key: 'a', value: '1' }]),
      keyv.getMany(['a']),
    ]);
  });
  await expect(calls).resolves.toBeUndefined();
});

test('all attempts of a touch share one deadline', async () => {
  await using store = await StoreNode.start();
  await using db = await connectWithSlowReads(store, TIMEOUT_MS / 6);
  store.put('sessions/ada', '{}');
  store.beforeWrite = () => store.put('sessions/ada', '{}');
  await expect(new SessionStore(db).touch('ada', SESSION)).rejects.toMatchObject({ code: 'TIMEOUT' });
});
