import { describe, expect, it } from 'vitest';

import { resolvePayload, writePayload } from '../../../src/client/engine/rules/request-payload.ts';
import {
  MAX_IN_FLIGHT_WRITES,
  SESSION_REQUEST_TIMEOUT_MS,
  SESSION_RETRY_DELAY_MS,
} from '../../../src/client/engine/rules/timeouts-and-limits.ts';
import type { OperationResponse, ServerMessage } from '../../../src/wire/messages/client-protocol.ts';
import { DEFAULT_LIMITS } from '../../../src/wire/node-defaults.ts';
import { encodeOperation } from '../../../src/wire/operations/operation-codec.ts';
import { decodePrefixedOperation } from '../../../src/wire/operations/session-prefix.ts';
import { EngineFixture, newLeader, READ } from './engine-fixture.ts';
import { LIMITS } from './scripted-node.ts';

function incrementOf(key: number) {
  return writePayload({ type: 'increment', key: Uint8Array.of(key), by: 1n });
}

const INCREMENT = incrementOf(1);

/** Returns the writes to the node since the last call, as `id session/sequence (back) operation`. */
function writesTo(fixture: EngineFixture, address: string): string[] {
  return fixture
    .framesTo(address)
    .flat()
    .flatMap((message) => {
      if (message.type !== 'write') return [];
      const decoded = decodePrefixedOperation(message.operation, DEFAULT_LIMITS);
      if (!decoded.ok) throw new Error(decoded.message);
      const { ackDistance, operation } = decoded.value;
      const said = ackDistance === null ? '' : ` back ${ackDistance}`;
      return [`${message.id} ${message.session}/${message.sequence}${said} ${operation.type}`];
    });
}

function written(id: number, response: OperationResponse): ServerMessage {
  return { type: 'writeResponse', id, term: 1, response };
}

function opened(id: number, session = 9n): ServerMessage {
  return written(id, { type: 'sessionOpen', revision: 2, session });
}

function counted(id: number): ServerMessage {
  return written(id, { type: 'increment', revision: 2, value: 1n });
}

function expired(id: number): ServerMessage {
  return written(id, { type: 'failure', revision: 2, failure: { code: 'SESSION_EXPIRED' } });
}

/** Three nodes with n1 as the leader, and an open session. The next request has the number 4. */
function withSession(limits = LIMITS): EngineFixture {
  const fixture = EngineFixture.threeNodes({ sessions: true }, limits);
  const first = fixture.submit(INCREMENT);
  const [open] = writesTo(fixture, 'a:1');
  expect(open).toBe(`${first + 1} 0/0 sessionOpen`);
  fixture.receive('a:1', opened(first + 1));
  expect(writesTo(fixture, 'a:1')).toEqual([`${first} 9/1 increment`]);
  fixture.receive('a:1', counted(first));
  expect(fixture.result(first)).toBe('ok');
  return fixture;
}

