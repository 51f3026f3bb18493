import { expect, test } from 'vitest';

import { keyText } from '../../../src/client/arguments/keys.ts';
import { connectWithPlatform } from '../../../src/client/connect.ts';
import type { RequestPayload } from '../../../src/client/engine/rules/request-payload.ts';
import type { ConnectOptions, Db } from '../../../src/client/index.ts';
import type { ServerMessage } from '../../../src/wire/messages/client-protocol.ts';
import { nodePlatform } from '../../support/node-platform.ts';
import { EngineFixture, LOCAL_READ, READ, RENEWAL, readResponse, WRITE } from './engine-fixture.ts';
import { failedResponse, LIMITS, putResponse } from './scripted-node.ts';
import { StoreNode } from './store-node.ts';

const TICK_MS = 100;

/** The leader takes ten requests at a time. */
function slowCluster(): EngineFixture {
  return EngineFixture.threeNodes({}, { ...LIMITS, maxInFlight: 10 });
}

function burst(
  fixture: EngineFixture,
  work: RequestPayload,
  length: number,
  timeoutMs = 5_000,
): readonly number[] {
  return Array.from({ length }, () => fixture.engine.submit(work, timeoutMs, fixture.now, null, false));
}

function respond(fixture: EngineFixture, address: string, response: (id: number) => ServerMessage): void {
  fixture.receive(address, ...fixture.sentTo(address).map((each) => response(Number(each.split(' ')[1]))));
}

function serve(fixture: EngineFixture, forMs: number, response: (id: number) => ServerMessage): void {
  for (let ms = 0; ms < forMs; ms += TICK_MS) {
    fixture.drain();
    fixture.advanceWithPongs(TICK_MS);
    for (const address of ['a:1', 'b:1', 'c:1']) respond(fixture, address, response);
  }
}

function resultsOf(fixture: EngineFixture, ids: readonly number[]): readonly (string | undefined)[] {
  return [...new Set(ids.map((id) => fixture.result(id)))];
}

test.each([
  ['writes', WRITE, putResponse],
  ['reads', READ, readResponse],
] as const)('a burst of %s that takes four timeouts succeeds', (_, work, response) => {
  const fixture = slowCluster();
  const ids = burst(fixture, work, 2_000);
  serve(fixture, 20_000, response);
  expect(resultsOf(fixture, ids)).toEqual(['ok']);
});

test('a request that a node rejects once keeps its place in its burst', () => {
  const fixture = slowCluster();
  const ids = burst(fixture, READ, 2_000);
  serve(fixture, TICK_MS, (id) => failedResponse(id, 'OVERLOADED'));
  serve(fixture, 1_000, readResponse);
  expect(resultsOf(fixture, ids.slice(0, 10))).toEqual(['ok']);
  serve(fixture, 20_000, readResponse);
  expect(resultsOf(fixture, ids)).toEqual(['ok']);
});

test('a request that is always rejected times out, although later ones are served', () => {
  const fixture = slowCluster();
  const [first = 0] = burst(fixture, WRITE, 1);
  burst(fixture, READ, 2_000);
  serve(fixture, 5_100, (id) => (id === first ? failedResponse(id, 'OVERLOADED') : readResponse(id)));
  expect(fixture.result(first)).toMatch(/^(OVERLOADED|TIMEOUT)/);
});

test.each([
  ['an earlier write is', WRITE, undefined],
  ['a renewal is not', RENEWAL, 'TIMEOUT unknown'],
])('for a request in flight, the response to %s progress', (_, earlier, result) => {
  const fixture = slowCluster();
  const id = fixture.submit(earlier);
  const ids = burst(fixture, WRITE, 1);
  fixture.drain();
  fixture.advanceWithPongs(4_000);
  fixture.receive('a:1', putResponse(id));
  fixture.advanceWithPongs(4_000);
  expect(resultsOf(fixture, ids)).toEqual([result]);
});

test('the time of the loop that makes the calls does not count', () => {
  const fixture = slowCluster();
  const ids = burst(fixture, WRITE, 20);
  fixture.now += 6_000;
  serve(fixture, 1_000, putResponse);
  expect(resultsOf(fixture, ids)).toEqual(['ok']);
});

test('the time of the loop does not count for the reads that were sent during it', () => {
  const fixture = slowCluster();
  const ids = burst(fixture, READ, 5);
  expect(fixture.engine.takeFrames(fixture.now)).toHaveLength(1);
  fixture.now += 6_000;
  fixture.drain();
  fixture.advance(30);
  expect(resultsOf(fixture, ids)).toEqual([undefined]);
});

