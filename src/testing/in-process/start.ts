/** Starts a test cluster whose nodes run in this process. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';

import { checkArgumentCount } from '../../input/extra-arguments.ts';
import { resolveForHost } from '../../server/config/host-memory.ts';
import type { NodeSettings } from '../../server/config/settings.ts';
import type { Backend, Reachability } from '../cluster/backend.ts';
import { Cluster } from '../cluster/cluster.ts';
import type { TestCluster, TestClusterOptions, TestSettings } from '../cluster/contract.ts';
import { type CheckedOptions, checkOptions } from '../cluster/options.ts';
import { settleAll } from '../cluster/settle-all.ts';
import { LocalMember } from './member.ts';

/**
 * Starts a cluster of real nodes in this process, and resolves when all are ready. The nodes use free ports
 * and a temporary directory, so clusters can run in parallel. A cluster keeps the process running until it is
 * closed.
 *
 * The nodes and the SDK use real time even if the test uses fake timers. The nodes share the test's event
 * loop, so they also pause at a breakpoint.
 *
 * @param options - The number of nodes and their settings.
 * @throws
 * - `CONFIG_INVALID` if an option or setting is unknown or out of range.
 * - `TIMEOUT` if the nodes do not elect a leader within 30 seconds.
 * @example
 * ```ts
 * await using cluster = await startTestCluster();
 * await using db = await connect(cluster.url);
 * await cluster.killLeader();
 * ```
 */
export async function startTestCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  checkArgumentCount(arguments, 1);
  const checked = checkOptions('startTestCluster', options);
  const backend = new LocalBackend(checked, await mkdtemp(path.join(tmpdir(), 'quorate-test-')));
  try {
    await settleAll(backend.members.map((member) => member.openPorts()));
    return await new Cluster(backend).start();
  } catch (error) {
    // The error of the start says more than one of the close.
    await backend.close().catch(() => {});
    throw error;
  }
}

class LocalBackend implements Backend<LocalMember> {
  readonly members: readonly LocalMember[];
  readonly pollIntervalMs = 5;
  readonly #settings: TestSettings;
  readonly #dir: string;

  constructor({ ids, settings }: CheckedOptions, dir: string) {
    this.#settings = settings;
    this.#dir = dir;
    this.members = ids.map((id) => new LocalMember(id, (member) => this.#settingsOf(member)));
  }

  async bootstrap(): Promise<boolean> {
    await this.members[0]?.bootstrap();
    return true;
  }

  async setLinks(hears: Reachability): Promise<void> {
    const ids = this.members.map(({ id }) => id);
    for (const member of this.members) member.isolateFrom(ids.filter((id) => !hears(member.id, id)));
  }

  async close(): Promise<void> {
    try {
      await settleAll(this.members.map((member) => member.close()));
    } finally {
      await rm(this.#dir, { recursive: true, force: true });
    }
  }

  #settingsOf(member: LocalMember): NodeSettings {
    const values = {
      ...this.#settings,
      id: member.id,
      data: path.join(this.#dir, member.id),
      cluster: 'test',
      peers: Object.fromEntries(this.members.map(({ id, peerPort }) => [id, peerPort.address])),
      client: member.clientAddress,
      drills: true,
    };
    return resolveForHost({ options: { name: 'the settings of startTestCluster', values } });
  }
}
