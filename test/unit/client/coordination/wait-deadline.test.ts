import { expect, test } from 'vitest';

import { WaitDeadline } from '../../../../src/client/coordination/wait-deadline.ts';
import { QuorateError } from '../../../../src/client/index.ts';
import { EngineDriver } from '../../../../src/client/requests/driver.ts';
import { RequestSender } from '../../../../src/client/requests/request-sender.ts';

test('an overload error that arrives late does not extend the waiting time of the caller', async () => {
  let now = 0;
  const platform = {
    openSocket: () => ({ send: () => {}, close: () => {} }),
    endOfTurn: queueMicrotask,
    now: () => now,
    wallNow: () => now,
    schedule: (delayMs: number, run: () => void) => {
      now += delayMs;
      queueMicrotask(run);
      return () => {};
    },
    random: () => 0,
    label: () => '',
  };
  const options = { seeds: ['a:1'], discover: false, clusterId: null, clientName: 'test' };
  const driver = new EngineDriver(platform, { ...options, retry: true, sessions: true });
  const patience = new WaitDeadline(new RequestSender(driver, 5_000), '~lock/jobs#', { timeoutMs: 300 });
  const rejected = patience.retry(async () => {
    now = 250;
    throw new QuorateError('OVERLOADED', 'busy', { details: { retryAfterMs: 100 } });
  });
  await expect(rejected).rejects.toMatchObject({ code: 'OVERLOADED' });
  expect(now).toBe(300);
});