describe('a session', () => {
  // Guarantees: SESSION-1
  it('is opened once by the first write, and the waiting writes are then sent with consecutive sequence numbers', () => {
    const fixture = EngineFixture.threeNodes({ sessions: true });
    const ids = [fixture.submit(INCREMENT), fixture.submit(INCREMENT), fixture.submit(INCREMENT)];
    expect(writesTo(fixture, 'a:1')).toEqual([`${(ids[0] ?? 0) + 1} 0/0 sessionOpen`]);
    fixture.receive('a:1', opened((ids[0] ?? 0) + 1));
    expect(writesTo(fixture, 'a:1')).toEqual(ids.map((id, at) => `${id} 9/${at + 1} increment`));
  });

  it('limits the number of open writes: further writes wait, and reads are still sent', () => {
    const fixture = withSession({ ...LIMITS, maxInFlight: 2 * MAX_IN_FLIGHT_WRITES });
    for (let count = 0; count < MAX_IN_FLIGHT_WRITES + 500; count += 1) {
      fixture.engine.submit(INCREMENT, 5_000, fixture.now);
    }
    fixture.drain();
    expect(writesTo(fixture, 'a:1')).toHaveLength(MAX_IN_FLIGHT_WRITES);
    fixture.submit(READ);
    expect(fixture.sentTo('a:1')).toHaveLength(1);
  });

  it('with no free sequence numbers keeps a write with an unknown result if the next write cannot be sent yet', () => {
    const fixture = withSession();
    const unknown = fixture.submit(INCREMENT, 400);
    fixture.advance(400);
    expect(fixture.result(unknown)).toBe('TIMEOUT unknown');
    for (let count = 1; count < MAX_IN_FLIGHT_WRITES; count += 1) {
      fixture.receive('a:1', counted(fixture.submit(INCREMENT)));
    }
    fixture.engine.queues.holdWrites();
    fixture.engine.abort(fixture.submit(INCREMENT), new Error('never mind'));
    fixture.drain();
    fixture.clearSent();
    fixture.engine.close();
    fixture.drain();
    // After the session is closed, the result of the write could no longer be found out.
    expect(writesTo(fixture, 'a:1')).toEqual([]);
  });

  it('tells the cluster with each write which earlier responses it can delete', () => {
    const fixture = withSession();
    const second = fixture.submit(INCREMENT);
    const third = fixture.submit(INCREMENT);
    expect(writesTo(fixture, 'a:1')).toEqual([
      `${second} 9/2 back 1 increment`,
      `${third} 9/3 back 2 increment`,
    ]);
    fixture.receive('a:1', counted(third));
    const fourth = fixture.submit(INCREMENT);
    // The second write is still open, so only the first one is acknowledged.
    expect(writesTo(fixture, 'a:1')).toEqual([`${fourth} 9/4 back 3 increment`]);
    fixture.receive('a:1', counted(second));
    const fifth = fixture.submit(INCREMENT);
    expect(writesTo(fixture, 'a:1')).toEqual([`${fifth} 9/5 back 2 increment`]);
  });

  // Guarantees: SESSION-1
  it('is renewed while the client is open, and closed with it', () => {
    const fixture = withSession();
    fixture.advanceWithPongs(19_900);
    expect(writesTo(fixture, 'a:1')).toEqual([]);
    fixture.advanceWithPongs(200);
    const [renew] = writesTo(fixture, 'a:1');
    expect(renew).toMatch(/9\/2 back 1 sessionRenew$/);
    fixture.receive(
      'a:1',
      written(Number.parseInt(renew ?? '', 10), { type: 'sessionRenew', revision: 2, ttlsMs: [60_000] }),
    );
    fixture.engine.close();
    fixture.drain();
    expect(writesTo(fixture, 'a:1')[0]).toMatch(/0\/0 sessionClose$/);
  });

  it('stays open if its client closes while the result of a write is unknown, so that another client can look it up', () => {
    const fixture = withSession();
    fixture.submit(INCREMENT);
    fixture.clearSent();
    fixture.engine.close();
    fixture.drain();
    expect(writesTo(fixture, 'a:1')).toEqual([]);
  });

  it('keeps no application running after the client is closed, also if no node is reachable', () => {
    const fixture = withSession();
    for (const address of ['a:1', 'b:1', 'c:1']) fixture.disconnect(address);
    fixture.engine.close();
    fixture.drain();
    expect(fixture.wakeAt).toBe(Number.POSITIVE_INFINITY);
  });
});

