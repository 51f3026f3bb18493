import { expect, test } from 'vitest';

import type { ReadTxn } from '../../../../../src/kv/contract/operation-and-query-types.ts';
import { DEFAULT_MAX_LEASES } from '../../../../../src/ops/leases.ts';
import { RUNTIME_LIMITS } from '../../../../../src/server/config/runtime-tuning.ts';
import { AdmissionControl } from '../../../../../src/server/loop/clients/admission.ts';
import type { ReadRequest, WriteRequest } from '../../../../../src/server/loop/requests/request-table.ts';
import { RequestTable, toReadRequest } from '../../../../../src/server/loop/requests/request-table.ts';
import { encodeOperation } from '../../../../../src/wire/operations/operation-codec.ts';
import { originOf } from '../sender.ts';

const PUT = encodeOperation({
  type: 'put',
  key: Uint8Array.of(1),
  value: Uint8Array.of(1),
  conditions: [],
  returnPrevious: false,
});
const DELETE = encodeOperation({
  type: 'delete',
  target: { start: Uint8Array.of(1), end: null },
  conditions: [],
  returnPrevious: false,
});
const RENEWAL = encodeOperation({ type: 'sessionRenew', ids: [1n] });
const WAIT_TIMEOUT_MS = 1_000;
const SERVED_PER_MS = 10;
const GREEDY = 1;
const MODEST = 2;

/**
 * A node that serves a fixed number of requests per millisecond, in order, even if the client no longer
 * waits, and clients with a timeout.
 */
class BusyNode {
  readonly table = new RequestTable();
  readonly admission: AdmissionControl;
  readonly queue: WriteRequest[] = [];
  now = 0;
  inTime = 0;
  rejected = 0;
  /** 0 disables renewals. */
  renewsEveryMs = 0;
  #id = 0;

  constructor(maxInFlight = Number.POSITIVE_INFINITY) {
    this.admission = new AdmissionControl(this.table, maxInFlight, RUNTIME_LIMITS);
    for (const connection of [GREEDY, MODEST]) this.table.openConnection(connection);
  }

  offer(operation = PUT, connection = GREEDY): boolean {
    if (this.admission.checkWrite(originOf(connection), operation) !== null) {
      this.rejected += 1;
      return false;
    }
    const head = {
      ...originOf(connection),
      id: ++this.#id,
      receivedAt: this.now,
      deadline: this.now + WAIT_TIMEOUT_MS,
    };
    const body = {
      session: 0n,
      sequence: 0,
      credential: '',
      operation,
      mayApply: false,
      settled: false,
    };
    const request: WriteRequest = { kind: 'write', maxDelayMs: 0, ...head, ...body };
    this.table.add(request);
    this.queue.push(request);
    return true;
  }

  /**
   * Offers this number of requests per millisecond for a time. Returns the percentage of the node's capacity
   * that was served in time.
   */
  run(offeredPerMs: number, ms: number): number {
    const before = this.inTime;
    for (const end = this.now + ms; this.now < end; this.now += 1) {
      this.table.now = this.now;
      this.admission.adapt(this.now);
      for (const late of this.table.expired(this.now)) {
        this.table.settle(late);
        this.admission.recordLatency(late);
      }
      for (let count = 0; count < offeredPerMs; count += 1) this.offer();
      if (this.renewsEveryMs > 0 && this.now % this.renewsEveryMs === 0) this.#renew();
      for (const request of this.queue.splice(0, SERVED_PER_MS)) {
        if (request.settled) continue;
        this.table.settle(request);
        this.admission.recordLatency(request);
        this.inTime += 1;
      }
    }
    return (100 * (this.inTime - before)) / (ms * SERVED_PER_MS);
  }

  /** Adds a renewal in front of all puts. */
  #renew(): void {
    this.offer(RENEWAL, MODEST);
    const renewal = this.queue.pop();
    if (renewal !== undefined) this.queue.unshift(renewal);
  }
}

test('a node accepts all requests that it can serve', () => {
  const node = new BusyNode();
  expect(node.run(SERVED_PER_MS, 5_000)).toBe(100);
  expect(node.rejected).toBe(0);
});

test.each([2, 10])('at %i times its capacity, a node rejects early and serves the rest in time', (times) => {
  const node = new BusyNode();
  expect(node.run(times * SERVED_PER_MS, 5_000)).toBeGreaterThan(95);
  expect(node.queue.length / SERVED_PER_MS).toBeLessThan(WAIT_TIMEOUT_MS / 2);
});

test('the waiting time of renewals does not affect the admission limit of an overloaded node', () => {
  const node = new BusyNode();
  node.renewsEveryMs = 50;
  expect(node.run(2 * SERVED_PER_MS, 5_000)).toBeGreaterThan(95);
});

