/** @module-tag long */
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

import { type Cluster, startCluster } from '../../support/cluster.ts';
import { RunningCommand } from './cli-process.ts';

/** Starts one copy of an example as its README does. */
function example(name: string, cluster: Cluster, ...args: readonly string[]): RunningCommand {
  const program = fileURLToPath(new URL(`../../../examples/${name}/main.mjs`, import.meta.url));
  return new RunningCommand([cluster.endpoints, ...args], {}, program);
}

test('every example does what its README describes', async () => {
  await using cluster = await startCluster({ nodes: 3 });
  await Promise.all([worksOneAtATime(cluster), limitsTheRate(cluster), knowsWhoServes(cluster)]);
});

async function worksOneAtATime(cluster: Cluster): Promise<void> {
  await using first = example('elected-worker', cluster);
  const [, last] = await first.waitForStdout(/count (2)\n/u);
  await using second = example('elected-worker', cluster);
  await second.waitForStdout(/standing by\n/u);
  first.signal('SIGSTOP');
  const [, next] = await second.waitForStdout(/leading with token \d+\ncount (\d+)\n/u);
  expect(Number(next)).toBeGreaterThan(Number(last));
  first.signal('SIGCONT');
  await first.waitForStdout(/standing by again\n/u);
  second.signal('SIGKILL');
  // An increment that was committed before the pause can be printed after it.
  await first.waitForStdout(/standing by again\n(?:count \d+\n)?leading with token \d+\ncount \d+\n/u);
}

async function limitsTheRate(cluster: Cluster): Promise<void> {
  await using program = example('rate-limiter', cluster);
  // One whole window, in which exactly five requests pass, and the beginning of the next one.
  await program.waitForStdout(/(?:^|rejected\n)(?:passed\n){5}(?:rejected\n)+passed\n/u);
}

async function knowsWhoServes(cluster: Cluster): Promise<void> {
  await using first = example('service-registry', cluster, '10.0.0.1:80');
  await first.waitForStdout(/: 10\.0\.0\.1:80\n/u);
  await using second = example('service-registry', cluster, '10.0.0.2:80');
  await first.waitForStdout(/: 10\.0\.0\.1:80 10\.0\.0\.2:80\n/u);
  // From here on the program handles Ctrl-C.
  await second.waitForStdout(/10\.0\.0\.2:80\n/u);
  second.signal('SIGINT');
  expect((await second.ended).code).toBe(0);
  await first.waitForStdout(/10\.0\.0\.2:80\n\d+: 10\.0\.0\.1:80\n/u);
}