describe('a client that is rejected a session because its principal has too many', () => {
  const quota = { principal: 'user:ci', own: 5_000, free: 5_000, limit: 10_000 } as const;
  const rejected = (id: number): ServerMessage =>
    written(id, { type: 'failure', revision: 2, failure: { code: 'TOO_MANY_SESSIONS', ...quota } });

  /**
   * The write that caused the request for a session is sent without one. Returns its number and that of the
   * next request.
   */
  function withoutSession(): { readonly fixture: EngineFixture; readonly first: number } {
    const fixture = EngineFixture.threeNodes({ sessions: true });
    const first = fixture.submit(INCREMENT);
    expect(writesTo(fixture, 'a:1')).toEqual([`${first + 1} 0/0 sessionOpen`]);
    fixture.receive('a:1', rejected(first + 1));
    return { fixture, first };
  }

  // Guarantees: SESSION-3
  it('sends its writes without a session, and shows the rejection in its status', () => {
    const { fixture, first } = withoutSession();
    const second = fixture.submit(incrementOf(2));
    expect(writesTo(fixture, 'a:1')).toEqual([`${first} 0/0 increment`, `${second} 0/0 increment`]);
    fixture.receive('a:1', counted(first));
    expect(fixture.result(first)).toBe('ok');
    expect(fixture.engine.status().session).toMatchObject({
      state: 'rejected',
      failure: { code: 'TOO_MANY_SESSIONS' },
    });
  });

  // Guarantees: SESSION-3
  it('repeats no write, and explains why a result is unknown', () => {
    const { fixture, first } = withoutSession();
    fixture.disconnect('a:1');
    expect(fixture.result(first)).toBe('UNAVAILABLE unknown');
    expect(fixture.error(first).message).toContain(
      'without a session: quota exceeded: user:ci has 5000 sessions',
    );
    expect(fixture.error(first).details.operation).toBeUndefined();
  });

  it('asks for a session again with a later write, which does not wait for the response, and then uses the session', () => {
    const { fixture, first } = withoutSession();
    fixture.receive('a:1', counted(first));
    fixture.advanceWithPongs(SESSION_RETRY_DELAY_MS - 1);
    fixture.clearSent();
    const before = fixture.submit(INCREMENT);
    expect(writesTo(fixture, 'a:1')).toEqual([`${before} 0/0 increment`]);
    fixture.receive('a:1', counted(before));
    fixture.advanceWithPongs(1);
    fixture.clearSent();
    const again = fixture.submit(INCREMENT);
    const open = again + 1;
    expect(writesTo(fixture, 'a:1').toSorted()).toEqual([
      `${again} 0/0 increment`,
      `${open} 0/0 sessionOpen`,
    ]);
    fixture.receive('a:1', opened(open));
    const next = fixture.submit(INCREMENT);
    expect(writesTo(fixture, 'a:1')).toEqual([]);
    fixture.receive('a:1', counted(again));
    expect(writesTo(fixture, 'a:1')).toEqual([`${next} 9/1 increment`]);
    expect(fixture.engine.status().session).toEqual({ state: 'open', failure: null });
  });
});

it('a session with a custom TTL is opened with that TTL, and renewed after a third of it', () => {
  const fixture = EngineFixture.threeNodes({ sessions: true, sessionTtlMs: 600 });
  const first = fixture.submit(INCREMENT);
  expect(fixture.framesTo('a:1').flat()).toMatchObject([
    // The secret of a client whose random numbers are all 0.5.
    { operation: encodeOperation({ type: 'sessionOpen', ttlMs: 600, secret: 2n ** 61n + 2n ** 30n }) },
  ]);
  fixture.receive('a:1', opened(first + 1));
  fixture.receive('a:1', counted(first));
  fixture.clearSent();
  fixture.advance(199);
  expect(writesTo(fixture, 'a:1')).toEqual([]);
  fixture.advance(1);
  expect(writesTo(fixture, 'a:1')).toEqual([expect.stringMatching(/9\/2 back 1 sessionRenew$/)]);
});

it('a client that reaches no node sleeps between its attempts to renew the session instead of spinning', () => {
  const fixture = withSession();
  for (const address of ['a:1', 'b:1', 'c:1']) fixture.disconnect(address);
  let turns = 0;
  const until = fixture.now + 60_000;
  while (fixture.wakeAt <= until) {
    fixture.advance(fixture.wakeAt - fixture.now);
    turns += 1;
  }
  expect(turns).toBeLessThan(1_000);
});

