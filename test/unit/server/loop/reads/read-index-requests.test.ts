import { expect, test } from 'vitest';

import { MAX_OPEN_REQUESTS } from '../../../../../src/server/loop/reads/read-path.ts';
import type { ClientMessage } from '../../../../../src/wire/messages/client-protocol.ts';
import { get, heartbeat, LoopFixture } from '../loop-fixture.ts';

const VOTERS = ['n1', 'n2', 'n3'];

/** Returns a follower that has received one read at each of these times. Read n has the id n. */
function followerWithReadsAt(...times: readonly number[]): LoopFixture {
  const fixture = new LoopFixture(VOTERS);
  fixture.becomeFollower(10);
  for (const [position, now] of times.entries()) {
    fixture.receiveRaft(heartbeat(now, 1), now);
    fixture.receiveFromClient(get(position + 1), now);
    fixture.settle(now);
  }
  return fixture;
}

function respond(fixture: LoopFixture, batch: number, now: number): void {
  fixture.receiveFromPeer({ type: 'readIndexResponse', batch, index: 0 }, now);
  fixture.settle(now);
}

function answeredIds(fixture: LoopFixture): readonly unknown[] {
  return fixture.responses().map((response) => response.type === 'readResponse' && response.id);
}

test('reads that closely follow an open request share the next one, which needs no response to be sent', () => {
  const fixture = followerWithReadsAt(10, 10, 10);
  expect(fixture.sent('readIndex')).toHaveLength(1);
  expect(fixture.settle(10)).toBe(11);
  fixture.settle(11);
  expect(fixture.sent('readIndex')).toHaveLength(2);
  respond(fixture, 1, 12);
  expect(answeredIds(fixture)).toEqual([1]);
  respond(fixture, 2, 12);
  expect(answeredIds(fixture)).toEqual([1, 2, 3]);
});

test('a response that overtakes another settles the earlier request too, but no later one', () => {
  const fixture = followerWithReadsAt(10, 11, 12);
  respond(fixture, 2, 13);
  expect(answeredIds(fixture)).toEqual([1, 2]);
  respond(fixture, 1, 13);
  expect(answeredIds(fixture)).toEqual([1, 2]);
});

test('after a change of leader, the reads of all open requests share one request with the new term', () => {
  const fixture = followerWithReadsAt(10, 11, 12);
  fixture.becomeFollower(13, 2);
  expect(fixture.sent('readIndex').slice(3)).toEqual([{ type: 'readIndex', batch: 4, term: 2 }]);
  respond(fixture, 3, 14);
  expect(answeredIds(fixture)).toEqual([]);
  respond(fixture, 4, 14);
  expect(answeredIds(fixture)).toEqual([1, 2, 3]);
});

test('at the limit of open requests, a follower counts that and waits for a response', () => {
  const times = Array.from({ length: MAX_OPEN_REQUESTS + 5 }, (_, position) => 10 + 20 * position);
  const fixture = followerWithReadsAt(...times);
  expect(fixture.sent('readIndex')).toHaveLength(MAX_OPEN_REQUESTS);
  expect(fixture.meters.readIndexLimitHits).toBe(1);
  respond(fixture, 1, Math.max(...times));
  expect(fixture.sent('readIndex')).toHaveLength(MAX_OPEN_REQUESTS + 1);
});

test('a follower spreads its requests over a long round trip, so that no read waits for a response first', () => {
  const fixture = followerWithReadsAt(...Array.from({ length: 300 }, (_, position) => 10 + position));
  expect(fixture.sent('readIndex').length).toBeGreaterThan(MAX_OPEN_REQUESTS / 2);
  expect(fixture.meters.readIndexLimitHits).toBe(0);
});

test("a leader answers a follower's request at once, but needs a round of its own for a bounded read", () => {
  const fixture = new LoopFixture(VOTERS);
  fixture.becomeLeader(600);
  fixture.receiveFromPeer({ type: 'readIndex', batch: 1, term: 1 }, 610);
  fixture.settle(610);
  expect(fixture.sent('readIndexResponse')).toEqual([{ type: 'readIndexResponse', batch: 1, index: 1 }]);
  const query = { type: 'get' as const, keys: [Uint8Array.of(1)] };
  const level = { maxStalenessMs: 100 };
  const bounded: ClientMessage = { type: 'read', id: 1, timeoutMs: 5_000, level, minRevision: 0, query };
  fixture.receiveFromClient(bounded, 611);
  fixture.settle(611);
  expect(answeredIds(fixture)).toEqual([]);
  fixture.acknowledge(1, 612);
  expect(answeredIds(fixture)).toEqual([1]);
});
