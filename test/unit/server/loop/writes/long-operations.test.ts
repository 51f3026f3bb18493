import { expect, test } from 'vitest';

import type {
  DeleteOperation,
  Operation,
  TxnOperation,
  TxnStep,
} from '../../../../../src/kv/contract/operation-and-query-types.ts';
import type { ClientMessage } from '../../../../../src/wire/messages/client-protocol.ts';
import { asMemberId } from '../../../../../src/wire/names/member-id.ts';
import { ALL, between, one, put, remove, SCAN } from '../../../kv/store.ts';
import { HEARTBEAT_MS, increment, LoopFixture, N2, STEPS_PER_TURN, write } from '../loop-fixture.ts';

const TURNS = 5;
const KEYS = TURNS * STEPS_PER_TURN;

function count(id: number): ClientMessage {
  const query = {
    type: 'scan',
    range: ALL,
    limit: 0,
    reverse: false,
    keysOnly: true,
    countOnly: true,
  } as const;
  return { type: 'read', id, timeoutMs: 5_000, level: 'local', minRevision: 0, query };
}

/** Returns a leader that has the keys, at index 2. */
function fixtureWithKeys(): LoopFixture {
  const fixture = new LoopFixture(['n1', 'n2', 'n3']);
  fixture.becomeLeader(600);
  for (let id = 1; id <= KEYS; id += 1) fixture.receiveFromClient(write(id, put(`key ${id}`, 'value')), 610);
  fixture.settle(610);
  fixture.acknowledge(2, 611);
  return fixture;
}

test('a deletion of many keys does not delay heartbeats, and is never partially visible', () => {
  const fixture = fixtureWithKeys();
  fixture.receiveFromClient(write(101, remove(ALL)), 620);
  fixture.settle(620);
  fixture.acknowledge(3, 621);
  expect(fixture.responses().at(-1)).toMatchObject({ id: 101, response: { deleted: KEYS } });
  fixture.receiveFromClient(count(102), 622);
  let now = 622;
  for (let turns = 1; turns < TURNS; turns += 1) {
    fixture.toPeer.length = 0;
    now += HEARTBEAT_MS;
    expect(fixture.loop.turn(now)).toBe(now);
    expect(fixture.sent('raft')).not.toEqual([]);
    expect(fixture.responses().at(-1)).toMatchObject({ id: 101 });
  }
  while (fixture.machine.isUnfinished) fixture.settle(now);
  fixture.settle(now);
  expect(fixture.responses().at(-1)).toMatchObject({ id: 102, result: { count: 0 } });
});

test('a deletion of many keys does not delay heartbeats when another write arrives at the same moment', () => {
  const fixture = fixtureWithKeys();
  fixture.receiveFromClient(write(101, remove(ALL)), 620);
  fixture.receiveFromClient(write(102, put('another key', 'value')), 620);
  fixture.settle(620);
  fixture.acknowledge(4, 621);
  expect(fixture.machine.isUnfinished).toBe(true);
  expect(fixture.responses().at(-1)).toMatchObject({ id: 101 });
  for (let turns = 0; turns < 2 * TURNS; turns += 1) fixture.settle(622);
  expect(fixture.responses().at(-1)).toMatchObject({ id: 102 });
});

test('a renewal of many leases uses up the work limit of a turn, so later requests wait for the next turn', () => {
  const fixture = fixtureWithKeys();
  const ids = Array.from({ length: 2 * STEPS_PER_TURN }, (_, id) => BigInt(id + 1));
  fixture.receiveFromClient(write(101, { type: 'leaseRenew', ids }), 620);
  fixture.settle(620);
  fixture.receiveFromClient(increment(102), 621);
  fixture.settle(621);
  fixture.acknowledge(4, 622);
  expect(fixture.responses().at(-1)).toMatchObject({ id: 101 });
  fixture.settle(622);
  expect(fixture.responses().at(-1)).toMatchObject({ id: 102 });
});

