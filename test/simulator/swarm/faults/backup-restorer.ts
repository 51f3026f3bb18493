/**
 * Saves backups and restores them with the product's code (server/recovery/restored-directories.ts). A
 * backup is the committed log up to some index; replaying it gives the state that `quorate snapshot save`
 * would have written.
 */

import type { RandomSource } from '../../../../src/base/seeded-random.ts';
import type { StateLimits } from '../../../../src/kv/cost/limits.ts';
import { createStateMachine, type StateMachine } from '../../../../src/kv/index.ts';
import type { Entry, Membership } from '../../../../src/raft/index.ts';
import {
  type RestoredCluster,
  restoreIntoDirectories,
} from '../../../../src/server/recovery/restored-directories.ts';
import { type DataDirectory, openDataDirectory } from '../../../../src/storage/index.ts';
import { batchOf } from '../../../../src/wire/log/envelope.ts';
import { formatEndpoint } from '../../../../src/wire/names/endpoints.ts';
import { type DiskImage, SimulatedDisk } from '../../disk/index.ts';
import { RestoreInvariants } from '../../invariants/histories/restored-clusters.ts';
import { trueTimeOfDayMs } from '../../model/time-of-day.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';
import type { LeaseHolderContext } from '../../workload/lease-holder.ts';
import type { HistorySink } from '../../workload/recording/call-recorder.ts';
import {
  type ClientContext,
  ClientHost,
  simulatedDriver,
} from '../../workload/recording/simulated-client.ts';
import {
  type InheritedState,
  inheritedStateOf,
  RestoredClusterClient,
} from '../../workload/restored-cluster-client.ts';

export type SimulatedBackup = readonly Entry[];

export interface RestoreContext extends ClientContext, Pick<LeaseHolderContext, 'aheadMs'> {
  readonly random: RandomSource;
  readonly nodes: readonly SimulatedNode[];
  readonly stateLimits: StateLimits;
  readonly snapshotChunkBytes: number;
  readonly recording: Pick<HistorySink, 'kernel' | 'fail' | 'note'>;
  /** Returns the committed log of the first cluster. */
  log(this: void): readonly Entry[];
  /** Called before the directories of `hosts` are replaced. The nodes are down. */
  restored(this: void, restored: RestoredCluster, hosts: readonly SimulatedNode[]): void;
}

export class BackupRestorer {
  readonly clients: RestoredClusterClient[] = [];
  readonly #world: RestoreContext;
  readonly #invariant: RestoreInvariants;
  #begun = 0;
  /** Restores run one after another, as an operator's commands do. */
  #running: Promise<void> = Promise.resolve();

  constructor(world: RestoreContext) {
    this.#world = world;
    this.#invariant = new RestoreInvariants(() => world.kernel.now());
  }

  /** Returns null if nothing is committed yet. */
  save(): SimulatedBackup | null {
    const log = this.#world.log();
    if (log.length === 0) return null;
    this.#world.recording.note(() => `the operator saves a backup up to index ${log.length}`);
    return log;
  }

  /**
   * Makes a new cluster of `members`, and starts those of them that are in `hosts`. The others keep their
   * data.
   */
  restore(backup: SimulatedBackup, hosts: readonly SimulatedNode[], members: readonly SimulatedNode[]): void {
    const { kernel } = this.#world;
    kernel.expectMicrotasks();
    this.#running = this.#running.then(() => this.#restore(backup, hosts, members)).catch(kernel.fail);
  }

