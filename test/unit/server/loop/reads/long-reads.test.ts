import { expect, test } from 'vitest';

import type {
  HistoricalQuery,
  Query,
  QueryResult,
  ReadTxn,
} from '../../../../../src/kv/contract/operation-and-query-types.ts';
import { MIN_STEP_US, WorkMeter } from '../../../../../src/kv/cost/meter.ts';
import { LongReads } from '../../../../../src/server/loop/reads/long-reads.ts';
import {
  type ReadMessage,
  type ReadRequest,
  toReadRequest,
} from '../../../../../src/server/loop/requests/request-table.ts';
import type { ClientMessage } from '../../../../../src/wire/messages/client-protocol.ts';
import { encodeOperation } from '../../../../../src/wire/operations/operation-codec.ts';
import { newScheduler, stepBudgets } from '../../../../support/scheduler.ts';
import { ALL, between, bytes, put, SCAN } from '../../../kv/store.ts';
import { HEARTBEAT_MS, heartbeat, LoopFixture, STEPS_PER_TURN } from '../loop-fixture.ts';
import { originOf } from '../sender.ts';

const TURNS = 5;
const KEYS = TURNS * STEPS_PER_TURN;

function write(id: number, key: string): ClientMessage {
  const operation = encodeOperation(put(key, 'value'));
  return { type: 'write', id, timeoutMs: 5_000, session: 0n, sequence: 0, operation };
}

function read(id: number, query: Query, timeoutMs = 5_000): ReadMessage {
  return { type: 'read', id, timeoutMs, level: 'local', minRevision: 0, query };
}

const count = { ...SCAN, range: ALL, countOnly: true };
const compareAll: ReadTxn = {
  type: 'txn',
  when: [{ target: ALL, operator: '>', operand: { type: 'version', number: 0 } }],
  do: [count],
  otherwise: [],
};
const historicalScan: HistoricalQuery = { type: 'historical', revision: 0, read: { ...SCAN, range: ALL } };
const allKeys = Array.from({ length: KEYS }, (_, id) => bytes(`key ${id + 1}`));
const historicalGet: HistoricalQuery = {
  type: 'historical',
  revision: KEYS + 1,
  read: { type: 'get', keys: allKeys },
};

function* stepsOf(meter: WorkMeter, steps: number): Generator<unknown, QueryResult> {
  for (let step = 1; step < steps; step += 1) yield meter.charge(MIN_STEP_US);
  meter.charge(MIN_STEP_US);
  return { type: 'get', records: [] };
}

/** Returns a leader with these keys. Clients 1 and 2 have not received anything yet. */
function fixtureWithKeys(): LoopFixture {
  const fixture = new LoopFixture(['n1', 'n2', 'n3']);
  fixture.connect(2);
  fixture.becomeLeader(600);
  for (let id = 1; id <= KEYS; id += 1) fixture.receiveFromClient(write(id, `key ${id}`), 610);
  fixture.settle(610);
  fixture.acknowledge(2, 611);
  fixture.toClient.length = 0;
  return fixture;
}

function answeredIds(fixture: LoopFixture): readonly number[] {
  return fixture.responses().map((response) => ('id' in response ? response.id : 0));
}

test.each<{ what: string; query: Query; result: object }>([
  {
    what: 'compares',
    query: {
      ...compareAll,
      when: [
        ...compareAll.when,
        { target: between('key 1', 'key 5'), operator: '>', operand: { type: 'version', number: 0 } },
      ],
    },
    result: { succeeded: true, results: [{ count: KEYS }] },
  },
  { what: 'scans the past of', query: historicalScan, result: { result: { count: KEYS } } },
  {
    what: 'gets the past of',
    query: historicalGet,
    result: { result: { records: allKeys.map((key) => ({ key })) } },
  },
])('a read that $what many keys does not delay heartbeats or other reads', ({ query, result }) => {
  const fixture = fixtureWithKeys();
  fixture.receiveFromClient(read(101, query), 620);
  let now = 620;
  fixture.loop.turn(now);
  for (let turn = 1; turn < TURNS; turn += 1) {
    expect(answeredIds(fixture)).not.toContain(101);
    fixture.toPeer.length = 0;
    now += HEARTBEAT_MS;
    fixture.receiveFromClient(read(200 + turn, count), now);
    expect(answeredIds(fixture)).toContain(200 + turn);
    expect(fixture.loop.turn(now)).toBe(now);
    expect(fixture.sent('raft')).not.toEqual([]);
  }
  fixture.settle(now);
  expect(fixture.responses().at(-1)).toMatchObject({ id: 101, result });
});