test('a deadline holds behind a burst', () => {
  const fixture = slowCluster();
  burst(fixture, WRITE, 2_000);
  const id = fixture.submit(WRITE, 5_000);
  serve(fixture, 5_000, putResponse);
  expect(fixture.result(id)).toBe('TIMEOUT not-applied');
});

test.each([1_000, 5_000, 20_000])(
  'a burst fails %i ms after its last response, although later local reads are served',
  (timeoutMs) => {
    const fixture = slowCluster();
    const ids = burst(fixture, WRITE, 2_000, timeoutMs);
    serve(fixture, 7_000, putResponse);
    for (let ms = 0; ms < timeoutMs; ms += TICK_MS) {
      // Progress is recorded to within 1 % of the timeout.
      if (ms < 0.99 * timeoutMs) expect(resultsOf(fixture, ids)).toEqual(['ok', undefined]);
      const read = fixture.submit(LOCAL_READ);
      fixture.receive('b:1', readResponse(read, 'local'));
      expect(fixture.result(read)).toBe('ok');
      fixture.advanceWithPongs(TICK_MS);
    }
    expect(resultsOf(fixture, ids)).toEqual(['ok', 'TIMEOUT unknown', 'TIMEOUT not-applied']);
  },
);

/** Connects to a node, and returns a function that starts reads which take eight seconds on its clock. */
async function connectForBurst(store: StoreNode, options: ConnectOptions = {}) {
  let nowMs = 0;
  // As with a real clock, no two readings are equal.
  const now = (): number => {
    nowMs += 0.001;
    return nowMs;
  };
  // The clock almost stops after the burst, so a retry must not have a random delay.
  const platform = { ...nodePlatform, now, random: () => 0 };
  const db = await connectWithPlatform(platform, store.node.url, options);
  const length = 8 * LIMITS.maxInFlight;
  store.scheduleReadResponse = (response) => {
    nowMs += 8_000 / length;
    response();
  };
  const startBurst = () => Promise.allSettled(Array.from({ length }, () => db.get('a')));
  return { db, startBurst, [Symbol.asyncDispose]: () => db.close() };
}

async function behindBurst(call: (db: Db) => Promise<unknown>, options: ConnectOptions = {}): Promise<void> {
  await using store = await StoreNode.start();
  await using client = await connectForBurst(store, options);
  const reads = client.startBurst();
  await call(client.db);
  await reads;
}

test.each([undefined, 5_000, 3_000])(
  'calls wait behind a burst if the timeout of the client is %s',
  async (timeoutMs) => {
    await behindBurst(
      (db) =>
        Promise.all([
          db.transact(async (tx) => tx.put('b', (await tx.get('b'))?.value ?? '1')),
          db.queue('jobs').push('1', { delayMs: 1 }),
          db.put('c', '1'),
          db.count({ prefix: 'a' }),
          db.history('a'),
          db.tryLock('free', { ttlMs: 60_000 }),
          db.watch('a').started(),
          db.cache({ prefix: 'a' }),
        ]),
      { timeoutMs },
    );
  },
);

test.each([
  ['once', 1],
  ['twice', 2],
])(
  'a transaction commits after its read was rejected %s and waited behind a burst',
  async (_, rejections) => {
    await using store = await StoreNode.start();
    await using client = await connectForBurst(store);
    const { revision } = store;
    const { script } = store.node;
    let rejected = 0;
    let reads: Promise<unknown> | undefined;
    store.node.script = {
      ...script,
      read: (message, to) => {
        const { id, query } = message;
        const isOfTransaction = query.type === 'get' && query.keys.some((key) => keyText(key) === 'b');
        if (!isOfTransaction || rejected === rejections) return script.read?.(message, to);
        rejected += 1;
        reads ??= client.startBurst();
        to.send(failedResponse(id, 'OVERLOADED'));
      },
    };
    await client.db.transact(async (tx) => tx.put('b', (await tx.get('b'))?.value ?? '1'));
    expect([rejected, store.revision]).toEqual([rejections, revision + 1]);
    await reads;
  },
);

test('the timeout of a call, and that of a view, hold behind a burst', async () => {
  await expect(behindBurst((db) => db.get('a', { timeoutMs: 5_000 }))).rejects.toMatchObject({
    code: 'TIMEOUT',
  });
  await expect(behindBurst((db) => db.withTimeout(5_000).get('a'))).rejects.toMatchObject({
    code: 'TIMEOUT',
  });
});

