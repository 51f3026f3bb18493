import { expect, test } from 'vitest';

import { connectWithPlatform } from '../../../src/client/connect.ts';
import type { RequestPayload } from '../../../src/client/engine/rules/request-payload.ts';
import type { Db } from '../../../src/client/index.ts';
import type { ServerMessage } from '../../../src/wire/messages/client-protocol.ts';
import { nodePlatform } from '../../support/scenarios/node-platform.ts';
import { answered, EngineBench, LOCAL_READ, READ, WRITE } from './engine-fixture.ts';
import { failed, LIMITS, written } from './scripted-node.ts';
import { StoreNode } from './store-node.ts';

const TICK_MS = 100;

/** The leader takes ten requests at a time. */
function slowCluster(): EngineBench {
  return EngineBench.threeNodes({}, { ...LIMITS, maxInFlight: 10 });
}

function burst(bench: EngineBench, work: RequestPayload, length: number): readonly number[] {
  return Array.from({ length }, () => bench.engine.submit(work, 5_000, bench.now, null, 'default'));
}

function respond(bench: EngineBench, address: string, response: (id: number) => ServerMessage): void {
  bench.say(address, ...bench.sentTo(address).map((each) => response(Number(each.split(' ')[1]))));
}

function serve(bench: EngineBench, forMs: number, response: (id: number) => ServerMessage): void {
  for (let ms = 0; ms < forMs; ms += TICK_MS) {
    bench.drain();
    bench.passAlive(TICK_MS);
    for (const address of ['a:1', 'b:1', 'c:1']) respond(bench, address, response);
  }
}

function resultsOf(bench: EngineBench, ids: readonly number[]): readonly (string | undefined)[] {
  return [...new Set(ids.map((id) => bench.result(id)))];
}

test.each([
  ['writes', WRITE, written],
  ['reads', READ, answered],
] as const)('a burst of %s that takes four timeouts succeeds', (_, work, response) => {
  const bench = slowCluster();
  const ids = burst(bench, work, 2_000);
  serve(bench, 20_000, response);
  expect(resultsOf(bench, ids)).toEqual(['ok']);
});

test('a request that a node rejects once waits again, behind the rest of its burst', () => {
  const bench = slowCluster();
  const ids = burst(bench, READ, 2_000);
  serve(bench, TICK_MS, (id) => failed(id, 'OVERLOADED'));
  serve(bench, 21_000, answered);
  expect(resultsOf(bench, ids)).toEqual(['ok']);
});

test('the time of the loop that makes the calls does not count', () => {
  const bench = slowCluster();
  const ids = burst(bench, WRITE, 20);
  bench.now += 6_000;
  serve(bench, 1_000, written);
  expect(resultsOf(bench, ids)).toEqual(['ok']);
});

test('the time of the loop does not count for the reads that were sent during it', () => {
  const bench = slowCluster();
  const ids = burst(bench, READ, 5);
  expect(bench.engine.takeFrames(bench.now)).toHaveLength(1);
  bench.now += 6_000;
  bench.drain();
  bench.pass(30);
  expect(resultsOf(bench, ids)).toEqual([undefined]);
});

test('a given timeout holds behind a burst', () => {
  const bench = slowCluster();
  burst(bench, WRITE, 2_000);
  const id = bench.submit(WRITE, 5_000);
  serve(bench, 5_000, written);
  expect(bench.result(id)).toBe('TIMEOUT not-applied');
});

test('a burst fails one timeout after its last response, although later local reads are served', () => {
  const bench = slowCluster();
  const ids = burst(bench, WRITE, 2_000);
  serve(bench, 7_000, written);
  for (let ms = 0; ms < 5_000; ms += TICK_MS) {
    expect(resultsOf(bench, ids)).toEqual(['ok', undefined]);
    const read = bench.submit(LOCAL_READ);
    bench.say('b:1', answered(read, 'local'));
    expect(bench.result(read)).toBe('ok');
    bench.passAlive(TICK_MS);
  }
  expect(resultsOf(bench, ids)).toEqual(['ok', 'TIMEOUT unknown', 'TIMEOUT not-applied']);
});

/** Makes a call behind reads that take eight seconds on the client's clock. */
async function behindBurst(call: (db: Db) => Promise<unknown>, timeoutMs?: number): Promise<void> {
  await using store = await StoreNode.start();
  let now = 0;
  await using db = await connectWithPlatform({ ...nodePlatform, now: () => now }, store.node.url, {
    timeoutMs,
  });
  const length = 8 * LIMITS.maxInFlight;
  store.responsesRead = (response) => {
    now += 8_000 / length;
    response();
  };
  const reads = Promise.allSettled(Array.from({ length }, () => db.get('a')));
  await call(db);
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

test('the timeout of a call, and that of connect, hold behind a burst', async () => {
  await expect(behindBurst((db) => db.get('a', { timeoutMs: 5_000 }))).rejects.toMatchObject({
    code: 'TIMEOUT',
  });
  await expect(behindBurst((db) => db.get('a'), 5_000)).rejects.toMatchObject({ code: 'TIMEOUT' });
});
