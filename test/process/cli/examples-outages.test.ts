/**
 * Applications copy the examples, so each must keep working after faults. Those with dependencies have such a
 * test of their own.
 * @module-tag long
 */
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';

import { startCluster } from '../../support/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { RunningCommand } from './cli-process.ts';

/** What each example prints while it works. The registry prints its list when the test writes `probe`. */
const EXAMPLES = {
  'elected-worker': /count \d+\n[^]*count \d+\n/u,
  'rate-limiter': /rejected\npassed\n/u,
  'service-registry': /: 127\.0\.0\.1:80 probe\n/u,
};

/** Longer than the leases of the examples, and than the default timeout. */
const OUTAGE_MS = 7_000;

test('the examples work after a leader crash, a quorum loss, and the expiry of their leases', {
  timeout: 120_000,
}, async () => {
  await using cluster = await startCluster({ nodes: 3 });
  const db = await cluster.connect();
  const examples = Object.entries(EXAMPLES).map(([name, pattern]) => {
    const main = fileURLToPath(new URL(`../../../examples/${name}/main.mjs`, import.meta.url));
    const program = new RunningCommand([cluster.endpoints], {}, main);
    onTestFinished(() => program[Symbol.asyncDispose]());
    return { name, pattern, program };
  });
  const expectAllToWork = async (when: string): Promise<void> => {
    const checks = examples.map(({ name, pattern, program }) => {
      const seen = program.out.length;
      return waitFor(`${name} works ${when}`, async () => {
        await db.put('services/web/probe', '');
        return pattern.test(program.out.slice(seen)) || undefined;
      });
    });
    expect((await Promise.allSettled(checks)).filter(({ status }) => status === 'rejected')).toEqual([]);
  };
  await expectAllToWork('at the start');

  const crashed = await cluster.leader();
  await cluster.kill9(crashed);
  await expectAllToWork('after a leader crash');

  for (const { program } of examples) program.signal('SIGSTOP');
  await waitFor('the leases expire', async () => (await db.leases.limit()).leaseCount === 0 || undefined);
  await cluster.kill9(await cluster.leader());
  for (const { program } of examples) program.signal('SIGCONT');
  await expect(db.get('any', { timeoutMs: OUTAGE_MS })).rejects.toMatchObject({ retryable: true });
  await cluster.restart(crashed);
  await expectAllToWork('after an outage');
  expect(await db.get('services/web/127.0.0.1:80')).toBeDefined();
});
