/** Starts a test cluster whose nodes run in this process. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';

import { checkArgumentCount } from '../../input/extra-arguments.ts';
import { resolveForHost } from '../../server/config/host-memory.ts';
import type { NodeSettings } from '../../server/config/settings.ts';
import type { Backend, Link, Reachability } from '../cluster/backend.ts';
import { Cluster } from '../cluster/cluster.ts';
import type { InProcessCluster, TestClusterOptions, TestSettings } from '../cluster/contract.ts';
import { type CheckedOptions, checkDuration, checkOptions } from '../cluster/options.ts';
import { settleAll } from '../cluster/settle-all.ts';
import { advanceTime, MAX_ADVANCE_MS } from './advance-time.ts';
import { openLink } from './link.ts';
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
export async function startTestCluster(options: TestClusterOptions = {}): Promise<InProcessCluster> {
  checkArgumentCount(arguments, 1);
  const checked = checkOptions('startTestCluster', options);
  const backend = new LocalBackend(checked, await mkdtemp(path.join(tmpdir(), 'quorate-test-')));
  try {
    await settleAll(backend.members.map((member) => member.openPorts()));
    const cluster = new Cluster(backend);
    return await cluster.start({
      delayPeers: cluster.method((ms) => backend.delayPeers(checkDuration('the delay', ms))),
      advanceTime: cluster.method((ms) =>
        advanceTime(cluster, backend.members, checkDuration('the time', ms, MAX_ADVANCE_MS)),
      ),
    });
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

  /** Two nodes share one connection, which cannot work in only one direction. */
  async setLinks(hears: Reachability): Promise<void> {
    const ids = this.members.map(({ id }) => id);
    for (const member of this.members) {
      member.isolateFrom(ids.filter((id) => !hears(member.id, id) || !hears(id, member.id)));
    }
  }

  async isolateClients(isolated: readonly LocalMember[]): Promise<void> {
    for (const member of this.members) {
      if (isolated.includes(member)) member.clientPort.drop('requests', 'responses');
      else member.clientPort.heal();
    }
  }

  /** Each connection between two nodes passes the proxy of exactly one of them. */
  delayPeers(delayMs: number): void {
    for (const { peerPort } of this.members) peerPort.delayMs = delayMs;
  }

  openLink(): Promise<Link> {
    return openLink(this.members);
  }

  async heal(): Promise<void> {
    this.delayPeers(0);
    await this.isolateClients([]);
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