describe('a write in a session', () => {
  it('is retried with the same sequence number if its connection breaks, and succeeds', () => {
    const fixture = withSession();
    const id = fixture.submit(INCREMENT);
    expect(writesTo(fixture, 'a:1')).toEqual([`${id} 9/2 back 1 increment`]);
    fixture.disconnect('a:1');
    expect([...writesTo(fixture, 'b:1'), ...writesTo(fixture, 'c:1')]).toEqual([
      `${id} 9/2 back 1 increment`,
    ]);
    fixture.receive('b:1', counted(id));
    fixture.receive('c:1', counted(id));
    expect(fixture.result(id)).toBe('ok');
  });

  it('is retried if a node does not know its result', () => {
    const fixture = withSession();
    const id = fixture.submit(INCREMENT);
    fixture.clearSent();
    const failed = {
      type: 'failed',
      id,
      code: 'UNAVAILABLE',
      message: 'cut',
      outcome: 'unknown',
      details: {},
    } as const;
    fixture.receive('a:1', failed);
    fixture.advanceWithPongs(200);
    expect(['a:1', 'b:1', 'c:1'].flatMap((address) => writesTo(fixture, address))).toEqual([
      `${id} 9/2 back 1 increment`,
    ]);
  });

  it('is sent to another node if its node becomes unresponsive', () => {
    const fixture = withSession();
    const id = fixture.submit(INCREMENT);
    fixture.clearSent();
    fixture.advanceWithPongs(1_100, ['b:1', 'c:1']);
    fixture.receive('b:1', newLeader(2, 'n2'));
    expect([...writesTo(fixture, 'b:1'), ...writesTo(fixture, 'c:1')]).toContain(
      `${id} 9/2 back 1 increment`,
    );
  });

  it('that times out with an unknown result reports its id, and its response is not acknowledged until it is resolved', () => {
    const fixture = withSession();
    const id = fixture.submit(INCREMENT, 400);
    fixture.advance(400);
    expect(fixture.result(id)).toBe('TIMEOUT unknown');
    expect(fixture.error(id).details.operation).toBe('9/2');
    const next = fixture.submit(INCREMENT);
    expect(writesTo(fixture, 'a:1')).toContain(`${next} 9/3 back 2 increment`);
    const resolve = fixture.submit(resolvePayload({ session: 9n, sequence: 2 }));
    fixture.receive('a:1', written(resolve, { type: 'resolve', revision: 2, resolution: { type: 'never' } }));
    fixture.clearSent();
    fixture.receive('a:1', counted(next));
    const last = fixture.submit(INCREMENT);
    expect(writesTo(fixture, 'a:1')).toEqual([`${last} 9/4 back 1 increment`]);
  });

  // Guarantees: WRITE-2
  it('stays unknown if a later attempt was rejected, because the first one may still be applied', () => {
    const fixture = withSession();
    const id = fixture.submit(INCREMENT, 2_000);
    fixture.disconnect('a:1');
    const rejected = {
      type: 'failed',
      id,
      code: 'NO_QUORUM',
      message: 'nobody',
      outcome: 'not-applied',
      details: {},
    } as const;
    for (let turn = 0; turn < 20; turn += 1) {
      fixture.advanceWithPongs(100, ['b:1', 'c:1']);
      fixture.receive('b:1', rejected);
      fixture.receive('c:1', rejected);
    }
    fixture.advanceWithPongs(200, ['b:1', 'c:1']);
    expect(fixture.result(id)).toBe('NO_QUORUM unknown');
  });

  // Guarantees: SESSION-2
  it('that was sent once to an expired session was not applied, and is retried in the next session', () => {
    const fixture = withSession();
    const id = fixture.submit(INCREMENT);
    fixture.clearSent();
    fixture.receive('a:1', expired(id));
    const [open] = writesTo(fixture, 'a:1');
    expect(open).toMatch(/sessionOpen$/);
    fixture.receive('a:1', opened(Number.parseInt(open ?? '', 10), 10n));
    expect(writesTo(fixture, 'a:1')).toEqual([`${id} 10/1 increment`]);
  });

  it('that was sent twice keeps its sequence number if rejected for lack of response space, as the first copy may arrive', () => {
    const fixture = withSession();
    const id = fixture.submit(INCREMENT);
    fixture.disconnect('a:1');
    fixture.advanceWithPongs(100, ['b:1', 'c:1']);
    const again = (): string[] => [...writesTo(fixture, 'b:1'), ...writesTo(fixture, 'c:1')];
    expect(again()).toEqual([`${id} 9/2 back 1 increment`]);
    const failure = { code: 'TOO_MANY_UNACKNOWLEDGED', acknowledgedThrough: 1 } as const;
    for (const address of ['b:1', 'c:1']) {
      fixture.receive(address, written(id, { type: 'failure', revision: 2, failure }));
    }
    fixture.advanceWithPongs(1_000, ['b:1', 'c:1']);
    expect(again()).toEqual([`${id} 9/2 back 1 increment`]);
  });

  it.each([
    ['for disk space', 'NO_SPACE'],
    ['until a node has time', 'OVERLOADED'],
  ] as const)('that waits %s frees its sequence number for later writes', (_, code) => {
    const fixture = withSession();
    const id = fixture.submit(INCREMENT, 600_000);
    const details = { retryAfterMs: 60_000 };
    fixture.receive('a:1', { type: 'failed', id, code, message: 'not now', outcome: 'not-applied', details });
    for (let count = 0; count <= MAX_IN_FLIGHT_WRITES; count += 1) {
      const other = fixture.submit(incrementOf(2));
      fixture.receive('a:1', counted(other));
      expect(fixture.result(other)).toBe('ok');
    }
    fixture.clearSent();
    fixture.advanceWithPongs(61_000);
    const again = ['a:1', 'b:1', 'c:1'].flatMap((address) => writesTo(fixture, address));
    expect(again.filter((write) => write.endsWith('increment'))).toEqual([
      `${id} 9/${MAX_IN_FLIGHT_WRITES + 4} back 1 increment`,
    ]);
  });

  it('keeps its number and its unknown outcome if a later attempt is rejected because of overload', () => {
    const fixture = withSession();
    const id = fixture.submit(INCREMENT, 5_000);
    const failed = { type: 'failed', id, message: 'not now', details: {} } as const;
    const nextAttempt = () => {
      fixture.clearSent();
      fixture.advanceWithPongs(500);
      return ['a:1', 'b:1', 'c:1'].flatMap((address) =>
        writesTo(fixture, address).map((write) => ({ address, write })),
      );
    };
    fixture.receive('a:1', { ...failed, code: 'NO_QUORUM', outcome: 'unknown' });
    const [second] = nextAttempt();
    expect(second?.write).toBe(`${id} 9/2 back 1 increment`);
    fixture.receive(second?.address ?? '', { ...failed, code: 'OVERLOADED', outcome: 'not-applied' });
    expect(nextAttempt()).toMatchObject([{ write: second?.write }]);
    fixture.advanceWithPongs(5_000);
    expect(fixture.result(id)).toMatch(/ unknown$/u);
  });

  it('still gets a sequence number while hundreds of writes that were rejected for disk space wait for a retry', () => {
    const fixture = withSession({ ...LIMITS, maxInFlight: 2 * MAX_IN_FLIGHT_WRITES });
    const full = { type: 'failed', code: 'NO_SPACE', message: 'full', outcome: 'not-applied' } as const;
    for (let count = 0; count < 2 * MAX_IN_FLIGHT_WRITES; count += 1) {
      fixture.engine.submit(INCREMENT, 60_000, fixture.now);
    }
    fixture.drain();
    for (let turn = 0; turn < 30; turn += 1) {
      for (const address of ['a:1', 'b:1', 'c:1']) {
        const ids = writesTo(fixture, address).map((write) => Number.parseInt(write, 10));
        fixture.receive(address, ...ids.map((id) => ({ ...full, id, details: {} })));
      }
      fixture.advanceWithPongs(100);
    }
    for (const address of ['a:1', 'b:1', 'c:1']) fixture.framesTo(address);
    const other = fixture.submit(incrementOf(2));
    expect(writesTo(fixture, 'a:1').join()).toContain(`${other} 9/`);
  });

  it('that was sent twice to an expired session is unknown, and the caller gets SESSION_EXPIRED', () => {
    const fixture = withSession();
    const id = fixture.submit(INCREMENT);
    fixture.disconnect('a:1');
    fixture.receive('b:1', expired(id));
    fixture.receive('c:1', expired(id));
    const settlement = fixture.settled.get(id);
    // The engine passes on the state machine's error, and the SDK turns it into an error with the outcome
    // `unknown`.
    expect(settlement).toMatchObject({
      ok: true,
      response: { response: { failure: { code: 'SESSION_EXPIRED' } } },
    });
  });

  it('that needs a sequence number when none is free makes the client give up the oldest unknown write', () => {
    const fixture = withSession();
    const unknown = fixture.submit(INCREMENT, 400);
    fixture.advance(400);
    expect(fixture.result(unknown)).toBe('TIMEOUT unknown');
    for (let at = 0; at < 998; at += 1) {
      const id = fixture.submit(INCREMENT);
      fixture.receive('a:1', counted(id));
      expect(fixture.result(id)).toBe('ok');
    }
    fixture.clearSent();
    fixture.submit(INCREMENT);
    expect(writesTo(fixture, 'a:1')[0]).toMatch(/9\/1001 back 1000 increment$/);
    fixture.submit(INCREMENT);
    expect(writesTo(fixture, 'a:1')[0]).toMatch(/9\/1002 back 2 increment$/);
  });

  it('that is rejected for lack of response space is retried, and gives up the responses to earlier unknown writes', () => {
    const fixture = withSession();
    const unknown = fixture.submit(INCREMENT, 400);
    fixture.advance(400);
    expect(fixture.result(unknown)).toBe('TIMEOUT unknown');
    fixture.clearSent();
    const id = fixture.submit(INCREMENT);
    expect(writesTo(fixture, 'a:1')).toEqual([`${id} 9/3 back 2 increment`]);
    const failure = { code: 'TOO_MANY_UNACKNOWLEDGED', acknowledgedThrough: 1 } as const;
    fixture.receive('a:1', written(id, { type: 'failure', revision: 2, failure }));
    expect(writesTo(fixture, 'a:1')).toEqual([`${id} 9/4 back 1 increment`]);
  });

  it('that is rejected twice for lack of response space is retried alone, and acknowledges all earlier responses', () => {
    const fixture = withSession();
    const [a = 0, b = 0, c = 0, d = 0] = [1, 2, 3, 4].map(() => fixture.submit(INCREMENT));
    fixture.clearSent();
    const failure = { code: 'TOO_MANY_UNACKNOWLEDGED', acknowledgedThrough: 1 } as const;
    const rejected = (id: number): ServerMessage => written(id, { type: 'failure', revision: 2, failure });
    fixture.receive('a:1', rejected(a), rejected(b), counted(c), rejected(d));
    expect(writesTo(fixture, 'a:1')).toEqual([
      `${a} 9/6 back 1 increment`,
      `${b} 9/7 back 2 increment`,
      `${d} 9/8 back 3 increment`,
    ]);
    fixture.receive('a:1', counted(a), rejected(b), rejected(d));
    expect(writesTo(fixture, 'a:1')).toEqual([`${b} 9/9 back 1 increment`]);
    fixture.receive('a:1', counted(b));
    expect(writesTo(fixture, 'a:1')).toEqual([`${d} 9/10 back 1 increment`]);
  });
});

