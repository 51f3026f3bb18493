import { expect, test, vi } from 'vitest';

import { SendQueues } from '../../../src/client/engine/queues/send-queues.ts';
import {
  answered,
  EngineBench,
  LOCAL_READ,
  newLeader,
  READ,
  topology,
  WRITE,
  WRITE_OF_B,
} from './engine-fixture.ts';
import { failed, written } from './scripted-node.ts';

const ALL = ['a:1', 'b:1', 'c:1'] as const;

function sentAnywhere(bench: EngineBench): readonly string[] {
  return ALL.flatMap((address) => bench.sentTo(address));
}

test('a write whose connection breaks is unknown, and is never repeated', () => {
  const bench = EngineBench.threeNodes();
  const write = bench.submit(WRITE);
  expect(bench.sentTo('a:1')).toEqual([`write ${write}`]);
  bench.cut('a:1', 'ECONNRESET');
  expect(bench.result(write)).toBe('UNAVAILABLE unknown');
  expect(bench.error(write).message).toMatch(/n1 was lost before the write was acknowledged: ECONNRESET/);
  bench.passAlive(5_000, ['b:1', 'c:1']);
  expect(sentAnywhere(bench)).toEqual([]);
});

test('a read whose connection breaks is sent to another node in the same turn', () => {
  const bench = EngineBench.threeNodes();
  const read = bench.submit(READ);
  bench.forgetSent();
  bench.cut('a:1');
  expect(bench.sentTo('b:1')).toEqual([`read ${read}`]);
  bench.say('b:1', answered(read));
  expect(bench.result(read)).toBe('ok');
});

// Guarantees: PARTITION-7
test.each(['NO_QUORUM', 'SHUTTING_DOWN', 'OVERLOADED', 'UNAVAILABLE', 'REPAIRING'] as const)(
  'a write that is rejected with %s is retried only if it was not applied',
  (code) => {
    const bench = EngineBench.threeNodes();
    // A later write to the same key would keep the first one from being sent again.
    const [harmless, doubtful] = [bench.submit(WRITE), bench.submit(WRITE_OF_B)];
    bench.forgetSent();
    bench.say('a:1', failed(harmless, code, 'not-applied'), failed(doubtful, code, 'unknown'));
    bench.passAlive(1_000);
    expect(sentAnywhere(bench)).toEqual([`write ${harmless}`]);
    expect(bench.result(doubtful)).toBe(`${code} unknown`);
  },
);

test.each(['INVALID_ARGUMENT', 'VALUE_TOO_LARGE', 'INTERNAL'] as const)(
  '%s fails a request, also after an error that allowed a retry',
  (code) => {
    const bench = EngineBench.threeNodes();
    const read = bench.submit(READ);
    bench.say('a:1', failed(read, 'NO_QUORUM'));
    bench.passAlive(100);
    expect(bench.sentTo('b:1')).toEqual([`read ${read}`]);
    bench.say('b:1', failed(read, code));
    expect(bench.result(read)).toBe(`${code} not-applied`);
  },
);

test('a rejected request is not sent to the same node again while there is another one', () => {
  const bench = EngineBench.threeNodes();
  const write = bench.submit(WRITE);
  bench.forgetSent();
  bench.say('a:1', failed(write, 'NO_QUORUM'));
  bench.passAlive(500);
  expect(bench.sentTo('a:1')).toEqual([]);
  expect(bench.sentTo('b:1')).toEqual([`write ${write}`]);
});

test('a write that an overloaded leader rejects is sent to the same leader after retryAfterMs, and to no other node', () => {
  const bench = EngineBench.threeNodes({ random: () => 0 });
  const write = bench.submit(WRITE);
  bench.forgetSent();
  const rejection = {
    code: 'OVERLOADED',
    message: '',
    outcome: 'not-applied',
    details: { retryAfterMs: 300 },
  } as const;
  bench.say('a:1', { type: 'failed', id: write, ...rejection });
  bench.pass(299);
  expect(sentAnywhere(bench)).toEqual([]);
  bench.pass(1);
  expect(bench.sentTo('a:1')).toEqual([`write ${write}`]);
});

/** Returns how often a write is sent in four seconds if every node rejects it at once. */
function attemptsIn4s(random: number): number {
  const bench = EngineBench.threeNodes({ random: () => random });
  const write = bench.submit(WRITE);
  let count = 0;
  for (let ms = 0; ms < 4_000; ms += 1) {
    for (const address of ALL) {
      for (const each of bench.sentTo(address)) {
        expect(each).toBe(`write ${write}`);
        count += 1;
        bench.say(address, failed(write, 'NO_QUORUM'));
      }
    }
    bench.pass(1);
  }
  return count;
}

test('the interval between attempts increases to half a second, with a random delay within it', () => {
  // Random delays of 0.999 of 40, 80, 160, 320, 500, 500, … ms.
  expect(attemptsIn4s(0.999)).toBe(11);
  expect(attemptsIn4s(0.5)).toBe(19);
});

