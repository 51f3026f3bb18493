import { expect, test } from 'vitest';

import { notLeaderResult } from '../../../../../src/server/contract/loop-types.ts';
import type { ClientMessage } from '../../../../../src/wire/messages/client-protocol.ts';
import { asMemberId } from '../../../../../src/wire/names/member-id.ts';
import { encodeOperation } from '../../../../../src/wire/operations/operation-codec.ts';
import { prependSessionPrefix } from '../../../../../src/wire/operations/session-prefix.ts';
import { put } from '../../../kv/store.ts';
import { HEARTBEAT_MS, heartbeat, LoopFixture } from '../loop-fixture.ts';

const N3 = asMemberId('n3');

/** Returns write number `id` of a client, whose value is that number. */
function putNumber(id: number): Extract<ClientMessage, { type: 'write' }> {
  const operation = encodeOperation(put('k', `${id}`));
  return { type: 'write', id, timeoutMs: 5_000, session: 1n, sequence: id, operation };
}

function expectForwarded(fixture: LoopFixture, ids: readonly number[]): void {
  const sent = fixture.sent('forward').flatMap(({ requests }) => requests.map(({ operation }) => operation));
  expect(sent).toEqual(ids.map((id) => encodeOperation(put('k', `${id}`))));
}

/** Returns a follower that has forwarded write 1 to n2, the leader of term 1. */
function forwardingFollower(): LoopFixture {
  const fixture = new LoopFixture(['n1', 'n2', 'n3']);
  fixture.becomeFollower(10);
  fixture.receiveFromClient(putNumber(1), 10);
  fixture.settle(10);
  return fixture;
}

function replaceLeader(fixture: LoopFixture, now: number): void {
  fixture.loop.step({ type: 'peerUp', peer: N3, client: '' }, now);
  fixture.receiveRaft({ ...heartbeat(now, 2), from: N3 }, now);
}

test('a write that the leader has rejected is retried after a heartbeat interval, and delays no other', () => {
  const fixture = forwardingFollower();
  fixture.receiveFromPeer({ type: 'forwarded', batch: 1, results: [notLeaderResult()] }, 11);
  fixture.receiveFromClient(putNumber(2), 12);
  fixture.settle(12);
  fixture.settle(11 + HEARTBEAT_MS);
  expectForwarded(fixture, [1, 2, 1]);
});

test('the writes that follow a rejected write are kept out of the log until they are resent without it', () => {
  const fixture = forwardingFollower();
  const follow = (id: number): ClientMessage => {
    const prefix = { ackDistance: null, order: { predecessors: [1], canceled: [] } };
    const write = putNumber(id);
    return { ...write, operation: prependSessionPrefix(prefix, write.operation) };
  };
  const invalid = { ...putNumber(2), operation: Uint8Array.of(1) };
  for (const write of [invalid, follow(3), follow(4), putNumber(3), follow(4)]) {
    fixture.receiveFromClient(write, 11);
  }
  fixture.settle(11);
  expect(fixture.responses()).toMatchObject([
    { id: 2, code: 'INVALID_ARGUMENT' },
    { id: 3, code: 'OUT_OF_ORDER', outcome: 'not-applied' },
    { id: 4, code: 'OUT_OF_ORDER', outcome: 'not-applied' },
  ]);
  const forwarded = fixture.sent('forward').flatMap(({ requests }) => requests);
  expect(forwarded.map(({ sequence }) => sequence)).toEqual([1, 3, 4]);
});

test('if a replaced leader rejects a write, the node retries it immediately', () => {
  const fixture = forwardingFollower();
  replaceLeader(fixture, 20);
  fixture.receiveFromPeer({ type: 'forwarded', batch: 1, results: [notLeaderResult()] }, 22);
  fixture.settle(22);
  expectForwarded(fixture, [1, 1]);
  expect(fixture.responses()).toEqual([]);
});
