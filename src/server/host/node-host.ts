/**
 * The node's interface to its machine: time, randomness, disk and network. The node accesses these only
 * through this interface. `systemHost` implements it for a real machine, and the simulator has its own
 * implementation.
 */

import type { StartProblem } from '../../admin/status.ts';
import type { ApiResponse } from '../../api/connection.ts';
import type { Cancel, Clock, Millis } from '../../base/clock.ts';
import type { StateLimits } from '../../kv/cost/limits.ts';
import type { MemoryOptions } from '../../kv/rows/memory-options.ts';
import type { Entry } from '../../raft/contract/entry.ts';
import type { RaftOutput } from '../../raft/contract/io.ts';
import type { LogPosition } from '../../raft/contract/types.ts';
import type { DataDirectory, NodeRun } from '../../storage/index.ts';
import type { DialPeer } from '../../transport/index.ts';
import type { ReadLevel, ReceivedMessage } from '../../wire/messages/client-protocol.ts';
import type { VersionRange } from '../../wire/versions.ts';
import type { RuntimeTuning } from '../config/runtime-tuning.ts';
import type { NodeSettings } from '../config/settings.ts';
import type { RequestDiagnosticsChannel } from '../metrics/node-metrics.ts';
import type { AuditSink } from './audit.ts';
import type { FaultInjector } from './faults.ts';
import type { AuthenticationService, BoundListeners, NodeHandlers } from './listening.ts';

export interface NodeHost {
  readonly clock: HostClock;
  /** A precise clock, only for measurements. */
  readonly preciseNow?: () => Millis;
  /**
   * Returns the time of day in milliseconds since 1970. It is used for display, records, the expiry of
   * credentials, the length of outages and `runAt`, never for timeouts.
   */
  readonly wallNow?: () => Millis;
  /**
   * Returns how long the event loop has been busy since the process started. If missing, the load is unknown.
   */
  readonly busyMs?: () => Millis;
  /** The version of Node.js that runs the node. */
  readonly nodejs?: string;
  /** The purposes of the hooks into private parts of Node.js that failed their check at the start. */
  readonly brokenHooks?: readonly string[];
  /** Returns the resident set size of the process; null if it cannot be read. */
  readonly residentBytes?: () => number | null;
  /** Returns random bytes. On a real machine they are cryptographically secure. */
  randomBytes(count: number): Uint8Array;
  /**
   * Returns an id for the hello to peers: 32 hex digits that no other process gets, not even after a restart.
   */
  newProcessId(): string;
  openDirectory(settings: NodeSettings): Promise<NodeDirectory>;
  /**
   * Records a start in the open data directory. If this is missing, the node does not know of its restarts.
   */
  readonly recordNodeStart?: (dataDir: string) => Promise<NodeRun>;
  /**
   * Finds what would stop the next start, and never rejects. If this is missing, the next start is not
   * checked.
   */
  readonly findStartProblems?: (run: RunningNodeInfo) => Promise<readonly StartProblem[]>;
  /** Reads the stored access rules without opening or changing the data directory; null if there are none. */
  readAccessFile(dataDir: string): Promise<Uint8Array | null>;
  /** Reports the free space for the data directory, or null if it is unknown. */
  freeBytes(dataDir: string, done: (bytes: number | null) => void): void;
  /**
   * Returns the limit of open files (space/open-file-limit.ts). If this is missing, only the settings limit
   * connections.
   */
  readonly maxOpenFiles?: () => number | 'exhausted' | null;
  /**
   * Starts to measure the heap of the process for this node. If this is missing, heap usage is not monitored.
   */
  readonly openHeap?: () => HeapMeter;
  /**
   * Returns the storage for the values of a new state machine. Called for each state machine that this node
   * creates.
   */
  stateMemory(settings: NodeSettings): MemoryOptions;
  bind(
    settings: NodeSettings,
    handlers: NodeHandlers,
    authenticator: AuthenticationService,
  ): Promise<BoundListeners>;
  readonly dialPeer: DialPeer;
  /** Returns the milliseconds until the node's certificate or its CA expires. Missing without TLS. */
  readonly certificateValidMs?: () => Millis;
  /** Returns a digest for the name of each CA file. Missing without TLS. */
  readonly caFingerprints?: () => Readonly<Record<string, string>>;
  /** The audit log. If it is missing, no audit records are written. */
  readonly audit?: AuditSink;
  /** Injects the faults of drills. Present only if drills are allowed. */
  readonly faults?: FaultInjector;
  /** Overrides internal limits and delays of the runtime (runtime-tuning.ts). */
  readonly runtimeTuning?: Partial<RuntimeTuning>;
  /** Overrides the limits of the state machine. They must be the same on every node of a cluster. */
  readonly stateLimits?: StateLimits;
  /**
   * The range of feature levels (format and protocol versions) that this node supports.
   * @default LEVELS
   */
  readonly levels?: VersionRange;
  /** The rate and schedule of the background check for corrupt data on disk. @default SCRUB_PACE */
  readonly scrubPace?: ScrubSchedule;
  /** A channel on which each completed request is published, as long as the channel has subscribers. */
  readonly requests?: RequestDiagnosticsChannel;
  /**
   * Returns a time that the leader's next entry reports as a pause, beyond the measured one. A test cluster
   * advances TTLs with it.
   */
  readonly extraPauseMs?: () => Millis;
  /** Observes the runtime, for tests and the simulator. */
  readonly tap?: LoopObserver;
}

