import { expect, test } from 'vitest';
import { decodeEnvelope } from '../../../../../src/wire/log/envelope.ts';
import { Bench, HEARTBEAT_MS, increment } from '../loop-bench.ts';

/** Returns the stamp of the newest entry that was sent to the others. */
function lastStamp(bench: Bench): number {
  const entries = bench
    .sent('raft')
    .flatMap(({ message }) => (message.type === 'append' ? message.entries : []));
  const last = entries.findLast((entry) => entry.kind === 'command');
  return last?.kind === 'command' ? decodeEnvelope(last.data).clusterTimeMs : Number.NaN;
}

test('while a leader hears from no quorum, cluster time advances by at most one election timeout', () => {
  const bench = new Bench(['n1', 'n2', 'n3']);
  bench.lead(600);
  // After several harmless heartbeat gaps, the leader continues for three election timeouts without a quorum.
  for (const now of [800, 1_000, 1_200]) bench.acknowledge(1, now);
  bench.say(increment(1), 1_200);
  bench.settle(1_200);
  const before = lastStamp(bench);
  for (let now = 1_200; now < 2_900; now += HEARTBEAT_MS) bench.settle(now);
  expect(bench.loop.view.isLeader).toBe(true);
  bench.say(increment(2), 2_900);
  bench.settle(2_900);
  expect(lastStamp(bench) - before).toBe(600);
  bench.acknowledge(3, 2_910);
  bench.say(increment(3), 2_930);
  bench.settle(2_930);
  expect(lastStamp(bench) - before).toBeLessThanOrEqual(600 + 30);
  expect(lastStamp(bench) - before).toBeGreaterThanOrEqual(600 + 20);
});
