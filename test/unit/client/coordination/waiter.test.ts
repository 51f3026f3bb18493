import { expect, test } from 'vitest';

import { Waiter } from '../../../../src/client/coordination/waiter.ts';
import { QuorateError } from '../../../../src/client/index.ts';
import { Call } from '../../../../src/client/requests/call.ts';
import { EngineDriver } from '../../../../src/client/requests/driver.ts';

test('neither a late overload error nor a late response extends the waiting time of the caller', async () => {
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
  const waiter = new Waiter(Call.root(driver, 5_000).waiting({ timeoutMs: 300 }), '~lock/jobs#');
  const rejected = waiter.retry(async () => {
    now = 250;
    throw new QuorateError('OVERLOADED', 'busy', { details: { retryAfterMs: 100 } });
  });
  await expect(rejected).rejects.toMatchObject({ code: 'OVERLOADED' });
  expect(now).toBe(300);
  await expect(waiter.retry(async () => 'a response that has arrived')).rejects.toMatchObject({
    code: 'TIMEOUT',
  });
});
