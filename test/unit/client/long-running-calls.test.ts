/** The lifecycle that all long-running calls share (docs/guide/error-handling.md#long-running-calls). */
import { getEventListeners, once } from 'node:events';
import { describe, expect, onTestFinished, test } from 'vitest';

import { connect, type Db } from '../../../src/client/index.ts';
import type { ServerMessage } from '../../../src/wire/messages/client-protocol.ts';
import { DEFAULT_LIMITS } from '../../../src/wire/node-defaults.ts';
import { decodePrefixedOperation } from '../../../src/wire/operations/session-prefix.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { failedResponse } from './scripted-node.ts';
import { StoreNode } from './store-node.ts';

const LONG = { tags: ['long'], timeout: 30_000 };
const TTL_MS = 1_000;

interface LongRunningCall {
  /** Runs the call until it ends. Calls `act` whenever the application gets something to do. */
  readonly run: (db: Db, signal: AbortSignal, act: () => void, ttlMs?: number) => Promise<void>;
  /** Uses another client to give the call something to do. */
  readonly trigger: (other: Db, act: () => void) => Promise<unknown>;
  /** Set if the call resolves with an object, and so has to reject if it is stopped before that. */
  readonly returnsHandle?: true;
}

async function each(items: AsyncIterable<unknown>, act: () => void): Promise<void> {
  for await (const _ of items) act();
}

function watchFrom(from: number | 'snapshot' | undefined): LongRunningCall {
  return {
    run: (db, signal, act) => each(db.watch('key', { from, signal }), act),
    trigger: (other) => other.put('key', ''),
  };
}

const CALLS: Readonly<Record<string, LongRunningCall>> = {
  watch: watchFrom(undefined),
  'watch from a revision': watchFrom(1),
  'watch from a snapshot': watchFrom('snapshot'),
  cache: {
    run: async (db, signal, act) =>
      await each((await db.cache({ prefix: '' }, { signal })).changes({ signal }), act),
    trigger: (other) => other.put('key', ''),
    returnsHandle: true,
  },
  observe: {
    run: async (db, signal, act) => {
      for await (const leader of db.election('e').observe({ signal })) if (leader !== undefined) act();
    },
    trigger: async (other) => await (await other.election('e').campaign('')).resign(),
  },
  lead: {
    run: (db, signal, _act, ttlMs) =>
      db.election('e').lead('', (_, over) => once(over, 'abort'), { signal, ttlMs }),
    trigger: async (other, act) => (await other.election('e').leader()) && act(),
  },
  work: {
    run: (db, signal, act, ttlMs) => db.queue('q').work(act, { signal, ttlMs }),
    trigger: async (other) => {
      const { id } = await other.queue('q').push('');
      await waitFor(
        'the job is done',
        async () => (await other.queue('q').get(id)) === undefined || undefined,
      );
    },
  },
  keepRegistered: {
    run: (db, signal, _act, ttlMs) => db.keepRegistered('key', '', { signal, ttlMs }),
    trigger: async (other, act) => (await other.get('key')) && act(),
  },
};

async function setUp(timeoutMs?: number) {
  const store = await StoreNode.start();
  const { node } = store;
  const { script } = node;
  const db = await connect(node.url, { lazy: true, timeoutMs });
  const other = await connect(node.url, { lazy: true });
  const warnings: string[] = [];
  const onWarning = ({ message }: Error): void => void warnings.push(message);
  process.on('warning', onWarning);
  onTestFinished(async () => {
    process.off('warning', onWarning);
    await Promise.all([db.close(), other.close()]);
    await store[Symbol.asyncDispose]();
  });
  const stop = new AbortController();
  const disconnect = (): void => {
    node.script = { hello: (_, to) => to.destroy() };
    for (const connection of node.connections) connection.destroy();
  };
  const start = ({ run, trigger }: LongRunningCall, ttlMs?: number) => {
    let hasActed: true | undefined;
    const act = (): void => void (hasActed = true);
    const ended = run(db, stop.signal, act, ttlMs).then(
      () => 'resolved',
      (error: { code: string }) => error.code,
    );
    const works = async (): Promise<void> => {
      hasActed = undefined;
      const acted = waitFor('the call works', () => trigger(other, act).then(() => hasActed));
      expect(await Promise.race([acted, ended])).toBe(true);
    };
    return { ended, works };
  };
  /** Lasts longer than the timeout of the client, and expires the leases. */
  const outage = async (leases: readonly bigint[] = []): Promise<void> => {
    disconnect();
    await expect(db.get('key', { timeoutMs: 1.2 * TTL_MS })).rejects.toMatchObject({ retryable: true });
    for (const id of leases) store.apply({ type: 'leaseRevoke', id });
    node.script = script;
  };
  const warned = (pattern: RegExp) => waitFor(String(pattern), () => warnings.find((it) => pattern.test(it)));
  return { store, node, db, other, stop, warnings, warned, start, disconnect, outage };
}

