import { expect, test } from 'vitest';

import type { Operation } from '../../../../../src/kv/contract/operation-and-query-types.ts';
import { createStateMachine } from '../../../../../src/kv/index.ts';
import type { StateMachine } from '../../../../../src/kv/state-machine.ts';
import { LeaderView } from '../../../../../src/server/contract/leader-view.ts';
import {
  AutoCompactor,
  type CompactionPolicy,
  FREED_EVENTS_PER_TURN,
} from '../../../../../src/server/loop/leader/auto-compactor.ts';
import { toInternalRequest } from '../../../../../src/server/loop/writes/write-batches.ts';
import { TimerQueue } from '../../../../../src/server/scheduling/timer-queue.ts';
import { encodeEnvelope } from '../../../../../src/wire/log/envelope.ts';
import { encodeOperation } from '../../../../../src/wire/operations/operation-codec.ts';
import { increment, LoopFixture, N1, N2 } from '../loop-fixture.ts';

const KEY = Uint8Array.of(1);

function apply(machine: StateMachine, ...operations: Operation[]): void {
  const head = { session: 0n, sequence: 0, acknowledgedThrough: 0, principal: 'node' as const };
  machine.apply(
    machine.appliedIndex + 1,
    machine.clusterTimeMs,
    operations.map((operation) => ({ ...head, operation })),
  );
}

/** A store with this number of writes. */
function written(revisions: number): StateMachine {
  const machine = createStateMachine();
  for (let write = 0; write < revisions; write += 1) {
    apply(machine, { type: 'increment', key: KEY, by: 1n });
  }
  return machine;
}

const NO_BYTE_LIMIT = { retainedBytes: Infinity, usableDiskBytes: () => Infinity };

function viewOf(leads: boolean): LeaderView {
  const view = new LeaderView(N1, 0);
  view.update(
    { term: 1, leader: leads ? N1 : N2, role: leads ? 'leader' : 'follower', isTransfer: false },
    0,
  );
  return view;
}

function startCompactor(parts: {
  machine: StateMachine;
  view: LeaderView;
  policy: CompactionPolicy;
  propose: (operation: Operation) => void;
}) {
  const timers = new TimerQueue();
  const compactor = new AutoCompactor(
    { ...parts, timers, clusterTimeMs: () => parts.machine.clusterTimeMs, firstUnsent: () => Infinity },
    0,
  );
  compactor.onLeadershipChanged();
  return { timers, onApplied: (now: number, bytes = 0) => compactor.onApplied(now, bytes) };
}

test('expired history is removed in limited steps per turn, and the loop sleeps when nothing is left', () => {
  const machine = written(4_500);
  const compactor = startCompactor({
    machine,
    view: viewOf(false),
    policy: { retentionMs: 1, retainedRevisions: 1, isFull: () => false, ...NO_BYTE_LIMIT },
    propose: () => expect.unreachable('a follower decides nothing'),
  });
  apply(machine, { type: 'compact', revision: machine.revision });
  const left: number[] = [];
  for (let now = 1; now <= 5; now += 1) {
    if (now === 1) compactor.onApplied(now);
    else compactor.timers.runDue(now);
    left.push(machine.history.eventCount);
    expect(compactor.timers.nextAt).toBe(now < 5 ? now + 1 : Infinity);
  }
  expect(left).toEqual([3_500, 2_500, 1_500, 500, 1]);
  expect(FREED_EVENTS_PER_TURN).toBe(1_000);
});

test('a node that applies much log in a turn frees as much more of the expired history', () => {
  const machine = written(4_500);
  const compactor = startCompactor({
    machine,
    view: viewOf(false),
    policy: { retentionMs: 1, retainedRevisions: 1, isFull: () => false, ...NO_BYTE_LIMIT },
    propose: () => expect.unreachable('a follower decides nothing'),
  });
  apply(machine, { type: 'compact', revision: machine.revision });
  const left = [16_000, 16_000].map((appliedBytes, now) => {
    compactor.onApplied(now, appliedBytes);
    return machine.history.eventCount;
  });
  expect(left).toEqual([1_500, 500]);
});

