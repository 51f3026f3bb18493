import { describe, expect, test } from 'vitest';

import { RealTimeRecorder } from '../../../../../src/server/loop/leader/real-time-recorder.ts';
import { encodeEnvelope } from '../../../../../src/wire/log/envelope.ts';
import { FEATURE_LEVELS } from '../../../../../src/wire/versions.ts';

const NOON = Date.UTC(2027, 0, 8, 12);
const HOUR_MS = 3_600_000;
const at = (ms: number) => ({ earliestMs: NOON + ms, latestMs: NOON + ms });

/** A node whose time of day is noon plus its monotonic time plus `stepMs`. */
class Node {
  stepMs = 0;
  readonly recorder = new RealTimeRecorder({
    featureLevel: () => FEATURE_LEVELS.max,
    timeOfDay: (now) => at(now + this.stepMs),
    preservesTtls: false,
  });

  /** Receives the entry that the leader of term 1 has stamped at `stamp`, when cluster time was still real time. */
  receive(stamp: number, now = stamp): void {
    const data = encodeEnvelope(stamp, [], undefined, {
      rules: '0.5',
      realTime: { pausedMs: 0, timeOfDay: at(stamp) },
    });
    this.recorder.recordReceived([{ kind: 'command', index: 1, term: 1, data }], now);
  }

  lead(now: number, stamp: number) {
    this.recorder.onLeadershipChanged({ isLeader: true, term: 2 });
    return this.recorder.next(now, stamp)?.realTime ?? expect.unreachable();
  }
}

// Guarantees: TTL-7
describe('the first entry of a leader', () => {
  test.each([
    ['an outage', 13_000, 0, 11_999],
    ['a failover', 2_000, 0, 0],
    ['a failover after the clocks were set forward', 2_000, HOUR_MS, 0],
    ['an outage in which the clocks were set forward', 13_000, HOUR_MS, 11_999],
    ['a jump of its monotonic clock', HOUR_MS, -HOUR_MS + 2_000, 0],
  ])('after %s reports what both of its clocks show', (_, now, stepMs, pausedMs) => {
    const node = new Node();
    node.receive(500);
    node.stepMs = stepMs;
    expect(node.lead(now, 1_000).pausedMs).toBe(pausedMs);
  });

  test('reports an outage for which the last entry has waited in a socket', () => {
    const node = new Node();
    node.receive(500);
    node.receive(1_000, 12_500);
    expect(node.lead(13_000, 1_000).pausedMs).toBe(11_994);
  });

  test('leaves the outage to the time of day if the node has started since the last entry', () => {
    expect(new Node().lead(13_000, 1_000).pausedMs).toBeNull();
  });
});

test.each([
  ['the time of day has jumped forward', 5_000, 1_000, true],
  ['the time of day has jumped back', 5_000, -1_000, true],
  ['the time of day has changed a little', 5_000, 999, false],
  ['cluster time has paused', 0, 0, false],
])('whether a leader needs an entry after %s', (_, stamp, stepMs, isDue) => {
  const node = new Node();
  node.recorder.recordAppended(0, 0, node.lead(0, 0));
  node.stepMs = stepMs;
  expect(node.recorder.isEntryDue(5_000, node.lead(5_000, stamp))).toBe(isDue);
});
