/**
 * The faults of an application on a container cluster: its links, and its own container.
 * @module-tag long
 */
import { symlink } from 'node:fs/promises';
import path from 'node:path';
import { GenericContainer, type StartedTestContainer, Wait } from 'testcontainers';
import { expect, onTestFinished, test, vi } from 'vitest';

import { type ContainerCluster, startContainerCluster } from '../../src/testing/index.ts';
import { linesOf, run } from '../support/engine/command.ts';
import { LABEL, nodeImage } from '../support/engine/provided.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { installPackage } from '../support/installed-package.ts';
import { JEST, passedTestsIn, TEST_RUNNERS } from '../support/installed-runners.ts';
import { testFaultsOf } from '../support/test-cluster-faults.ts';
import { ROOT, readText } from '../tidy/repository.ts';

const IN_DOCKER = { tags: ['docker'], timeout: 300_000 };
/** The service of the guide. */
const SHOP_IMAGE = 'shop:test';
const SHOP = `
require('/app/dist/client/index.cjs').connect().then((db) => {
  const store = () => db.increment('orders', 1, { timeoutMs: 8000 }).then(() => 200, () => 503);
  http.createServer(async (request, response) => response.writeHead(await store()).end()).listen(8080, () => console.log('listening'));
});`;

testFaultsOf(() => startContainerCluster(), IN_DOCKER);

test(
  'a container is isolated alone or with nodes, and reaches only the nodes of its group',
  IN_DOCKER,
  async () => {
    await buildShop();
    await using cluster = await startContainerCluster();
    await using a = await startShop(cluster);
    await using b = await startShop(cluster);
    const statuses = (): Promise<number[]> => Promise.all([a, b].map(order));
    expect(await statuses()).toEqual([200, 200]);

    expect(await cluster.partition(a)).toEqual([]);
    expect(await statuses()).toEqual([503, 200]);

    expect(await cluster.partition([a, 'n2', 'n3'], [b, 'n1'])).toHaveLength(3);
    await waitFor('the majority serves its container', async () => (await order(a)) === 200 || undefined);
    // A restart must not lift the partition.
    await cluster.restart('n2');
    expect(await statuses()).toEqual([200, 503]);

    await expect(cluster.partition(a, [a, 'n1'])).rejects.toThrow('is in more than one group');
    await cluster.heal();
    await waitFor('both are served', async () => (await statuses()).every((it) => it === 200) || undefined);

    await b.stop({ remove: false });
    await expect(cluster.partition(b)).rejects.toThrow('is not running in the network of this test cluster');
    await run('docker', ['rm', '--volumes', b.getId()]);
    await expect(cluster.partition(b)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
  },
);

test(
  'a cluster that closes before the container leaves only that container, still running',
  IN_DOCKER,
  async () => {
    await buildShop();
    await using cluster = await startContainerCluster();
    await using shop = await startShop(cluster);
    await cluster.partition([shop, 'n1']);
    await cluster.close();
    for (const list of ['ps --all', 'network ls', 'volume ls']) {
      expect(
        await run('docker', [
          ...list.split(' '),
          '--quiet',
          '--filter',
          `label=${LABEL}=${cluster.network.name}`,
        ]),
      ).toBe('');
    }
    expect(linesOf(await run('docker', ['ps', '--quiet', '--no-trunc']))).toContain(shop.getId());
  },
);

test("in an empty project, the guide's service in a container passes in each test runner", {
  ...IN_DOCKER,
  timeout: 600_000,
}, async () => {
  const [, example = ''] =
    /### Run your application in a container.*?```ts\n(.*?)```/su.exec(readText('docs/guide/testing.md')) ??
    [];
  await buildShop();
  await using installed = await installPackage();
  await installed.run('npm', ['install', '--prefer-offline', '--no-audit', '--no-fund', JEST]);
  for (const name of ['vitest', 'testcontainers']) {
    await symlink(path.join(ROOT, 'node_modules', name), path.join(installed.dir, 'node_modules', name));
  }
  for (const runner of TEST_RUNNERS) {
    expect(await passedTestsIn(runner, installed, [example]), runner).toBe(1);
  }
});

/** The image runs as a user without privileges, and may lack even a shell. */
async function buildShop(): Promise<void> {
  const entrypoint = JSON.stringify(['node', '--eval', SHOP]);
  const input = `FROM ${nodeImage()}\nHEALTHCHECK NONE\nENTRYPOINT ${entrypoint}`;
  await run('docker', ['build', '--tag', SHOP_IMAGE, '-'], { input });
  // The image of Ryuk needs a registry.
  vi.stubEnv('TESTCONTAINERS_RYUK_DISABLED', 'true');
  onTestFinished(async () => {
    vi.unstubAllEnvs();
    await run('docker', ['image', 'rm', SHOP_IMAGE]);
  });
}

function startShop({ network }: ContainerCluster): Promise<StartedTestContainer> {
  return new GenericContainer(SHOP_IMAGE)
    .withNetworkMode(network.name)
    .withEnvironment({ QUORATE_ENDPOINTS: network.url })
    .withDroppedCapabilities('ALL')
    .withExposedPorts(8080)
    .withWaitStrategy(Wait.forLogMessage('listening'))
    .start();
}

async function order(shop: StartedTestContainer): Promise<number> {
  return (await fetch(`http://${shop.getHost()}:${shop.getMappedPort(8080)}/orders`, { method: 'POST' }))
    .status;
}