/** What the checks of the next start need to know of the running node. */
export interface RunningNodeInfo {
  readonly settings: NodeSettings;
  readonly clusterUsesTls: boolean;
  readonly hasLinks: boolean;
  /** Returns null unless the node serves, because it may be replacing its files. */
  directory(): NodeDirectory | null;
}

/** The part of a data directory that the node uses. */
export type NodeDirectory = Pick<
  DataDirectory,
  | 'identity'
  | 'warnings'
  | 'saveGenesis'
  | 'saveMembership'
  | 'saveLastClients'
  | 'saveAccess'
  | 'completeJoin'
  | 'hasOtherVoters'
  | 'replaceWithEmpty'
  | 'openLog'
  | 'peerWriteCounts'
  | 'savePeerWriteCounts'
  | 'markSnapshotsUntrusted'
  | 'keepOnlyTrustedSnapshot'
  | 'saveForkPoint'
  | 'retire'
  | 'bootstrapRecoveredCluster'
  | 'yieldToRecoveredCluster'
  | 'returnToCluster'
  | 'retainedDirectories'
  | 'hasRedundantData'
  | 'deleteLostData'
  | 'snapshots'
  | 'checkReopening'
  | 'close'
>;

export interface HostClock extends Clock {
  /** Returns whole milliseconds of a monotonic clock. */
  now(this: void): Millis;
  /** Schedules the task to run after all I/O events that have already arrived, like `setImmediate`. */
  endOfTurn(this: void, task: () => void): Cancel;
}

/**
 * Hooks with which tests and the simulator observe the node's event loop. They run inside the loop and must
 * not change any state.
 */
export interface LoopObserver {
  /**
   * Called once before the event loop starts, with the last log entry that the restored state machine
   * contains.
   */
  restored(last: LogPosition): void;
  /** Called before the loop handles a client's message. */
  requested(connection: number, message: ReceivedMessage): void;
  responded(connection: number, response: ApiResponse): void;
  disconnected(connection: number): void;
  drained(output: RaftOutput): void;
  /** Called after the state machine has applied the entry. */
  applied(entry: Entry): void;
  /**
   * Called when a read is served from the current state. `ageMs` is the staleness of that state, or -1 if
   * unknown.
   */
  read(level: ReadLevel, ageMs: Millis): void;
  /** Called at the end of each event-loop turn, before queued messages are sent. */
  turned(): void;
}

export function randomUint32(host: NodeHost): number {
  const [a = 0, b = 0, c = 0, d = 0] = host.randomBytes(4);
  return ((a << 24) | (b << 16) | (c << 8) | d) >>> 0;
}

export interface HeapMeter {
  /** The heap limit in bytes. Above it, V8 or the kernel may terminate the process. */
  readonly limitBytes: number;
  /** What sets `limitBytes`: the memory of the host or container, or V8's `--max-old-space-size`. */
  readonly limitedBy: 'memory' | 'v8';
  /** Returns the bytes in use on the heap, including garbage that is not collected yet. */
  usedBytes(): number;
  /**
   * Returns the heap size after the last full garbage collection, and the number of full collections so far.
   */
  lastFullGc(): FullGcStats;
  /** Begins a full garbage collection, unless one is in progress. */
  collect(): void;
  stop(): void;
}

export interface FullGcStats {
  readonly bytes: number;
  readonly collections: number;
}

export interface ScrubSchedule {
  readonly bytesPerSecond: number;
  /**
   * The delay between the start of the node and the first scrub (a background check of the disk for corrupt
   * data).
   */
  readonly initialDelayMs: Millis;
  /** The pause after a scrub (a background check of the disk) that found no corruption. */
  readonly intervalMs: Millis;
  /** The pause after a scrub (a background check of the disk) that found corruption. */
  readonly retryIntervalMs: Millis;
}
