/** One node without ports, with a disk in memory and a manual clock. */

import type { MemberId } from '../../../../../src/raft/contract/types.ts';
import { resolveSettings } from '../../../../../src/server/config/resolve.ts';
import type { NodeRuntime } from '../../../../../src/server/node/node-runtime.ts';
import { RuntimeLifecycle } from '../../../../../src/server/node/runtime-loader.ts';
import { systemHost } from '../../../../../src/server/node/system-host.ts';
import { type HostClock, type NodeHost } from '../../../../../src/server/runtime/host/node-host.ts';
import { IncidentLog } from '../../../../../src/server/runtime/metrics/incident-log.ts';
import {
  type DataDirectory,
  type DirectoryHandle,
  openDataDirectory,
} from '../../../../../src/storage/index.ts';
import type { ServerMessage } from '../../../../../src/wire/messages/client-protocol.ts';
import type { Genesis, PeerMessage } from '../../../../../src/wire/messages/peer-protocol.ts';
import { memberId } from '../../../../../src/wire/names/member-id.ts';
import { encodeOperation } from '../../../../../src/wire/operations/operation-codec.ts';
import { INITIAL_FEATURE_LEVEL } from '../../../../../src/wire/versions.ts';
import { NEVER_FULL } from '../../../../support/client-memory.ts';
import { newScheduler } from '../../../../support/scheduler.ts';
import { put } from '../../../kv/store.ts';
import { type MemoryDisk, turn } from '../../../storage/memory-disk.ts';
import { CHUNK_BYTES } from '../../../storage/memory-log.ts';
import { CLUSTER_ID } from '../../../storage/snapshot-calls.ts';
import { ManualClock } from '../../../transport/manual-clock.ts';
import { instantDisk } from './snapshot-nodes.ts';

const INCARNATION = '1'.repeat(32);

export function memberNamed(name: string): MemberId {
  return memberId(name, INCARNATION);
}

function genesisOf(voters: readonly string[]): Genesis {
  return {
    clusterId: CLUSTER_ID,
    clusterName: 'test',
    voters: voters.map((id) => ({ id, incarnation: INCARNATION })),
  };
}

/** The smallest allowed value. */
const SNAPSHOT_LOG_BYTES = 64 * 1_024;

export class SingleNode {
  readonly clock: ManualClock;
  readonly directory: DataDirectory;
  readonly lifecycle: RuntimeLifecycle;
  readonly logMessages: string[] = [];
  readonly failures: unknown[] = [];
  readonly losses: Error[] = [];
  readonly toClient: ServerMessage[] = [];
  /** Called with each message that the node sends to a peer. */
  onPeerMessage: (peer: string, message: PeerMessage) => void = () => {};
  interruptions = 0;
  freeBytes: number | null = null;
  #requests = 0;

  private constructor(directory: DataDirectory, genesis: Genesis, clock: ManualClock) {
    this.clock = clock;
    this.directory = directory;
    const settings = resolveSettings({
      flags: {
        id: 'n1',
        data: '/data',
        cluster: 'test',
        peers: genesis.voters.map(({ id }, place) => `${id}=127.0.0.1:${7_401 + place}`).join(),
        snapshotLogBytes: String(SNAPSHOT_LOG_BYTES),
      },
    });
    const record = (_data: object, message: string): void => void this.logMessages.push(message);
    const host: NodeHost = {
      ...systemHost,
      clock: hostClock(clock),
      runtimeTuning: { checkInvariants: 'cheap' },
    };
    const log = { error: record, warn: record, info: record, debug: record };
    this.lifecycle = new RuntimeLifecycle({
      settings,
      genesis,
      directory,
      host,
      log,
      node: {
        peers: {
          membersChanged: () => {},
          timeOfDay: () => null,
          featureLevel: () => INITIAL_FEATURE_LEVEL,
          send: (peer, message) => this.onPeerMessage(peer, message),
        },
        clients: {
          memory: NEVER_FULL,
          send: (_connection, message) => message.type !== 'changes' && this.toClient.push(message),
          close: () => {},
        },
        dataLost: (why) => void this.losses.push(why),
        voters: () => genesis.voters.map(({ id }) => memberNamed(id)),
        incidents: new IncidentLog(),
        scheduler: newScheduler(),
        flush: () => {},
        stopped: () => {},
        freeBytes: () => this.freeBytes,
        linked: new Map(),
        interrupted: () => {
          this.interruptions += 1;
        },
        failed: (error) => void this.failures.push(error),
      },
    });
  }

