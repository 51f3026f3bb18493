/** One node without ports, with a disk in memory and a manual clock. */

import type { MemberId } from '../../../../../src/raft/contract/types.ts';
import { RecentEvents } from '../../../../../src/server/activity/recent-events.ts';
import { ConsoleOrigins } from '../../../../../src/server/cluster/console-origins.ts';
import { PeerRouter } from '../../../../../src/server/cluster/peer-router.ts';
import { Peers } from '../../../../../src/server/cluster/peers.ts';
import type { PeersDeps } from '../../../../../src/server/cluster/peers-deps.ts';
import { resolveSettings } from '../../../../../src/server/config/resolve.ts';
import { type HostClock, type NodeHost } from '../../../../../src/server/host/node-host.ts';
import type { PinnedSnapshot } from '../../../../../src/server/maintenance/snapshots/on-demand.ts';
import { NodeRuntime, RuntimeSlot } from '../../../../../src/server/node/node-runtime.ts';
import { RuntimeLoader } from '../../../../../src/server/node/runtime-loader.ts';
import type { RuntimeDeps, RuntimeEvent } from '../../../../../src/server/node/runtime-types.ts';
import { systemHost } from '../../../../../src/server/node/system-host.ts';
import {
  type DataDirectory,
  type DirectoryHandle,
  openDataDirectory,
} from '../../../../../src/storage/index.ts';
import type { ServerMessage } from '../../../../../src/wire/messages/client-protocol.ts';
import type { Genesis, LinkMessage, PeerMessage } from '../../../../../src/wire/messages/peer-protocol.ts';
import { memberId } from '../../../../../src/wire/names/member-id.ts';
import { encodeOperation } from '../../../../../src/wire/operations/operation-codec.ts';
import { NEVER_FULL } from '../../../../support/client-memory.ts';
import { newScheduler } from '../../../../support/scheduler.ts';
import { put } from '../../../kv/store.ts';
import { type MemoryDisk, turn } from '../../../storage/memory-disk.ts';
import { CHUNK_BYTES } from '../../../storage/memory-log.ts';
import { CLUSTER_ID } from '../../../storage/snapshot-calls.ts';
import { ManualClock } from '../../../transport/manual-clock.ts';
import { PEER_MESSAGES } from '../../../wire/samples.ts';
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
  readonly current = new RuntimeSlot();
  readonly peers: Peers;
  readonly router: PeerRouter;
  readonly #loader: RuntimeLoader;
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
    const { current } = this;
    const recentEvents = new RecentEvents(log, host.clock);
    const node: PeersDeps = {
      consoleOrigins: new ConsoleOrigins(false),
      settings,
      directory,
      host,
      recentEvents,
      current,
      admin: { authorize: () => Promise.resolve(), handle: unused, report: () => Promise.resolve('{}') },
      bootstrapped: unused,
      rejoin: unused,
      failed: (error) => void this.failures.push(error),
    };
    const peers = new Peers(node, (owners) => new PeerRouter(owners));
    peers.send = (peer, message) => this.onPeerMessage(peer, message);
    this.peers = peers;
    this.router = new PeerRouter(peers);
    const deps: RuntimeDeps = {
      settings,
      host,
      log,
      peers,
      clients: {
        memory: NEVER_FULL,
        send: (_connection, message) => message.type !== 'changes' && this.toClient.push(message),
        close: () => {},
        flush: () => {},
      },
      incidents: recentEvents.incidents,
      scheduler: newScheduler(),
      disk: this,
      report: (event) => this.#onRuntimeEvent(event),
    };
    this.#loader = new RuntimeLoader({
      ...deps,
      genesis,
      directory,
      start: (stores) => {
        const runtime = new NodeRuntime(stores, deps);
        current.running = runtime;
        peers.rollbacks.onLogOpened(stores.log);
        runtime.start();
        return runtime;
      },
    });
  }

  #onRuntimeEvent(event: RuntimeEvent): void {
    const { running } = this.current;
    if (event.type === 'failed') this.failures.push(event.error);
    if (event.type === 'dataLost') this.losses.push(event.error);
    if (event.type !== 'snapshotFetched' || running === null) return;
    running.halt();
    this.current.running = null;
    this.interruptions += 1;
    this.#loader.replace(running, event.manifest);
  }

  /** Delivers one frame of the node `name`, which connects first if it has not yet. */
  receive(name: string, ...frame: readonly LinkMessage[]): void {
    if (this.peers.table.clientAddressOf(name) === null) {
      this.router.onUp(name, { ...PEER_MESSAGES.hello, nodeId: name, incarnation: INCARNATION });
    }
    this.router.onMessages(name, frame);
  }

  takeSnapshot(): Promise<PinnedSnapshot> {
    return this.runtime.snapshots.take(this.runtime.machine.appliedIndex, 'node');
  }

  halt(): void {
    this.#loader.halt();
    this.current.running?.halt();
  }

  async close(): Promise<void> {
    this.halt();
    await this.#loader.idle;
    await this.current.running?.close();
  }

  /** Returns a one-node cluster whose node is already the leader. */
  static async leading(disk: MemoryDisk = instantDisk()): Promise<SingleNode> {
    const node = await SingleNode.open(['n1'], disk);
    await node.until(() => node.current.serving?.loop.view.isLeader === true);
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
    node.#loader.load();
    await node.until(() => node.current.running !== null);
    return node;
  }

  get runtime(): NodeRuntime {
    const runtime = this.current.serving;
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

function unused(): never {
  throw new Error('not expected in this test');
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
