import { expect, test } from 'vitest';
import { decodeEnvelope } from '../../../../../src/wire/log/envelope.ts';
import { Fixture, HEARTBEAT_MS, increment } from '../loop-fixture.ts';

/** Returns the stamp of the newest entry that was sent to the others. */
function lastStamp(fixture: Fixture): number {
  const entries = fixture
    .sent('raft')
    .flatMap(({ message }) => (message.type === 'append' ? message.entries : []));
  const last = entries.findLast((entry) => entry.kind === 'command');
  return last?.kind === 'command' ? decodeEnvelope(last.data).clusterTimeMs : Number.NaN;
}

// Guarantees: LEASE-2
test('while a leader hears from no quorum, cluster time advances by at most one election timeout', () => {
  const fixture = new Fixture(['n1', 'n2', 'n3']);
  fixture.lead(600);
  // After several harmless heartbeat gaps, the leader continues for three election timeouts without a quorum.
  for (const now of [800, 1_000, 1_200]) fixture.acknowledge(1, now);
  fixture.say(increment(1), 1_200);
  fixture.settle(1_200);
  const before = lastStamp(fixture);
  for (let now = 1_200; now < 2_900; now += HEARTBEAT_MS) fixture.settle(now);
  expect(fixture.loop.view.isLeader).toBe(true);
  fixture.say(increment(2), 2_900);
  fixture.settle(2_900);
  expect(lastStamp(fixture) - before).toBe(600);
  fixture.acknowledge(3, 2_910);
  fixture.say(increment(3), 2_930);
  fixture.settle(2_930);
  expect(lastStamp(fixture) - before).toBeLessThanOrEqual(600 + 30);
  expect(lastStamp(fixture) - before).toBeGreaterThanOrEqual(600 + 20);
});