test('a write during a large read takes effect after it, and before the next large read', () => {
  const fixture = fixtureWithKeys();
  fixture.receiveFromClient(read(101, compareAll), 620);
  fixture.receiveFromClient(read(102, compareAll), 620);
  fixture.receiveFromClient(write(103, 'another key'), 620);
  fixture.settle(620);
  fixture.acknowledge(3, 621);
  expect(answeredIds(fixture)).toEqual([]);
  for (let now = 622; answeredIds(fixture).length < 3 && now < 700; now += 1) fixture.settle(now);
  expect(fixture.responses()).toMatchObject([
    { id: 101, result: { results: [{ count: KEYS }] } },
    { id: 103 },
    { id: 102, result: { results: [{ count: KEYS + 1 }] } },
  ]);
});

test('a client with repeated large reads has to wait, and does not delay others', () => {
  const fixture = fixtureWithKeys();
  for (const id of [101, 102, 103]) fixture.receiveFromClient(read(id, compareAll), 620);
  fixture.receiveFromClient(read(201, compareAll), 620, 2);
  for (let now = 620; answeredIds(fixture).length < 4 && now < 700; now += 1) fixture.settle(now);
  expect(answeredIds(fixture)).toEqual([101, 201, 102, 103]);
});

test('small reads do not wait for large ones', () => {
  const fixture = fixtureWithKeys();
  fixture.receiveFromClient(read(101, compareAll), 620);
  fixture.loop.turn(620);
  fixture.receiveFromClient(read(201, { ...compareAll, when: [] }), 621, 2);
  expect(fixture.responses()).toMatchObject([{ id: 201, result: { results: [{ count: KEYS }] } }]);
});

test('a read whose client has given up is stopped', () => {
  const fixture = fixtureWithKeys();
  fixture.receiveFromClient(read(101, compareAll, 10), 620);
  fixture.loop.turn(620);
  expect(fixture.loop.turn(621)).toBe(621);
  expect(fixture.loop.turn(630)).toBeGreaterThan(630);
  expect(fixture.responses()).toMatchObject([{ type: 'failed', id: 101, code: 'TIMEOUT' }]);
});

test('a long read restarts and lets writes pass when the writes that wait for it use too much memory', () => {
  const scheduler = newScheduler({ budgets: stepBudgets(STEPS_PER_TURN) });
  const meter = new WorkMeter();
  const reads = new LongReads(meter, scheduler, (request) => ask(request));
  const told: number[] = [];
  let begun = 0;
  const ask = (request: ReadRequest): void => {
    const number = (begun += 1);
    const response = (): number => told.push(number);
    reads.submit({ request, work: stepsOf(meter, KEYS), respond: response });
  };
  const turn = (now: number, waitingBytes: number): void => {
    scheduler.beginTurn(now);
    reads.runWithinBudget(now, { isBehind: waitingBytes > 0, waitingBytes });
  };
  ask(toReadRequest(originOf(1), read(101, compareAll), 0));
  turn(0, 0);
  turn(10, 16 << 20);
  expect(reads.blocksApply).toBe(true);
  turn(20, (16 << 20) + 1);
  expect(reads.blocksApply).toBe(false);
  turn(39, 1);
  expect(reads.blocksApply).toBe(false);
  for (let now = 40; now < 40 + TURNS; now += 1) turn(now, 1);
  expect({ told, begun }).toEqual({ told: [3], begun: 3 });
});

test('a write that has waited four seconds for a long read is applied, and the read restarts after it', () => {
  const fixture = fixtureWithKeys();
  const manyTimes = { ...compareAll, when: Array.from({ length: 10 }, () => compareAll.when).flat() };
  fixture.receiveFromClient(read(101, manyTimes, 60_000), 620);
  fixture.loop.turn(620);
  fixture.receiveFromClient(write(102, 'another key'), 620);
  fixture.settle(620);
  fixture.acknowledge(3, 621);
  expect(answeredIds(fixture)).toEqual([]);
  fixture.settle(621 + 4_001);
  fixture.settle(621 + 4_002);
  expect(answeredIds(fixture)).toEqual([102]);
  for (let now = 9_000; answeredIds(fixture).length < 2 && now < 9_100; now += 1) fixture.settle(now);
  expect(fixture.responses().at(-1)).toMatchObject({ id: 101, result: { results: [{ count: KEYS + 1 }] } });
});