test('fast local reads and reads with a timeout of zero do not hide an overload from admission control', () => {
  const table = new RequestTable();
  const admission = new AdmissionControl(table, Number.POSITIVE_INFINITY, RUNTIME_LIMITS);
  for (const connection of [GREEDY, MODEST]) table.openConnection(connection);
  let id = 0;
  const begin = (level: 'linearizable' | 'local', timeoutMs: number, now: number): ReadRequest => {
    const query = { type: 'get', keys: [] } as const;
    const request = toReadRequest(
      originOf(level === 'local' ? MODEST : GREEDY),
      { type: 'read', id: ++id, timeoutMs, level, minRevision: 0, query },
      now,
    );
    table.add(request);
    return request;
  };
  for (let others = 0; others < 4_000; others += 1) begin('linearizable', 60_000, 0);
  for (let now = 0; now < 5_000; now += 100) {
    admission.adapt(now);
    const late = begin('linearizable', 1_000, now - 900);
    for (const request of [late, begin('local', 1_000, now), begin('linearizable', 0, now)]) {
      table.now = now;
      table.settle(request);
      admission.recordLatency(request);
    }
  }
  expect(admission.checkRead(originOf(GREEDY), 0)).toContain('too many pending reads');
});

test('very short timeouts of one client do not cause rejections for others', () => {
  const table = new RequestTable();
  const admission = new AdmissionControl(table, Number.POSITIVE_INFINITY, RUNTIME_LIMITS);
  for (const connection of [GREEDY, MODEST]) table.openConnection(connection);
  let id = 0;
  const begin = (connection: number, timeoutMs: number, now: number): ReadRequest => {
    const ask = { type: 'read', id: ++id, timeoutMs, level: 'linearizable', minRevision: 0 } as const;
    const request = toReadRequest(originOf(connection), { ...ask, query: { type: 'get', keys: [] } }, now);
    table.add(request);
    return request;
  };
  for (let open = 0; open < 4_000; open += 1) begin(GREEDY, 60_000, 0);
  for (let now = 0; now < 5_000; now += 100) {
    admission.adapt(now);
    const impatient = [1, 2, 3].map(() => begin(MODEST, 1, now - 1));
    for (const request of [begin(GREEDY, 1_000, now - 5), ...impatient]) {
      table.now = now;
      table.settle(request);
      admission.recordLatency(request);
    }
  }
  expect(admission.checkRead(originOf(GREEDY), 0)).toBeNull();
});

test('at a limit of four open reads, the client that has all four is rejected and another client is accepted', () => {
  const table = new RequestTable();
  const admission = new AdmissionControl(table, Number.POSITIVE_INFINITY, {
    minOpenLimit: 1,
    maxOpenRequestBytes: Infinity,
    initialOpenLimit: 4,
  });
  for (const connection of [GREEDY, MODEST]) table.openConnection(connection);
  const ask = { type: 'read', timeoutMs: 1_000, level: 'linearizable', minRevision: 0 } as const;
  for (let id = 1; id <= 4; id += 1) {
    expect(admission.checkRead(originOf(GREEDY), 0)).toBeNull();
    table.add(toReadRequest(originOf(GREEDY), { ...ask, id, query: { type: 'get', keys: [] } }, 0));
  }
  expect(admission.checkRead(originOf(GREEDY), 0)).toContain('too many pending reads');
  expect(admission.checkRead(originOf(MODEST), 0)).toBeNull();
});

test('when the load is over, all requests are accepted again', () => {
  const node = new BusyNode();
  node.run(5 * SERVED_PER_MS, 5_000);
  node.run(SERVED_PER_MS / 2, 1_000);
  node.rejected = 0;
  expect(node.run(SERVED_PER_MS - 1, 2_000)).toBe(90);
  expect(node.rejected).toBe(0);
});

test('requests that keep a session alive are accepted under any load', () => {
  const node = new BusyNode();
  node.run(10 * SERVED_PER_MS, 2_000);
  while (node.offer());
  expect(node.offer(RENEWAL)).toBe(true);
});

test('renewals have a separate limit per connection, as high as the limit for all other requests', () => {
  const node = new BusyNode(4);
  for (let open = 0; open < 4; open += 1) expect(node.offer()).toBe(true);
  expect(node.offer()).toBe(false);
  for (let open = 0; open < 4; open += 1) expect(node.offer(RENEWAL)).toBe(true);
  expect(node.offer(RENEWAL)).toBe(false);
});