it('while no session can be opened, the caller gets the error of the nodes, and nothing was applied', () => {
  const fixture = EngineFixture.threeNodes({ sessions: true });
  const id = fixture.submit(INCREMENT, 1_000);
  const rejected = {
    type: 'failed',
    id: id + 1,
    code: 'NO_QUORUM',
    message: 'nobody',
    outcome: 'not-applied',
    details: {},
  } as const;
  for (let turn = 0; turn < 11; turn += 1) {
    fixture.advanceWithPongs(100);
    for (const address of ['a:1', 'b:1', 'c:1']) fixture.receive(address, rejected);
  }
  expect(fixture.result(id)).toBe('NO_QUORUM not-applied');
});

it('a write that fails while it waits for a session is reported as not applied, even if the connection broke', () => {
  const fixture = EngineFixture.threeNodes({ sessions: true });
  const id = fixture.submit(INCREMENT, 1_000);
  fixture.disconnect('a:1');
  fixture.advanceWithPongs(1_000, ['b:1', 'c:1']);
  expect(fixture.result(id)).toBe('UNAVAILABLE not-applied');
  const hasty = EngineFixture.threeNodes({ sessions: true, retry: false });
  const once = hasty.submit(INCREMENT);
  hasty.disconnect('a:1');
  expect(hasty.result(once)).toBe('UNAVAILABLE not-applied');
});