test('a write that was rejected with NO_QUORUM is retried immediately when a new leader is reported', () => {
  const bench = EngineBench.threeNodes({ random: () => 0.999 });
  bench.say('a:1', newLeader(1, null));
  const write = bench.submit(WRITE);
  bench.say('a:1', failed(write, 'NO_QUORUM'));
  bench.forgetSent();
  bench.say('c:1', newLeader(2, 'n3'));
  expect(bench.sentTo('c:1')).toEqual([`write ${write}`]);
});

// Guarantees: PARTITION-7
test('at the deadline, the caller gets the last error of a node instead of a timeout', () => {
  const bench = EngineBench.threeNodes();
  const [write, read] = [bench.submit(WRITE, 1_000), bench.submit(READ, 1_000)];
  bench.say('a:1', failed(write, 'NO_QUORUM'), failed(read, 'NO_QUORUM'));
  bench.passAlive(1_000);
  // Both have been sent again by then, so the result of the write is unknown.
  expect(bench.result(write)).toBe('NO_QUORUM unknown');
  expect(bench.error(write).message).toMatch(
    /^the node says NO_QUORUM; then n\d did not respond within 1000 ms/,
  );
  expect(bench.result(read)).toBe('NO_QUORUM not-applied');
});

test('a TIMEOUT from a node fails a call, because the time of the caller is up as well', () => {
  const bench = EngineBench.threeNodes();
  const [write, read] = [bench.submit(WRITE, 500), bench.submit(READ, 500)];
  bench.say('a:1', failed(write, 'TIMEOUT', 'unknown'), failed(read, 'TIMEOUT'));
  expect(bench.result(write)).toBe('TIMEOUT unknown');
  expect(bench.result(read)).toBe('TIMEOUT not-applied');
});

test('a read that finds no free connection for its retry fails with a message that says how long it waited', () => {
  const bench = new EngineBench();
  bench.submit({ kind: 'connect' });
  for (const address of ALL) bench.welcomeWith(address, { maxInFlight: 1 });
  const read = bench.submit(LOCAL_READ, 2_000);
  for (const _ of ['b:1', 'c:1']) bench.submit(LOCAL_READ, 60_000);
  expect(bench.sentTo('a:1')).toEqual([`read ${read}`]);
  // a:1 is silent, and the other nodes are overloaded.
  bench.passAlive(2_000, ['b:1', 'c:1']);
  expect(bench.error(read).message).toBe('the request waited 2000 ms in the client queue');
});

test('a read that a node fails with TIMEOUT long before the deadline of the caller is sent to another node', () => {
  const bench = EngineBench.threeNodes();
  const read = bench.submit(READ, 300_000);
  bench.passAlive(60_000);
  bench.forgetSent();
  bench.say('a:1', failed(read, 'TIMEOUT'));
  bench.passAlive(1_000);
  expect(bench.sentTo('b:1')).toEqual([`read ${read}`]);
});

test('a pending write fails with TIMEOUT and an unknown outcome, and the node is told to cancel it', () => {
  const bench = EngineBench.threeNodes();
  const write = bench.submit(WRITE, 300);
  bench.passAlive(299);
  expect(bench.result(write)).toBeUndefined();
  bench.pass(1);
  expect(bench.result(write)).toBe('TIMEOUT unknown');
  expect(bench.sentTo('a:1')).toEqual([`write ${write}`, `cancel ${write}`]);
  bench.say('a:1', written(write));
});

test('the timeout that is sent with a request is slightly less than the time left until its deadline', () => {
  const bench = EngineBench.threeNodes();
  bench.submit(WRITE, 1_000);
  const [write] = bench.framesTo('a:1').flat();
  expect(write).toMatchObject({ type: 'write', timeoutMs: 950 });

  const late = new EngineBench({ seeds: ['a:1'], discover: false });
  late.submit(WRITE, 1_000);
  late.pass(600);
  late.welcome('a:1');
  expect(late.framesTo('a:1').flat()).toContainEqual(
    expect.objectContaining({ type: 'write', timeoutMs: 380 }),
  );
});

test('without any node, a call fails with UNAVAILABLE, the error of each endpoint, and the certainty that nothing was applied', () => {
  const bench = new EngineBench();
  const write = bench.submit(WRITE, 1_000);
  // This is the message of Node.js, and the address must not be repeated.
  bench.cut('a:1', 'connect ECONNREFUSED a:1');
  bench.pass(1_000);
  expect(bench.result(write)).toBe('UNAVAILABLE not-applied');
  expect(bench.error(write).message).toMatch(/a:1: connect ECONNREFUSED; b:1, c:1: no response yet/);
});

test('an abort removes unsent requests and abandons sent ones', () => {
  const bench = new EngineBench({ seeds: ['a:1'], discover: false });
  const queued = bench.submit(WRITE);
  bench.engine.abort(queued, 'enough');
  bench.drain();
  expect(bench.result(queued)).toBe('ABORTED not-applied');
  expect(bench.error(queued).cause).toBe('enough');

  bench.welcome('a:1');
  const [write, read] = [bench.submit(WRITE), bench.submit(READ)];
  bench.forgetSent();
  for (const id of [write, read]) bench.engine.abort(id, 'enough');
  bench.drain();
  expect(bench.result(write)).toBe('ABORTED unknown');
  expect(bench.result(read)).toBe('ABORTED not-applied');
  expect(bench.sentTo('a:1')).toEqual([`cancel ${write}`, `cancel ${read}`]);
});

