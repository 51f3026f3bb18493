import { once } from 'node:events';
import { inspect } from 'node:util';
import { expect, test } from 'vitest';

import { connect, type Db, json, type Leadership, QuorateError } from '../../../../src/client/index.ts';
import { leftoverKeysAndLeases, waitForContenders } from '../../../support/wait-queues.ts';
import { failedResponse } from '../scripted-node.ts';
import { StoreNode } from '../store-node.ts';

async function withStore(use: (db: Db, store: StoreNode) => Promise<void>): Promise<void> {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await use(db, store);
}

/**
 * Rejects all requests and cuts the connections, until the returned function is called. No lease expires
 * meanwhile.
 */
function beginOutage({ node }: StoreNode): () => void {
  const { script } = node;
  node.script = {
    ...script,
    write: ({ id }, to) => to.send(failedResponse(id, 'NO_QUORUM')),
    read: ({ id }, to) => to.send(failedResponse(id, 'NO_QUORUM')),
    watch: ({ id, type }, to) => {
      if (type === 'watch') to.send(failedResponse(id, 'NO_QUORUM'));
    },
  };
  for (const connection of node.connections) connection.destroy();
  return () => void (node.script = script);
}

test('the connection timeout does not abort a wait', async () => {
  await withStore(async (db, store) => {
    await using hasty = await connect(store.node.url, { timeoutMs: 50, lazy: true });
    const held = await Promise.all([
      db.lock('a'),
      db.election('a').campaign('x'),
      db.semaphore('a', 1).acquire(),
    ]);
    const waits = Promise.all([
      hasty.lock('a'),
      hasty.election('a').campaign('y'),
      hasty.semaphore('a', 1).acquire(),
      hasty.queue('a').take(),
    ]);
    const timeoutMs = 150;
    const late = await Promise.allSettled([
      db.lock('a', { timeoutMs }),
      db.election('a').campaign('z', { timeoutMs }),
      db.semaphore('a', 1).acquire({ timeoutMs }),
    ]);
    expect(late).toMatchObject(
      ['lock', 'election', 'semaphore'].map((kind) => ({
        reason: { code: 'TIMEOUT', message: expect.stringMatching(`^${kind} "a"[^~]+$`) },
      })),
    );
    await Promise.all([...held.map((each) => each.release()), db.queue('a').push('job')]);
    await waits;
  });
});

test.each([{}, { retry: false, sessions: false }])(
  'waits outlast an outage that is longer than their leases, and leave no second key (%o)',
  { tags: ['long'] },
  async (options) => {
    await using store = await StoreNode.start();
    await using other = await connect(store.node.url);
    await using db = await connect(store.node.url, options);
    const held = await other.lock('a', { ttlMs: 60_000 });
    const waits = db.lock('a', { ttlMs: 500 });
    const before = await waitForContenders(other, '~lock/a#', 2);
    const endOutage = beginOutage(store);
    // This call ends after the leases are lost, and after the first attempt to revoke them has timed out.
    await expect(db.lock('c', { timeoutMs: 6_000 })).rejects.toMatchObject({
      retryable: true,
      message: expect.stringMatching(/^lock "c": /u),
    });
    endOutage();
    for await (const { events } of other.watch({ prefix: '~lock/a#' }, { from: 'snapshot' })) {
      if (events.some(({ type, key }) => type === 'put' && !before.includes(key))) break;
    }
    expect(await other.count({ prefix: '~lock/a#' })).toBe(2);
    await held.release();
    await (await waits).release();
  },
);

test('tryLock takes a free lock, and leaves nothing behind if the lock is held', async () => {
  await withStore(async (db) => {
    const tries = await Promise.all([db.tryLock('a'), db.tryLock('a'), db.tryLock('a')]);
    const [held, ...others] = tries.filter((each) => each !== undefined);
    expect(others).toEqual([]);
    expect(await db.lockStatus('a')).toMatchObject({ holder: { token: held?.token }, waiting: [] });
    await held?.release();
    expect(await leftoverKeysAndLeases(db)).toEqual([]);
  });
});

test('withLock releases the lock whether its function returns or throws, and reports a lost lock', async () => {
  await withStore(async (db) => {
    expect(await db.withLock('a', async (lock) => (await db.verify(lock)).holds)).toBe(true);
    const thrown = new RangeError('mine');
    await expect(db.withLock('a', () => Promise.reject(thrown))).rejects.toBe(thrown);
    expect(await leftoverKeysAndLeases(db)).toEqual([]);
    const robbed = db.withLock('a', (lock) =>
      Promise.all([once(lock.lost, 'abort'), db.delete({ all: true, includeInternal: true })]),
    );
    await expect(robbed).rejects.toMatchObject({
      code: 'LOCK_LOST',
      message: expect.stringMatching(/: lock "a" was lost[^~]+$/u),
    });
  });
});