it('without retries, a write that times out together with the opening of its session leaves no timer', () => {
  const fixture = EngineFixture.threeNodes({ sessions: true, retry: false });
  const ids = [1, 2].map((key) => fixture.submit(incrementOf(key), SESSION_REQUEST_TIMEOUT_MS));
  fixture.advanceWithPongs(SESSION_REQUEST_TIMEOUT_MS);
  expect(ids.map((id) => fixture.result(id))).toEqual(['TIMEOUT not-applied', 'TIMEOUT not-applied']);
  expect(fixture.wakeAt).toBeGreaterThan(fixture.now);
});

it('a write that waits for a session at a node without a leader fails with NO_QUORUM at its deadline', () => {
  const fixture = EngineFixture.threeNodes({ sessions: true });
  const id = fixture.submit(INCREMENT, 1_000);
  fixture.receive('a:1', newLeader(1, null));
  fixture.advanceWithPongs(1_000);
  expect(fixture.result(id)).toBe('NO_QUORUM not-applied');
});

// Guarantees: SESSION-3
it('without sessions, an interrupted write is unknown immediately and is not retried', () => {
  const fixture = EngineFixture.threeNodes({ sessions: false });
  const id = fixture.submit(INCREMENT);
  expect(writesTo(fixture, 'a:1')).toEqual([`${id} 0/0 increment`]);
  fixture.disconnect('a:1');
  expect(fixture.result(id)).toBe('UNAVAILABLE unknown');
});

