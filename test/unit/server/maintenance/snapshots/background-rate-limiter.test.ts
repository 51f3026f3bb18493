import { describe, expect, test } from 'vitest';

import { BackgroundRateLimiter } from '../../../../../src/server/maintenance/snapshots/background-rate-limiter.ts';

const MIB = 1024 * 1024;
const PART_BYTES = 64 * 1024;

/** Returns the rate of the background work in MiB/s while clients write at the given rate. */
function handedOut(writtenMibPerSecond: number, seconds = 100, mib = 0): number {
  let now = 50_000;
  const parts = new BackgroundRateLimiter(
    { now: () => now },
    () => (writtenMibPerSecond * MIB * now) / 1_000,
  );
  parts.begin(mib * MIB);
  let sent = 0;
  for (const end = now + 1_000 * seconds; now < end; now += Math.max(0.5, parts.waitMs())) {
    parts.consume(PART_BYTES);
    sent += PART_BYTES;
  }
  return sent / MIB / seconds;
}

function expectAbout(rate: number, mibPerSecond: number): void {
  expect(rate).toBeGreaterThan(0.9 * mibPerSecond);
  expect(rate).toBeLessThan(1.1 * mibPerSecond);
}

describe('the rate of snapshot creation', () => {
  test.each([
    ['no client writes', 0, 2],
    ['clients write 1 MiB/s', 1, 3],
    ['clients write 25 MiB/s', 25, 27],
  ])('is within 10 percent of its target when %s', (_when, writtenMibPerSecond, mibPerSecond) => {
    expectAbout(handedOut(writtenMibPerSecond), mibPerSecond);
  });
});

test('snapshot creation keeps to its rate limit in the first second, without an initial burst', () => {
  expectAbout(handedOut(10, 1), 12);
});

test('a large snapshot is made within a quarter of an hour', () => {
  expectAbout(handedOut(1, 100, 9_000), 11);
});