test('on full disks, an increment does not force a running deletion of many keys to finish in one turn', () => {
  const fixture = fixtureWithKeys();
  for (const peer of [N2, asMemberId('n3')]) {
    fixture.receiveFromPeer({ type: 'space', of: 'disk', isLow: true }, 611, peer);
  }
  fixture.settle(611);
  fixture.receiveFromClient(write(101, remove(ALL)), 620);
  fixture.settle(620);
  fixture.acknowledge(3, 621);
  fixture.receiveFromClient(increment(102), 622);
  expect(fixture.machine.isUnfinished).toBe(true);
});

test('a write that waits behind a large deletion is applied after a snapshot has forced that deletion to finish', () => {
  const fixture = fixtureWithKeys();
  const pages = fixture.machine.capture().pages();
  pages.next();
  fixture.receiveFromClient(write(101, remove(ALL)), 620);
  fixture.settle(620);
  fixture.receiveFromClient(write(102, put('another key', 'value')), 621);
  fixture.settle(621);
  fixture.acknowledge(4, 622);
  expect(fixture.responses().at(-1)).toMatchObject({ id: 101 });
  for (const _ of pages);
  expect(fixture.machine.isUnfinished).toBe(false);
  fixture.settle(623);
  expect(fixture.responses().at(-1)).toMatchObject({ id: 102 });
});

/** Returns a leader with clients 1 and 2, and this number of keys for each prefix. */
function filled(prefixes: readonly string[], keys: number): LoopFixture {
  const fixture = new LoopFixture(['n1', 'n2', 'n3']);
  fixture.connect(2);
  fixture.becomeLeader(600);
  for (let at = 0; at < keys; at += 1) {
    prefixes.forEach((prefix, place) =>
      fixture.receiveFromClient(write(at * prefixes.length + place + 1, put(`${prefix}${at}`, 'value')), 610),
    );
  }
  fixture.settle(610);
  fixture.acknowledge(fixture.lastSent, 611);
  fixture.toClient.length = 0;
  return fixture;
}

function under(prefix: string): DeleteOperation {
  return { type: 'delete', target: between(prefix, `${prefix}~`), conditions: [], returnPrevious: false };
}
const scan: TxnStep = { ...SCAN, range: ALL, countOnly: true };

test('several large deletions that arrive together are applied in separate turns', () => {
  const prefixes = ['a', 'b', 'c', 'd'];
  const fixture = filled(prefixes, KEYS);
  prefixes.forEach((prefix, at) => fixture.receiveFromClient(write(1_001 + at, under(prefix)), 620));
  fixture.settle(620);
  fixture.acknowledge(fixture.lastSent, 621);
  const answered = new Set([fixture.responses().length]);
  for (let turn = 1; turn < prefixes.length * 2 * TURNS; turn += 1) {
    fixture.loop.turn(621);
    answered.add(fixture.responses().length);
  }
  expect([...answered]).toEqual([1, 2, 3, 4]);
});

function txn(...steps: readonly TxnStep[]): TxnOperation {
  return { type: 'txn', when: [], do: steps, otherwise: [] };
}

test.each<{ what: string; last: TxnStep; keys: number; response: object }>([
  {
    what: 'deletes twice',
    last: under(''),
    keys: 0,
    response: { type: 'txn', results: [{}, { deleted: KEYS }] },
  },
  {
    what: 'deletes and reads',
    last: scan,
    keys: KEYS,
    response: { type: 'txn', results: [{}, { count: KEYS }] },
  },
  {
    what: 'deletes, and fails after that',
    last: { ...under(''), target: one('absent'), conditions: [{ type: 'present' }] },
    keys: 2 * KEYS,
    response: { type: 'failure', failure: { code: 'TXN_FAILED', at: 'do[1]' } },
  },
])('a transaction that $what does not delay heartbeats', ({ last, keys, response }) => {
  const fixture = filled(['a', 'b'], KEYS);
  fixture.receiveFromClient(write(1_001, txn(under('a'), last)), 620);
  fixture.settle(620);
  fixture.acknowledge(fixture.lastSent, 621);
  for (let turns = 1; turns < TURNS; turns += 1) {
    expect(fixture.responses()).toEqual([]);
    fixture.loop.turn(621);
  }
  while (fixture.machine.isUnfinished) fixture.loop.turn(621);
  fixture.loop.turn(621);
  expect(fixture.responses()).toMatchObject([{ id: 1_001, response }]);
  expect(fixture.machine.keyCount).toBe(keys);
});

