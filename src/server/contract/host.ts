/**
 * What a node uses of its machine: time, randomness, a disk and a network. `machineHost` is the real machine, and the
 * simulator has another one. No other part of the node accesses them.
 */
import type { StateMemory } from '../../kv/rows/cold-blocks.ts';
import type { SessionLimits } from '../../kv/sessions/session-table.ts';
import type { Entry } from '../../raft/contract/entry.ts';
import type { Output } from '../../raft/contract/io.ts';
import type { Millis, Position } from '../../raft/contract/types.ts';
import type { DataDirectory } from '../../storage/index.ts';
import type { Cancel, Clock, DialPeer } from '../../transport/index.ts';
import type { ReadLevel } from '../../wire/client-protocol.ts';
import type { VersionRange } from '../../wire/versions.ts';
import type { AccessRules } from '../authorization/access-rules.ts';
import type { NodeSettings } from '../config/settings.ts';
import type { RequestChannel } from '../metrics/meters.ts';
import type { Audit } from './audit.ts';
import type { CoreTuning } from './core-tuning.ts';
import type { Faults } from './faults.ts';
import type { BoundListeners, ListenerHandlers } from './listening.ts';

export interface NodeHost {
  readonly clock: HostClock;
  /** A precise clock, only for measurements. */
  readonly preciseNow?: () => Millis;
  /** The time of day, only for people. */
  readonly wallNow?: () => Millis;
  /** Unpredictable on a real machine. */
  randomBytes(count: number): Uint8Array;
  openDirectory(settings: NodeSettings): Promise<NodeDirectory>;
  /** Reports the free space for the data directory, or null if it is unknown. */
  freeBytes(dataDir: string, done: (bytes: number | null) => void): void;
  /** The heap of the process, while one node runs. Without it memory is not watched. */
  readonly openHeap?: () => HeapMeter;
  /** Returns the memory for another state machine of this node. */
  stateMemory(settings: NodeSettings): StateMemory;
  bind(settings: NodeSettings, handlers: ListenerHandlers): Promise<BoundListeners>;
  readonly dialPeer: DialPeer;
  /** How long the node's certificate is still valid. Missing without TLS. */
  readonly certificateValidMs?: () => Millis;
  /** The number of refused requests for each kind of credential. */
  readonly unauthenticated?: () => ReadonlyMap<string, number>;
  /** Returns true if the access token has this name, and records a failed attempt. Missing without TLS. */
  readonly logIn?: (name: string, token: string, address: string) => boolean;
  /** Missing if there are no access rules. Then every caller may do everything. */
  readonly rules?: RulesSource;
  /** Without it, nothing is recorded. */
  readonly audit?: Audit;
  /** Present only if drills are allowed. */
  readonly faults?: Faults;
  /** Overrides the core's own limits. */
  readonly coreTuning?: Partial<CoreTuning>;
  /** Overrides the limits of the state machine. They must be the same on every node of a cluster. */
  readonly sessionLimits?: SessionLimits;
  /**
   * The feature levels that this node supports.
   * @default LEVELS
   */
  readonly levels?: VersionRange;
  /** @default SCRUB_PACE */
  readonly scrubPace?: ScrubPace;
  /** Gets each answered request while something subscribes to it. */
  readonly requests?: RequestChannel;
  /** Observes the core, for tests and the simulator. */
  readonly tap?: LoopTap;
}

export interface RulesSource {
  readonly rules: AccessRules;
  /** Why the rules cannot be replaced by those in their file; null if they are the same. */
  readonly fault: string | null;
  /** Reports changes until `stop`. */
  follow(clock: Pick<Clock, 'schedule'>, changed: (rules: AccessRules) => void): void;
  stop(): void;
}

/** The part of a data directory that the node uses. */
export type NodeDirectory = Pick<
  DataDirectory,
  | 'identity'
  | 'warnings'
  | 'saveGenesis'
  | 'saveMembership'
  | 'takePlace'
  | 'hasOthers'
  | 'renew'
  | 'openLog'
  | 'remembered'
  | 'saveRemembered'
  | 'distrust'
  | 'trust'
  | 'snapshots'
  | 'close'
>;

export interface HostClock extends Clock {
  /** Returns whole milliseconds of a monotonic clock. */
  now(this: void): Millis;
  /** Runs the task after all events that have already arrived. */
  endOfTurn(this: void, task: () => void): Cancel;
}

/** The methods are called within a turn and must not change anything. */
export interface LoopTap {
  /** Called before the first turn, with the last entry that the state machine contains. */
  restored(last: Position): void;
  drained(output: Output): void;
  /** Called after the state machine has applied the entry. */
  applied(entry: Entry): void;
  /** A read is answered from the current state. `ageMs` is -1 if its age is unknown. */
  read(level: ReadLevel, ageMs: Millis): void;
  /** Called at the end of a turn, before queued messages are sent. */
  turned(): void;
}

export function randomUint32(host: NodeHost): number {
  const [a = 0, b = 0, c = 0, d = 0] = host.randomBytes(4);
  return ((a << 24) | (b << 16) | (c << 8) | d) >>> 0;
}

export interface HeapMeter {
  /** In bytes. If the heap needs more than this, the process ends. */
  readonly limitBytes: number;
  /** Includes garbage. */
  usedBytes(): number;
  /** Returns what remained after the last full collection, and how many there were. */
  survived(): Survived;
  /** Begins a full collection, unless one is in progress. */
  collect(): void;
  stop(): void;
}

export interface Survived {
  readonly bytes: number;
  readonly collections: number;
}

export interface ScrubPace {
  readonly bytesPerSecond: number;
  /** From the start of the node to the first pass. */
  readonly firstMs: Millis;
  /** From the end of one pass to the next. */
  readonly everyMs: Millis;
  /** The same after a pass that found damage. */
  readonly againMs: Millis;
}
