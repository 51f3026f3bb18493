/** Counts how often a request is checked: the cost of a turn must not depend on the number of waiting requests. */
import { expect, test, vi } from 'vitest';
import { encodeOperation } from '../../../src/wire/operations/operation-codec.ts';
import { EngineBench, READ } from './engine-fixture.ts';
import { failed, LIMITS } from './scripted-node.ts';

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

function idsSentTo(bench: EngineBench, address: string): number[] {
  return bench.sentTo(address).map((each) => Number(each.split(' ')[1]));
}

/** Rejects every request that is sent. */
function rejectAll(bench: EngineBench): void {
  for (const address of NODES) {
    const ids = idsSentTo(bench, address);
    if (ids.length > 0) bench.say(address, ...ids.map((id) => failed(id, 'OVERLOADED')));
  }
}

test('during an outage, the timeout of one request does not make the client scan all the others', () => {
  const bench = EngineBench.threeNodes();
  for (const address of NODES) bench.cut(address);
  for (let count = 0; count < MANY; count += 1) bench.engine.submit(READ, 1_000 + count, bench.now);
  bench.drain();
  bench.pass(999);
  expect(bench.settled.size).toBe(1);
  expect(looksDuring(() => bench.pass(100))).toBeLessThan(100 * 100);
  expect(bench.settled.size).toBe(101);
});

test('repeating the requests whose retry delay is over does not make the client scan those that still wait', () => {
  let chance = 0;
  const random = (): number => (chance = (chance + 1 / MANY) % 1);
  const bench = EngineBench.threeNodes({ random }, ROOMY);
  for (let count = 0; count < MANY; count += 1) bench.engine.submit(READ, 60_000, bench.now);
  bench.drain();
  rejectAll(bench);
  bench.pass(1);
  // Within 40 ms all requests are repeated, a hundred in each of these calls.
  expect(looksDuring(() => bench.pass(1))).toBeLessThan(100 * 100);
  expect(idsSentTo(bench, 'b:1').length + idsSentTo(bench, 'c:1').length).toBeGreaterThan(100);
});

test('repeating a rejected write does not make the client scan the writes to other keys', () => {
  const bench = EngineBench.threeNodes({}, ROOMY);
  for (let count = 0; count < 1_000; count += 1) {
    const put = { type: 'put', key: Buffer.from(`key ${count}`), value: Buffer.from('1') } as const;
    const operation = encodeOperation({ ...put, conditions: [], returnPrevious: false });
    bench.engine.submit({ kind: 'write', operation }, 60_000, bench.now);
  }
  bench.drain();
  rejectAll(bench);
  expect(looksDuring(() => bench.passAlive(100))).toBeLessThan(200_000);
  expect(idsSentTo(bench, 'a:1').length).toBeGreaterThan(100);
});
