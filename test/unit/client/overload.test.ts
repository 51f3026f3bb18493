import { expect, test } from 'vitest';

import type { RequestPayload } from '../../../src/client/engine/rules/request-payload.ts';
import { connect } from '../../../src/client/index.ts';
import {
  EngineFixture,
  LARGE_VALUE,
  LARGE_WRITE,
  MAX_LARGE_WRITES,
  READ,
  readResponse,
  WRITE,
} from './engine-fixture.ts';
import { failedResponse, LIMITS, putResponse, ScriptedNode } from './scripted-node.ts';

const WAIT_TIMEOUT_MS = 1_000;
const TICK_MS = 10;
const ANSWERED_A_TICK = 20;

/**
 * Clients with this number of requests per tick. The leader answers as many as it can, in order of arrival.
 */
function busyCallers(
  fixture: EngineFixture,
  asked: number,
  ticks: number,
  patienceMs = WAIT_TIMEOUT_MS,
): readonly number[] {
  const ids: number[] = [];
  const open: number[] = [];
  for (let tick = 0; tick < ticks; tick += 1) {
    for (let count = 0; count < asked; count += 1) {
      ids.push(fixture.engine.submit(READ, patienceMs, fixture.now));
    }
    fixture.drain();
    open.push(...fixture.sentTo('a:1').map((each) => Number(each.split(' ')[1])));
    fixture.receive('a:1', ...open.splice(0, ANSWERED_A_TICK).map((id) => readResponse(id)));
    open.push(...fixture.sentTo('a:1').map((each) => Number(each.split(' ')[1])));
    fixture.advance(TICK_MS);
  }
  return ids;
}

test('requests beyond the capacity of the cluster are rejected immediately, and the others are served', () => {
  const fixture = EngineFixture.threeNodes();
  const ids = busyCallers(fixture, 5 * ANSWERED_A_TICK, 500);
  const results = ids.map((id) => fixture.result(id));
  const count = (wanted: string | undefined): number => results.filter((result) => result === wanted).length;
  expect(count('ok')).toBeGreaterThan(0.95 * 500 * ANSWERED_A_TICK);
  expect(count('TIMEOUT not-applied')).toBeLessThan(0.01 * ids.length);
  expect(count('OVERLOADED not-applied')).toBeGreaterThan(0.7 * ids.length);
});

test('the pace of an application that awaits each request is not taken for the capacity of the cluster', () => {
  const fixture = EngineFixture.threeNodes();
  for (let count = 0; count < 100; count += 1) {
    const id = fixture.submit(READ);
    fixture.now += 5;
    // As in the driver, one drain follows the response and the next request.
    fixture.engine.received(fixture.connection('a:1'), [readResponse(id)], fixture.now);
  }
  const burst = Array.from({ length: 1_000 }, () =>
    fixture.engine.submit(READ, WAIT_TIMEOUT_MS, fixture.now),
  );
  fixture.drain();
  expect(burst.filter((id) => fixture.result(id) !== undefined)).toEqual([]);
});

test('of many pending reads, only as many as the retry budget allows move to other nodes, and none is lost', () => {
  const fixture = new EngineFixture();
  fixture.submit({ kind: 'connect' });
  for (const address of ['a:1', 'b:1', 'c:1']) fixture.welcomeWith(address, { maxInFlight: 4_000 });
  const ids = Array.from({ length: 1_000 }, () => fixture.engine.submit(READ, 3_000, fixture.now));
  fixture.drain();
  fixture.clearSent();
  fixture.advanceWithPongs(1_100);
  const elsewhere = ['b:1', 'c:1'].flatMap((address) => fixture.sentTo(address));
  expect(elsewhere.length).toBeGreaterThan(100);
  expect(elsewhere.length).toBeLessThan(700);
  // No request must get lost between two nodes.
  for (const address of ['a:1', 'b:1', 'c:1']) fixture.receive(address, ...ids.map((id) => readResponse(id)));
  expect(ids.filter((id) => fixture.result(id) !== 'ok')).toEqual([]);
});

