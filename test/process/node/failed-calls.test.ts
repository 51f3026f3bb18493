/**
 * What holds for every public call of the SDK when it fails: its error shows the caller, and the deadline of
 * a view applies unless the call waits without a timeout by default.
 */
import { execFile } from 'node:child_process';
import { inspect, promisify } from 'node:util';
import { expect, test } from 'vitest';

import { connect, type Db, QuorateError } from '../../../src/client/index.ts';
import { RateLimitStore } from '../../../src/client/stores/express-rate-limit/index.ts';
import { SessionStore } from '../../../src/client/stores/express-session/index.ts';
import { KeyvStore } from '../../../src/client/stores/keyv/index.ts';
import { startTestCluster } from '../../../src/testing/index.ts';
import { openSdkSubjects, type SdkSubjects } from './sdk-subjects.ts';

const DEFAULT_FRAME_COUNT = 10;
const NOWHERE = 'quorate://127.0.0.1:1';

/** Awaits the result of a call, and the first item if that is iterable. */
async function checkout(call: () => unknown): Promise<void> {
  const result = Object(await call());
  if (Symbol.asyncIterator in result) for await (const _ of result) return;
}

/** Returns the error of a call that `checkout` awaits; undefined if the call succeeds. */
function errorOf(call: () => unknown): Promise<QuorateError | undefined> {
  return checkout(call).then(
    () => undefined,
    (error: QuorateError) => error,
  );
}

function framesOf(error: Error | undefined): string {
  return String(error?.stack?.split('\n    at ').slice(1, 1 + DEFAULT_FRAME_COUNT));
}

function callsOf({ subjects }: SdkSubjects): { name: string; call: (...extra: unknown[]) => unknown }[] {
  return Object.entries(subjects).flatMap(([subject, { target, methods }]) =>
    Object.entries(methods).map(([method, [args, options]]) => ({
      name: `${subject}.${method}`,
      call: (...extra) => {
        const given = extra.length > 0 && options !== undefined ? args.slice(0, -1) : args;
        return Reflect.apply(Object(target)[method], target, [...given, ...extra]);
      },
    })),
  );
}

function isAsynchronous(call: () => unknown): boolean {
  try {
    const result = Object(call());
    if (result instanceof Promise) result.catch(() => {});
    return result instanceof Promise || Symbol.asyncIterator in result;
  } catch {
    return false;
  }
}

test('every asynchronous call shows its caller when it rejects an option', async () => {
  await using cluster = await startTestCluster({ nodes: 1 });
  await using db = await connect(cluster.url);
  const calls = callsOf(await openSdkSubjects(db))
    .map(({ name, call }) => ({ name, call: () => call({ timeoutMs: -1 }) }))
    // `watch.started` ignores arguments.
    .filter(({ name, call }) => name !== 'watch.started' && isAsynchronous(call));
  expect(calls.map(({ name }) => name)).toEqual(expect.arrayContaining(['db.put', 'db.scan', 'tx.get']));
  for (const { name, call } of calls) expect(framesOf(await errorOf(call)), name).toContain('checkout');
});

/** The calls to which the deadline of a view does not apply. */
const UNLIMITED = [
  // They wait for other clients, or run until they are stopped.
  'db.lock db.withLock semaphore.acquire election.campaign election.lead queue.take queue.work',
  'db.watch db.cache db.keepRegistered election.observe cache.changes',
  // Releases and job outcomes have the timeout of the client.
  'lock.release leadership.resign leadership.release lease.revoke job.done',
  // The transaction has its own deadline.
  'tx.get tx.getMany tx.scan tx.count',
].flatMap((names) => names.split(' '));

test('in an outage, every call shows its caller, and fails by the deadline of its view', async () => {
  await using cluster = await startTestCluster({ nodes: 1 });
  await using db = await connect(cluster.url, { timeoutMs: 600_000 });
  db.onServiceChange(() => {});
  const view = db.withTimeout(3_000);
  const calls = callsOf(await openSdkSubjects(view)).filter(
    ({ name }) => !['db.close', 'cache.close', 'tx.put', 'tx.delete'].includes(name),
  );
  await cluster.kill('n1');
  const pending = new Set(calls.map(({ name }) => name));
  const outcomes = calls.map(async ({ name, call }) => {
    const error = await errorOf(() => call());
    pending.delete(name);
    return { name, error };
  });
  await Promise.all(outcomes.filter((_, at) => !UNLIMITED.includes(calls[at]?.name ?? '')));
  // By the end of another deadline, a limited call would have failed.
  await expect(view.get('k')).rejects.toMatchObject({ code: 'UNAVAILABLE' });
  expect(pending).toEqual(new Set(UNLIMITED));

  await view.close();
  const failures = (await Promise.all(outcomes)).filter(({ error }) => error !== undefined);
  expect(failures.map(({ name }) => name)).toEqual(expect.arrayContaining(['db.get', 'db.lock']));
  for (const { name, error } of failures) expect(framesOf(error), name).toContain('checkout');
});

