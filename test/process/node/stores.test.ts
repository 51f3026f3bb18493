/** What express-session, express-rate-limit and Keyv assume of their stores. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { Readable } from 'node:stream';
import { promisify } from 'node:util';
import session, { type CookieOptions, type Session, type SessionData } from 'express-session';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';

import { connect, type Db, type Namespace } from '../../../src/client/index.ts';
import { RateLimitStore } from '../../../src/client/stores/express-rate-limit/index.ts';
import { SessionStore } from '../../../src/client/stores/express-session/index.ts';
import { KeyvStore } from '../../../src/client/stores/keyv/index.ts';
import { startTestCluster, type TestCluster } from '../../../src/testing/index.ts';
import { startCluster } from '../../support/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';

type Login = SessionData & { user?: string };
type Request = IncomingMessage & { session: Session & Login };

const GRACE_MS = 600_000;

let cluster: TestCluster;
let client: Db;
let otherClient: Db;
let testCount = 0;

beforeAll(async () => {
  cluster = await startTestCluster({ nodes: 1 });
  client = await connect(cluster.url);
  otherClient = await connect(cluster.url);
});

afterAll(async () => {
  await Promise.all([client.close(), otherClient.close()]);
  await cluster.close();
});

/** Returns an empty namespace, as two instances of an application see it. */
function instances(): [Namespace, Namespace] {
  testCount += 1;
  return [client.namespace(`${testCount}/`), otherClient.namespace(`${testCount}/`)];
}

function login(user: string, maxAgeMs = 60_000): Login {
  return { user, cookie: Object.assign(new session.Cookie(), { expires: new Date(Date.now() + maxAgeMs) }) };
}

async function userOf(store: SessionStore, id: string): Promise<string | undefined> {
  const stored: Login | null = await store.get(id);
  return stored?.user;
}

/** Serves `handle` behind express-session until the test ends, and returns the URL. */
async function serve(
  store: SessionStore,
  handle: (request: Request, response: ServerResponse) => Promise<void> | void,
  cookie: CookieOptions = {},
): Promise<string> {
  const middleware = session({ store, cookie, secret: 's', resave: false, saveUninitialized: false });
  const server = createServer((request, response) => {
    // Express links a request to its response.
    const linked = Object(Object.assign(request, { res: response }));
    middleware(linked, Object(response), () => void handle(linked, response));
  }).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return `http://127.0.0.1:${Object(server.address()).port}`;
}

describe('calls that are not awaited take effect in call order', () => {
  test('in a session store', async () => {
    const store = new SessionStore(instances()[0]);
    const results = await Promise.all([
      userOf(store, 'a'),
      store.set('a', login('ada')),
      userOf(store, 'a'),
      store.length(),
      store.compareAndSet('a', 'a', login('bob')),
      userOf(store, 'a'),
      store.touch('a', login('', -1)),
      userOf(store, 'a'),
      store.set('b', login('eve')),
      store.ids(),
      store.clear(),
      userOf(store, 'b'),
      store.all(),
    ]);
    expect(results.filter((result) => result !== undefined)).toEqual(['ada', 1, 'bob', ['b'], []]);
  });

  test('in the expiry of a session', async () => {
    const [db] = instances();
    const store = new SessionStore(db);
    const minutesLeft = async () =>
      Math.round((((await db.get('sessions/a'))?.remainingMs ?? 0) - GRACE_MS) / 600_000) * 10;
    await Promise.all([store.set('a', login('ada')), store.touch('a', login('', 3_600_000))]);
    expect(await minutesLeft()).toBe(60);
    await Promise.all([store.touch('a', login('', 7_200_000)), store.set('a', login('bob', 600_000))]);
    expect([await minutesLeft(), await userOf(store, 'a')]).toEqual([10, 'bob']);
    await Promise.all([7_200_000, 1_200_000].map((maxAgeMs) => store.touch('a', login('', maxAgeMs))));
    expect(await minutesLeft()).toBe(20);
  });

  test('in a Keyv store, also after a failed call', async () => {
    const store = new KeyvStore(instances()[0]);
    const results = await Promise.all([
      store.set('a', '1'),
      store.set('a', 'x'.repeat(2_000_000)).catch(({ code }) => code),
      store.getMany(['a', 'b']),
      store.setMany([{ key: 'b', value: '2' }]),
      store.iterator().next(),
      store.delete('a'),
      store.hasMany(['a', 'b']),
      store.clear(),
      store.has('b'),
    ]);
    const first = { done: false, value: ['a', '1'] };
    const expected = [
      true,
      'VALUE_TOO_LARGE',
      ['1', undefined],
      [true],
      first,
      true,
      [false, true],
      undefined,
      false,
    ];
    expect(results).toEqual(expected);
  });

  test('on a busy counter', async () => {
    const store = new RateLimitStore(instances()[0]);
    const pairs = Array.from({ length: 500 }, () => Promise.all([store.increment('a'), store.get('a')]));
    const rest = Promise.all([store.decrement('a'), store.get('a'), store.resetKey('a'), store.get('a')]);
    const hits = (await Promise.all(pairs)).map((pair) => pair.map((window) => window?.totalHits));
    expect(hits).toEqual(pairs.map((_, at) => [at + 1, at + 1]));
    const [, decremented, , reset] = await rest;
    expect([decremented?.totalHits, reset]).toEqual([499, undefined]);
    expect(decremented?.resetTime.getTime()).toBeGreaterThan(Date.now());
  });

  test('and the touches of a busy session share one write', async () => {
    const [db] = instances();
    const store = new SessionStore(db);
    await store.set('a', login('ada'));
    const requests = Array.from({ length: 200 }, () => [userOf(store, 'a'), store.touch('a', login(''))]);
    expect(new Set(await Promise.all(requests.flat()))).toEqual(new Set(['ada', undefined]));
    expect((await db.get('sessions/a'))?.version).toBe(2);
  });
});

