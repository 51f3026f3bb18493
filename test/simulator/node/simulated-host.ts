/**
 * Implements `NodeHost`, a node's interface to its clock, random numbers, disk and network, for the
 * simulator.
 */

import type { RandomStream } from '../../../src/base/seeded-random.ts';
import type { StateLimits } from '../../../src/kv/cost/limits.ts';
import type { RaftOutput } from '../../../src/raft/contract/io.ts';
import type { MemberId } from '../../../src/raft/contract/types.ts';
import type { RuntimeTuning } from '../../../src/server/config/runtime-tuning.ts';
import type { NodeSettings } from '../../../src/server/config/settings.ts';
import type {
  AuthenticationService,
  BoundListeners,
  Caller,
  NodeHandlers,
} from '../../../src/server/host/listening.ts';
import type {
  LoopObserver,
  NodeDirectory,
  NodeHost,
  ScrubSchedule,
} from '../../../src/server/host/node-host.ts';
import { type LogStore, openDataDirectory } from '../../../src/storage/index.ts';
import { addressPrincipal } from '../../../src/wire/names/client-address.ts';
import { memberId } from '../../../src/wire/names/member-id.ts';
import type { VersionRange } from '../../../src/wire/versions.ts';
import { MemoryBlocks, type ProcessDisk } from '../disk/index.ts';
import type { Observation } from '../invariants/model/invariant.ts';
import type { LoopContract } from '../invariants/service/loop-contract.ts';
import type { Kernel } from '../kernel/kernel.ts';
import type { Network } from '../network/network.ts';
import type { SimulatedSocket } from '../network/simulated-socket.ts';
import { observedLog, readRecoveredEntries } from './observed-log.ts';
import type { SimulatedProcess } from './simulated-process.ts';

/** Limits and settings that replace the production defaults in a simulated node. */
export interface NodeTuning {
  readonly runtimeTuning: Partial<RuntimeTuning>;
  readonly stateLimits: StateLimits;
  /**
   * The size of a snapshot chunk.
   * @default 2,048, so that even the snapshot of a small state has several chunks
   */
  readonly snapshotChunkBytes?: number;
  readonly scrubPace?: ScrubSchedule;
  /** How long one iteration of the node's event loop takes, in virtual milliseconds. @default 0 */
  readonly turnMs?: number;
  /** The free disk space at the start. @default unknown */
  readonly freeBytes?: number | null;
}

export interface HostEnvironment extends Omit<NodeTuning, 'freeBytes'> {
  readonly kernel: Kernel;
  readonly network: Network;
  readonly random: RandomStream;
  /**
   * A stream of its own, so that the ids do not shift the timeouts that recorded seeds draw from `random`.
   */
  readonly processIds: RandomStream;
  readonly disk: ProcessDisk;
  readonly levels: VersionRange;
  wallNow(this: void): number;
  /** Called with each connection to a peer, before the node gets it. */
  onPeerSocket(this: void, socket: SimulatedSocket): void;
  /**
   * Returns the free disk space, or null if it is unknown. After a null result the node stops calling this
   * function.
   */
  freeBytes(this: void): number | null;
  logReadDelayMs(this: void): number;
  observe(this: void, observation: Observation): void;
  /**
   * Returns the incarnation (the unique id of a data directory, 32 hex digits) for the node's next new
   * directory.
   */
  incarnation(this: void): string;
  onOpened(this: void, member: MemberId): void;
  /** Called when the node has opened its ports. */
  onListening(this: void, handlers: NodeHandlers, authentication: AuthenticationService): void;
  readonly tap: LoopObserver;
}

