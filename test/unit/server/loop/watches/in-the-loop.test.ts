import { expect, it } from 'vitest';

import type { Operation } from '../../../../../src/kv/contract/operation-and-query-types.ts';
import type { ClientMessage, ServerMessage } from '../../../../../src/wire/messages/client-protocol.ts';
import { decodeWatchEvents } from '../../../../../src/wire/messages/watch-events.ts';
import { encodeOperation } from '../../../../../src/wire/operations/operation-codec.ts';
import { ALL, compact, put, remove } from '../../../kv/store.ts';
import { increment, LoopFixture } from '../loop-fixture.ts';

const watch: ClientMessage = {
  type: 'watch',
  id: 9,
  range: { start: new Uint8Array(0), end: new Uint8Array(0) },
  from: 2,
  filter: 'all',
  previous: false,
  progressMs: 0,
  creditBytes: 1_000,
};

function toldTo(id: number, fixture: LoopFixture): ServerMessage[] {
  return fixture.toClient.filter((message) =>
    message.type === 'events' ? message.ids.includes(id) : 'id' in message && message.id === id,
  );
}

it('a node sends a write to its watches in the turn in which it is applied', () => {
  const fixture = new LoopFixture(['n1']);
  fixture.settle(600);
  fixture.receiveFromClient(watch, 600);
  fixture.receiveFromClient(increment(1), 600);
  fixture.settle(600);
  expect(toldTo(9, fixture)).toMatchObject([
    { type: 'progress', revision: 1 },
    { type: 'events', revision: 2, more: false },
  ]);
  expect(fixture.loop.openRequests).toBe(0);
});

function write(id: number, operation: Operation): ClientMessage {
  const request = { timeoutMs: 5_000, session: 0n, sequence: 0, operation: encodeOperation(operation) };
  return { type: 'write', id, ...request };
}

/** Runs the steps one after the other, with all work that results from them. */
function settled(fixture: LoopFixture, now: number, ...operations: readonly Operation[]): void {
  for (const [at, operation] of operations.entries()) {
    fixture.receiveFromClient(write(at + 1, operation), now);
  }
  while (fixture.settle(now) <= now);
}

it('a watch gets all events of a large deletion even if a compaction follows before they are sent', () => {
  const fixture = new LoopFixture(['n1']);
  fixture.settle(600);
  const puts = Array.from({ length: 4_000 }, (_, at) => put(`key ${at}`, ''));
  for (let at = 0; at < puts.length; at += 500) settled(fixture, 600, ...puts.slice(at, at + 500));
  const next = fixture.machine.revision + 1;
  settled(fixture, 600, compact(next));
  for (let now = 601; now < 610; now += 1) fixture.settle(now);
  expect(fixture.machine.history.eventCount).toBe(0);
  fixture.receiveFromClient({ ...watch, id: 1_000, from: next, creditBytes: 1 << 20 }, 610);
  fixture.receiveFromClient(write(1, remove(ALL)), 610);
  fixture.settle(610);
  expect(fixture.machine.isUnfinished).toBe(true);
  settled(fixture, 610, compact(next + 1));
  const heard = toldTo(1_000, fixture).flatMap((message) => {
    if (message.type !== 'events') return [];
    const events = decodeWatchEvents(message.events, { maxFrameBytes: 1 << 20 });
    return events.ok ? events.value : [];
  });
  expect(heard).toHaveLength(puts.length);
});

// Guarantees: PARTITION-5
it('a node that stays without a leader cancels its watches with NO_QUORUM on its own timer', () => {
  const fixture = new LoopFixture(['n1', 'n2', 'n3']);
  fixture.becomeFollower(10);
  fixture.receiveFromClient(watch, 10);
  let now = 10;
  while (toldTo(9, fixture).length < 2 && now < 5_000) now = Math.max(now + 1, fixture.settle(now));
  expect(toldTo(9, fixture)).toMatchObject([{ type: 'progress' }, { type: 'failed', code: 'NO_QUORUM' }]);
  fixture.receiveFromClient(watch, now);
  expect(toldTo(9, fixture)).toHaveLength(3);
});

it('a request that reuses the id of an open watch closes the connection', () => {
  const fixture = new LoopFixture(['n1']);
  fixture.settle(600);
  fixture.receiveFromClient(watch, 600);
  fixture.receiveFromClient(increment(9), 600);
  expect(fixture.closed).toEqual([1]);
});