test('the headers of a login arrive after its session is stored', async () => {
  const [one, other] = instances();
  const url = await serve(new SessionStore(one), (request, response) => {
    request.session.user = 'ada';
    response.writeHead(302, { location: '/' }).end('redirecting');
  });
  const sessions = new SessionStore(other);
  for (let count = 1; count <= 20; count += 1) {
    await fetch(url, { redirect: 'manual' });
    expect(await sessions.length()).toBe(count);
  }
});

describe('after a save that is not awaited', () => {
  test.for<[string, (response: ServerResponse) => void, string]>([
    ['a body', (response) => response.end('done'), 'done'],
    ['no body', (response) => response.end(), ''],
    ['a stream', (response) => Readable.from(['do', 'ne']).pipe(response), 'done'],
    // Express destroys the connection if a handler throws after it has sent the headers.
    ['a destroyed connection', (response) => response.end('done').req.socket.destroy(), 'done'],
  ])('a response with %s arrives after its session is stored', async ([, send, body]) => {
    const [one, other] = instances();
    const store = new SessionStore(one);
    let saveCount = 0;
    const url = await serve(store, (request, response) => {
      request.session.user = 'ada';
      request.session.save(() => {
        saveCount += 1;
      });
      send(response);
    });
    const sessions = new SessionStore(other);
    for (let count = 1; count <= 20; count += 1) {
      const response = await fetch(url, { headers: { connection: count % 2 ? 'keep-alive' : 'close' } });
      expect([saveCount, await sessions.length(), await response.text()]).toEqual([count, count, body]);
    }
  });

  test('a response ends as usual, and arrives although the store is down', async () => {
    await using down = await connect('quorate://127.0.0.1:1', { lazy: true, timeoutMs: 600_000 });
    let state: unknown[] = [];
    const url = await serve(new SessionStore(down), (request, response) => {
      request.session.user = 'ada';
      request.session.save(() => {});
      response.end('first');
      state = [response.headersSent, response.writableEnded, response.end('second')];
    });
    const response = await fetch(url);
    expect([response.headers.get('content-length'), await response.text()]).toEqual(['5', 'first']);
    expect(state).toEqual([true, true, false]);
  });
});

/** Moves the application's clock beyond the expiry, and shortens the TTL of the key by as much. */
async function expire(db: Namespace, id: string): Promise<void> {
  const elapsedMs = 61_000;
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + elapsedMs });
  onTestFinished(() => void vi.useRealTimers());
  const key = `sessions/${id}`;
  const ttlMs = ((await db.get(key))?.remainingMs ?? 0) - elapsedMs;
  await (ttlMs > 0 ? db.touch(key, { ttlMs }) : db.delete(key));
}