const compare = { target: ALL, operator: '>', operand: { type: 'version', number: 0 } } as const;
const readAll: TxnStep = { ...SCAN, range: ALL };

test.each<{ what: string; operation: Operation; response: object }>([
  {
    what: 'a transaction that compares many keys',
    operation: {
      type: 'txn',
      when: [compare, { ...compare, target: between('key 1', 'key 3') }],
      do: [scan],
      otherwise: [under('')],
    },
    response: { succeeded: true },
  },
  {
    what: 'a transaction that reads many keys',
    operation: txn(...Array.from({ length: TURNS }, () => readAll), { ...under('~'), target: one('absent') }),
    response: { results: [...Array.from({ length: TURNS }, () => ({ count: KEYS })), {}] },
  },
  {
    what: 'a deletion that returns many keys',
    operation: { ...under(''), returnPrevious: true },
    response: { deleted: KEYS },
  },
])('$what does not delay heartbeats', ({ operation, response }) => {
  const fixture = fixtureWithKeys();
  fixture.receiveFromClient(write(101, operation), 620);
  fixture.settle(620);
  fixture.acknowledge(3, 621);
  for (let turns = 1; turns < TURNS; turns += 1) {
    expect(fixture.responses().at(-1)).not.toMatchObject({ id: 101 });
    fixture.loop.turn(621);
  }
  fixture.loop.turn(621);
  expect(fixture.responses().at(-1)).toMatchObject({ id: 101, response });
});

test.each([
  { what: 'deletes much', operation: under },
  { what: 'deletes much in transactions', operation: (prefix: string) => txn(scan, under(prefix)) },
  {
    what: 'compares much',
    operation: (prefix: string): Operation => ({
      ...txn({ ...under(''), target: one(prefix) }),
      when: [{ ...compare, target: between(prefix, `${prefix}~`) }],
    }),
  },
  {
    what: 'reads much',
    operation: (prefix: string) =>
      txn(...Array.from({ length: TURNS }, () => ({ ...readAll, range: under(prefix).target })), {
        ...under(''),
        target: one(prefix),
      }),
  },
])('a client that repeatedly $what has to wait, and does not delay others', ({ operation }) => {
  const fixture = filled(['a', 'b', 'c'], 2 * KEYS);
  const answeredIds = () => fixture.responses().map((response) => ('id' in response ? response.id : 0));
  fixture.receiveFromClient(write(1_001, operation('a')), 620);
  fixture.settle(620);
  fixture.acknowledge(fixture.lastSent, 621);
  fixture.receiveFromClient(write(1_002, operation('b')), 622);
  fixture.receiveFromClient(write(1_003, operation('c')), 622);
  fixture.receiveFromClient(write(2_001, put('beside him', '')), 622, 2);
  for (let now = 623; answeredIds().length < 4 && now < 800; now += 1) {
    fixture.settle(now);
    fixture.acknowledge(fixture.lastSent, now);
  }
  expect(answeredIds()).toEqual([1_001, 2_001, 1_002, 1_003]);
});

test('a node that lags far behind applies more per turn, so that it can catch up', () => {
  const fixture = new LoopFixture(['n1', 'n2', 'n3']);
  fixture.becomeLeader(600);
  const entries = 8 * STEPS_PER_TURN;
  for (let id = 1; id <= entries; id += 1) {
    fixture.receiveFromClient(write(id, put(`key ${id}`, 'value')), 610);
    fixture.settle(610);
  }
  fixture.acknowledge(entries + 1, 611);
  expect(fixture.responses().length).toBeGreaterThanOrEqual(entries / 8);
  expect(fixture.responses().length).toBeLessThan(entries / 2);
});

const compareValue = {
  target: one('large'),
  operator: '!=',
  operand: { type: 'value', value: new Uint8Array(0) },
} as const;