function large(id: number): ServerMessage {
  const numbers = { createRevision: 2, modRevision: 2, version: 1, lease: 0n };
  const previous = { key: Uint8Array.of(1), value: new Uint8Array(5_000), ...numbers };
  return written(id, { type: 'put', revision: 2, previous });
}

describe('a large response', () => {
  it('is acknowledged by one renewal after 100 ms without a write', () => {
    const fixture = withSession();
    const id = fixture.submit(INCREMENT);
    fixture.receive('a:1', large(id));
    fixture.clearSent();
    fixture.advance(99);
    expect(writesTo(fixture, 'a:1')).toEqual([]);
    fixture.advance(1);
    expect(writesTo(fixture, 'a:1')).toEqual([`${id + 1} 9/3 back 1 sessionRenew`]);
    fixture.receive('a:1', written(id + 1, { type: 'sessionRenew', revision: 2, ttlsMs: [60_000] }));
    fixture.advanceWithPongs(10_000);
    expect(writesTo(fixture, 'a:1')).toEqual([]);
  });

  it('causes no additional request while the client keeps writing', () => {
    const fixture = withSession();
    for (let count = 0; count < 10; count += 1) {
      fixture.receive('a:1', large(fixture.submit(INCREMENT)));
      fixture.advanceWithPongs(90);
    }
    expect(writesTo(fixture, 'a:1')).toHaveLength(10);
  });

  it('is acknowledged only after the earlier writes have completed', () => {
    const fixture = withSession();
    const first = fixture.submit(INCREMENT);
    const second = fixture.submit(INCREMENT);
    fixture.clearSent();
    fixture.receive('a:1', large(second));
    fixture.advanceWithPongs(150);
    expect(writesTo(fixture, 'a:1')).toEqual([]);
    fixture.receive('a:1', counted(first));
    fixture.advanceWithPongs(100);
    expect(writesTo(fixture, 'a:1')).toEqual([`${second + 1} 9/4 back 1 sessionRenew`]);
  });
});