test('a client that renews the same leases repeatedly does not delay others', () => {
  const node = new BusyNode(1_024);
  const ids = Array.from({ length: 1_024 }, (_, id) => BigInt(id));
  const many = encodeOperation({ type: 'leaseRenew', ids });
  let renewed = 0;
  while (node.offer(many)) renewed += ids.length;
  expect(renewed).toBeGreaterThan(DEFAULT_MAX_LEASES);
  expect(renewed).toBeLessThan(1.5 * DEFAULT_MAX_LEASES);
  expect([node.offer(RENEWAL), node.offer(many, MODEST)]).toEqual([true, true]);
});

test('a client that fills the memory for requests leaves a part of it to others', () => {
  const node = new BusyNode();
  const large = new Uint8Array(1024 * 1024);
  large.set(DELETE);
  while (node.offer(large));
  const small = new Uint8Array(4 * 1024);
  small.set(DELETE);
  while (node.offer(small));
  for (const operation of [large, small]) expect(node.offer(operation, MODEST)).toBe(true);
  for (const request of node.queue) node.table.settle(request);
  expect([node.table.memory.bytes, node.table.memory.accountOf(originOf(GREEDY).principal)]).toEqual([
    0,
    undefined,
  ]);
});

test('the first request of a client may use the whole memory for requests', () => {
  const table = new RequestTable();
  table.openConnection(GREEDY);
  const limits = { ...RUNTIME_LIMITS, maxOpenRequestBytes: 1024 * 1024 };
  const admission = new AdmissionControl(table, Number.POSITIVE_INFINITY, limits);
  expect(admission.checkRead(originOf(GREEDY), 1024 * 1024)).toBeNull();
});

test('a renewal is accepted when others use the whole memory for requests', () => {
  const node = new BusyNode();
  const large = new Uint8Array(1024 * 1024);
  large.set(DELETE);
  while (node.offer(large));
  const small = new Uint8Array(4 * 1024);
  small.set(DELETE);
  for (const operation of [small, DELETE]) while (node.offer(operation));
  const many = encodeOperation({ type: 'leaseRenew', ids: Array.from({ length: 1_024 }, () => 1n) });
  for (const renewal of [RENEWAL, many]) expect(node.offer(renewal, MODEST)).toBe(true);
});

test('a client with few requests is not rejected because of one with many', () => {
  const node = new BusyNode();
  let rejected = 0;
  for (let round = 0; round < 1_000; round += 1) {
    node.run(10 * SERVED_PER_MS, 5);
    if (!node.offer(PUT, MODEST)) rejected += 1;
  }
  expect(node.rejected).toBeGreaterThan(100_000);
  expect(rejected).toBe(0);
  expect(node.inTime).toBeGreaterThan(0.95 * 5_000 * SERVED_PER_MS);
});

test('requests that time out shortly after each other are removed together', () => {
  const table = new RequestTable();
  table.openConnection(MODEST);
  const ask = { type: 'read', level: 'linearizable', minRevision: 0 } as const;
  for (let id = 0; id < 100; id += 1) {
    table.add(
      toReadRequest(originOf(MODEST), { ...ask, id, timeoutMs: id, query: { type: 'get', keys: [] } }, 0),
    );
  }
  let looks = 0;
  for (let now = 0; table.count > 0; now = table.nextScanAt) {
    for (const request of table.expired(now)) {
      expect(now - request.deadline).toBeLessThan(5);
      table.settle(request);
    }
    looks += 1;
  }
  expect(looks).toBe(21);
});

test('the size of a request is computed once, because a transaction is encoded for that', () => {
  const table = new RequestTable();
  table.openConnection(MODEST);
  let looks = 0;
  const query: ReadTxn = {
    type: 'txn',
    when: [],
    get do() {
      looks += 1;
      return [];
    },
    otherwise: [],
  };
  const ask = { type: 'read', id: 1, timeoutMs: 1_000, level: 'linearizable', minRevision: 0 } as const;
  const request = toReadRequest(originOf(MODEST), { ...ask, query }, 0);
  table.add(request);
  table.settle(request);
  expect(table.memory.bytes).toBe(0);
  expect(looks).toBeLessThanOrEqual(1);
});

test('a few requests with short timeouts do not lower the admission limit', () => {
  const node = new BusyNode();
  for (const window = 100; node.now < 20 * window; node.now += window) {
    node.table.now = node.now;
    node.admission.adapt(node.now);
    for (const patienceMs of [40, 40, 40, WAIT_TIMEOUT_MS]) {
      node.offer();
      const request = node.queue.pop();
      if (request === undefined) throw new Error('it was rejected');
      node.table.settle(request);
      node.admission.recordLatency({
        ...request,
        receivedAt: node.now - 20,
        deadline: node.now - 20 + patienceMs,
      });
    }
  }
  const taken = (each: BusyNode): number => {
    let count = 0;
    while (each.offer()) count += 1;
    return count;
  };
  expect(taken(node)).toBe(taken(new BusyNode()));
});
