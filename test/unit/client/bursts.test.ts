import { expect, test } from 'vitest';

import { keyText } from '../../../src/client/arguments/keys.ts';
import { connectWithPlatform } from '../../../src/client/connect.ts';
import type { RequestPayload } from '../../../src/client/engine/rules/request-payload.ts';
import type { Db } from '../../../src/client/index.ts';
import type { ServerMessage } from '../../../src/wire/messages/client-protocol.ts';
import { nodePlatform } from '../../support/scenarios/node-platform.ts';
import { EngineFixture, LOCAL_READ, READ, readResponse, WRITE } from './engine-fixture.ts';
import { failedResponse, LIMITS, putResponse } from './scripted-node.ts';
import { StoreNode } from './store-node.ts';

const TICK_MS = 100;

/** The leader takes ten requests at a time. */
function slowCluster(): EngineFixture {
  return EngineFixture.threeNodes({}, { ...LIMITS, maxInFlight: 10 });
}

function burst(fixture: EngineFixture, work: RequestPayload, length: number): readonly number[] {
  return Array.from({ length }, () => fixture.engine.submit(work, 5_000, fixture.now, null, 'default'));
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

test('a request that a node rejects once waits again, behind the rest of its burst', () => {
  const fixture = slowCluster();
  const ids = burst(fixture, READ, 2_000);
  serve(fixture, TICK_MS, (id) => failedResponse(id, 'OVERLOADED'));
  serve(fixture, 21_000, readResponse);
  expect(resultsOf(fixture, ids)).toEqual(['ok']);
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

test('a given timeout holds behind a burst', () => {
  const fixture = slowCluster();
  burst(fixture, WRITE, 2_000);
  const id = fixture.submit(WRITE, 5_000);
  serve(fixture, 5_000, putResponse);
  expect(fixture.result(id)).toBe('TIMEOUT not-applied');
});

test('a burst fails one timeout after its last response, although later local reads are served', () => {
  const fixture = slowCluster();
  const ids = burst(fixture, WRITE, 2_000);
  serve(fixture, 7_000, putResponse);
  for (let ms = 0; ms < 5_000; ms += TICK_MS) {
    expect(resultsOf(fixture, ids)).toEqual(['ok', undefined]);
    const read = fixture.submit(LOCAL_READ);
    fixture.receive('b:1', readResponse(read, 'local'));
    expect(fixture.result(read)).toBe('ok');
    fixture.advanceWithPongs(TICK_MS);
  }
  expect(resultsOf(fixture, ids)).toEqual(['ok', 'TIMEOUT unknown', 'TIMEOUT not-applied']);
});

/** Connects to a node, and returns a function that starts reads which take eight seconds on its clock. */
async function connectForBurst(store: StoreNode, timeoutMs?: number) {
  let nowMs = 0;
  // As with a real clock, no two readings are equal.
  const now = (): number => {
    nowMs += 0.001;
    return nowMs;
  };
  // The clock almost stops after the burst, so a retry must not have a random delay.
  const platform = { ...nodePlatform, now, random: () => 0 };
  const db = await connectWithPlatform(platform, store.node.url, { timeoutMs });
  const length = 8 * LIMITS.maxInFlight;
  store.scheduleReadResponse = (response) => {
    nowMs += 8_000 / length;
    response();
  };
  const startBurst = () => Promise.allSettled(Array.from({ length }, () => db.get('a')));
  return { db, startBurst, [Symbol.asyncDispose]: () => db.close() };
}

async function behindBurst(call: (db: Db) => Promise<unknown>, timeoutMs?: number): Promise<void> {
  await using store = await StoreNode.start();
  await using client = await connectForBurst(store, timeoutMs);
  const reads = client.startBurst();
  await call(client.db);
  await reads;
}

test('calls that make several requests wait behind a burst too', async () => {
  await behindBurst((db) =>
    Promise.all([
      db.transact(async (tx) => tx.put('b', (await tx.get('b'))?.value ?? '1')),
      db.queue('jobs').push('1', { delayMs: 1 }),
      db.count({ prefix: 'a' }),
      db.history('a'),
      db.tryLock('free', { ttlMs: 60_000 }),
      db.watch('a').started(),
      db.cache({ prefix: 'a' }),
    ]),
  );
});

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

test('the timeout of a call, and that of connect, hold behind a burst', async () => {
  await expect(behindBurst((db) => db.get('a', { timeoutMs: 5_000 }))).rejects.toMatchObject({
    code: 'TIMEOUT',
  });
  await expect(behindBurst((db) => db.get('a'), 5_000)).rejects.toMatchObject({ code: 'TIMEOUT' });
});