test.each([
  { fill: 'are not applied yet', isQueued: false, comparisons: 16, maxAppended: 25 },
  { fill: 'overtake them in the queue', isQueued: true, comparisons: 1, maxAppended: 5 },
])('few range comparisons are appended at once if the puts that fill the range $fill', (row) => {
  const fixture = filled(['a'], 2 * KEYS);
  const commit = (): void => {
    fixture.settle(620);
    fixture.acknowledge(fixture.lastSent, 620);
    for (let turn = 0; turn < 50_000 && fixture.settle(620) <= 620; turn += 1);
  };
  const sendPuts = (): void => {
    for (let id = 1; id <= 1_000; id += 1) fixture.receiveFromClient(write(id, put(`b${id}`, '')), 620, 2);
  };
  const noChange = txn({ ...under(''), target: one('absent') });
  if (row.isQueued) {
    // Each of these writes uses up the budget of a commit.
    const long = { ...noChange, when: [{ ...compareValue, target: between('l', 'm') }] };
    for (const id of [1_001, 1_002]) fixture.receiveFromClient(write(id, long), 620);
  } else {
    sendPuts();
    fixture.settle(620);
  }
  const when = Array.from({ length: row.comparisons }, () => ({ ...compare, target: between('b', 'c') }));
  for (let id = 2_001; id <= 2_040; id += 1) fixture.receiveFromClient(write(id, { ...noChange, when }), 620);
  if (row.isQueued) sendPuts();
  const compared = () => fixture.responses().filter((response) => 'id' in response && response.id > 2_000);
  for (let commits = 0; commits < 5 && compared().length === 0; commits += 1) commit();
  expect(compared().length).toBeGreaterThan(0);
  expect(compared().length).toBeLessThanOrEqual(row.maxAppended);
});

test('comparisons of a missing value, which may still grow, are not all appended at once', () => {
  const fixture = new LoopFixture(['n1', 'n2', 'n3']);
  fixture.becomeLeader(600);
  const operation = {
    ...txn({ ...under(''), target: one('absent') }),
    when: Array.from({ length: 128 }, () => compareValue),
  };
  for (let id = 1; id <= 8; id += 1) fixture.receiveFromClient(write(id, operation), 620);
  fixture.settle(620);
  fixture.acknowledge(fixture.lastSent, 621);
  for (let turn = 0; turn < 4 * TURNS; turn += 1) fixture.settle(621);
  expect(fixture.responses().length).toBeGreaterThan(0);
  expect(fixture.responses().length).toBeLessThanOrEqual(4);
});

test.each([
  { what: 'many keys', when: [compare] },
  { what: 'a large value', when: Array.from({ length: 8 }, () => compareValue) },
  {
    what: 'a range with a large value',
    when: Array.from({ length: 2 }, () => ({ ...compareValue, target: between('l', 'm') })),
  },
])(
  "after comparing $what, only the principal's next long write waits, for as long as it took",
  ({ when }) => {
    const tookMs = 200;
    const fixture = filled(['a'], 2 * KEYS);
    fixture.receiveFromClient(write(1_000, put('large', 'x'.repeat(1 << 19))), 612);
    fixture.settle(612);
    fixture.acknowledge(fixture.lastSent, 613);
    fixture.settle(613);
    fixture.toClient.length = 0;
    const long = { ...txn({ ...under(''), target: one('absent') }), when };
    const runAt = (now: number): readonly number[] => {
      for (let turn = 0; turn < 4 * TURNS; turn += 1) {
        fixture.acknowledge(fixture.lastSent, now);
        fixture.settle(now);
      }
      return fixture.responses().map((response) => ('id' in response ? response.id : 0));
    };
    fixture.receiveFromClient(write(1_001, long), 620);
    fixture.settle(620);
    fixture.acknowledge(fixture.lastSent, 620);
    fixture.receiveFromClient(write(1_002, long), 620);
    const endedAt = 620 + tookMs;
    expect(runAt(endedAt)).toEqual([1_001]);
    fixture.receiveFromClient(write(1_003, { type: 'leaseRenew', ids: [7n] }), endedAt);
    expect(runAt(endedAt)).toEqual([1_001, 1_003]);
    fixture.receiveFromClient(write(2_001, put('other', '')), endedAt, 2);
    expect(runAt(endedAt + tookMs - 1)).toEqual([1_001, 1_003, 2_001]);
    expect(fixture.settle(endedAt + tookMs - 1)).toBe(endedAt + tookMs);
    expect(runAt(endedAt + tookMs).at(-1)).toBe(1_002);
  },
);
