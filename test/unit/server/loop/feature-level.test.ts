/** Every operation has the first level so far, so these tests give the cluster a lower one. */
import { expect, test } from 'vitest';
import { encodeOperation } from '../../../../src/wire/operations/operation-codec.ts';
import { INITIAL_FEATURE_LEVEL } from '../../../../src/wire/versions.ts';
import { Bench, increment } from './loop-bench.ts';

const REJECTED = { code: 'PROTOCOL_MISMATCH', outcome: 'not-applied' };

function leaderBelowTheLevel(): Bench {
  const bench = new Bench(['n1', 'n2', 'n3']);
  bench.lead(1_000);
  bench.featureLevel = INITIAL_FEATURE_LEVEL - 1;
  return bench;
}

test('a node rejects an operation until the cluster has its feature level', () => {
  const bench = leaderBelowTheLevel();
  bench.say(increment(1), 1_000);
  bench.settle(1_000);
  const message =
    'this increment needs feature level 0.3, and the cluster has 0.2; run Quorate 0.3 or later on all members';
  expect(bench.responses()).toMatchObject([{ type: 'failed', id: 1, message, ...REJECTED }]);
  bench.featureLevel = INITIAL_FEATURE_LEVEL;
  bench.say(increment(2), 1_000);
  bench.settle(1_000);
  bench.acknowledge(bench.lastSent, 1_000);
  expect(bench.responses()[1]).toMatchObject({ type: 'writeResponse', id: 2, response: { value: 1n } });
});

test('a leader rejects a forwarded operation of a feature level that the cluster does not have', () => {
  const bench = leaderBelowTheLevel();
  const operation = encodeOperation({ type: 'compact', revision: 1 });
  const request = { session: 0n, sequence: 0, principal: 'user:ci', credential: '', operation } as const;
  bench.hear({ type: 'forward', batch: 1, requests: [request] }, 1_000);
  bench.settle(1_000);
  expect(bench.sent('forwarded')).toMatchObject([{ results: [{ accepted: false, ...REJECTED }] }]);
});
