/**
 * @module-tag long
 * @module-tag clients-of-etcd
 */
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { expect } from 'vitest';

import { type Cluster, startCluster } from '../../support/cluster.ts';
import { freeAddresses } from '../../support/harness/free-ports.ts';
import type { SupervisedProcess } from '../../support/harness/supervised-process.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { testOverTrials } from '../../support/trials/trials.ts';
import { pathOf, startProgram, workThroughKills } from './support.ts';

interface Vault {
  readonly server: SupervisedProcess;
  /** Returns the JSON of the response, and rejects unless the request succeeded. */
  readonly ask: (route: string, request?: VaultRequest) => Promise<Record<string, unknown>>;
}

interface VaultRequest {
  readonly token?: string;
  readonly body?: object;
}

testOverTrials(
  'Vault keeps its secrets and its lock through kills of the leader, and its standby then takes over',
  { timeout: 240_000 },
  async (bound) => {
    await using cluster = await startCluster();
    const [active, standby] = await Promise.all([startVault(cluster, 'a'), startVault(cluster, 'b')]);
    const made = await active.ask('sys/init', { body: { secret_shares: 1, secret_threshold: 1 } });
    const token = String(made['root_token']);
    const unseal = { body: { key: String(made['keys']) } };
    await active.ask('sys/unseal', unseal);
    await untilActive(active);
    await standby.ask('sys/unseal', unseal);
    await active.ask('sys/mounts/secret', { token, body: { type: 'kv' } });

    const { done, failures } = await workThroughKills(cluster, async (number) => {
      await active.ask(`secret/${number}`, { token, body: { number } });
    });
    // Only the write that the killed node was handling may fail.
    bound(() => expect(failures.length, failures.join('\n')).toBeLessThanOrEqual(cluster.nodes.length));
    expect(await active.ask('sys/leader')).toMatchObject({ is_self: true });
    expect(active.server.log.filter((line) => line.includes('leadership lost'))).toEqual([]);

    await active.server.stop();
    await untilActive(standby);
    for (const number of done) {
      expect(await standby.ask(`secret/${number}`, { token })).toMatchObject({ data: { number } });
    }
  },
);

async function startVault(cluster: Cluster, name: string): Promise<Vault> {
  const [address = '', clusterAddress = ''] = await freeAddresses(2);
  const endpoints = cluster.nodes.map(({ client }) => `http://${client}`).join();
  const settings = {
    storage: { etcd: { address: endpoints, etcd_api: 'v3', ha_enabled: 'true' } },
    listener: { tcp: { address, cluster_address: clusterAddress, tls_disable: true } },
    api_addr: `http://${address}`,
    cluster_addr: `https://${clusterAddress}`,
    disable_mlock: true,
  };
  const file = path.join(cluster.backend.dir, `vault-${name}.json`);
  await writeFile(file, JSON.stringify(settings));
  const ask: Vault['ask'] = async (route, { token = '', body } = {}) => {
    const response = await fetch(`http://${address}/v1/${route}`, {
      headers: { 'x-vault-token': token },
      ...(body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) }),
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`${route}: ${response.status} ${text}`);
    return Object(JSON.parse(text || '{}'));
  };
  const command = { program: await pathOf('vault'), args: ['server', `-config=${file}`] };
  return { ask, server: await startProgram(command, async () => 'initialized' in (await ask('sys/init'))) };
}

/** Only the active server answers its health check with 200. */
async function untilActive({ ask }: Vault): Promise<void> {
  await waitFor('Vault is active', async () => await ask('sys/health'));
}
