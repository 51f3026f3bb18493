import { expect, test } from 'vitest';

import { LINK_TUNING } from '../../../../../src/transport/peers/link-tuning.ts';
import { asMemberId } from '../../../../../src/wire/names/member-id.ts';
import { encodeOperation } from '../../../../../src/wire/operations/operation-codec.ts';
import { put } from '../../../kv/store.ts';
import { HEARTBEAT_MS, heartbeat, LoopFixture, N2, write } from '../loop-fixture.ts';

const LINK_TIMEOUT_MS = LINK_TUNING.maxMissedHeartbeats * HEARTBEAT_MS;
const RESUMED_AT = 10 + LINK_TIMEOUT_MS;
const BEFORE_PAUSE = put('k', 'before');
const AFTER_PAUSE = put('k', 'after');
const BOTH_IN_ORDER = [encodeOperation(BEFORE_PAUSE), encodeOperation(AFTER_PAUSE)];

/** Returns a follower that has received one write just before a pause, and one just after it. */
function resumedFollower(pausedMs = LINK_TIMEOUT_MS): LoopFixture {
  const fixture = new LoopFixture(['n1', 'n2', 'n3']);
  const pausedAt = RESUMED_AT - pausedMs;
  fixture.becomeFollower(pausedAt);
  const wakeAt = fixture.settle(pausedAt);
  fixture.receiveFromClient(write(1, BEFORE_PAUSE), pausedAt);
  fixture.loop.step({ type: 'paused', forMs: RESUMED_AT - wakeAt }, RESUMED_AT);
  fixture.receiveFromClient(write(2, AFTER_PAUSE), RESUMED_AT);
  fixture.receiveRaft(heartbeat(60, 1), RESUMED_AT);
  return fixture;
}

function forwardedBy(fixture: LoopFixture): readonly Uint8Array[] {
  return fixture.sent('forward').flatMap(({ requests }) => requests.map(({ operation }) => operation));
}

test('if the leader closed its connection during a pause, writes use the next connection and do not fail', () => {
  const fixture = resumedFollower();
  fixture.loop.step({ type: 'peerDown', peer: N2, closed: true }, RESUMED_AT + 1);
  fixture.settle(RESUMED_AT + 1);
  expect(fixture.responses()).toEqual([]);
  expect(forwardedBy(fixture)).toEqual([]);
  fixture.becomeFollower(RESUMED_AT + 2);
  expect(forwardedBy(fixture)).toEqual(BOTH_IN_ORDER);
});

test("if the leader's connection survives a pause, writes wait for three heartbeat intervals", () => {
  const fixture = resumedFollower();
  fixture.loop.step({ type: 'peerDown', peer: asMemberId('n3'), closed: true }, RESUMED_AT + 1);
  fixture.settle(RESUMED_AT + 3 * HEARTBEAT_MS - 1);
  expect(forwardedBy(fixture)).toEqual([]);
  fixture.settle(RESUMED_AT + 3 * HEARTBEAT_MS);
  expect(forwardedBy(fixture)).toEqual(BOTH_IN_ORDER);
});

test('a second pause does not extend the wait', () => {
  const fixture = resumedFollower();
  const now = RESUMED_AT + LINK_TIMEOUT_MS;
  fixture.loop.step({ type: 'paused', forMs: LINK_TIMEOUT_MS }, now);
  fixture.receiveRaft(heartbeat(now, 1), now);
  expect(forwardedBy(fixture)).toEqual(BOTH_IN_ORDER);
});

test("a pause that is shorter than the connection's timeout delays no write", () => {
  expect(forwardedBy(resumedFollower(LINK_TIMEOUT_MS - 1))).toEqual(BOTH_IN_ORDER);
});
