/**
 * Cases that must pass with our stores and with the Redis stores that they replace. stores-redis.test.ts runs
 * this file in a project that has the libraries, so the type check and lint of the repository leave it out.
 */
import { deepStrictEqual as equal, ok, rejects, throws } from 'node:assert';
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { after, beforeEach, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import KeyvRedis from '@keyv/redis';
import { createCache } from 'cache-manager';
import { RedisStore as RedisSessionStore } from 'connect-redis';
import express from 'express';
import { rateLimit } from 'express-rate-limit';
import session from 'express-session';
import Keyv from 'keyv';
import { connect } from 'quorate-kv';
import { RateLimitStore } from 'quorate-kv/express-rate-limit';
import { SessionStore } from 'quorate-kv/express-session';
import { KeyvStore } from 'quorate-kv/keyv';
import { startTestCluster } from 'quorate-kv/testing';
import { RedisStore as RedisRateLimitStore } from 'rate-limit-redis';
import { createClient } from 'redis';

const KEYV_MAJOR = Number.parseInt(JSON.parse(readFileSync('node_modules/keyv/package.json')).version, 10);
const LONG = 'k'.repeat(40_000);
const HASH_OF_LONG = `sha256:${createHash('sha256').update(LONG).digest('hex')}`;
/** Distinct names. As keys of the SDK, the last two would be the same bytes. */
const NAMES = [
  LONG,
  `${LONG}2`,
  HASH_OF_LONG,
  '€'.repeat(12_000),
  'a\ud800',
  'a/b',
  '*',
  '\0\n"',
  '\ufeffa',
  '~lock/a',
  '__proto__',
  '😀',
  'é',
  '\udcc3\udca9',
];
const LISTED_NAMES = NAMES.map((name) => name.toWellFormed()).sort();

async function startRedis() {
  const probe = createServer().listen(0, '127.0.0.1');
  await once(probe, 'listening');
  const { port } = probe.address();
  await once(probe.close(), 'close');
  const server = spawn('redis-server', ['--bind', '127.0.0.1', '--port', port, '--save', '']);
  process.once('exit', () => server.kill());
  await new Promise((resolve, reject) => {
    server.stdout.on('data', (text) => text.includes('Ready to accept') && resolve());
    server.once('exit', () => reject(new Error('redis-server exited')));
  });
  return { server, url: `redis://127.0.0.1:${port}` };
}

const redis = await startRedis();
const client = await createClient({ url: redis.url }).connect();
const cluster = await startTestCluster({ nodes: 1 });
const db = await connect(cluster.url);

const BACKENDS = {
  Redis: {
    reset: () => client.flushAll(),
    sessions: () => new RedisSessionStore({ client }),
    disconnectedSessions: async () => new RedisSessionStore({ client: createClient() }),
    limits: () => new RedisRateLimitStore({ sendCommand: (...command) => client.sendCommand(command) }),
    values: () => new KeyvRedis(redis.url),
    async outage(durationMs) {
      redis.server.kill('SIGSTOP');
      await sleep(durationMs);
      redis.server.kill('SIGCONT');
    },
  },
  Quorate: {
    reset: () => db.delete({ all: true }),
    sessions: () => new SessionStore(db),
    async disconnectedSessions() {
      const closed = await connect(cluster.url);
      await closed.close();
      return new SessionStore(closed);
    },
    limits: () => new RateLimitStore(db),
    values: () => new KeyvStore(db),
    async outage(durationMs) {
      await cluster.kill(cluster.nodes[0]);
      await sleep(durationMs);
      await cluster.heal();
    },
  },
};

function login(user, maxAgeMs = 60_000) {
  return { user, cookie: { expires: new Date(Date.now() + maxAgeMs).toJSON() } };
}

function openKeyv(t, backend, options) {
  const keyv = new Keyv({ store: backend.values(), ...options });
  t.after(() => keyv.disconnect());
  return keyv;
}

async function keysOf(keyv) {
  const keys = [];
  for await (const [key] of keyv.iterator()) keys.push(key);
  return keys.sort();
}

async function serve(t, ...handlers) {
  const server = express()
    .use(...handlers)
    .listen(0, '127.0.0.1');
  t.after(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return `http://127.0.0.1:${server.address().port}`;
}

function keyvCases(backend) {
  test('clear and iterator stay in their namespace, including the default one', async (t) => {
    const named = ['a', 'ab', 'a/b', 'n'.repeat(300)].map((namespace) => ({ namespace }));
    const instances = [{}, ...named].map((options) => openKeyv(t, backend, options));
    for (const [index, keyv] of instances.entries()) await keyv.set('key', index);
    for (const [index, keyv] of instances.entries()) {
      equal([await keyv.get('key'), await keysOf(keyv)], [index, ['key']]);
      await keyv.clear();
      equal(await keyv.get('key'), undefined);
    }
  });

  test('any text is a Keyv key or namespace', async (t) => {
    const keyv = openKeyv(t, backend);
    for (const name of NAMES) await keyv.set(name, name);
    equal(await keyv.get(NAMES), NAMES);
    equal(await keysOf(keyv), LISTED_NAMES);
    for (const namespace of NAMES) {
      equal([await keyv.delete(namespace), await keyv.has(namespace)], [true, false]);
      const named = openKeyv(t, backend, { namespace });
      await named.set('key', 1);
      equal(await named.get('key'), 1);
    }
  });

  test('values and unusual TTLs are stored', async (t) => {
    const keyv = openKeyv(t, backend);
    for (const value of ['', 0, false, null, '\n', Buffer.from([255]), { a: [1] }, 'v'.repeat(1e6)]) {
      await keyv.set('key', value);
      equal([await keyv.get('key'), await keyv.has('key')], [value, true]);
    }
    for (const ttl of [null, '60000', 2 ** 45]) {
      await keyv.set('key', ttl, ttl);
      equal(await keyv.get('key'), ttl);
    }
    // Since 6.3, Keyv deletes a key with a TTL of 0. Before, the key did not expire.
    await keyv.set('key', 0, 0);
    equal(await keyv.get('key'), KEYV_MAJOR >= 6 ? undefined : 0);
  });

  test('batches may be larger than a transaction, and may name missing keys', async (t) => {
    const keyv = openKeyv(t, backend);
    const keys = Array.from({ length: 300 }, (_, index) => `key${index}`);
    if (KEYV_MAJOR === 4) {
      await Promise.all(keys.map((key) => keyv.set(key, key)));
    } else {
      await keyv.setMany(keys.map((key) => ({ key, value: key, ttl: 60_000 })));
      equal(await keyv.hasMany(['key0', 'missing']), [true, false]);
    }
    equal(await keyv.get([...keys, 'missing']), [...keys, undefined]);
    // For a partly missing batch, @keyv/redis returns false with Keyv 4 and true with Keyv 5. We follow Keyv 5.
    equal(
      await keyv.delete(['key0', KEYV_MAJOR === 4 ? 'key1' : 'missing']),
      KEYV_MAJOR >= 6 ? [true, false] : true,
    );
    equal(await keyv.delete(['key0']), KEYV_MAJOR >= 6 ? [false] : false);
    await keyv.delete(keys);
    equal(await keysOf(keyv), []);
  });

  test('Keyv and cache-manager work inside transact', async (t) => {
    const keyv = openKeyv(t, backend);
    const cache = createCache({ stores: [keyv] });
    await cache.set('old', 1);
    await db.transact(async () => {
      await cache.del('old');
      await cache.set('new', 2);
      equal([await cache.get('new'), await keysOf(keyv)], [2, ['new']]);
      await cache.clear();
    });
    equal(await keysOf(keyv), []);
  });
}

function sessionCases(backend) {
  const store = backend.sessions();
  const callers = {
    promises: (method, ...args) => store[method](...args),
    'promises inside transact': async (method, ...args) => {
      let result;
      await db.transact(async () => {
        result = await store[method](...args);
      });
      return result;
    },
    callbacks: (method, ...args) =>
      new Promise((resolve, reject) => {
        store[method](...args, (error, result) => (error ? reject(error) : resolve(result)));
      }),
  };
  for (const [style, call] of Object.entries(callers)) {
    test(`every session method works with ${style}`, async () => {
      const ada = login('ada');
      await call('set', 'a', ada);
      await call('set', 'b', {});
      await call('touch', 'a', login('ignored'));
      equal([await call('get', 'a'), await call('length')], [ada, 2]);
      await call('destroy', 'b');
      equal([await call('ids'), await call('all')], [['a'], [{ ...ada, id: 'a' }]]);
      await call('clear');
      equal([await call('get', 'a'), await call('all')], [null, []]);
    });
  }

  test('a failure reaches the promise or the callback', async () => {
    const broken = await backend.disconnectedSessions();
    for (const [method, ...args] of [
      ['destroy', 'a'],
      ['get', 'a'],
      ['set', 'a', {}],
      ['touch', 'a', {}],
      ['clear'],
      ['all'],
    ]) {
      await rejects(broken[method](...args));
      ok(await new Promise((resolve) => broken[method](...args, resolve)));
    }
  });

  test('any text or number is a session ID', async () => {
    const ids = [...NAMES, '', 17];
    for (const id of ids) await store.set(id, login(id));
    for (const id of ids) await store.touch(id, login('ignored'));
    for (const id of ids) equal((await store.get(id)).user, id);
    equal((await store.ids()).sort(), [...LISTED_NAMES, '', '17'].sort());
    for (const id of ids) await store.destroy(id);
    equal(await store.length(), 0);
  });

  test('a past or invalid expiry ends a session', async () => {
    for (const [method, expires] of [
      ['set', new Date(1)],
      ['set', 'never'],
      ['touch', new Date(1)],
    ]) {
      await store.set('a', login('ada'));
      await store[method]('a', { cookie: { expires } });
      equal(await store.get('a'), null);
    }
  });

  test('concurrent touches restore neither old data nor a destroyed session', async () => {
    const touches = () => Array.from({ length: 50 }, () => store.touch('a', login('old', 120_000)));
    await store.set('a', login('old'));
    await Promise.all([...touches(), store.set('a', login('new'))]);
    equal((await store.get('a')).user, 'new');
    await Promise.all([...touches(), store.destroy('a')]);
    equal(await store.get('a'), null);
  });

  test('sessions and values expire during an outage, at the time that set or touch gave', async (t) => {
    const keyv = openKeyv(t, backend, { checkExpired: false });
    await keyv.set('key', 1, 3_000);
    await store.set('shortened', login('ada'));
    await store.touch('shortened', login('ada', 3_000));
    for (const id of ['expired', 'extended']) await store.set(id, login('ada', 3_000));
    await Promise.all([3_000, 60_000].map((maxAgeMs) => store.touch('extended', login('ada', maxAgeMs))));
    await backend.outage(3_100);
    await store.touch('expired', login('ada'));
    equal([await store.get('expired'), await store.ids(), await store.length()], [null, ['extended'], 1]);
    equal([await keyv.has('key'), await keyv.get('key')], [false, undefined]);
  });

  test('express-session continues a session with a long ID', async (t) => {
    const options = { store, secret: 's', resave: false, saveUninitialized: false };
    const url = await serve(t, session({ ...options, genid: () => 'i'.repeat(999) }), (request, response) => {
      request.session.firstUrl ??= request.url;
      response.send(request.session.firstUrl);
    });
    const first = await fetch(`${url}/first`);
    await first.text();
    const headers = { cookie: first.headers.get('set-cookie').split(';')[0] };
    equal(await (await fetch(url, { headers })).text(), '/first');
    equal(await store.ids(), ['i'.repeat(999)]);
  });
}

function rateLimitCases(backend) {
  test('any result of a key generator is counted separately', async (t) => {
    const keys = [...NAMES, '', 17, null, undefined, ['a', 'b']];
    const limiter = rateLimit({
      store: backend.limits(),
      max: 1,
      keyGenerator: ({ url }) => keys[url.slice(1)],
    });
    const url = await serve(t, limiter, (_, response) => response.end());
    for (const [index, key] of keys.entries()) {
      const status = async () => (await fetch(`${url}/${index}`)).status;
      equal([await status(), await status()], [200, 429]);
      await limiter.resetKey(key);
      equal(await status(), 200);
    }
  });

  test('a limiter works inside transact', async () => {
    const store = backend.limits();
    await store.init({ windowMs: 60_000 });
    await db.transact(async () => {
      await Promise.all([store.increment(LONG), store.increment(LONG)]);
      await store.decrement(LONG);
      equal((await store.get(LONG)).totalHits, 1);
      await store.resetKey(LONG);
      equal((await store.increment(LONG)).totalHits, 1);
    });
  });
}

describe('stores', { timeout: 120_000 }, () => {
  after(async () => {
    await Promise.all([client.close(), db.close()]);
    redis.server.kill();
    await cluster.close();
  });

  for (const [name, backend] of Object.entries(BACKENDS)) {
    describe(name, () => {
      beforeEach(backend.reset);
      keyvCases(backend);
      sessionCases(backend);
      rateLimitCases(backend);
    });
  }

  test('compareAndSet, which connect-redis lacks, rejects a regenerated or destroyed session', async () => {
    const store = new SessionStore(db);
    const regenerated = { ...login('ada'), __fastifySessionMetadata: { generation: 'ab' } };
    await store.set('a', login('ada'));
    await store.compareAndSet('a', 'a', regenerated);
    for (const other of ['a', 'abc', 'b'])
      await rejects(store.compareAndSet('a', other, {}), { code: 'ENOENT' });
    await store.compareAndSet('a', 'ab', regenerated);
    await store.destroy('a');
    await rejects(store.compareAndSet('a', 'ab', regenerated), { code: 'ENOENT' });
  });

  test('limiters count separately, and the copies of a limiter together', async (t) => {
    const other = await connect(cluster.url);
    t.after(() => other.close());
    const limited = (client, windowMs, max) =>
      serve(t, rateLimit({ store: new RateLimitStore(client), windowMs, max }), (_, response) =>
        response.end(),
      );
    const loose = [await limited(db, 1_000, 100), await limited(db, 900_000, 100)];
    const logins = [await limited(db, 900_000, 2), await limited(other, 900_000, 2)];
    const statuses = [];
    for (const url of [...loose, ...logins, ...logins]) statuses.push((await fetch(url)).status);
    equal(statuses, [200, 200, 200, 200, 429, 429]);
  });

  test('a limiter that would use the counters of another cannot be created', async (t) => {
    t.mock.method(console, 'error', () => {});
    const store = new RateLimitStore(db);
    const url = await serve(t, rateLimit({ store, max: 77 }), (_, response) => response.end());
    throws(() => rateLimit({ store, max: 78 }), { code: 'INVALID_ARGUMENT' });
    throws(() => rateLimit({ store: new RateLimitStore(db), max: 77 }), { code: 'INVALID_ARGUMENT' });
    equal((await fetch(url)).headers.get('x-ratelimit-remaining'), '76');
    await store.resetKey('ada');
  });

  test('a KeyvStore rejects a second Keyv instance, and keeps serving the first', async () => {
    const users = { namespace: 'users' };
    for (const [first, second] of [
      [users, { namespace: 'cache' }],
      [users, { namespace: 'users:old', useKeyPrefix: false, emitErrors: false }],
      [users, {}],
      [{}, users],
    ]) {
      const store = new KeyvStore(db);
      const keyv = new Keyv({ store, ...first });
      await keyv.set('ada', 1);
      throws(() => new Keyv({ store }, second), { code: 'INVALID_ARGUMENT' });
      equal(await keyv.get('ada'), 1);
    }
  });

  test('a Keyv instance can change its namespace', { skip: KEYV_MAJOR === 4 }, async () => {
    const keyv = new Keyv(new KeyvStore(db));
    keyv.namespace = 'renamed';
    await keyv.set('ada', 1);
    equal(await new Keyv(new KeyvStore(db), { namespace: 'renamed' }).get('ada'), 1);
  });

  test('a session that is stored as plain JSON is readable', async () => {
    await db.put('sessions/plain', '{"user":"ada"}');
    equal(await new SessionStore(db).get('plain'), { user: 'ada' });
  });
});