export function simulatedHost(self: SimulatedProcess, env: HostEnvironment): NodeHost {
  const { kernel, network, random } = env;
  return {
    clock: self.clock,
    randomBytes: (count) => random.bytes(count),
    newProcessId: () => Buffer.from(env.processIds.bytes(16)).toString('hex'),
    wallNow: env.wallNow,
    dialPeer: (address) => {
      const socket = network.dial(self, address);
      env.onPeerSocket(socket);
      return socket;
    },
    tap: env.tap,
    runtimeTuning: env.runtimeTuning,
    stateLimits: env.stateLimits,
    levels: env.levels,
    ...(env.scrubPace === undefined ? {} : { scrubPace: env.scrubPace }),
    freeBytes: (_dataDir, done) => done(env.freeBytes()),
    stateMemory: ({ memoryBudgetBytes: budgetBytes }) => {
      const cold = new MemoryBlocks();
      const preciseNow = (): number => SLOW_READ_MS * Math.floor(cold.readCount / READS_PER_SLOW_READ);
      return { keySeed: 0, blockBytes: VALUE_BLOCK_BYTES, spill: { budgetBytes, cold }, preciseNow };
    },
    bind: (settings, handlers, authentication) => {
      env.onListening(handlers, authentication);
      return Promise.resolve(bindPorts(self, env, settings, { handlers, authentication }));
    },
    readAccessFile: () => Promise.resolve(env.disk.accessFile),
    openDirectory: async (settings) => {
      const directory = await openDataDirectory({
        path: settings.dataDir,
        nodeId: settings.id,
        hasPeers: settings.peers.length > 1,
        randomBytes: () => Buffer.from(env.incarnation(), 'hex'),
        schedule: self.clock.schedule,
        disk: env.disk,
        levels: env.levels,
        snapshotChunkBytes: env.snapshotChunkBytes ?? SNAPSHOT_CHUNK_BYTES,
      });
      const onOpened = identityOf(directory);
      env.onOpened(onOpened.node);
      env.observe({ type: 'opened', ...onOpened, retainedClusters: retainedClustersOf(directory) });
      return observedDirectory(directory, self, env, kernel);
    },
  };
}

function retainedClustersOf({ retainedDirectories }: NodeDirectory): readonly (string | null)[] {
  return retainedDirectories.map(({ clusterId }) => clusterId);
}

function bindPorts(
  self: SimulatedProcess,
  { network, onPeerSocket }: HostEnvironment,
  settings: NodeSettings,
  {
    handlers,
    authentication,
  }: { readonly handlers: NodeHandlers; readonly authentication: AuthenticationService },
): BoundListeners {
  const bind = (
    address: NodeSettings['clientListen'],
    kind: 'client' | 'peer',
    accept: (socket: SimulatedSocket) => void,
  ): BoundListeners['client'] => {
    const unbind = network.listen(address, { owner: self, kind, accept });
    return {
      address,
      close: () => {
        unbind();
        return Promise.resolve();
      },
    };
  };
  return {
    client: bind(settings.clientListen, 'client', (socket) => {
      const caller = callerOf(socket.other, authentication);
      if (caller === null) socket.terminate();
      else handlers.onClient(socket, caller);
    }),
    peer: bind(settings.peerListen, 'peer', (socket) => {
      onPeerSocket(socket);
      handlers.onPeer(socket);
    }),
  };
}

function callerOf(client: SimulatedSocket | null, authentication: AuthenticationService): Caller | null {
  const { host: address = '', principal, admit } = client?.owner ?? {};
  if (admit !== undefined) return admit(authentication);
  return { principal: principal?.() ?? addressPrincipal(address), credential: '', address };
}

/**
 * Wraps a data directory. The wrapper tells the invariant checkers which member owns the directory, and which
 * entries its log contains when it is opened.
 */
function observedDirectory(
  directory: NodeDirectory,
  self: SimulatedProcess,
  { observe, onOpened, logReadDelayMs }: HostEnvironment,
  kernel: Kernel,
): NodeDirectory {
  const renew = async (replace: () => Promise<void>): Promise<void> => {
    observe({ type: 'ended', node: identityOf(directory).node });
    await replace();
    const renewed = identityOf(directory);
    onOpened(renewed.node);
    observe({ type: 'opened', ...renewed, retainedClusters: retainedClustersOf(directory) });
  };
  return {
    get identity() {
      return directory.identity;
    },
    get peerWriteCounts() {
      return directory.peerWriteCounts;
    },
    get warnings() {
      return directory.warnings;
    },
    get snapshots() {
      return directory.snapshots;
    },
    saveAccess: (record) => {
      kernel.expectMicrotasks();
      return directory.saveAccess(record);
    },
    saveGenesis: (genesis) => directory.saveGenesis(genesis),
    saveMembership: (membership) => {
      kernel.expectMicrotasks();
      return directory.saveMembership(membership);
    },
    completeJoin: (...position) => directory.completeJoin(...position),
    get hasOtherVoters() {
      return directory.hasOtherVoters;
    },
    replaceWithEmpty: (reason) => renew(() => directory.replaceWithEmpty(reason)),
    returnToCluster: (...given) => renew(() => directory.returnToCluster(...given)),
    yieldToRecoveredCluster: (...recoveredCluster) =>
      directory.identity.genesis === null
        ? directory.yieldToRecoveredCluster(...recoveredCluster)
        : renew(() => directory.yieldToRecoveredCluster(...recoveredCluster)),
    saveLastClients: (clients) => directory.saveLastClients(clients),
    checkReopening: () => Promise.reject(new Error('only the local disk can be checked')),
    retire: (record) => directory.retire(record),
    bootstrapRecoveredCluster: (...beginning) => directory.bootstrapRecoveredCluster(...beginning),
    get retainedDirectories() {
      return directory.retainedDirectories;
    },
    get hasRedundantData() {
      return directory.hasRedundantData;
    },
    deleteLostData: () => {
      kernel.expectMicrotasks();
      return directory.deleteLostData();
    },
    saveForkPoint: (forked) => {
      observe({ type: 'ended', node: identityOf(directory).node });
      return directory.saveForkPoint(forked);
    },
    markSnapshotsUntrusted: (reason) => directory.markSnapshotsUntrusted(reason),
    keepOnlyTrustedSnapshot: (snapshot) => directory.keepOnlyTrustedSnapshot(snapshot),
    savePeerWriteCounts: (remembered) => directory.savePeerWriteCounts(remembered),
    close: () => directory.close(),
    openLog: async (membership) => {
      const { node, cluster, ...rest } = identityOf(directory);
      if (cluster !== null) observe({ type: 'bootstrapped', node, ...rest, cluster });
      const log = await directory.openLog(membership);
      const entries = await readRecoveredEntries(log);
      observe({ type: 'started', node, recovered: log.recovered, entries });
      const observed = observedLog(log, node, self, observe, kernel);
      return delayReads(observed, self, logReadDelayMs);
    },
  };
}