// Guarantees: MEMBER-6
test.each([40, 2])(
  'a follower frees compacted history while it works through a backlog of transactions, committed %i at a time',
  (atOnce) => {
    const fixture = new LoopFixture(['n1', 'n2', 'n3']);
    fixture.becomeFollower(10);
    const put = { type: 'put', value: KEY, conditions: [], returnPrevious: false } as const;
    const puts = Array.from({ length: 100 }, (_, at) => ({
      ...put,
      key: Buffer.from(`${at}`.padEnd(200, 'x')),
    }));
    const txn: Operation = { type: 'txn', when: [], do: puts, otherwise: [] };
    // Each transaction makes a revision, and the one before is compacted.
    const operations = Array.from({ length: 20 }, (_, at): Operation[] => [
      txn,
      { type: 'compact', revision: at + 2 },
    ]);
    const entries = operations.flat().map((operation, at) => {
      const data = encodeEnvelope(0, [toInternalRequest(operation)]);
      return { kind: 'command', index: at + 1, term: 1, data } as const;
    });
    const message = {
      type: 'append',
      from: N2,
      to: N1,
      term: 1,
      prevLog: { index: 0, term: 0 },
      entries,
    } as const;
    while (fixture.machine.appliedIndex < entries.length - 4) {
      const commit = Math.min(entries.length, fixture.raft.status().commitIndex + atOnce);
      fixture.receiveFromPeer(
        {
          type: 'raft',
          message: {
            ...message,
            leaderCommit: commit,
            readSeq: 0,
            sentAt: 20,
            clusterTimeMs: 0,
            quorumWriteLatencyMs: 0,
          },
        },
        20,
      );
      fixture.loop.turn(20);
      for (const { seq } of fixture.writes.splice(0)) {
        fixture.loop.step({ type: 'persisted', through: seq }, 20);
      }
    }
    expect(fixture.machine.history.eventCount).toBeLessThanOrEqual(4 * puts.length);
  },
);

test('the leader compacts the history every ten seconds to the configured length, and followers never do', () => {
  for (const leads of [true, false]) {
    const proposed: Operation[] = [];
    const machine = written(100);
    const kept = { retentionMs: 3_600_000, retainedRevisions: 30, isFull: () => false, ...NO_BYTE_LIMIT };
    const compactor = startCompactor({
      machine,
      view: viewOf(leads),
      policy: kept,
      propose: (each) => proposed.push(each),
    });
    for (const now of [0, 9_999, 10_000, 10_001, 19_999]) compactor.timers.runDue(now);
    expect(compactor.timers.nextAt).toBe(leads ? 20_000 : Infinity);
    expect(proposed).toEqual(leads ? [{ type: 'compact', revision: 71 }] : []);
  }
});

const WRITE_BYTES = 512 * 1_024;

// Guarantees: DATA-4, ENV-23
test.each([
  ['its limit of bytes', true, { retainedBytes: 80 * WRITE_BYTES }, [80, 89]],
  ['an eighth of the room on the disk', true, { usableDiskBytes: () => 640 * WRITE_BYTES }, [80, 89]],
  ['16 MiB on a full disk', true, { usableDiskBytes: () => -1 }, [32, 35]],
  ['everything, if the node does not lead', false, { retainedBytes: 80 * WRITE_BYTES }, [101, 400]],
])('while large values are written, history spans %s', (_name, leads, limit, expected) => {
  const machine = written(0);
  const terms = {
    retentionMs: 3_600_000,
    retainedRevisions: 1_000,
    isFull: () => false,
    ...NO_BYTE_LIMIT,
    ...limit,
  };
  const propose = (operation: Operation): void => apply(machine, operation);
  const compactor = startCompactor({ machine, view: viewOf(leads), policy: terms, propose });
  const value = new Uint8Array(WRITE_BYTES);
  const spans: number[] = [];
  for (let write = 0; write < 400; write += 1) {
    compactor.onApplied(0, 0);
    spans.push(machine.revision - machine.history.compactRevision);
    apply(machine, { type: 'put', key: KEY, value, conditions: [], returnPrevious: false });
  }
  const later = spans.slice(100);
  expect([Math.min(...later), Math.max(...later)]).toEqual(expected);
});