test('a short outage of the cluster is not an overload, so requests wait until it is over', () => {
  const fixture = EngineFixture.threeNodes();
  busyCallers(fixture, 2 * ANSWERED_A_TICK, 100, 4 * WAIT_TIMEOUT_MS);
  for (const address of ['a:1', 'b:1', 'c:1']) fixture.disconnect(address);
  fixture.advance(1_100);
  const during = Array.from({ length: 2_000 }, () =>
    fixture.engine.submit(READ, 4 * WAIT_TIMEOUT_MS, fixture.now),
  );
  fixture.drain();
  expect(during.map((id) => fixture.result(id)).filter((result) => result !== undefined)).toEqual([]);
});

test('2,000 writes that are each rejected once with OVERLOADED are all repeated and succeed', () => {
  const fixture = EngineFixture.threeNodes();
  const ids = Array.from({ length: 2_000 }, () => fixture.engine.submit(WRITE, 5_000, fixture.now));
  const rejected = new Set<number>();
  fixture.drain();
  for (let ms = 0; ms < 2_000; ms += 10) {
    for (const each of fixture.sentTo('a:1')) {
      const id = Number(each.split(' ')[1]);
      fixture.receive('a:1', rejected.has(id) ? putResponse(id) : failedResponse(id, 'OVERLOADED'));
      rejected.add(id);
    }
    fixture.advanceWithPongs(10);
  }
  expect(ids.filter((id) => fixture.result(id) !== 'ok')).toEqual([]);
});

test.for([
  ['fill the limit of requests in flight', WRITE, 20_000],
  ['fill the limit of bytes in flight', LARGE_WRITE, MAX_LARGE_WRITES],
] as const)('a read with a short deadline passes queued writes that %s', ([, write, count]) => {
  const fixture = EngineFixture.threeNodes({}, { ...LIMITS, maxInFlight: 1_024 });
  const measured = fixture.submit(LARGE_WRITE);
  fixture.receive('a:1', putResponse(measured));
  for (let left = count; left > 0; left -= 1) fixture.engine.submit(write, 60_000, fixture.now, null, false);
  fixture.drain();
  fixture.clearSent();
  const read = fixture.submit(READ, 100);
  expect(fixture.sentTo('a:1')).toEqual([`read ${read}`]);
});

test('reads are admitted while writes fill the memory of the queue, but only up to a limit of their own', () => {
  const fixture = new EngineFixture();
  const submit = (payload: RequestPayload): number =>
    fixture.engine.submit(payload, 5_000, fixture.now, null, false);
  for (let count = 0; count < MAX_LARGE_WRITES; count += 1) submit(LARGE_WRITE);
  const reads = Array.from({ length: 70_000 }, () => submit(READ));
  fixture.drain();
  const results = [reads[50_000], reads.at(-1)].map((id = 0) => fixture.result(id));
  expect(results).toEqual([undefined, 'OVERLOADED not-applied']);
});

test('an application that exceeds the limit of waiting requests is rejected immediately, before its request is encoded', async () => {
  await using node = await ScriptedNode.start({ write: () => {} });
  await using db = await connect(node.url, { sessions: false });
  let made = 0;
  const counting = db.withCodec({
    encode: (value: Uint8Array) => {
      made += 1;
      return value;
    },
    decode: String,
  });
  const puts = Array.from({ length: MAX_LARGE_WRITES + 100 }, () => counting.put('a', LARGE_VALUE));
  const rejection = { code: 'OVERLOADED', outcome: 'not-applied', retryable: true };
  for (const call of puts.slice(MAX_LARGE_WRITES)) {
    await expect(call).rejects.toMatchObject(rejection);
  }
  expect(made).toBe(MAX_LARGE_WRITES);
  const waiting = Promise.allSettled(puts.slice(0, MAX_LARGE_WRITES));
  await db.close();
  expect((await waiting).every(({ status }) => status === 'rejected')).toBe(true);
});