test('lead campaigns again after a loss, also if only a rejected write has shown it', async () => {
  await withStore(async (db, store) => {
    const tokens: number[] = [];
    await db.election('e').lead('me', async (leadership, signal) => {
      tokens.push(leadership.token);
      if (tokens.length === 1) await Promise.all([once(signal, 'abort'), db.delete({ prefix: '~' })]);
      if (tokens.length !== 2) return await leadership.resign();
      store.deliversWatchEvents = false;
      await db.delete({ prefix: '~' });
      await db.put('a', '1', { fence: leadership });
    });
    expect(new Set(tokens).size).toBe(3);
    expect(await leftoverKeysAndLeases(db)).toEqual([]);
  });
});

test('lead campaigns again after its work has met an outage', { tags: ['long'] }, async () => {
  await withStore(async (db) => {
    let runs = 0;
    await db.election('e').lead('me', async (leadership) => {
      runs += 1;
      if (runs === 1) throw new QuorateError('NO_QUORUM', 'no leader');
      await leadership.resign();
    });
    expect(runs).toBe(2);
  });
});

test('lead stops when its signal aborts, its client closes, or the work fails', async () => {
  await withStore(async (db) => {
    const election = db.election('e');
    const stop = new AbortController();
    let standsBy = Promise.resolve();
    const work = async (leadership: Leadership, signal: AbortSignal): Promise<void> => {
      standsBy = election.lead('other', () => expect.unreachable(), { signal: stop.signal });
      await waitForContenders(db, '~election/e#', 2);
      stop.abort();
      expect([signal.aborted, (await db.verify(leadership)).holds]).toEqual([true, true]);
    };
    await election.lead('me', work, { signal: stop.signal });
    await standsBy;
    const fence = { lock: 'other', token: 1 };
    await expect(election.lead('me', () => db.put('a', '1', { fence }))).rejects.toMatchObject({
      code: 'FENCED',
    });
    expect(await leftoverKeysAndLeases(db)).toEqual([]);
    await election.lead('me', () => db.close());
  });
});

test('lead rejects if its work has used another client that is closed', async () => {
  await withStore(async (db, store) => {
    const other = await connect(store.node.url);
    await other.close();
    await expect(db.election('e').lead('me', () => other.get('a'))).rejects.toMatchObject({ code: 'CLOSED' });
  });
});

test('a namespace puts its prefix before every name, and keeps its codec in either order', async () => {
  await withStore(async (db) => {
    const app = db.namespace('app/');
    const lock = await app.lock('a');
    await Promise.all([app.semaphore('a', 1).acquire(), app.queue('a').push('job')]);
    await app.withCodec(json<object>()).election('a').campaign({ port: 1 });
    expect((await db.withCodec(json()).namespace('app/').election('a').leader())?.value).toEqual({ port: 1 });
    const names = (await leftoverKeysAndLeases(db)).flatMap((key) => /^~.+?#/u.exec(key) ?? []);
    const kinds = ['election', 'lock', 'queue', 'semaphore'];
    expect([...new Set(names)]).toEqual(kinds.map((kind) => `~${kind}/app/a#`));
    expect([await db.tryLock('app/a'), (await app.lockStatus('a')).holder?.token]).toEqual([
      undefined,
      lock.token,
    ]);

    const fence = { lock: 'a', token: lock.token };
    await Promise.all([app.fences.set('state/', fence), db.fences.set('other/', fence)]);
    await app.put('state/1', 'x', { fence, lease: await app.lease({ ttlMs: 60_000 }) });
    await expect(db.put('app/state/1', 'x')).rejects.toMatchObject({ code: 'FENCED' });
    expect([(await app.verify(fence)).holds, (await db.verify(fence)).holds]).toEqual([true, false]);
    const fenced: string[] = [];
    for await (const { prefix } of app.fences.list()) fenced.push(prefix);
    expect(fenced).toEqual(['state/']);

    await expect(app.lock('')).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
    await expect(db.namespace(Uint8Array.of(0xff)).lock('a')).rejects.toThrow('UTF-8 namespace prefix');
  });
});

function printed(value: unknown): string {
  return inspect(value, { breakLength: Infinity });
}

test('console.log shows values, names and states, also inside other objects', async () => {
  await withStore(async (db) => {
    await db.put('a', 'red');
    const entry =
      "Entry { key: 'a', value: Uint8Array(3) [ 114, 101, 100 ], createRevision: 2, modRevision: 2, version: 1 }";
    expect(printed({ events: [{ entry: await db.get('a') }] })).toContain(entry);
    const objects = db.withCodec(json());
    expect(printed(await objects.get('a'))).toMatch(/error: .*cannot be decoded/u);
    await objects.put('b', { list: [1] });
    expect(printed(await objects.get('b'))).toContain('value: { list: [ 1 ] }');
    const lock = await db.lock('jobs');
    expect(printed(lock)).toMatch(
      /^LockHandle \{ lock: 'jobs', token: 4, state: 'held', remainingMs: \d+ \}$/u,
    );
    expect(printed(db)).toMatch(/^Db \{ available: true, clusterId: 'cluster-1', leader: 'n1'/u);
    expect(printed([db.namespace('a/'), db.semaphore('s', 2)])).toBe(
      "[ Namespace { prefix: 'a/' }, Semaphore { name: 's', permits: 2 } ]",
    );
    expect(printed(Object.getPrototypeOf(lock))).not.toContain('token');
    expect(printed(new QuorateError('CLOSED', 'closed'))).not.toContain('Symbol(');
  });
});