type Fixture = Awaited<ReturnType<typeof setUp>>;

async function leaseIds(db: Db): Promise<bigint[]> {
  const ids: bigint[] = [];
  for await (const { id } of db.leases.list()) ids.push(id);
  return ids;
}

const STOPS = [
  { by: 'its signal', code: 'ABORTED', end: async ({ stop }: Fixture) => stop.abort() },
  { by: 'close', code: 'CLOSED', end: ({ db }: Fixture) => db.close() },
];

describe.each(Object.entries(CALLS))('%s', (_name, call) => {
  test('waits for the first connection, and continues after an outage', LONG, async () => {
    const { start, outage, other } = await setUp(TTL_MS / 2);
    const { works } = start(call, TTL_MS);
    await outage();
    await works();
    await outage(await leaseIds(other));
    await works();
  });

  test.each(STOPS)('is stopped by $by, and leaves no lease, listener or warning', async ({ end }) => {
    const fixture = await setUp();
    const { works, ended } = fixture.start(call);
    await works();
    await end(fixture);
    expect(await ended).toBe('resolved');
    expect(await leaseIds(fixture.other)).toEqual([]);
    expect(getEventListeners(fixture.stop.signal, 'abort')).toEqual([]);
    expect(fixture.warnings).toEqual([]);
  });

  test.for(STOPS)('is stopped by $by before the first connection', LONG, async ({ end, code }) => {
    const fixture = await setUp();
    fixture.disconnect();
    const { ended } = fixture.start(call);
    await fixture.node.waitForMessage('hello');
    await end(fixture);
    expect(await ended).toBe(call.returnsHandle ? code : 'resolved');
  });

  test.for(STOPS)('is stopped by $by during an outage', LONG, async ({ end }) => {
    const fixture = await setUp();
    const { works, ended } = fixture.start(call);
    await works();
    await fixture.other.close();
    fixture.disconnect();
    await end(fixture);
    expect(await ended).toBe('resolved');
  });

  test('does nothing if its signal has already aborted', async () => {
    const { start, stop, node } = await setUp();
    stop.abort();
    expect(await start(call).ended).toBe(call.returnsHandle ? 'ABORTED' : 'resolved');
    expect(node.writes).toEqual([]);
  });

  test('rejects if the client is already closed', async () => {
    const { start, db } = await setUp();
    await db.close();
    expect(await start(call).ended).toBe('CLOSED');
  });

  test('rejects with an error that a retry cannot fix', async () => {
    const { start, node } = await setUp();
    const deny = ({ id }: { id: number }): void =>
      node.connections.at(-1)?.send(failedResponse(id, 'PERMISSION_DENIED'));
    node.script = { read: deny, write: deny, watch: deny };
    expect(await start(call).ended).toBe('PERMISSION_DENIED');
  });
});