describe('a session that expires during its request', () => {
  const actions: Record<string, (request: Request) => unknown> = {
    change: (request) => Object.assign(request.session, { user: 'changed' }),
    save: (request) =>
      new Promise((resolve) => Object.assign(request.session, { user: 'saved' }).save(resolve)),
    read: () => {},
    end: (request) => Object.assign(request.session.cookie, { maxAge: 0 }),
  };
  const calls: Record<string, (store: SessionStore, id: string) => Promise<unknown>> = {
    get: async (store, id) => expect(await store.get(id)).toBeNull(),
    length: async (store) => expect(await store.length()).toBe(0),
    ids: async (store) => expect(await store.ids()).toEqual([]),
    all: async (store) => expect(await store.all()).toEqual([]),
    destroy: (store, id) => store.destroy(id),
    clear: (store) => store.clear(),
  };

  test.for<[string, string, string?]>([
    ['change', 'length', 'changed'],
    ['save', 'length', 'saved'],
    ['read', 'length', 'ada'],
    ['end', 'length'],
    // A logout after the expiry is only a get: it finds no session, and destroys a new one.
    ['change', 'get'],
    ['read', 'get'],
    ['change', 'destroy'],
    ['read', 'destroy'],
    ['save', 'clear'],
    ['change', 'ids'],
    ['read', 'all'],
  ])('with a %s, after %s on another instance, has the user %s', async ([action, call, user]) => {
    const [one, other] = instances();
    const otherStore = new SessionStore(other);
    const handled = Promise.withResolvers<string>();
    const slow = async (request: Request): Promise<string> => {
      await expire(other, request.session.id);
      await calls[call]?.(otherStore, request.session.id);
      await actions[action]?.(request);
      return request.session.id;
    };
    const handle = async (request: Request, response: ServerResponse): Promise<void> => {
      if (request.url === '/slow') await slow(request).then(handled.resolve, handled.reject);
      else request.session.user = 'ada';
      response.end('done');
    };
    const url = await serve(new SessionStore(one), handle, { maxAge: 60_000 });
    const first = await fetch(url);
    await first.text();
    const headers = { cookie: first.headers.get('set-cookie')?.split(';')[0] ?? '' };
    const body = fetch(`${url}/slow`, { headers }).then((response) => response.text());
    const [id] = await Promise.all([handled.promise, body]);
    expect(await userOf(otherStore, id)).toBe(user);
  });

  test('is saved by compareAndSet, unless a listing has omitted it', async () => {
    const [db] = instances();
    const store = new SessionStore(db);
    await store.set('a', login('ada'));
    await expire(db, 'a');
    await store.compareAndSet('a', 'a', login('bob'));
    expect(await userOf(store, 'a')).toBe('bob');
    await expire(db, 'a');
    expect(await store.ids()).toEqual([]);
    await expect(store.compareAndSet('a', 'a', login('eve'))).rejects.toMatchObject({ code: 'ENOENT' });
  });

  test('is listed if its save overtakes the deletion by the listing', async () => {
    const [db] = instances();
    const store = new SessionStore(db);
    await store.set('a', login('ada'));
    await expire(db, 'a');
    const [ids] = await Promise.all([store.ids(), store.compareAndSet('a', 'a', login('bob'))]);
    expect([ids, await userOf(store, 'a')]).toEqual([['a'], 'bob']);
  });

  test('is not extended by a touch from outside that request', async () => {
    const [db] = instances();
    const store = new SessionStore(db);
    await store.set('a', login('ada'));
    await expire(db, 'a');
    await store.touch('a', login('ada'));
    expect(await store.get('a')).toBeNull();
  });

  test('has a grace period from its first touch if 0.4 wrote it, and a Keyv value has none', async () => {
    const [db] = instances();
    const store = new SessionStore(db);
    await db.put('sessions/a', `["a",${Date.now() + 60_000}]\n{"user":"ada"}`, { ttlMs: 60_000 });
    await Promise.all([store.touch('a', login('')), new KeyvStore(db).set('a', '1', 60_000)]);
    const entries = await Array.fromAsync(db.scan({ prefix: '' }));
    expect(entries.map(({ remainingMs = 0 }) => remainingMs > GRACE_MS)).toEqual([false, true]);
    expect(await userOf(store, 'a')).toBe('ada');
  });
});