  async #restore(
    backup: SimulatedBackup,
    hosts: readonly SimulatedNode[],
    members: readonly SimulatedNode[],
  ): Promise<void> {
    const { nodes, recording, log } = this.#world;
    this.#begun += 1;
    this.#invariant.onRevision(this.#replayIntoStateMachine(log()).revision);
    const machine = this.#replayIntoStateMachine(backup);
    const taken = inheritedStateOf(machine);
    const { images, ...restored } = await this.#buildDirectories(machine, backup, members);
    const { genesis, start } = restored;
    recording.note(
      () =>
        `the operator restores the backup as cluster ${genesis.clusterId} of ${formatNodeIds(members)}, ` +
        `from revision ${start.revision} on, and starts it on ${formatNodeIds(hosts)}`,
    );
    for (const { running } of nodes) this.#invariant.onRevision(running?.runtime?.machine.revision ?? 0);
    this.#invariant.onRestore(start.revision);
    for (const node of hosts) node.crash('kill');
    this.#world.restored(restored, hosts);
    this.#startRestoreClient(hosts, { cluster: genesis.clusterId, ...taken });
    for (const [node, image] of images) {
      if (!hosts.includes(node)) continue;
      node.disk.restore(image);
      node.start();
    }
  }

  /** Returns the state after `log`, and tells the invariant which leases the first cluster has granted. */
  #replayIntoStateMachine(log: readonly Entry[]): StateMachine {
    const machine = createStateMachine(this.#world.stateLimits);
    for (const entry of log) {
      for (const response of machine.applyBatch(entry, batchOf(entry))) {
        if (response.type === 'leaseGrant') {
          this.#invariant.onLeaseGranted(response.lease, 'the first cluster');
        }
      }
    }
    return machine;
  }

  async #buildDirectories(
    machine: StateMachine,
    backup: SimulatedBackup,
    members: readonly SimulatedNode[],
  ): Promise<RestoredCluster & { readonly images: ReadonlyMap<SimulatedNode, DiskImage> }> {
    const { kernel, random } = this.#world;
    const name = `restore ${this.#begun}`;
    const disks = members.map((node) => ({ node, disk: new SimulatedDisk(`${name} ${node.id}`, random) }));
    const directories: DataDirectory[] = [];
    for (const { node, disk } of disks) {
      const options = {
        path: node.settings.dataDir,
        nodeId: node.id,
        randomBytes: () => Buffer.from(node.nextIncarnation(), 'hex'),
        schedule: (delayMs: number, task: () => void) => kernel.schedule(delayMs, task),
        disk: disk.attach(kernel),
        snapshotChunkBytes: this.#world.snapshotChunkBytes,
      };
      directories.push(await openDataDirectory(options));
    }
    const draws = random.stream(name);
    const restored = await restoreIntoDirectories(directories, {
      machine,
      manifest: { last: backup.at(-1) ?? { index: 0, term: 0 }, membership: membershipIn(backup) },
      clusterName: members[0]?.settings.clusterName ?? '',
      members: members.map(({ id, settings }) => ({ id, address: settings.peerListen })),
      timeOfDayMs: trueTimeOfDayMs(kernel),
      randomBytes: (count) => draws.bytes(count),
    });
    await Promise.all(directories.map((directory) => directory.close()));
    machine.close();
    return { ...restored, images: new Map(disks.map(({ node, disk }) => [node, disk.snapshot()])) };
  }

  #startRestoreClient(hosts: readonly SimulatedNode[], inheritance: InheritedState): void {
    const { kernel, random, recording, aheadMs } = this.#world;
    const host = `r${this.#begun}`;
    const seeds = hosts.map(({ settings }) => formatEndpoint(settings.clientListen));
    const reach = {
      seeds,
      discover: true,
      sessions: true,
      sessionTtlMs: 60_000,
      cluster: inheritance.cluster,
    };
    const driver = simulatedDriver(new ClientHost(host, kernel), this.#world, random.stream(host), reach);
    const client = new RestoredClusterClient({
      driver,
      inheritance,
      invariant: this.#invariant,
      recording,
      aheadMs,
    });
    this.clients.push(client);
    client.start();
  }
}

function membershipIn(backup: SimulatedBackup): Membership {
  const last = backup.findLast((entry) => entry.kind === 'membership');
  return last?.membership ?? { voters: [], outgoing: [], learners: [] };
}

function formatNodeIds(nodes: readonly SimulatedNode[]): string {
  return nodes.map(({ id }) => id).join(', ');
}
