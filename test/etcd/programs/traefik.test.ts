/**
 * @module-tag long
 * @module-tag clients-of-etcd
 */
import { expect, test } from 'vitest';

import { startCluster } from '../../support/cluster.ts';
import { freeAddresses } from '../../support/harness/free-ports.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { pathOf, startProgram, workThroughKills } from './support.ts';

test('Traefik follows every change of its routes through kills of the leader, and loses none', async () => {
  await using cluster = await startCluster();
  const db = await cluster.connect();
  const [address = ''] = await freeAddresses(1);
  const route = async (name: string, target: string): Promise<unknown> =>
    await db.put(`traefik/http/routers/${name}/rule`, `Path(\`${target}\`)`);
  const isRouted = async (target: string): Promise<boolean> =>
    (await (await fetch(`http://${address}${target}`)).text()) === 'OK';
  for (const name of ['fixed', 'moving']) {
    await db.put(`traefik/http/routers/${name}/service`, 'ping@internal');
    await route(name, `/${name}`);
  }
  const args = [
    `--entrypoints.web.address=${address}`,
    `--providers.etcd.endpoints=${cluster.nodes.map(({ client }) => client).join()}`,
    '--providers.providersThrottleDuration=10ms',
    '--ping.manualRouting',
    '--global.checkNewVersion=false',
  ];
  await startProgram({ program: await pathOf('traefik'), args }, async () => await isRouted('/fixed'));

  const { failures } = await workThroughKills(cluster, async (number) => {
    await route('moving', `/${number}`);
    await waitFor(`the route /${number}`, async () => ((await isRouted(`/${number}`)) ? true : undefined));
    expect([await isRouted('/fixed'), await isRouted(`/${number - 1}`)]).toEqual([true, false]);
  });
  expect(failures).toEqual([]);
});