// Guarantees: DATA-4
test.each([
  ['an hour', false, 3_600_000],
  ['half a minute while disks are full', true, 30_000],
])(
  'without further writes, the whole history is removed after %s, including the last replaced values',
  (_, isFull, afterMs) => {
    const machine = written(10);
    const kept = { retentionMs: 3_600_000, retainedRevisions: 1_000, isFull: () => isFull, ...NO_BYTE_LIMIT };
    const propose = (operation: Operation): void => apply(machine, operation);
    const compactor = startCompactor({ machine, view: viewOf(true), policy: kept, propose });
    const compactRevisions: number[] = [];
    for (const atMs of [10_000, afterMs - 1, afterMs + 10_000]) {
      machine.apply(machine.appliedIndex + 1, atMs, []);
      compactor.onApplied(atMs);
      compactRevisions.push(machine.history.compactRevision);
    }
    expect(compactRevisions.map((compactRevision) => compactRevision > machine.revision)).toEqual([
      false,
      false,
      true,
    ]);
    compactor.onApplied(afterMs + 30_000);
    expect(machine.history.eventCount).toBe(0);
  },
);

// Guarantees: DATA-4
test('compactions by the leader go through the log, and reads below the new compact revision are rejected', () => {
  const fixture = new LoopFixture(['n1']);
  fixture.settle(600);
  for (let id = 1; id <= 10; id += 1) fixture.receiveFromClient(increment(id), 1_000);
  fixture.settle(1_000);
  fixture.settle(10_000);
  readHistorical(fixture, 11, 7, 10_001);
  readHistorical(fixture, 12, 8, 10_001);
  fixture.settle(10_001);
  expect(fixture.responses().slice(-2)).toMatchObject([
    { id: 11, result: { type: 'failure', failure: { code: 'COMPACTED', compactRevision: 8 } } },
    { id: 12, result: { type: 'historical', result: { records: [{ modRevision: 8 }] } } },
  ]);
});

function readHistorical(fixture: LoopFixture, id: number, revision: number, now: number): void {
  const read = { type: 'get' as const, keys: [KEY] };
  const query = { type: 'historical' as const, revision, read };
  fixture.receiveFromClient(
    { type: 'read', id, timeoutMs: 5_000, level: 'local', minRevision: 0, query },
    now,
  );
}

test('an invalid transaction is rejected before the log, and a read-only one creates no entry', () => {
  const fixture = new LoopFixture(['n1']);
  fixture.settle(600);
  const put = { type: 'put' as const, key: KEY, value: KEY, conditions: [], returnPrevious: false };
  const get = { type: 'get' as const, keys: [KEY] };
  const write = { timeoutMs: 5_000, session: 0n, sequence: 0 };
  const twice = encodeOperation({ type: 'txn', when: [], do: [put, put], otherwise: [] });
  const many = encodeOperation({
    type: 'txn',
    when: [],
    do: Array.from({ length: 129 }, () => get),
    otherwise: [],
  });
  fixture.receiveFromClient({ type: 'write', id: 1, ...write, operation: twice }, 1_000);
  fixture.receiveFromClient({ type: 'write', id: 2, ...write, operation: many }, 1_000);
  const query = { type: 'txn' as const, when: [], do: [get], otherwise: [] };
  fixture.receiveFromClient(
    { type: 'read', id: 3, timeoutMs: 5_000, level: 'linearizable', minRevision: 0, query },
    1_000,
  );
  const writes = fixture.writes.length;
  fixture.loop.turn(1_000);
  expect(fixture.writes).toHaveLength(writes);
  expect(fixture.responses()).toMatchObject([
    { id: 1, code: 'DUPLICATE_KEY', outcome: 'not-applied' },
    { id: 2, code: 'TOO_MANY_OPERATIONS', outcome: 'not-applied' },
    { id: 3, result: { type: 'txn', succeeded: true, results: [{ type: 'get', records: [null] }] } },
  ]);
});