test.for<[string, (db: Db) => unknown]>([
  ['connect', () => connect(NOWHERE, { timeoutMs: 50 })],
  [
    'a read in transact',
    (db) =>
      db.transact(async (tx) => {
        await tx.get('k');
      }),
  ],
  ['the commit of transact', (db) => db.transact((tx) => tx.put('k', '1'))],
  ['an invalid write in transact', (db) => db.transact((tx) => tx.put('', '1'))],
  ['SessionStore.get', (db) => new SessionStore(db).get('ada')],
  ['SessionStore.length', (db) => new SessionStore(db).length()],
  ['RateLimitStore.increment', (db) => new RateLimitStore(db).increment('ada')],
  ['KeyvStore.hasMany', (db) => new KeyvStore(db).hasMany(['a'])],
])('the error of %s shows its caller', async ([, call]) => {
  await using db = await connect(NOWHERE, { lazy: true, timeoutMs: 50 });
  expect(framesOf(await errorOf(() => call(db)))).toContain('checkout');
});

test('calls that fail for the same reason each get their own error', async () => {
  await using cluster = await startTestCluster({ nodes: 1 });
  await using db = await connect(cluster.url);
  const cache = await db.cache({ prefix: 'k' });
  async function refund(): Promise<void> {
    await cache.waitFor(1_000);
  }
  const failures = Promise.all([
    errorOf(() => cache.waitFor(1_000)),
    refund().catch((error: Error) => error),
  ]);
  cache.close();
  const [first, second] = (await failures).map((error) => inspect(error));
  expect(first).toMatch(/^QuorateError: the cache was closed\n.*NearCache\.waitFor.*\n.*checkout/u);
  expect(first).not.toContain('refund');
  expect(second).toContain('refund');
  expect(second).not.toContain('checkout');
});

test('an error from the function of transact or withLock shows both places, and may be shared', async () => {
  await using cluster = await startTestCluster({ nodes: 1 });
  await using db = await connect(cluster.url);
  async function reserve(): Promise<unknown> {
    return await db.put('k', '1', { ifPresent: true });
  }
  const shared = await reserve().catch((error: Error) => Object.freeze(Object.assign(error, { order: 7 })));
  const fail = (): Promise<never> => Promise.reject(shared);
  const error = await errorOf(() => db.withLock('l', () => db.transact(fail)));
  expect(error).toMatchObject({ code: 'CONFLICT', order: 7 });
  expect(framesOf(error)).toMatch(/reserve.*checkout/u);
  expect(inspect(shared)).not.toContain('checkout');
});

test("transact rejects with the application's own errors unchanged", async () => {
  class OutOfStock extends QuorateError {}
  await using db = await connect(NOWHERE, { lazy: true });
  for (const own of [new RangeError('no stock'), new OutOfStock('CONFLICT', 'no stock')]) {
    await expect(db.transact(() => Promise.reject(own))).rejects.toBe(own);
  }
});

test('the error of a test cluster shows its caller', async () => {
  await using cluster = await startTestCluster({ nodes: 1 });
  await cluster.kill('n1');
  expect(framesOf(await errorOf(() => cluster.leader()))).toContain('checkout');
});

test("a cache's iterator stays native, because patching it would slow down the whole process", async () => {
  await using cluster = await startTestCluster({ nodes: 1 });
  await using db = await connect(cluster.url);
  const cache = await db.cache({ prefix: 'k' });
  expect(Object.hasOwn(cache[Symbol.iterator](), 'next')).toBe(false);
});

test('an invalid call that nothing awaits shows where it was made', async () => {
  await using db = await connect(NOWHERE, { lazy: true });
  const error = await new Promise<Error>(function forgetful(resolve) {
    db.put('', '1').catch((failure: Error) => resolve(failure));
  });
  expect(QuorateError.is(error) && error.stack).toContain('forgetful');
});

test('an uncaught error shows the call and the line that awaits it', async () => {
  const script = `import { connect } from './dist/client/index.js';
    async function checkout(db) { await db.get('cart'); }
    await checkout(await connect('${NOWHERE}', { lazy: true, timeoutMs: 50 }));`;
  await expect(
    promisify(execFile)(process.execPath, ['--input-type=module', '-e', script]),
  ).rejects.toMatchObject({
    stderr: expect.stringMatching(/\n +at async Keyspace\.get .*\n +at async checkout \(.*:2:/u),
  });
});

test('a failed condition names the key and the condition', async () => {
  await using cluster = await startTestCluster({ nodes: 1 });
  await using db = await connect(cluster.url);
  await db.put('a', '1');
  const messages = await Promise.all(
    [
      () => db.put('a', '2', { ifAbsent: true }),
      () => db.namespace('app/').put('b', '2', { ifPresent: true }),
      () => db.delete('a', { ifRevision: 7 }),
      () => db.revert('a', 2, { ifRevision: 7 }),
      () => db.txn({ do: [{ get: 'b' }, { put: 'a', value: '2', ifVersion: 3 }] }),
    ].map(async (call) => (await errorOf(call))?.message),
  );
  expect(messages).toEqual([
    'condition failed: the key "a" must be absent, but it exists with revision 2',
    'condition failed: the key "app/b" must be present, but it does not exist',
    'condition failed: the key "a" must have revision 7, but it exists with revision 2',
    'condition failed: the key "a" must have revision 7, but it exists with revision 2',
    'do[1]: condition failed: the key "a" must have version 3, but it exists with revision 2 and version 1',
  ]);
});