describe.for<[string, (store: SessionStore, id: string) => Promise<unknown>, string?]>([
  ['destroy', (store, id) => store.destroy(id)],
  ['clear', (store) => store.clear()],
  [
    'a new session with the same ID',
    (store, id) => store.destroy(id).then(() => store.set(id, login('new'))),
    'new',
  ],
])('a logout by %s on another instance lasts', ([, logOut, user]) => {
  test.for(['load', 'reload', 'save', 'regenerate'] as const)('if a slow request did %s', async (action) => {
    const [one, other] = instances();
    const otherStore = new SessionStore(other);
    let id = '';
    const url = await serve(new SessionStore(one), async (request, response) => {
      if (request.url === '/slow') {
        if (action !== 'load') await promisify(request.session[action].bind(request.session))();
        if (action === 'regenerate') await promisify(request.session.save.bind(request.session))();
        id = request.session.id;
        await logOut(otherStore, id);
      }
      request.session.user = request.url ?? '';
      response.end('done');
    });
    const first = await fetch(url);
    await first.text();
    const headers = { cookie: first.headers.get('set-cookie')?.split(';')[0] ?? '' };
    expect(await (await fetch(`${url}/slow`, { headers })).text()).toBe('done');
    expect(await userOf(otherStore, id)).toBe(user);
  });
});

test('an object can create sessions repeatedly, but a loaded one only replaces its own', async () => {
  const store = new SessionStore(instances()[0]);
  const ada = login('ada');
  await Promise.all([store.set('a', ada), store.destroy('a'), store.set('a', ada)]);
  const loaded = Object.assign((await store.get('a')) ?? login(''), { user: 'bob' });
  await store.set('a', loaded);
  expect(await userOf(store, 'a')).toBe('bob');
  await Promise.all([store.destroy('a'), store.set('a', loaded), store.set('copy', loaded)]);
  expect(await store.ids()).toEqual(['copy']);
});

test('in a full store, neither a logout nor a response waits for the saves of its session', async () => {
  await using full = await startCluster({ nodes: 1 });
  const db = await full.connect({ timeoutMs: 600_000 });
  const store = new SessionStore(db);
  await store.set('a', login('ada'));
  const passport = new SessionStore(db, { prefix: 'passport/' });
  for (const id of ['leaves', 'stays']) {
    await passport.set(id, Object.assign(login('ada'), { passport: { user: 7 } }));
  }
  const node = full.node('n1');
  const { freeBytes } = await node.status();
  await node.stop();
  await node.startWith(['--disk-reserve-bytes', String(2 * Number(freeBytes))]);
  await waitFor('the store is full', async () => {
    const result = await db.put('probe', '', { timeoutMs: 300 }).catch(({ code }) => code);
    return result === 'NO_SPACE' || undefined;
  });
  const writes = Promise.allSettled([store.set('a', login('bob')), store.touch('a', login(''))]);
  expect(await userOf(store, 'a')).toBe('ada');
  await store.destroy('a');
  expect(await store.ids()).toEqual([]);
  const rejected = { reason: { code: 'NO_SPACE' } };
  expect(await writes).toMatchObject([rejected, rejected]);

  // Passport logs out by saving the session without its user. A read ends the wait for space.
  const [leaves, stays] = await Promise.all([passport.get('leaves'), passport.get('stays')]);
  const saves = Promise.allSettled([
    passport.set('leaves', Object.assign(leaves ?? expect.fail(), { passport: {} })),
    passport.set('stays', Object.assign(stays ?? expect.fail(), { user: 'bob' })),
  ]);
  await passport.ids();
  expect(await saves).toMatchObject([{ status: 'fulfilled' }, rejected]);
  expect(await passport.ids()).toEqual(['stays']);

  // The saves of a stream overlap without end, but its events arrive.
  const url = await serve(store, (request, response) => {
    const save = (): void => void request.session.save(() => {});
    const timer = setInterval(save, 100);
    response.on('close', () => clearInterval(timer));
    save();
    response.write('event');
  });
  const first = await (await fetch(url)).body?.getReader().read();
  expect(Buffer.from(first?.value ?? []).toString()).toBe('event');
});

function countHit(stores: RateLimitStore[]): Promise<number[]> {
  return Promise.all(stores.map(async (store) => (await store.increment('ada')).totalHits));
}

test('limiters with different settings have separate counters, which their copies share', async () => {
  const [one, other] = instances();
  const settings = [
    { windowMs: 1_000_000, limit: 5 },
    { windowMs: 900_000, limit: 5 },
    { windowMs: 900_000, max: 6 },
    { windowMs: 900_000, limit: () => 5 },
    { windowMs: 900_000, limit: () => 6 },
  ];
  const limitersOf = (db: Namespace): RateLimitStore[] =>
    settings.map((options) => {
      const store = new RateLimitStore(db);
      store.init(options);
      return store;
    });
  const limiters = limitersOf(one);
  expect(await countHit(limiters)).toEqual([1, 1, 1, 1, 1]);
  await limiters[1]?.resetAll();
  expect(await countHit(limitersOf(other))).toEqual([2, 1, 2, 2, 2]);
});