describe.each([
  ['the process was frozen', (fixture: EngineFixture) => void (fixture.now += 70_000)],
  ['the host has slept', (fixture: EngineFixture) => fixture.engine.onHostSlept(70_000, fixture.now)],
])('after %s for longer than the session TTL', (_, pause) => {
  it('sends a new write on a new connection and in a new session', () => {
    const fixture = withSession();
    pause(fixture);
    const id = fixture.submit(INCREMENT);
    expect(fixture.closes).toEqual([1, 2, 3]);
    fixture.welcome('a:1');
    fixture.answerRevisionRead('a:1', 2);
    const [open = ''] = writesTo(fixture, 'a:1');
    fixture.receive('a:1', opened(Number.parseInt(open, 10), 10n));
    expect(writesTo(fixture, 'a:1')).toEqual([`${id} 10/1 increment`]);
    fixture.receive('a:1', counted(id));
    expect(fixture.result(id)).toBe('ok');
  });

  it('reads the response to an earlier write before it closes the connection', () => {
    const fixture = withSession();
    const id = fixture.submit(INCREMENT);
    pause(fixture);
    fixture.drain();
    expect(fixture.closes).toEqual([2, 3]);
    fixture.receive('a:1', counted(id));
    expect(fixture.result(id)).toBe('ok');
    expect(fixture.closes).toEqual([2, 3, 1]);
  });

  it('uses a connection again once it has answered a new ping', () => {
    const fixture = withSession();
    fixture.submit(READ, 120_000);
    pause(fixture);
    const id = fixture.submit(READ);
    expect(fixture.sentTo('a:1')).not.toContain(`read ${id}`);
    fixture.receive('a:1', { type: 'pong', nonce: 1, revision: 2 });
    expect(fixture.sentTo('a:1')).toContain(`read ${id}`);
  });

  it('does not count a renewal from before the pause as recent', () => {
    const fixture = withSession();
    fixture.advanceWithPongs(20_000);
    const [renewal = ''] = writesTo(fixture, 'a:1');
    expect(renewal).toContain('sessionRenew');
    pause(fixture);
    const renewed = { type: 'sessionRenew', revision: 2, ttlsMs: [60_000] } as const;
    fixture.receive('a:1', written(Number.parseInt(renewal, 10), renewed));
    fixture.submit(INCREMENT);
    fixture.welcome('a:1');
    fixture.answerRevisionRead('a:1', 2);
    expect(writesTo(fixture, 'a:1')).toEqual([expect.stringContaining('sessionOpen')]);
  });

  it('abandons handshakes that began before the pause', () => {
    const fixture = new EngineFixture();
    fixture.submit({ kind: 'connect' });
    pause(fixture);
    fixture.drain();
    expect(fixture.closes).toEqual([1, 2, 3]);
  });

  it('keeps the session and number of a write that was already sent', () => {
    const fixture = withSession();
    const id = fixture.submit(INCREMENT, 120_000);
    pause(fixture);
    fixture.disconnect('a:1');
    fixture.welcome('b:1');
    fixture.answerRevisionRead('b:1', 2);
    expect(writesTo(fixture, 'b:1')).toContain(`${id} 9/2 back 1 increment`);
    fixture.receive('b:1', expired(id));
    expect(fixture.settled.get(id)).toMatchObject({ response: expired(id) });
  });
});
