import { getEventListeners } from 'node:events';
import { expect, test } from 'vitest';

import { exponentialBackoffMs } from '../../../src/base/backoff.ts';
import type { Clock } from '../../../src/base/clock.ts';
import { pollUntil, sleep, sleepUnlessAborted } from '../../../src/base/wait.ts';
import { ManualClock } from '../transport/manual-clock.ts';

test('backoff doubles up to its maximum, and a base of 0 stays 0', () => {
  expect([0, 1, 2, 5_000].map((attempt) => exponentialBackoffMs(20, attempt, 70))).toEqual([20, 40, 70, 70]);
  expect(exponentialBackoffMs(0, 5_000, 70)).toBe(0);
});

test('a completed sleep removes its abort listener', async () => {
  const clock = new ManualClock();
  const { signal } = new AbortController();
  const slept = sleepUnlessAborted(clock, 10, signal);
  clock.advance(10);
  expect(await slept).toBe(true);
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});

test('an aborted sleep rejects with the reason and leaves no timer', async () => {
  const clock = new ManualClock();
  const controller = new AbortController();
  const slept = sleep(clock, 10, controller.signal);
  controller.abort(new Error('interrupted'));
  await expect(slept).rejects.toThrow('interrupted');
  expect(await sleepUnlessAborted(clock, 10, controller.signal)).toBe(false);
  expect(clock.pending).toBe(0);
});

test.each([
  { timeoutMs: 0, lastProbeMs: 0 },
  { timeoutMs: 20, lastProbeMs: 20 },
  { timeoutMs: 90, lastProbeMs: 50 },
])('polling stops on success, or after $timeoutMs ms', async ({ timeoutMs, lastProbeMs }) => {
  const manual = new ManualClock();
  const clock: Clock = {
    now: () => manual.now(),
    schedule: (delayMs, task) => {
      queueMicrotask(() => manual.advance(delayMs));
      return manual.schedule(delayMs, task);
    },
  };
  expect(await pollUntil(clock, { intervalMs: 10, timeoutMs }, clock.now, (ms) => ms === 50)).toBe(
    lastProbeMs,
  );
});
