import { expect, test } from 'vitest';

import { notLeaderResult } from '../../../../../src/server/loop/writes/write-batches.ts';
import type { ClientMessage } from '../../../../../src/wire/messages/client-protocol.ts';
import { asMemberId } from '../../../../../src/wire/names/member-id.ts';
import { encodeOperation } from '../../../../../src/wire/operations/operation-codec.ts';
import { put } from '../../../kv/store.ts';
import { HEARTBEAT_MS, heartbeat, LoopFixture } from '../loop-fixture.ts';

const N3 = asMemberId('n3');
const ACCEPTED = { accepted: true, term: 1, index: 1, ordinal: 0 } as const;

/** Returns write number `id` of a client, whose value is that number. */
function putNumber(id: number, session = 1n): ClientMessage {
  const operation = encodeOperation(put('k', `${id}`));
  return { type: 'write', id, timeoutMs: 5_000, session, sequence: session === 0n ? 0 : id, operation };
}

function expectForwarded(fixture: LoopFixture, ids: readonly number[]): void {
  const sent = fixture.sent('forward').flatMap(({ requests }) => requests.map(({ operation }) => operation));
  expect(sent).toEqual(ids.map((id) => encodeOperation(put('k', `${id}`))));
}

/** Returns a follower that has forwarded write 1 to n2, the leader of term 1. */
function forwardingFollower(session = 1n): LoopFixture {
  const fixture = new LoopFixture(['n1', 'n2', 'n3']);
  fixture.becomeFollower(10);
  fixture.receiveFromClient(putNumber(1, session), 10);
  fixture.settle(10);
  return fixture;
}

function replaceLeader(fixture: LoopFixture, now: number): void {
  fixture.loop.step({ type: 'peerUp', peer: N3, client: '' }, now);
  fixture.receiveRaft({ ...heartbeat(now, 2), from: N3 }, now);
}

// Guarantees: WRITE-5
test('a new write waits for the retry of a write that the leader has rejected', () => {
  const fixture = forwardingFollower();
  fixture.receiveFromPeer({ type: 'forwarded', batch: 1, results: [notLeaderResult()] }, 11);
  fixture.receiveFromClient(putNumber(2), 12);
  fixture.settle(12);
  fixture.settle(11 + HEARTBEAT_MS);
  expectForwarded(fixture, [1, 1, 2]);
});

// Guarantees: WRITE-5
test('writes are retried in order of arrival, even if a later one has begun to wait first', () => {
  const fixture = forwardingFollower();
  // All of this happens within one millisecond, so the clock cannot tell the order.
  fixture.receiveFromClient(putNumber(2), 12);
  fixture.settle(12);
  fixture.receiveFromPeer({ type: 'forwarded', batch: 1, results: [notLeaderResult()] }, 12);
  fixture.receiveFromClient(putNumber(3), 12);
  fixture.receiveFromPeer({ type: 'forwarded', batch: 2, results: [notLeaderResult()] }, 12);
  fixture.settle(12 + HEARTBEAT_MS);
  expectForwarded(fixture, [1, 2, 1, 2, 3]);
});

// Guarantees: WRITE-5
test('if the leader rejects a write and accepts the next one, only the SDK retries the first', () => {
  const fixture = forwardingFollower();
  fixture.receiveFromClient(putNumber(2), 11);
  fixture.settle(11);
  fixture.receiveFromPeer({ type: 'forwarded', batch: 1, results: [notLeaderResult()] }, 12);
  fixture.receiveFromClient(putNumber(3), 13);
  fixture.receiveFromPeer({ type: 'forwarded', batch: 2, results: [ACCEPTED] }, 14);
  fixture.settle(12 + HEARTBEAT_MS);
  expect(fixture.responses()).toMatchObject([{ id: 1, code: 'NO_QUORUM', outcome: 'not-applied' }]);
  expectForwarded(fixture, [1, 2, 3]);
});

// Guarantees: WRITE-5
test('a write with a session that is pending at a replaced leader fails before later writes are forwarded', () => {
  const fixture = forwardingFollower();
  replaceLeader(fixture, 20);
  expect(fixture.responses()).toMatchObject([{ id: 1, code: 'UNAVAILABLE', outcome: 'unknown' }]);
  fixture.receiveFromClient(putNumber(2), 21);
  fixture.receiveFromPeer({ type: 'forwarded', batch: 1, results: [notLeaderResult()] }, 22);
  fixture.settle(22 + HEARTBEAT_MS);
  expectForwarded(fixture, [1, 2]);
});

test("a rejected write does not fail if the leader accepts another client's write", () => {
  const fixture = forwardingFollower();
  fixture.connect(2);
  fixture.receiveFromClient(putNumber(2, 2n), 11, 2);
  fixture.settle(11);
  fixture.receiveFromPeer({ type: 'forwarded', batch: 1, results: [notLeaderResult()] }, 12);
  fixture.receiveFromPeer({ type: 'forwarded', batch: 2, results: [ACCEPTED] }, 13);
  fixture.settle(12 + HEARTBEAT_MS);
  expectForwarded(fixture, [1, 2, 1]);
});

test('a pending write does not fail if the same node is elected again', () => {
  const fixture = forwardingFollower();
  fixture.receiveRaft(heartbeat(20, 2), 20);
  expect(fixture.responses()).toEqual([]);
});

test('if a replaced leader rejects a write without a session, the node retries it immediately', () => {
  const fixture = forwardingFollower(0n);
  replaceLeader(fixture, 20);
  fixture.receiveFromPeer({ type: 'forwarded', batch: 1, results: [notLeaderResult()] }, 22);
  fixture.settle(22);
  expectForwarded(fixture, [1, 1]);
  expect(fixture.responses()).toEqual([]);
});
