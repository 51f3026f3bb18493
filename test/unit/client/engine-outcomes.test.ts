import { expect, test, vi } from 'vitest';

import { SendQueues } from '../../../src/client/engine/queues/send-queues.ts';
import {
  EngineFixture,
  LOCAL_READ,
  newLeader,
  READ,
  readResponse,
  topology,
  WRITE,
} from './engine-fixture.ts';
import { failedResponse, putResponse } from './scripted-node.ts';

const ALL = ['a:1', 'b:1', 'c:1'] as const;

function sentAnywhere(fixture: EngineFixture): readonly string[] {
  return ALL.flatMap((address) => fixture.sentTo(address));
}

test('a write whose connection breaks is unknown, and is never repeated', () => {
  const fixture = EngineFixture.threeNodes();
  const write = fixture.submit(WRITE);
  expect(fixture.sentTo('a:1')).toEqual([`write ${write}`]);
  fixture.disconnect('a:1', 'ECONNRESET');
  expect(fixture.result(write)).toBe('UNAVAILABLE unknown');
  expect(fixture.error(write).message).toMatch(/n1 was lost before the write was acknowledged: ECONNRESET/);
  fixture.advanceWithPongs(5_000, ['b:1', 'c:1']);
  expect(sentAnywhere(fixture)).toEqual([]);
});

test('a read whose connection breaks is sent to another node in the same turn', () => {
  const fixture = EngineFixture.threeNodes();
  const read = fixture.submit(READ);
  fixture.clearSent();
  fixture.disconnect('a:1');
  expect(fixture.sentTo('b:1')).toEqual([`read ${read}`]);
  fixture.receive('b:1', readResponse(read));
  expect(fixture.result(read)).toBe('ok');
});

// Guarantees: PARTITION-7
test.each(['NO_QUORUM', 'SHUTTING_DOWN', 'OVERLOADED', 'UNAVAILABLE', 'REPAIRING'] as const)(
  'a write that is rejected with %s is retried only if it was not applied',
  (code) => {
    const fixture = EngineFixture.threeNodes();
    // A later write to the same key would keep the first one from being sent again.
    const harmless = fixture.submit(WRITE);
    const doubtful = fixture.submit(WRITE);
    fixture.clearSent();
    fixture.receive(
      'a:1',
      failedResponse(harmless, code, 'not-applied'),
      failedResponse(doubtful, code, 'unknown'),
    );
    fixture.advanceWithPongs(1_000);
    expect(sentAnywhere(fixture)).toEqual([`write ${harmless}`]);
    expect(fixture.result(doubtful)).toBe(`${code} unknown`);
  },
);

test.each(['INVALID_ARGUMENT', 'VALUE_TOO_LARGE', 'INTERNAL'] as const)(
  '%s fails a request, also after an error that allowed a retry',
  (code) => {
    const fixture = EngineFixture.threeNodes();
    const read = fixture.submit(READ);
    fixture.receive('a:1', failedResponse(read, 'NO_QUORUM'));
    fixture.advanceWithPongs(100);
    expect(fixture.sentTo('b:1')).toEqual([`read ${read}`]);
    fixture.receive('b:1', failedResponse(read, code));
    expect(fixture.result(read)).toBe(`${code} not-applied`);
  },
);

test('a rejected request is not sent to the same node again while there is another one', () => {
  const fixture = EngineFixture.threeNodes();
  const write = fixture.submit(WRITE);
  fixture.clearSent();
  fixture.receive('a:1', failedResponse(write, 'NO_QUORUM'));
  fixture.advanceWithPongs(500);
  expect(fixture.sentTo('a:1')).toEqual([]);
  expect(fixture.sentTo('b:1')).toEqual([`write ${write}`]);
});