describe('a failure that the application does not handle is a warning:', () => {
  const HOLDERS: readonly [string, RegExp, (db: Db) => Promise<unknown>][] = [
    ['lease', /lease \d+/u, (db) => db.lease({ ttlMs: TTL_MS })],
    ['lock', /lock "a" was lost/u, (db) => db.lock('a')],
    ['tryLock', /lock "a" was lost/u, (db) => db.tryLock('a')],
    ['acquire', /semaphore "a" was lost/u, (db) => db.semaphore('a', 2).acquire()],
    ['campaign', /election "a" was lost/u, (db) => db.election('a').campaign('')],
  ];

  test.each(HOLDERS)('the loss of what %s returns, which is not acquired again', async (_, pattern, hold) => {
    const { db, other, warned } = await setUp();
    await hold(db);
    for (const id of await leaseIds(other)) await other.leases.revoke(id);
    await warned(pattern);
    expect(await leaseIds(other)).toEqual([]);
  });

  test('but not the loss of a lock whose signal the application has read', async () => {
    const { db, other, warnings } = await setUp();
    const { lost, token } = await db.lock('a');
    await Promise.all([once(lost, 'abort'), other.forceRelease('a', token)]);
    await db.get('key');
    expect(warnings).toEqual([]);
  });

  test('the error of a job handler, at a limited rate', async () => {
    const { db, stop, warnings } = await setUp();
    const queue = db.queue('q', { maxAttempts: 1 });
    await Promise.all(Array.from({ length: 15 }, () => queue.push('')));
    const working = queue.work(() => Promise.reject(new Error('no such user')), { signal: stop.signal });
    await waitFor('the dead letters', async () => (await queue.counts()).dead === 15 || undefined);
    stop.abort();
    await working;
    expect(warnings).toHaveLength(11);
    expect(warnings[0]).toMatch(/job \S+ of queue "q".*attempt 1 of 1: no such user/u);
    expect(warnings[10]).toMatch(/suppressed/u);
  });

  test('the error after which lead campaigns again', async () => {
    const { db, node, stop, warned } = await setUp();
    node.script = { ...node.script, read: () => {} };
    const leading = db.election('e').lead('', () => db.get('key', { timeoutMs: 1 }), { signal: stop.signal });
    await warned(/election "e" was resigned/u);
    stop.abort();
    await leading;
  });

  test('a watch that the node keeps rejecting', LONG, async () => {
    const { db, node, warned } = await setUp();
    node.script = { watch: ({ id }, to) => to.send(failedResponse(id, 'OVERLOADED')) };
    await using _ = db.watch('key', { from: 1 });
    await warned(/OVERLOADED/u);
  });

  test('a long outage, once, unless the application listens for it', LONG, async () => {
    const { db, other, disconnect, warned, warnings } = await setUp();
    disconnect();
    other.onServiceChange(() => {});
    for (const client of [other, db]) client.watch('key');
    await warned(/the cluster is still unavailable/u);
    await expect(db.get('key', { timeoutMs: 1_500 })).rejects.toMatchObject({ retryable: true });
    expect(warnings).toHaveLength(1);
  });
});

test('a lock that is released during an outage is freed when the outage ends', async () => {
  const { db, other, outage } = await setUp(TTL_MS / 4);
  const lock = await db.lock('a');
  await Promise.all([outage(), lock.release()]);
  // The time of this node stands still, so only a revocation can free the lock.
  await (await other.lock('a')).release();
});

async function register(fixture: Fixture, db = fixture.db, value = 'up') {
  const errors: string[] = [];
  const { signal } = fixture.stop;
  const running = db.keepRegistered('a', value, { signal, onError: ({ code }) => errors.push(code) });
  const entry = await waitFor('the key', async () => {
    const found = await db.get('a');
    return found?.text() === value ? found : undefined;
  });
  return { running, errors, lease: entry.lease };
}

const attached = (db: Db) =>
  waitFor('a lease', async () => {
    const entry = await db.get('a');
    return entry?.lease === 0n ? undefined : entry;
  });

