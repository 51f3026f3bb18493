import { describe, expect, test } from 'vitest';

import type { Operation } from '../../../../../src/kv/contract/operation-and-query-types.ts';
import { encodeOperation } from '../../../../../src/wire/operations/operation-codec.ts';
import { DEFAULT_STEPS_PER_TURN, heartbeat, LoopFixture } from '../loop-fixture.ts';

const LEASE = 1n;
const OTHER_LEASE = 2n;
const HOLDER = 1;
const OTHER_HOLDER = 2;

/**
 * A leader with a fast disk and one fast follower. It has granted `LEASE`, and a long lease to another
 * client.
 */
class Leader {
  readonly fixture = new LoopFixture(['n1', 'n2', 'n3'], { stepsPerTurn: DEFAULT_STEPS_PER_TURN });
  now = 600;
  #lastId = 0;

  constructor(ttlMs: number) {
    this.fixture.connect(OTHER_HOLDER);
    this.fixture.becomeLeader(this.now);
    this.pass(1_000);
    this.latencyMs({ type: 'leaseGrant', id: OTHER_LEASE, ttlMs: 60_000 });
    this.latencyMs({ type: 'leaseGrant', id: LEASE, ttlMs });
  }

  /** Advances the time in steps of `stepMs`. All entries commit immediately. */
  pass(ms: number, stepMs = 10): void {
    for (const until = this.now + ms; this.now < until;) {
      this.now = Math.min(until, this.now + stepMs);
      this.#commit();
    }
  }

  #commit(): void {
    this.fixture.settle(this.now);
    this.fixture.acknowledge(this.fixture.lastSent, this.now);
    this.fixture.settle(this.now);
  }

  send(operation: Operation, { connection = HOLDER, timeoutMs = 10_000, isUrgent = false } = {}): number {
    this.#lastId += 1;
    const write = { type: 'write', id: this.#lastId, timeoutMs, isUrgent, session: 0n, sequence: 0 } as const;
    const message = { ...write, operation: encodeOperation(operation) };
    this.fixture.receiveFromClient(message, this.now, connection);
    this.#commit();
    return this.#lastId;
  }

  hasResponded(id: number): boolean {
    return this.fixture.toClient.some((message) => message.type === 'writeResponse' && message.id === id);
  }

  latencyMs(...request: Parameters<Leader['send']>): number {
    const sentAt = this.now;
    const id = this.send(...request);
    while (!this.hasResponded(id) && this.now < sentAt + 1_000) this.pass(1);
    return this.now - sentAt;
  }

  /** Lets another client's renewal cause a batch now, as happens all the time in a fleet. */
  sendBatch(): void {
    this.latencyMs(renewal(OTHER_LEASE), { connection: OTHER_HOLDER });
  }
}

function renewal(id = LEASE): Operation {
  return { type: 'leaseRenew', ids: [id] };
}

/** Returns a leader that has just proposed a batch, `ageMs` after it granted the lease. */
function afterBatch(ttlMs: number, ageMs: number): Leader {
  const leader = new Leader(ttlMs);
  leader.pass(ageMs);
  leader.sendBatch();
  return leader;
}

describe('directly after a batch, a renewal', () => {
  test.each([
    { ttlMs: 10_000, ageMs: 3_300, delayMs: 500 },
    { ttlMs: 10_000, ageMs: 6_000, delayMs: 250 },
    { ttlMs: 10_000, ageMs: 9_000, delayMs: 50 },
    { ttlMs: 10_000, ageMs: 400, delayMs: 100 },
    { ttlMs: 2_000, ageMs: 660, delayMs: 50 },
    { ttlMs: 400, ageMs: 130, delayMs: 50 },
    { ttlMs: 100, ageMs: 30, delayMs: 12 },
  ])('of a lease of $ttlMs ms that is $ageMs ms old waits for $delayMs ms', ({ ttlMs, ageMs, delayMs }) => {
    const leader = afterBatch(ttlMs, ageMs);
    expect(leader.latencyMs(renewal())).toBe(delayMs);
    expect(leader.fixture.toClient.at(-1)).toMatchObject({ response: { ttlsMs: [ttlMs] } });
  });

  test('with a short timeout waits for 50 ms', () => {
    expect(afterBatch(10_000, 3_300).latencyMs(renewal(), { timeoutMs: 200 })).toBe(50);
  });

  test('that an adapter marks as urgent waits for 50 ms', () => {
    expect(afterBatch(10_000, 3_300).latencyMs(renewal(), { isUrgent: true })).toBe(50);
  });

  test('waits for 50 ms if its connection has just received the response to another renewal', () => {
    expect(afterBatch(10_000, 3_300).latencyMs(renewal(), { connection: OTHER_HOLDER })).toBe(50);
  });

  test('waits for 50 ms if cluster time has paused since the last one, because its holder has less time left', () => {
    const leader = new Leader(10_000);
    leader.pass(3_300);
    leader.fixture.loop.step({ type: 'paused', forMs: 600 }, leader.now);
    leader.pass(1_000);
    leader.sendBatch();
    expect(leader.latencyMs(renewal())).toBe(50);
  });

  test('that a follower has forwarded waits no longer than the follower allows', () => {
    const leader = afterBatch(10_000, 3_300);
    const request = { session: 0n, sequence: 0, principal: 'user:ci', credential: '' } as const;
    const requests = [{ ...request, operation: encodeOperation(renewal()) }];
    leader.fixture.receiveFromPeer({ type: 'forward', batch: 1, requests, maxDelayMs: 120 }, leader.now);
    leader.pass(110);
    expect(leader.fixture.sent('forwarded')).toEqual([]);
    leader.pass(10);
    expect(leader.fixture.sent('forwarded')).toHaveLength(1);
  });
});

test('a renewal does not wait if there was no recent batch', () => {
  const leader = new Leader(10_000);
  leader.pass(3_300);
  expect(leader.latencyMs(renewal())).toBe(0);
});

describe('a held renewal', () => {
  test('delays no write of its connection, and counts neither as a slow write nor as a stalled commit', () => {
    const leader = afterBatch(10_000, 3_300);
    const { meters, raft } = leader.fixture;
    const id = leader.send(renewal());
    expect(leader.latencyMs({ type: 'increment', key: Uint8Array.of(1), by: 1n })).toBe(0);
    leader.pass(400);
    expect([leader.hasResponded(id), raft.commitWaitMs(leader.now)]).toEqual([false, 0]);
    leader.pass(100);
    expect([leader.hasResponded(id), meters.writes.sumMs]).toEqual([true, 0]);
  });

  test('is proposed before an expiry', () => {
    const leader = afterBatch(10_000, 3_300);
    const id = leader.send(renewal());
    leader.send({ type: 'leaseGrant', id: 3n, ttlMs: 100 });
    leader.pass(200);
    expect(leader.hasResponded(id)).toBe(true);
  });

  test('is forwarded as soon as another node leads', () => {
    const leader = afterBatch(10_000, 3_300);
    leader.send(renewal());
    leader.fixture.receiveRaft(heartbeat(leader.now, 2), leader.now);
    leader.fixture.settle(leader.now);
    expect(leader.fixture.sent('forward')).toMatchObject([{ maxDelayMs: 500 }]);
  });
});