test('a write that an overloaded leader rejects is sent to the same leader after retryAfterMs, and to no other node', () => {
  const fixture = EngineFixture.threeNodes({ random: () => 0 });
  const write = fixture.submit(WRITE);
  fixture.clearSent();
  const rejection = {
    code: 'OVERLOADED',
    message: '',
    outcome: 'not-applied',
    details: { retryAfterMs: 300 },
  } as const;
  fixture.receive('a:1', { type: 'failed', id: write, ...rejection });
  fixture.advance(299);
  expect(sentAnywhere(fixture)).toEqual([]);
  fixture.advance(1);
  expect(fixture.sentTo('a:1')).toEqual([`write ${write}`]);
});

/** Returns how often a write is sent in four seconds if every node rejects it at once. */
function attemptsIn4s(random: number): number {
  const fixture = EngineFixture.threeNodes({ random: () => random });
  const write = fixture.submit(WRITE);
  let count = 0;
  for (let ms = 0; ms < 4_000; ms += 1) {
    for (const address of ALL) {
      for (const each of fixture.sentTo(address)) {
        expect(each).toBe(`write ${write}`);
        count += 1;
        fixture.receive(address, failedResponse(write, 'NO_QUORUM'));
      }
    }
    fixture.advance(1);
  }
  return count;
}

test('the interval between attempts increases to half a second, with a random delay within it', () => {
  // Random delays of 0.999 of 40, 80, 160, 320, 500, 500, … ms.
  expect(attemptsIn4s(0.999)).toBe(11);
  expect(attemptsIn4s(0.5)).toBe(19);
});

test('a write that was rejected with NO_QUORUM is retried immediately when a new leader is reported', () => {
  const fixture = EngineFixture.threeNodes({ random: () => 0.999 });
  fixture.receive('a:1', newLeader(1, null));
  const write = fixture.submit(WRITE);
  fixture.receive('a:1', failedResponse(write, 'NO_QUORUM'));
  fixture.clearSent();
  fixture.receive('c:1', newLeader(2, 'n3'));
  expect(fixture.sentTo('c:1')).toEqual([`write ${write}`]);
});

// Guarantees: PARTITION-7
test('at the deadline, the caller gets the last error of a node instead of a timeout', () => {
  const fixture = EngineFixture.threeNodes();
  const write = fixture.submit(WRITE, 1_000);
  const read = fixture.submit(READ, 1_000);
  fixture.receive('a:1', failedResponse(write, 'NO_QUORUM'), failedResponse(read, 'NO_QUORUM'));
  fixture.advanceWithPongs(1_000);
  // Both have been sent again by then, so the result of the write is unknown.
  expect(fixture.result(write)).toBe('NO_QUORUM unknown');
  expect(fixture.error(write).message).toMatch(
    /^the node says NO_QUORUM; then n\d did not respond within 1000 ms/,
  );
  expect(fixture.result(read)).toBe('NO_QUORUM not-applied');
});

test('a TIMEOUT from a node fails a call, because the time of the caller is up as well', () => {
  const fixture = EngineFixture.threeNodes();
  const write = fixture.submit(WRITE, 500);
  const read = fixture.submit(READ, 500);
  fixture.receive('a:1', failedResponse(write, 'TIMEOUT', 'unknown'), failedResponse(read, 'TIMEOUT'));
  expect(fixture.result(write)).toBe('TIMEOUT unknown');
  expect(fixture.result(read)).toBe('TIMEOUT not-applied');
});

test('a read that finds no free connection for its retry fails with a message that says how long it waited', () => {
  const fixture = new EngineFixture();
  fixture.submit({ kind: 'connect' });
  for (const address of ALL) fixture.welcomeWith(address, { maxInFlight: 1 });
  const read = fixture.submit(LOCAL_READ, 2_000);
  for (const _ of ['b:1', 'c:1']) fixture.submit(LOCAL_READ, 60_000);
  expect(fixture.sentTo('a:1')).toEqual([`read ${read}`]);
  // a:1 is silent, and the other nodes are overloaded.
  fixture.advanceWithPongs(2_000, ['b:1', 'c:1']);
  expect(fixture.error(read).message).toBe('the request waited 2000 ms in the client queue');
});

