import { describe, expect, it } from 'vitest';

import type { Operation } from '../../../../../src/kv/contract/operation-and-query-types.ts';
import {
  EXPIRY_CHECK_INTERVAL_MS,
  MAX_KEYS_PER_EXPIRY,
} from '../../../../../src/server/loop/leader/expirer.ts';
import { decodeEnvelope } from '../../../../../src/wire/log/envelope.ts';
import { decodeWatchEvents } from '../../../../../src/wire/messages/watch-events.ts';
import { encodeOperation } from '../../../../../src/wire/operations/operation-codec.ts';
import { DEFAULT_STEPS_PER_TURN, increment, LoopFixture, N2, STEPS_PER_TURN } from '../loop-fixture.ts';

const FIRST_LEASE = 1n;

/** A single leader. Its writes are recorded before they are on disk. */
class Node {
  readonly fixture: LoopFixture;
  readonly proposed: Operation[] = [];
  now = 1_000;
  #id = 0;
  #seen = 0;

  constructor(stepsPerTurn = STEPS_PER_TURN) {
    this.fixture = new LoopFixture(['n1'], { stepsPerTurn });
    this.settle();
  }

  ask(operation: Operation): number {
    this.#id += 1;
    const outside = { timeoutMs: 5_000, session: 0n, sequence: 0 };
    this.fixture.receiveFromClient(
      { type: 'write', id: this.#id, ...outside, operation: encodeOperation(operation) },
      this.now,
    );
    this.settle();
    return this.#id;
  }

  grant(ttlMs: number, id = FIRST_LEASE): void {
    this.ask({ type: 'leaseGrant', id, ttlMs });
  }

  attach(key: string, lease = FIRST_LEASE): void {
    const put = { key: Buffer.from(key), value: Buffer.from('v'), conditions: [], returnPrevious: false };
    this.ask({ type: 'put', ...put, lease });
  }

  settle(): void {
    let wakeAt: number;
    do {
      wakeAt = this.fixture.loop.turn(this.now);
      for (
        let write = this.fixture.writes.shift();
        write !== undefined;
        write = this.fixture.writes.shift()
      ) {
        for (const entry of write.append) {
          if (entry.kind !== 'command') continue;
          this.proposed.push(...decodeEnvelope(entry.data).requests.map(({ operation }) => operation));
        }
        this.fixture.loop.step({ type: 'persisted', through: write.seq }, this.now);
        wakeAt = this.now;
      }
      this.wakeAt = wakeAt;
    } while (wakeAt <= this.now);
  }

  wakeAt = 0;

  /** Runs turns when the loop requests them. */
  pass(ms: number): void {
    const until = this.now + ms;
    while (this.wakeAt <= until) {
      this.now = Math.max(this.now, this.wakeAt);
      this.settle();
    }
    this.now = until;
    this.settle();
  }

  /**
   * Pauses the process, and reports that as the event driver does. Its timer then runs before its sockets are
   * read.
   */
  pause(forMs: number): void {
    this.now += forMs;
    this.fixture.loop.step({ type: 'paused', forMs: this.now - this.wakeAt }, this.now);
    this.settle();
  }

  /** Returns the number of such operations since the last call. */
  took(type: Operation['type']): number {
    const fresh = this.proposed.slice(this.#seen);
    this.#seen = this.proposed.length;
    return fresh.filter((operation) => operation.type === type).length;
  }

  responseTo(id: number) {
    return this.fixture.responses().find((response) => 'id' in response && response.id === id);
  }

  has(key: string): boolean {
    this.#id += 1;
    const query = { type: 'get' as const, keys: [Buffer.from(key)] };
    this.fixture.receiveFromClient(
      { type: 'read', id: this.#id, timeoutMs: 1_000, level: 'local', minRevision: 0, query },
      this.now,
    );
    const response = this.responseTo(this.#id);
    if (response?.type !== 'readResponse' || response.result.type !== 'get') throw new Error('no response');
    return response.result.records[0] !== null;
  }
}

describe('a lease on a leader', () => {
  it('expires automatically with its keys, not before its time and soon after it', () => {
    const node = new Node();
    node.grant(1_000);
    node.attach('k');
    node.pass(990);
    expect(node.has('k')).toBe(true);
    node.pass(70);
    expect(node.has('k')).toBe(false);
    expect(node.took('leaseExpire')).toBe(1);
    node.pass(10_000);
    expect(node.took('leaseExpire')).toBe(0);
  });

  it('stays as long as it is renewed', () => {
    const node = new Node();
    node.grant(1_000);
    node.attach('k');
    for (let turn = 0; turn < 10; turn += 1) {
      node.pass(600);
      node.ask({ type: 'leaseRenew', ids: [FIRST_LEASE] });
    }
    expect(node.has('k')).toBe(true);
    node.pass(990);
    expect(node.has('k')).toBe(true);
    node.pass(130);
    expect(node.has('k')).toBe(false);
  });

  it('does not expire while a renewal that arrived in time waits to be batched with other renewals', () => {
    for (let phase = 0; phase < 50; phase += 5) {
      const node = new Node();
      node.pass(phase);
      node.grant(1_000);
      node.grant(60_000, 2n);
      node.pass(960);
      node.ask({ type: 'leaseRenew', ids: [2n] });
      node.pass(30);
      const renewal = node.ask({ type: 'leaseRenew', ids: [FIRST_LEASE] });
      node.pass(60);
      expect(node.responseTo(renewal)).toMatchObject({ response: { ttlsMs: [1_000] } });
    }
  });

  it('does not expire before a paused leader has read the renewals that arrived during the pause', () => {
    const node = new Node();
    node.grant(500);
    node.pass(200);
    node.pause(400);
    const renewal = node.ask({ type: 'leaseRenew', ids: [FIRST_LEASE] });
    node.pass(60);
    expect(node.responseTo(renewal)).toMatchObject({ response: { ttlsMs: [500] } });
    for (let held = 0; held < 3; held += 1) node.pause(400);
    expect(node.took('leaseExpire')).toBe(1);
  });

  it('can still be renewed if the leader was paused while another lease was expiring', () => {
    const node = new Node();
    node.grant(500);
    node.grant(600, 2n);
    node.pass(490);
    while (node.fixture.writes.length === 0) node.wakeAt = node.fixture.loop.turn((node.now += 10));
    node.pause(400);
    expect(node.took('leaseExpire')).toBe(1);
    const renewal = node.ask({ type: 'leaseRenew', ids: [2n] });
    node.pass(60);
    expect(node.responseTo(renewal)).toMatchObject({ response: { ttlsMs: [600] } });
  });

  it('is extended by the time during which its leader was paused', () => {
    const node = new Node();
    node.grant(1_000);
    node.attach('k');
    node.pass(100);
    node.pause(20_000);
    expect(node.has('k')).toBe(true);
    node.pass(800);
    expect(node.has('k')).toBe(true);
    node.pass(150);
    expect(node.has('k')).toBe(false);
  });

  it('has a remaining time that decreases although nothing is written', () => {
    const node = new Node();
    node.grant(8_000);
    node.pass(5_000);
    const query = { type: 'leaseInspect', id: FIRST_LEASE, after: null } as const;
    node.fixture.receiveFromClient(
      { type: 'read', id: 9, timeoutMs: 100, level: 'linearizable', minRevision: 0, query },
      node.now,
    );
    node.settle();
    expect(node.fixture.responses().at(-1)).toMatchObject({ result: { lease: { remainingMs: 3_000 } } });
  });

  it('makes the leader log the cluster time every ten seconds, until no lease is left', () => {
    const node = new Node();
    node.grant(35_000);
    node.took('leaseRenew');
    node.pass(34_900);
    expect(node.took('leaseRenew')).toBe(3);
    node.pass(300);
    node.took('leaseRenew');
    node.pass(20_000);
    expect(node.took('leaseRenew')).toBe(0);
  });
});

function expiringPut(key: string, ttlMs: number) {
  const put = { key: Buffer.from(key), value: Buffer.from('v'), conditions: [], returnPrevious: false };
  return { type: 'put', ...put, ttlMs } as const;
}

describe('a key with a time to live on a leader', () => {
  it('is deleted not before its time and soon after it, also if a key with a later deadline came first', () => {
    const node = new Node();
    node.ask(expiringPut('later', 9_000));
    node.pass(500);
    node.ask(expiringPut('k', 1_000));
    node.pass(999);
    expect(node.has('k')).toBe(true);
    node.pass(EXPIRY_CHECK_INTERVAL_MS + 1);
    expect([node.has('k'), node.has('later'), node.took('keyExpire')]).toEqual([false, true, 1]);
  });

  // Guarantees: TTL-7
  it.each([
    ['is not extended', 4, 55_000],
    ['is extended at feature level 0.3', 3, 60_000],
  ])('%s by the time during which its leader was paused', (_, featureLevel, leftMs) => {
    const node = new Node();
    node.fixture.members.level = featureLevel;
    node.ask(expiringPut('k', 60_100));
    node.pass(100);
    node.pause(5_000);
    node.pass(leftMs - 100);
    expect(node.has('k')).toBe(true);
    node.pass(200);
    expect(node.has('k')).toBe(false);
  });

  it('is deleted right after a pause that has outlasted it', () => {
    const node = new Node();
    node.ask(expiringPut('k', 4_000));
    node.pass(100);
    node.pause(5_000);
    node.pass(3 * EXPIRY_CHECK_INTERVAL_MS);
    expect(node.has('k')).toBe(false);
  });

  it('has a remaining time that decreases although nothing is written, in reads and in watches', () => {
    const node = new Node();
    node.ask(expiringPut('k', 8_000));
    node.pass(5_000);
    node.has('k');
    expect(node.fixture.responses().at(-1)).toMatchObject({ result: { records: [{ remainingMs: 3_000 }] } });
    const range = { start: Buffer.from('k'), end: null };
    const options = { filter: 'all', previous: false, progressMs: 0, creditBytes: 1_000 } as const;
    node.fixture.receiveFromClient({ type: 'watch', id: 9, range, from: 2, ...options }, node.now);
    node.settle();
    const batches = node.fixture.toClient.flatMap((each) => (each.type === 'events' ? [each.events] : []));
    expect(batches.map((events) => decodeWatchEvents(events, { maxFrameBytes: 1_000 }))).toMatchObject([
      { value: [{ record: { remainingMs: 3_000 } }] },
    ]);
  });

  it('shares an entry with the other keys that become due between two checks', () => {
    const node = new Node();
    const { loop, machine, writes } = node.fixture;
    for (let ms = 1; ms <= 100; ms += 1) node.ask(expiringPut(`k${ms}`, ms));
    const { revision } = machine;
    while (machine.keyCount > 0) {
      for (const { seq } of writes.splice(0)) loop.step({ type: 'persisted', through: seq }, node.now);
      loop.turn((node.now += 1));
    }
    expect(machine.revision - revision).toBeLessThanOrEqual(3);
  });

  it('makes the leader log the cluster time every ten seconds', () => {
    const node = new Node();
    node.ask(expiringPut('k', 35_000));
    node.pass(60_000);
    expect(node.took('leaseRenew')).toBe(3);
  });

  // Guarantees: TTL-3
  it('expires among very many in short turns, between the writes of others and the end of a lease', {
    tags: ['long'],
  }, () => {
    const node = new Node(DEFAULT_STEPS_PER_TURN);
    const { loop, machine, writes } = node.fixture;
    const count = 6 * MAX_KEYS_PER_EXPIRY;
    for (let first = 0; first < count; first += 128) {
      const puts = Array.from({ length: 128 }, (_, place) => expiringPut(`k${first + place}`, 1_000));
      node.ask({ type: 'txn', when: [], do: puts, otherwise: [] });
    }
    node.grant(1_060);
    node.pass(999);
    const left: Record<string, number> = {};
    let isAsked = false;
    while (machine.expiringKeyCount > 0) {
      for (let isBusy = true; isBusy; isBusy = machine.isUnfinished) {
        const before = machine.expiringKeyCount;
        loop.turn((node.now += 5));
        expect(before - machine.expiringKeyCount).toBeLessThanOrEqual(DEFAULT_STEPS_PER_TURN);
        if (machine.isUnfinished && !isAsked) node.fixture.receiveFromClient(increment(count), node.now);
        isAsked ||= machine.isUnfinished;
        if (node.responseTo(count) !== undefined) left['write'] ??= machine.expiringKeyCount;
        if (machine.leaseCount === 0) left['lease'] ??= machine.expiringKeyCount;
      }
      for (const { seq } of writes.splice(0)) loop.step({ type: 'persisted', through: seq }, node.now);
    }
    expect(left['write']).toBeGreaterThanOrEqual(count - 2 * MAX_KEYS_PER_EXPIRY);
    expect(left['lease']).toBeGreaterThanOrEqual(count - 3 * MAX_KEYS_PER_EXPIRY);
  });
});

describe('twenty thousand leases with one key each that end at the same moment', () => {
  const COUNT = 20_000;
  const TTL_MS = 1_000;
  /**
   * The duration of a sync on a busy disk, and of a turn on a busy machine without the applied operations.
   */
  const SYNC_MS = 40;
  const TURN_MS = 1;
  /** The additional duration for each applied operation. */
  const STEP_MS = 0.01;

  /** Returns a node shortly before the leases end. */
  function crowded(): Node {
    const node = new Node(DEFAULT_STEPS_PER_TURN);
    const outside = { timeoutMs: 5_000, session: 0n, sequence: 0 } as const;
    const ask = (operations: readonly Operation[]): void => {
      const messages = operations.map((operation, place) => {
        return { type: 'write', id: place + 1, ...outside, operation: encodeOperation(operation) } as const;
      });
      node.fixture.loop.step({ type: 'clientMessages', connection: 1, messages }, node.now);
      node.settle();
    };
    for (let first = 1; first <= COUNT; first += 1_000) {
      const ids = Array.from({ length: 1_000 }, (_, place) => BigInt(first + place));
      ask(ids.map((id) => ({ type: 'leaseGrant', id, ttlMs: TTL_MS })));
      const put = { type: 'put', value: Buffer.from('v'), conditions: [], returnPrevious: false } as const;
      ask(ids.map((lease) => ({ ...put, key: Buffer.from(`k${lease}`), lease })));
    }
    node.pass(TTL_MS - EXPIRY_CHECK_INTERVAL_MS);
    return node;
  }

  /**
   * Runs until the leases are gone. Returns the delay, and the longest wait of a client with sequential
   * writes.
   */
  function end(node: Node): { readonly lateMs: number; readonly waitedMs: number } {
    const { loop, machine, writes, toClient } = node.fixture;
    const endsAt = node.now + EXPIRY_CHECK_INTERVAL_MS;
    let syncedAt = Number.POSITIVE_INFINITY;
    let waitedMs = 0;
    let askedAt: number | null = null;
    while (machine.leaseCount > 0) {
      if (askedAt === null) node.fixture.receiveFromClient(increment(COUNT), node.now);
      askedAt ??= node.now;
      const before = machine.keyCount + machine.leaseCount;
      const answered = toClient.length;
      const wakeAt = loop.turn(node.now);
      const applied = before - machine.keyCount - machine.leaseCount;
      expect(applied).toBeLessThanOrEqual(DEFAULT_STEPS_PER_TURN);
      node.now += TURN_MS + applied * STEP_MS;
      if (toClient.length > answered) {
        waitedMs = Math.max(waitedMs, node.now - askedAt);
        askedAt = null;
      }
      if (writes.length > 0) syncedAt = Math.min(syncedAt, node.now + SYNC_MS);
      if (machine.leaseCount > 0) node.now = Math.max(node.now, Math.min(wakeAt, syncedAt));
      const write = node.now >= syncedAt ? writes.shift() : undefined;
      if (write === undefined) continue;
      syncedAt = Number.POSITIVE_INFINITY;
      loop.step({ type: 'persisted', through: write.seq }, node.now);
    }
    return { lateMs: node.now - endsAt, waitedMs };
  }

  it('are deleted within a second in short turns, without delaying the writes of others', () => {
    const { lateMs, waitedMs } = end(crowded());
    expect(lateMs).toBeLessThan(1_000);
    expect(waitedMs).toBeLessThan(150);
  });
});

it('renewals are combined in one entry every 50 ms, and each is acknowledged when it is applied', () => {
  const node = new Node();
  for (let id = 1n; id <= 3n; id += 1n) node.grant(1_000, id);
  const first = node.ask({ type: 'leaseRenew', ids: [1n] });
  expect(node.responseTo(first)).toMatchObject({ response: { ttlsMs: [1_000] } });
  node.took('leaseRenew');
  const others = [2n, 3n].map((id) => {
    node.pass(10);
    return node.ask({ type: 'leaseRenew', ids: [id] });
  });
  expect(node.took('leaseRenew')).toBe(0);
  expect(others.map((id) => node.responseTo(id))).toEqual([undefined, undefined]);
  node.pass(30);
  expect(others.map((id) => node.responseTo(id))).toMatchObject([
    { response: { ttlsMs: [1_000] } },
    { response: { ttlsMs: [1_000] } },
  ]);
  expect(node.took('leaseRenew')).toBe(2);
});

// Guarantees: SESSION-2
it('a session without renewals expires automatically', () => {
  const node = new Node();
  const opened = node.responseTo(node.ask({ type: 'sessionOpen', ttlMs: 500 }));
  if (opened?.type !== 'writeResponse' || opened.response.type !== 'sessionOpen') {
    throw new Error('no session');
  }
  const { session } = opened.response;
  const operation = encodeOperation({ type: 'increment', key: Uint8Array.of(1), by: 1n });
  const write = (id: number, sequence: number): void => {
    node.fixture.receiveFromClient(
      { type: 'write', id, timeoutMs: 1_000, session, sequence, operation },
      node.now,
    );
    node.settle();
  };
  write(101, 1);
  write(102, 1);
  node.pass(600);
  write(103, 2);
  expect([101, 102, 103].map((id) => node.responseTo(id))).toMatchObject([
    { response: { type: 'increment', value: 1n } },
    { response: { type: 'increment', value: 1n } },
    { response: { type: 'failure', failure: { code: 'SESSION_EXPIRED' } } },
  ]);
});

it('a former leader expires no leases or sessions, and neither does a follower', () => {
  const fixture = new LoopFixture(['n1', 'n2', 'n3']);
  fixture.becomeLeader(600);
  const grant = encodeOperation({ type: 'leaseGrant', id: 1n, ttlMs: 100 });
  fixture.receiveFromClient(
    { type: 'write', id: 1, timeoutMs: 5_000, session: 0n, sequence: 0, operation: grant },
    610,
  );
  fixture.settle(610);
  fixture.acknowledge(2, 620);
  expect(fixture.responses()).toMatchObject([{ id: 1, response: { type: 'leaseGrant' } }]);
  const heartbeat = {
    prevLog: { index: 2, term: 1 },
    entries: [],
    leaderCommit: 2,
    readSeq: 0,
    sentAt: 640,
    clusterTimeMs: 0,
    quorumWriteLatencyMs: 0,
  };
  fixture.receiveRaft({ type: 'append', from: N2, to: fixture.loop.view.self, term: 2, ...heartbeat }, 640);
  fixture.writes.length = 0;
  for (let now = 700; now < 900; now += 10) fixture.loop.turn(now);
  expect(fixture.writes.flatMap(({ append }) => append)).toEqual([]);
});
