/** Every operation has the first level so far, so these tests give the cluster a lower one. */
import { expect, test } from 'vitest';

import { encodeOperation } from '../../../../src/wire/operations/operation-codec.ts';
import { INITIAL_FEATURE_LEVEL } from '../../../../src/wire/versions.ts';
import { increment, LoopFixture } from './loop-fixture.ts';

const REJECTED = { code: 'PROTOCOL_MISMATCH', outcome: 'not-applied' };

function leaderBelowTheLevel(): LoopFixture {
  const fixture = new LoopFixture(['n1', 'n2', 'n3']);
  fixture.becomeLeader(1_000);
  fixture.members.level = INITIAL_FEATURE_LEVEL - 1;
  return fixture;
}

test('a node rejects an operation until the cluster has its feature level', () => {
  const fixture = leaderBelowTheLevel();
  fixture.receiveFromClient(increment(1), 1_000);
  fixture.settle(1_000);
  const message =
    'this increment requires feature level 0.3, but the cluster is at 0.2; run Quorate 0.3 or later on all members';
  expect(fixture.responses()).toMatchObject([{ type: 'failed', id: 1, message, ...REJECTED }]);
  fixture.members.level = INITIAL_FEATURE_LEVEL;
  fixture.receiveFromClient(increment(2), 1_000);
  fixture.settle(1_000);
  fixture.acknowledge(fixture.lastSent, 1_000);
  expect(fixture.responses()[1]).toMatchObject({ type: 'writeResponse', id: 2, response: { value: 1n } });
});

test('a leader rejects a forwarded operation of a feature level that the cluster does not have', () => {
  const fixture = leaderBelowTheLevel();
  const operation = encodeOperation({ type: 'compact', revision: 1 });
  const request = { session: 0n, sequence: 0, principal: 'user:ci', credential: '', operation } as const;
  fixture.receiveFromPeer({ type: 'forward', batch: 1, maxDelayMs: 0, requests: [request] }, 1_000);
  fixture.settle(1_000);
  expect(fixture.sent('forwarded')).toMatchObject([{ results: [{ accepted: false, ...REJECTED }] }]);
});
