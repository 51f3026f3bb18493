/**
 * Counts how often a request is checked: the cost of a turn must not depend on the number of waiting
 * requests.
 */

import { expect, test, vi } from 'vitest';

import { writePayload } from '../../../src/client/engine/rules/request-payload.ts';
import { EngineFixture, READ } from './engine-fixture.ts';
import { failedResponse, LIMITS } from './scripted-node.ts';

const NODES = ['a:1', 'b:1', 'c:1'];
const MANY = 4_000;
const ROOMY = { ...LIMITS, maxInFlight: 2 * MANY };

const looks = vi.hoisted(() => ({ count: 0 }));
vi.mock(import('../../../src/client/engine/state/request.ts'), async (importOriginal) => {
  const usual = await importOriginal();
  const counting: ProxyHandler<ReturnType<typeof usual.newRequest>> = {
    get: (request, name): unknown => {
      looks.count += 1;
      return Reflect.get(request, name);
    },
  };
  return { ...usual, newRequest: (...asked) => new Proxy(usual.newRequest(...asked), counting) };
});

function looksDuring(run: () => void): number {
  const before = looks.count;
  run();
  return looks.count - before;
}

function idsSentTo(fixture: EngineFixture, address: string): number[] {
  return fixture.sentTo(address).map((each) => Number(each.split(' ')[1]));
}

/** Rejects every request that is sent. */
function rejectAll(fixture: EngineFixture): void {
  for (const address of NODES) {
    const ids = idsSentTo(fixture, address);
    if (ids.length > 0) fixture.receive(address, ...ids.map((id) => failedResponse(id, 'OVERLOADED')));
  }
}

test('during an outage, the timeout of one request does not make the client scan all the others', () => {
  const fixture = EngineFixture.threeNodes();
  for (const address of NODES) fixture.disconnect(address);
  for (let count = 0; count < MANY; count += 1) fixture.engine.submit(READ, 1_000 + count, fixture.now);
  fixture.drain();
  fixture.advance(999);
  expect(fixture.settled.size).toBe(1);
  expect(looksDuring(() => fixture.advance(100))).toBeLessThan(100 * 100);
  expect(fixture.settled.size).toBe(101);
});

test('repeating the requests whose retry delay is over does not make the client scan those that still wait', () => {
  let chance = 0;
  const random = (): number => (chance = (chance + 1 / MANY) % 1);
  const fixture = EngineFixture.threeNodes({ random }, ROOMY);
  for (let count = 0; count < MANY; count += 1) fixture.engine.submit(READ, 60_000, fixture.now);
  fixture.drain();
  rejectAll(fixture);
  fixture.advance(1);
  // Within 40 ms all requests are repeated, a hundred in each of these calls.
  expect(looksDuring(() => fixture.advance(1))).toBeLessThan(100 * 100);
  expect(idsSentTo(fixture, 'b:1').length + idsSentTo(fixture, 'c:1').length).toBeGreaterThan(100);
});

test('repeating a rejected write does not make the client scan the writes to other keys', () => {
  const fixture = EngineFixture.threeNodes({}, ROOMY);
  for (let count = 0; count < 1_000; count += 1) {
    const put = { type: 'put', key: Buffer.from(`key ${count}`), value: Buffer.from('1') } as const;
    const write = writePayload({ ...put, conditions: [], returnPrevious: false });
    fixture.engine.submit(write, 60_000, fixture.now);
  }
  fixture.drain();
  rejectAll(fixture);
  expect(looksDuring(() => fixture.advanceWithPongs(100))).toBeLessThan(200_000);
  expect(idsSentTo(fixture, 'a:1').length).toBeGreaterThan(100);
});