test('a read that a node fails with TIMEOUT long before the deadline of the caller is sent to another node', () => {
  const fixture = EngineFixture.threeNodes();
  const read = fixture.submit(READ, 300_000);
  fixture.advanceWithPongs(60_000);
  fixture.clearSent();
  fixture.receive('a:1', failedResponse(read, 'TIMEOUT'));
  fixture.advanceWithPongs(1_000);
  expect(fixture.sentTo('b:1')).toEqual([`read ${read}`]);
});

test('a pending write fails with TIMEOUT and an unknown outcome, and the node is told to cancel it', () => {
  const fixture = EngineFixture.threeNodes();
  const write = fixture.submit(WRITE, 300);
  fixture.advanceWithPongs(299);
  expect(fixture.result(write)).toBeUndefined();
  fixture.advance(1);
  expect(fixture.result(write)).toBe('TIMEOUT unknown');
  expect(fixture.sentTo('a:1')).toEqual([`write ${write}`, `cancel ${write}`]);
  fixture.receive('a:1', putResponse(write));
});

test('the timeout that is sent with a request is slightly less than the time left until its deadline', () => {
  const fixture = EngineFixture.threeNodes();
  fixture.submit(WRITE, 1_000);
  const [write] = fixture.framesTo('a:1').flat();
  expect(write).toMatchObject({ type: 'write', timeoutMs: 950 });

  const late = new EngineFixture({ seeds: ['a:1'], discover: false });
  late.submit(WRITE, 1_000);
  late.advance(600);
  late.welcome('a:1');
  expect(late.framesTo('a:1').flat()).toContainEqual(
    expect.objectContaining({ type: 'write', timeoutMs: 380 }),
  );
});

test('without any node, a call fails with UNAVAILABLE, the error of each endpoint, and the certainty that nothing was applied', () => {
  const fixture = new EngineFixture();
  const write = fixture.submit(WRITE, 1_000);
  // This is the message of Node.js, and the address must not be repeated.
  fixture.disconnect('a:1', 'connect ECONNREFUSED a:1');
  fixture.advance(1_000);
  expect(fixture.result(write)).toBe('UNAVAILABLE not-applied');
  expect(fixture.error(write).message).toMatch(/a:1: connect ECONNREFUSED; b:1, c:1: no response yet/);
});

test('an abort removes unsent requests and abandons sent ones', () => {
  const fixture = new EngineFixture({ seeds: ['a:1'], discover: false });
  const queued = fixture.submit(WRITE);
  fixture.engine.abort(queued, 'enough');
  fixture.drain();
  expect(fixture.result(queued)).toBe('ABORTED not-applied');
  expect(fixture.error(queued).cause).toBe('enough');

  fixture.welcome('a:1');
  const write = fixture.submit(WRITE);
  const read = fixture.submit(READ);
  fixture.clearSent();
  for (const id of [write, read]) fixture.engine.abort(id, 'enough');
  fixture.drain();
  expect(fixture.result(write)).toBe('ABORTED unknown');
  expect(fixture.result(read)).toBe('ABORTED not-applied');
  expect(fixture.sentTo('a:1')).toEqual([`cancel ${write}`, `cancel ${read}`]);
});

test('closing settles all requests, and only writes in progress have an unknown result', () => {
  const fixture = EngineFixture.threeNodes();
  const write = fixture.submit(WRITE);
  const read = fixture.submit(READ);
  fixture.engine.close();
  fixture.drain();
  expect(fixture.result(write)).toBe('CLOSED unknown');
  expect(fixture.result(read)).toBe('CLOSED not-applied');
  expect(fixture.closes).toHaveLength(3);
  expect(fixture.result(fixture.submit(WRITE))).toBe('CLOSED not-applied');
  expect(fixture.wakeAt).toBe(Number.POSITIVE_INFINITY);
});