test('a read does not restart because of a write that has just arrived, however long the read already takes', () => {
  const scheduler = newScheduler({ budgets: stepBudgets(STEPS_PER_TURN) });
  const meter = new WorkMeter();
  const reads = new LongReads(meter, scheduler, (request) => ask(request));
  let begun = 0;
  let told = 0;
  const ask = (request: ReadRequest): void => {
    begun += 1;
    reads.submit({ request, work: stepsOf(meter, KEYS), respond: () => (told += 1) });
  };
  ask(toReadRequest(originOf(1), read(101, compareAll), 0));
  for (let turn = 0; turn < TURNS; turn += 1) {
    expect({ told, begun }).toEqual({ told: 0, begun: turn === 0 ? 1 : 2 });
    scheduler.beginTurn(2_000 * turn);
    reads.runWithinBudget(2_000 * turn, { isBehind: turn === TURNS - 1, waitingBytes: 0 });
  }
  expect({ told, begun }).toEqual({ told: 1, begun: 2 });
});

test('the first entry of a new leader, which is empty, waits for at most one of several large reads', () => {
  const fixture = fixtureWithKeys();
  for (let id = 101; id <= 110; id += 1) fixture.receiveFromClient(read(id, compareAll), 620);
  fixture.loop.turn(620);
  const entries = [{ kind: 'noop', index: 3, term: 2, termId: 0 }] as const;
  fixture.receiveRaft(
    { ...heartbeat(621, 2), prevLog: { index: 2, term: 1 }, entries, leaderCommit: 3 },
    621,
  );
  for (let now = 622; fixture.machine.appliedIndex < 3 && now < 800; now += 1) fixture.settle(now);
  expect(answeredIds(fixture)).toEqual([101]);
});

test('with many queued small reads, each is checked for cancellation only a few times', () => {
  const CLIENTS = 200;
  const scheduler = newScheduler({ budgets: stepBudgets(1) });
  const meter = new WorkMeter();
  const reads = new LongReads(meter, scheduler, (request) => ask(request));
  let looks = 0;
  let told = 0;
  const ask = (request: ReadRequest): void =>
    reads.submit({ request, work: stepsOf(meter, 2), respond: () => (told += 1) && 0 });
  for (let client = 1; client <= CLIENTS; client += 1) {
    const request = toReadRequest(originOf(client), read(1, compareAll), 0);
    const settled = { get: () => (looks += 1) === 0 };
    ask(Object.defineProperty(request, 'settled', settled));
  }
  for (let turn = 1; turn <= 2 * CLIENTS; turn += 1) {
    scheduler.beginTurn(turn);
    reads.runWithinBudget(turn, { isBehind: false, waitingBytes: 0 });
  }
  expect(told).toBe(CLIENTS);
  expect(looks).toBeLessThan(10 * CLIENTS);
});

test("after a read has blocked entries, only its principal's next long read waits, for as long as it took", () => {
  const scheduler = newScheduler({ budgets: stepBudgets(STEPS_PER_TURN) });
  const meter = new WorkMeter();
  const reads = new LongReads(meter, scheduler, (request) => ask(request));
  const served: number[] = [];
  const ask = (request: ReadRequest): void =>
    reads.submit({ request, work: stepsOf(meter, KEYS), respond: () => served.push(request.id) });
  const run = (now: number, turns: number, isBehind: boolean): void => {
    for (let turn = 0; turn < turns; turn += 1) {
      scheduler.beginTurn(now);
      reads.runWithinBudget(now, { isBehind, waitingBytes: 0 });
    }
  };
  for (const id of [101, 102]) ask(toReadRequest(originOf(1), read(id, compareAll), 0));
  run(0, 1, false);
  run(100, TURNS, true);
  ask(toReadRequest({ ...originOf(2), principal: 'user:other' }, read(201, compareAll), 100));
  run(199, 3 * TURNS, false);
  expect([served, scheduler.hasWork, scheduler.nextAt]).toEqual([[101, 201], false, 200]);
  run(200, TURNS, false);
  expect(served).toEqual([101, 201, 102]);
});

test('one request is charged for at most a second', () => {
  const scheduler = newScheduler({});
  scheduler.beginTurn(5_000);
  scheduler.chargeBlocking('user:app', 0);
  expect(scheduler.nextAt).toBe(6_000);
});