describe('keepRegistered', () => {
  test('does not delete a key whose put was applied after a timeout', async () => {
    const { db, other, stop, store } = await setUp(TTL_MS / 4);
    const errors: string[] = [];
    store.shouldRespond = ({ type }) => type !== 'put' || errors.length > 0;
    const running = db.keepRegistered('a', '', {
      signal: stop.signal,
      onError: ({ code }) => errors.push(code),
    });
    await waitFor('the second put', async () => (await other.get('a'))?.version === 2 || undefined);
    stop.abort();
    await running;
    expect(errors).toEqual(['TIMEOUT']);
  });

  test('reports each loss, and writes the key again', async () => {
    const { db, other, stop, warnings } = await setUp();
    const errors: string[] = [];
    const onError = ({ message }: Error): unknown => errors.push(message);
    const running = db.namespace('web/').keepRegistered('a', 'up', { signal: stop.signal, onError });
    const registered = () => waitFor('the key', () => other.get('web/a'));
    await other.delete((await registered()).key);
    await other.leases.revoke((await registered()).lease ?? 0n);
    expect((await registered()).text()).toBe('up');
    stop.abort();
    await running;
    expect(errors).toEqual(Array(2).fill(expect.stringContaining('"web/a" was lost')));
    expect([await other.get('web/a'), warnings]).toEqual([undefined, []]);
  });

  test('reports a possible loss by its own clock, and then keeps the lease if it still exists', async () => {
    const { db, other, stop, node } = await setUp();
    const errors: string[] = [];
    const onError = ({ message }: Error): unknown => errors.push(message);
    const running = db.keepRegistered('a', '', { signal: stop.signal, ttlMs: TTL_MS, onError });
    const { lease, modRevision } = await waitFor('the key', () => other.get('a'));
    const { script } = node;
    node.script = { ...script, write: ({ id }, to) => to.send(failedResponse(id, 'NO_QUORUM')) };
    await waitFor('a report', () => errors[0]);
    let writes = 0;
    node.script = {
      ...script,
      write: (...request) => {
        writes += 1;
        script.write?.(...request);
      },
    };
    await waitFor('three renewals', () => writes >= 3 || undefined);
    expect(await other.get('a')).toMatchObject({ lease, modRevision });
    stop.abort();
    await running;
    expect(errors).toEqual([expect.stringContaining('"a" may have been lost')]);
  });

  test('backs off while the cluster rejects its lease', { tags: ['long'] }, async () => {
    // Each attempt lasts until its timeout, because the SDK retries the grant.
    const { db, stop, node } = await setUp(200);
    node.script = { ...node.script, write: ({ id }, to) => to.send(failedResponse(id, 'TOO_MANY_LEASES')) };
    const failedAt: number[] = [];
    const onError = (): unknown => failedAt.push(performance.now());
    const running = db.keepRegistered('a', '', { signal: stop.signal, onError });
    const fourthAt = await waitFor('four failures', () => failedAt[3]);
    stop.abort();
    await running;
    // The jitter shortens the third delay to no less than 1 s. Without a backoff it would be 250 ms.
    expect(fourthAt - (failedAt[2] ?? Infinity)).toBeGreaterThan(900);
  });

  test('rejects if onError does', async () => {
    const { db, other } = await setUp();
    const running = db.keepRegistered('a', '', { onError: () => Promise.reject(new Error('give up')) });
    await waitFor('the key', () => other.get('a'));
    await Promise.all([expect(running).rejects.toThrow('give up'), other.delete('a')]);
    expect(await other.get('a')).toBeUndefined();
  });

  test('leaves the key to a process that has registered it later', async () => {
    const { db, other, stop } = await setUp();
    const has = (text: string) =>
      waitFor(text, async () => (await db.get('a'))?.text() === text || undefined);
    const old = db.keepRegistered('a', 'old', { signal: stop.signal });
    await has('old');
    const replacement = other.keepRegistered('a', 'new');
    await has('new');
    stop.abort();
    await old;
    expect((await db.get('a'))?.version).toBe(2);
    await Promise.all([other.close(), replacement]);
  });

  test.for<[string, (db: Db) => Promise<unknown>]>([
    ['a put', (db) => db.put('web/a', '2')],
    ['a put with a TTL', (db) => db.put('web/a', '2', { ttlMs: 60_000 })],
    ['a put in a namespace', (db) => db.namespace('web/').withTimeout(5_000).put('a', '2')],
    ['an increment', (db) => db.increment('web/a')],
    ['a transact', (db) => db.transact((tx) => tx.put('web/a', '2'))],
    [
      'the executed branch of a nested txn',
      (db) => {
        const when = [{ key: 'web/a', value: 'other' }];
        const txn = { when, do: [{ put: 'web/a', value: '3' }], otherwise: [{ put: 'web/a', value: '2' }] };
        return db.txn({ do: [{ get: 'b' }, { txn }] });
      },
    ],
    [
      'a put whose buffer is reused',
      (db) => {
        const value = Buffer.from('2');
        const written = db.put('web/a', value);
        value.fill('3');
        return written;
      },
    ],
    [
      'a put, but not of the rejected put after it',
      (db) => Promise.allSettled([db.put('web/a', '2'), db.put('web/a', '3', { ifAbsent: true })]),
    ],
  ])('after a loss, restores the value of %s', async ([, write]) => {
    const { db, other, stop } = await setUp();
    const running = db.namespace('web/').keepRegistered('a', '1', { signal: stop.signal, onError: () => {} });
    const registered = () => waitFor('the key', () => other.get('web/a'));
    const { lease } = await registered();
    await write(db);
    await other.put('web/a', 'of another client', { lease });
    await other.leases.revoke(lease);
    expect((await registered()).text()).toBe('2');
    stop.abort();
    await running;
  });

  test('does not undo the puts that are in flight during a loss', async () => {
    const fixture = await setUp();
    const { db, other, node } = fixture;
    const { lease, errors } = await register(fixture, db, '0');
    // The node applies each put at once, but responds after the pause that follows a loss.
    const { script } = node;
    node.script = {
      ...script,
      write: (request, to) => {
        const decoded = decodePrefixedOperation(request.operation, DEFAULT_LIMITS);
        const isPut = decoded.ok && decoded.value.operation.type === 'put';
        const late = { send: (message: ServerMessage) => setTimeout(() => to.send(message), 400) };
        script.write?.(request, isPut ? Object(late) : to);
      },
    };
    const first = db.put('a', '1');
    await waitFor('the first put', async () => (await other.get('a'))?.text() === '1' || undefined);
    await other.leases.revoke(lease);
    await waitFor('the loss', () => errors[0]);
    // The registration waits for the first two puts, and writes while the third is in flight.
    await Promise.all([db.put('a', '2'), first.then(() => db.put('a', '3'))]);
    await attached(other);
    const { versions } = await other.history('a');
    const values = versions.flatMap(({ entry }) => entry?.text() ?? []).toReversed();
    expect(values.at(-1)).toBe('3');
    expect(values).toEqual(values.toSorted());
  });

  describe('after a plain put of its key', () => {
    test('the key never leaves its lease if the same client wrote it', async () => {
      const fixture = await setUp();
      const { lease } = await register(fixture);
      const db = fixture.db.withTimeout(5_000);
      await db.put('a', '1');
      await db.txn({ do: [{ txn: { do: [{ put: 'a', value: '2' }] } }] });
      await db.transact((tx) => tx.put('a', '3', { keepTtl: true }));
      const { versions } = await db.history('a');
      expect(versions.map(({ entry }) => entry?.lease)).toEqual([lease, lease, lease, lease]);
    });

    test.for([{}, { ttlMs: 3_600_000 }])(
      'with %o by another client, it is attached again',
      async (options) => {
        const fixture = await setUp();
        const { lease, errors } = await register(fixture);
        for (const value of ['draining', 'down']) {
          await fixture.other.put('a', value, options);
          const entry = await attached(fixture.other);
          expect([entry.text(), entry.lease, entry.remainingMs]).toEqual([value, lease, undefined]);
        }
        expect(errors).toEqual([]);
      },
    );

    test.for(STOPS)('it is deleted by $by, even if the put was not noticed yet', async ({ end }) => {
      const fixture = await setUp();
      const { running } = await register(fixture);
      fixture.store.deliversWatchEvents = false;
      await fixture.other.put('a', 'draining');
      await Promise.all([end(fixture), running]);
      expect(await fixture.other.get('a')).toBeUndefined();
    });

    test('it is deleted on close while a full store rejects the reattachment', async () => {
      const fixture = await setUp(200);
      const { node, store, db, other } = fixture;
      const { errors } = await register(fixture);
      const { script } = node;
      node.script = {
        ...script,
        write: (request, to) => {
          const decoded = decodePrefixedOperation(request.operation, DEFAULT_LIMITS);
          const isPut = decoded.ok && decoded.value.operation.type === 'put';
          return isPut ? to.send(failedResponse(request.id, 'NO_SPACE')) : script.write?.(request, to);
        },
      };
      store.put('a', 'draining');
      expect(await waitFor('a report', () => errors[0])).toBe('NO_SPACE');
      await db.close();
      expect(await other.get('a')).toBeUndefined();
    });

    test('it is left to the registration that has taken it over', async () => {
      const fixture = await setUp();
      await register(fixture);
      await register(fixture, fixture.other, 'successor');
      fixture.store.deliversWatchEvents = false;
      fixture.store.put('a', 'draining');
      await fixture.db.close();
      const entry = await fixture.other.get('a');
      expect([entry?.text(), entry?.lease]).toEqual(['draining', 0n]);
    });
  });
});