  /** Returns a one-node cluster whose node is already the leader. */
  static async leading(disk: MemoryDisk = instantDisk()): Promise<SingleNode> {
    const node = await SingleNode.open(['n1'], disk);
    await node.until(() => node.lifecycle.runtime?.loop.view.isLeader === true);
    return node;
  }

  static async open(
    voters: readonly string[],
    disk: MemoryDisk,
    clock = new ManualClock(),
  ): Promise<SingleNode> {
    const directory = await openDataDirectory({
      path: '/data',
      nodeId: 'n1',
      randomBytes: (count) => new Uint8Array(count).fill(0x11),
      schedule: clock.schedule.bind(clock),
      disk: { at: () => directoryOn(disk) },
      snapshotChunkBytes: CHUNK_BYTES,
    });
    const genesis = genesisOf(voters);
    await directory.saveGenesis(genesis);
    const node = new SingleNode(directory, genesis, clock);
    node.lifecycle.open();
    await node.until(() => node.lifecycle.runtime !== null || node.lifecycle.repairReason !== null);
    return node;
  }

  get runtime(): NodeRuntime {
    const { runtime } = this.lifecycle;
    if (runtime === null) throw new Error('there is no core right now');
    return runtime;
  }

  /** Rejects if the condition is still false after a simulated minute. */
  async until(done: () => boolean): Promise<void> {
    for (let passed = 0; passed < 60_000; passed += 1) {
      if (done()) return;
      await this.run(1);
    }
    throw new Error(`the condition was not met in time\n${this.logMessages.join('\n')}`);
  }

  async run(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += 1) {
      for (let settling = 0; settling < 4; settling += 1) await turn();
      this.clock.advance(1);
    }
  }

  /** Writes enough log for a snapshot, while the state stays small. */
  async writeUntilSnapshotDue(): Promise<void> {
    await this.put('v'.repeat(SNAPSHOT_LOG_BYTES));
  }

  async put(value: string): Promise<void> {
    const { runtime } = this;
    this.#requests += 1;
    const id = this.#requests;
    const connection = id;
    const operation = encodeOperation(put('key', value));
    runtime.post({ type: 'clientOpened', connection, principal: 'user:ci' });
    const hello = { type: 'hello', minProtocol: 1, maxProtocol: 1, client: 'test', clusterId: null } as const;
    const write = { type: 'write', id, session: 0n, sequence: 0, timeoutMs: 5_000, operation } as const;
    runtime.post({ type: 'clientMessages', connection, messages: [hello, write] });
    await this.until(() => this.toClient.some((each) => each.type === 'writeResponse' && each.id === id));
  }
}

function hostClock(clock: ManualClock): HostClock {
  return {
    now: () => clock.now(),
    schedule: (delayMs, task) => clock.schedule(delayMs, task),
    endOfTurn: (task) => clock.schedule(0, task),
  };
}

function directoryOn(disk: MemoryDisk): DirectoryHandle {
  return {
    ...disk.directory,
    path: '/data',
    inspectLog: () => Promise.resolve({ kind: disk.records.size === 0 ? 'empty' : 'records' }),
    create: () => Promise.resolve(),
    restrictPermissions: () => Promise.resolve([]),
    openLog: () => Promise.resolve(disk.engine),
    quarantineData: () => Promise.resolve(disk.records.clear()),
    removeQuarantinedData: () => Promise.resolve(),
    close: () => {},
  };
}