test('transactions that wait for their turn time out together in an outage', { tags: ['long'] }, async () => {
  await using store = await StoreNode.start();
  await using db = await connectWithPlatform(nodePlatform, store.node.url, { timeoutMs: 1_000 });
  const length = 10;
  let runs = 0;
  const calls = Array.from({ length }, () =>
    db.transact(async (tx) => {
      runs += 1;
      if (runs > length) store.scheduleReadResponse = () => {};
      tx.put('b', (await tx.get('b'))?.value ?? '1');
    }),
  );
  await Promise.allSettled(calls);
  await expect(calls.at(-1)).rejects.toThrow('the call did not finish within 1000 ms');
});

test('a grant ends although every response takes longer than its TTL', async () => {
  await using store = await StoreNode.start();
  let nowMs = 0;
  await using db = await connectWithPlatform({ ...nodePlatform, now: () => nowMs }, store.node.url, {});
  store.beforeWrite = () => (nowMs += 200);
  await expect(db.lease({ ttlMs: 100 })).rejects.toMatchObject({ code: 'TIMEOUT' });
});

/** Starts a burst of puts. `progress.applied` counts those that have reached the node. */
function startPuts(db: Db, store: StoreNode) {
  const progress = { applied: 0, length: 8 * LIMITS.maxInFlight };
  store.beforeWrite = ({ type }) => (progress.applied += Number(type === 'put'));
  return { progress, done: Promise.all(Array.from({ length: progress.length }, () => db.put('a', ''))) };
}

test.each(['continues', 'stops'])(
  'job outcomes overtake a burst, and claims do not, if the worker %s',
  async (worker) => {
    await using store = await StoreNode.start();
    await using db = await connectWithPlatform(nodePlatform, store.node.url, {});
    const queue = db.queue('q');
    for (const name of ['first', 'second', 'third']) await queue.push(name);
    const stop = new AbortController();
    const seen: string[] = [];
    const puts = Promise.withResolvers<ReturnType<typeof startPuts>>();
    let previous: Promise<unknown> = Promise.resolve();
    await queue.work(
      async (job) => {
        const name = job.entry.text();
        // The worker waits on a timer between the first two handlers, and an earlier burst could end by then.
        if (name === 'second') puts.resolve(startPuts(db, store));
        const { progress } = await puts.promise;
        if (name === (worker === 'stops' ? 'second' : 'third')) stop.abort();
        // One outcome at a time, so that the worker has room for a claim when it sends the second.
        previous = previous.then(() => job.done());
        await previous;
        seen.push(`${name} ${progress.applied < progress.length ? 'during' : 'after'}`);
      },
      { concurrency: 2, signal: stop.signal },
    );
    await (await puts.promise).done;
    expect(seen).toEqual(['first during', 'second during', ...(worker === 'stops' ? [] : ['third after'])]);
  },
);

test('a worker claims jobs although its client always has a backlog', async () => {
  await using store = await StoreNode.start();
  await using db = await connectWithPlatform(nodePlatform, store.node.url, {});
  await db.queue('q').push('job');
  const stop = new AbortController();
  const readers = Array.from({ length: 3 * LIMITS.maxInFlight }, async () => {
    while (!stop.signal.aborted) await db.get('a');
  });
  await db.queue('q').work(() => stop.abort(), { signal: stop.signal });
  await Promise.all(readers);
  expect(await db.queue('q').counts()).toMatchObject({ waiting: 0, running: 0 });
});

test('job.done() times out while earlier local reads are served, and the worker resends the outcome', async () => {
  await using store = await StoreNode.start();
  // Time passes only with the reads, and the test fires the timers that are due by then.
  let nowMs = 0;
  const timers = new Set<{ readonly at: number; readonly run: () => void }>();
  const schedule = (delayMs: number, run: () => void): (() => void) => {
    const timer = { at: nowMs + delayMs, run };
    timers.add(timer);
    return () => void timers.delete(timer);
  };
  await using db = await connectWithPlatform(
    { ...nodePlatform, now: () => nowMs, schedule, random: () => 0 },
    store.node.url,
    {},
  );
  await db.queue('q').push('job');
  const job = await db.queue('q').take({ ttlMs: 600_000 });
  store.shouldRespond = () => false;
  const read = async (): Promise<void> => {
    await db.get('a', { level: 'local' });
    nowMs += 2;
    for (const timer of timers) if (timer.at <= nowMs && timers.delete(timer)) timer.run();
  };
  const reads = Promise.all(Array.from({ length: 4_000 }, read));
  const done = job.done().catch((error: unknown) => error);
  expect(await Promise.race([done, reads.then(() => 'pending')])).toMatchObject({
    code: 'TIMEOUT',
    outcome: 'unknown',
  });
  store.shouldRespond = () => true;
  await reads;
  await Promise.all(Array.from({ length: 4_000 }, read));
  await job.done();
});