test('closing settles all requests, and only writes in progress have an unknown result', () => {
  const bench = EngineBench.threeNodes();
  const [write, read] = [bench.submit(WRITE), bench.submit(READ)];
  bench.engine.close();
  bench.drain();
  expect(bench.result(write)).toBe('CLOSED unknown');
  expect(bench.result(read)).toBe('CLOSED not-applied');
  expect(bench.closes).toHaveLength(3);
  expect(bench.result(bench.submit(WRITE))).toBe('CLOSED not-applied');
  expect(bench.wakeAt).toBe(Number.POSITIVE_INFINITY);
});

test('with retry: false the first failure is returned', () => {
  const bench = EngineBench.threeNodes({ retry: false });
  const [write, read, cut] = [bench.submit(WRITE), bench.submit(READ), bench.submit(READ)];
  bench.say('a:1', failed(write, 'NO_QUORUM'), failed(read, 'NO_QUORUM'));
  bench.cut('a:1');
  expect([write, read, cut].map((id) => bench.result(id))).toEqual([
    'NO_QUORUM not-applied',
    'NO_QUORUM not-applied',
    'UNAVAILABLE not-applied',
  ]);
  const patient = bench.submit(READ);
  bench.passAlive(5_000, ['b:1', 'c:1']);
  expect(bench.result(patient)).toBe('TIMEOUT not-applied');
  expect(sentAnywhere(bench).filter((each) => each === `read ${patient}`)).toHaveLength(1);
});

test('retries stay within their budget: requests beyond it wait and do not fail', () => {
  const bench = EngineBench.threeNodes();
  const ids = Array.from({ length: 200 }, () => bench.submit(WRITE, 60_000));
  bench.forgetSent();
  for (const id of ids) bench.say('a:1', failed(id, 'OVERLOADED'));
  let sent = 0;
  for (let ms = 0; ms < 20_000; ms += 10) {
    bench.passAlive(10);
    for (const address of ALL) {
      for (const each of bench.sentTo(address)) {
        sent += 1;
        bench.say(address, failed(Number(each.split(' ')[1]), 'OVERLOADED'));
      }
    }
  }
  expect(bench.settled.size).toBe(1);
  // The saved budget, and 20 more per second since then.
  expect(sent).toBeGreaterThan(512);
  expect(sent).toBeLessThanOrEqual(512 + 20 * 20 + 1);
});

test('requests that wait for the retry budget cause no work, however many there are', () => {
  const bench = EngineBench.threeNodes();
  const ids = Array.from({ length: 2_000 }, () => bench.engine.submit(READ, 60_000, bench.now));
  const reject = (): void => {
    for (const address of ALL) {
      const asked = bench.sentTo(address).map((each) => Number(each.split(' ')[1]));
      bench.say(address, ...asked.map((id) => failed(id, 'NO_QUORUM')));
    }
  };
  bench.drain();
  for (let ms = 0; ms < 5_000; ms += 10) {
    reject();
    bench.passAlive(10);
  }
  const queued = vi.spyOn(SendQueues.prototype, 'enqueue');
  for (let ms = 0; ms < 1_000; ms += 10) {
    reject();
    bench.passAlive(10);
  }
  // One call for each retry in that second, and one more after its rejection.
  expect(queued.mock.calls.length).toBeLessThan(50);
  queued.mockRestore();
  expect(ids.map((id) => bench.result(id)).filter((result) => result !== undefined)).toEqual([]);
});

test('a response of the wrong type closes the connection, because its other messages are unreliable too', () => {
  const bench = EngineBench.threeNodes();
  const read = bench.submit(READ);
  bench.forgetSent();
  bench.say('a:1', written(read));
  expect(bench.closes).toEqual([bench.connection('a:1')]);
  expect(bench.sentTo('b:1')).toEqual([`read ${read}`]);
});

test('a response that arrives after its request was abandoned is ignored', () => {
  const bench = EngineBench.threeNodes();
  const read = bench.submit(LOCAL_READ, 100);
  bench.passAlive(100);
  expect(bench.result(read)).toBe('TIMEOUT not-applied');
  bench.say('a:1', answered(read, 'local'), failed(read, 'TIMEOUT'));
  expect(bench.closes).toEqual([]);
});

test('a node that sends messages before its hello is disconnected', () => {
  const bench = new EngineBench({ seeds: ['a:1'], discover: false });
  bench.submit({ kind: 'connect' });
  bench.engine.opened(bench.connection('a:1'), bench.now);
  bench.say('a:1', { type: 'topology', topology: topology(1, 'n1') });
  expect(bench.closes).toEqual([1]);
});