function delayReads(log: LogStore, self: SimulatedProcess, delayMs: () => number): LogStore {
  const read = log.read.bind(log);
  log.read = (...request) => {
    if (delayMs() === 0) read(...request);
    else self.clock.schedule(delayMs(), () => read(...request));
  };
  return log;
}

interface DirectoryIdentity {
  readonly node: MemberId;
  readonly directory: string;
  readonly cluster: string | null;
}

function identityOf({ identity }: NodeDirectory): DirectoryIdentity {
  return {
    node: memberId(identity.nodeId, identity.incarnation),
    directory: `${identity.nodeId} ${identity.incarnation}`,
    cluster: identity.genesis?.clusterId ?? null,
  };
}

/**
 * Returns the incarnation (the id of a data directory) for a node's `position`-th directory. Simulated
 * incarnations are sequential, so traces can show the second directory of node n3 as `n3#2`.
 */
export function incarnationAt(position: number): string {
  return position.toString(16).padStart(32, '0');
}

/**
 * Returns the hooks that report the node's messages, writes, applied entries and reads to the invariant
 * checkers. Every node also reports a hash of its state at every 16th log index, so that the checkers can
 * compare the nodes' states.
 */
export function createLoopObserver(
  member: () => MemberId,
  observe: HostEnvironment['observe'],
  contract: LoopContract,
  source: {
    /** null while the node serves nothing, for example because its disk is stalled. */
    digest(): string | null;
    status(): Extract<Observation, { type: 'turned' }>['status'] | null;
  },
): LoopObserver {
  return {
    restored: (last) => {
      contract.restarted();
      observe({ type: 'restored', node: member(), last, digest: source.digest() ?? '' });
    },
    requested: (connection, message) => contract.requested(connection, message),
    responded: (connection, response) => contract.responded(connection, response),
    disconnected: (connection) => contract.disconnected(connection),
    drained: ({ messages, persist }: RaftOutput) => {
      const node = member();
      for (const message of messages) observe({ type: 'sent', node, message });
      if (persist !== null) observe({ type: 'persist', node, write: persist });
    },
    applied: (entry) =>
      observe({
        type: 'applied',
        node: member(),
        entry,
        digest: entry.index % DIGEST_EVERY === 0 ? source.digest() : null,
      }),
    read: (level, ageMs) => {
      const applied = level === 'bounded' ? source.status()?.lastApplied : undefined;
      if (applied !== undefined) observe({ type: 'answered', node: member(), applied, ageMs });
    },
    turned: () => {
      contract.turned();
      const status = source.status();
      if (status !== null) observe({ type: 'turned', node: member(), status });
    },
  };
}

const DIGEST_EVERY = 16;
const SNAPSHOT_CHUNK_BYTES = 2_048;
const VALUE_BLOCK_BYTES = 128;
/** Some reads of spilled values are reported as slow, so that scans end their pages early. */
const READS_PER_SLOW_READ = 101;
const SLOW_READ_MS = 10;