test('with retry: false the first failure is returned', () => {
  const fixture = EngineFixture.threeNodes({ retry: false });
  const write = fixture.submit(WRITE);
  const read = fixture.submit(READ);
  const cut = fixture.submit(READ);
  fixture.receive('a:1', failedResponse(write, 'NO_QUORUM'), failedResponse(read, 'NO_QUORUM'));
  fixture.disconnect('a:1');
  expect([write, read, cut].map((id) => fixture.result(id))).toEqual([
    'NO_QUORUM not-applied',
    'NO_QUORUM not-applied',
    'UNAVAILABLE not-applied',
  ]);
  const patient = fixture.submit(READ);
  fixture.advanceWithPongs(5_000, ['b:1', 'c:1']);
  expect(fixture.result(patient)).toBe('TIMEOUT not-applied');
  expect(sentAnywhere(fixture).filter((each) => each === `read ${patient}`)).toHaveLength(1);
});

test('retries stay within their budget: requests beyond it wait and do not fail', () => {
  const fixture = EngineFixture.threeNodes();
  const ids = Array.from({ length: 200 }, () => fixture.submit(WRITE, 60_000));
  fixture.clearSent();
  for (const id of ids) fixture.receive('a:1', failedResponse(id, 'OVERLOADED'));
  let sent = 0;
  for (let ms = 0; ms < 20_000; ms += 10) {
    fixture.advanceWithPongs(10);
    for (const address of ALL) {
      for (const each of fixture.sentTo(address)) {
        sent += 1;
        fixture.receive(address, failedResponse(Number(each.split(' ')[1]), 'OVERLOADED'));
      }
    }
  }
  expect(fixture.settled.size).toBe(1);
  // The saved budget, and 20 more per second since then.
  expect(sent).toBeGreaterThan(512);
  expect(sent).toBeLessThanOrEqual(512 + 20 * 20 + 1);
});

test('requests that wait for the retry budget cause no work, however many there are', () => {
  const fixture = EngineFixture.threeNodes();
  const ids = Array.from({ length: 2_000 }, () => fixture.engine.submit(READ, 60_000, fixture.now));
  const reject = (): void => {
    for (const address of ALL) {
      const asked = fixture.sentTo(address).map((each) => Number(each.split(' ')[1]));
      fixture.receive(address, ...asked.map((id) => failedResponse(id, 'NO_QUORUM')));
    }
  };
  fixture.drain();
  for (let ms = 0; ms < 5_000; ms += 10) {
    reject();
    fixture.advanceWithPongs(10);
  }
  const queued = vi.spyOn(SendQueues.prototype, 'enqueue');
  for (let ms = 0; ms < 1_000; ms += 10) {
    reject();
    fixture.advanceWithPongs(10);
  }
  // One call for each retry in that second, and one more after its rejection.
  expect(queued.mock.calls.length).toBeLessThan(50);
  queued.mockRestore();
  expect(ids.map((id) => fixture.result(id)).filter((result) => result !== undefined)).toEqual([]);
});

test('a response of the wrong type closes the connection, because its other messages are unreliable too', () => {
  const fixture = EngineFixture.threeNodes();
  const read = fixture.submit(READ);
  fixture.clearSent();
  fixture.receive('a:1', putResponse(read));
  expect(fixture.closes).toEqual([fixture.connection('a:1')]);
  expect(fixture.sentTo('b:1')).toEqual([`read ${read}`]);
});

test('a response that arrives after its request was abandoned is ignored', () => {
  const fixture = EngineFixture.threeNodes();
  const read = fixture.submit(LOCAL_READ, 100);
  fixture.advanceWithPongs(100);
  expect(fixture.result(read)).toBe('TIMEOUT not-applied');
  fixture.receive('a:1', readResponse(read, 'local'), failedResponse(read, 'TIMEOUT'));
  expect(fixture.closes).toEqual([]);
});

test('a node that sends messages before its hello is disconnected', () => {
  const fixture = new EngineFixture({ seeds: ['a:1'], discover: false });
  fixture.submit({ kind: 'connect' });
  fixture.engine.opened(fixture.connection('a:1'), fixture.now);
  fixture.receive('a:1', { type: 'topology', topology: topology(1, 'n1') });
  expect(fixture.closes).toEqual([1]);
});
