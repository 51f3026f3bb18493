/** The faults of a run as data. A schedule can be printed, repeated, and reduced by removing faults. */
import type { Damage, DiskFaults } from '../../disk/index.ts';
import type { Climate } from '../../network/weather.ts';
import type { Death } from '../../node/simulated-node.ts';

/** The number of additional nodes that can be added to the cluster. */
export const SPARES = 2;

/**
 * The node that a fault targets: its number from 0 on, with the spare nodes last, or its role when the fault begins.
 */
export type Whom = number | 'leader' | 'follower';

export type Harm =
  | { readonly kind: 'crash'; readonly whom: Whom; readonly death: Death }
  /**
   * Crashes the node when its disk has reported `steps` more stages of durable operations: before a write, during it,
   * or after it but before its acknowledgement.
   */
  | { readonly kind: 'crash at step'; readonly whom: Whom; readonly death: Death; readonly steps: number }
  /**
   * Crashes nodes while they truncate their logs. The leader is isolated first, so that it appends entries that it must
   * truncate later. From then until the round stops injecting faults, each node that begins a truncation crashes after
   * `steps` more disk events (a write begins, is under way, or ends).
   */
  | {
      readonly kind: 'crash in truncation';
      readonly whom: 'leader';
      readonly death: Death;
      readonly steps: number;
      readonly downMs: number;
    }
  /** The node stays down until the others have compacted entries that it lacks, so that it needs a snapshot. */
  | { readonly kind: 'left behind'; readonly whom: Whom; readonly death: Death }
  | { readonly kind: 'stop'; readonly whom: Whom }
  | { readonly kind: 'sleep'; readonly whom: Whom }
  /** Cuts `group` off from the other nodes. With `clientsToo`, the first two clients cannot reach `group` either. */
  | { readonly kind: 'partition'; readonly group: readonly number[]; readonly clientsToo: boolean }
  | { readonly kind: 'isolate'; readonly whom: Whom; readonly way: 'both' | 'in' | 'out' }
  /**
   * The leader is isolated from its peers but not from its clients, and its clock runs at `rate`, so it steps down
   * late. `companions` other nodes, too few for a majority, are isolated with it. For `slowMs` before the isolation its
   * disk is already slow, so that it has sent entries that it is still writing.
   */
  | {
      readonly kind: 'stale leader';
      readonly whom: 'leader';
      readonly rate: number;
      readonly slowMs: number;
      readonly companions: number;
    }
  /** `group` and the other nodes cannot reach each other, but all can reach the node `bridge`. */
  | { readonly kind: 'bridge'; readonly bridge: number; readonly group: readonly number[] }
  /** Each node can reach only its two neighbours in a ring. */
  | { readonly kind: 'ring' }
  /** Blocks the listed links, each given as [from, to] in node numbers, in that direction only. */
  | { readonly kind: 'one-way'; readonly pairs: readonly (readonly [number, number])[] }
  /** On these one-way links messages keep their order, but arrive up to `lateMs` later. */
  | {
      readonly kind: 'slow links';
      readonly pairs: readonly (readonly [number, number])[];
      readonly lateMs: number;
      /** If true, requests of clients are delayed too, so one may arrive long after its retry at another node. */
      readonly clientsToo: boolean;
    }
  /**
   * The leader's messages to the nodes in `group` get a growing delay. Then the leader is stopped and transfers
   * leadership, so that its last messages arrive after those of its successor.
   */
  | {
      readonly kind: 'late farewell';
      readonly whom: 'leader';
      readonly group: readonly number[];
      readonly lateMs: number;
    }
  /**
   * This percentage of the writes in sessions arrives once more after their answer, like a request that was delayed in
   * the network and repeated elsewhere.
   */
  | { readonly kind: 'late copies'; readonly percent: number; readonly lateMs: number }
  /** This percentage of the answers to clients is lost while the connections remain. */
  | { readonly kind: 'lost answers'; readonly percent: number }
  /**
   * The connections of a node, including those to clients, are reset one after another. Messages in transit are lost.
   */
  | { readonly kind: 'resets'; readonly whom: Whom; readonly everyMs: number }
  | { readonly kind: 'flap'; readonly whom: Whom; readonly everyMs: number }
  | { readonly kind: 'clog'; readonly whom: Whom }
  | { readonly kind: 'climate'; readonly climate: Climate }
  | { readonly kind: 'slow disk'; readonly whom: Whom; readonly faults: Partial<DiskFaults> }
  | { readonly kind: 'stuck disk'; readonly whom: Whom }
  | { readonly kind: 'failing disk'; readonly whom: Whom; readonly faults: Partial<DiskFaults> }
  | { readonly kind: 'clock'; readonly whom: Whom; readonly rate: number }
  | { readonly kind: 'clock jump'; readonly whom: Whom; readonly aheadMs: number }
  /** Kills the node and damages its stored data. The node may need its peers to recover. Never affects a majority. */
  | {
      readonly kind: 'damage';
      readonly whom: Whom;
      readonly damage: Damage;
      /**
       * When the damage strikes. `after a promise` waits until the last batch is a term or vote that the watermark
       * covers. `before the watermark` waits for entries that the watermark does not cover yet.
       */
      readonly moment: 'at once' | 'after a promise' | 'before the watermark';
    }
  /**
   * Simulates a disk that reported syncs without making them. After `steps` stages of disk operations the power fails,
   * and the end of the log is lost: `beyond` more batches than can be lost undetected. Never affects a majority.
   */
  | { readonly kind: 'lying disk'; readonly whom: Whom; readonly steps: number; readonly beyond: number }
  /**
   * The node stays down until it needs a snapshot. From then until the fault phase of the round ends, the sender or the
   * receiver of every snapshot is killed or stopped in the middle of the transfer.
   */
  | {
      readonly kind: 'broken transfer';
      readonly whom: Whom;
      readonly end: 'sender' | 'receiver';
      readonly how: Death | 'stop';
      readonly chunks: number;
      readonly downMs: number;
    }
  /** Every `everyMs`, many clients send requests at the same moment: more than the nodes accept. */
  | { readonly kind: 'flood'; readonly everyMs: number }
  /**
   * The listed clients stay connected but receive nothing. `places` are indexes into the clients, then the watchers.
   */
  | { readonly kind: 'deaf clients'; readonly places: readonly number[] }
  /** The disks of the node and of `companions` other nodes report only `share` times their reserve as free space. */
  | {
      readonly kind: 'short disk';
      readonly whom: Whom;
      readonly companions: number;
      readonly share: number;
    }
  /** Removes the node from the cluster if it is a member, and adds it otherwise, while other faults go on. */
  | { readonly kind: 'other members'; readonly whom: Whom }
  /** The node is killed and restarts as another software version, which supports feature levels up to `levelMax`. */
  | { readonly kind: 'other version'; readonly whom: Whom; readonly levelMax: number }
  /** The node's directory is replaced by an older copy of itself, taken when faults last ended, or by a peer's. */
  | { readonly kind: 'copied directory'; readonly whom: Whom; readonly of: 'itself' | 'another' };

export type HarmKind = Harm['kind'];

export interface Fault {
  /** When the fault begins, in milliseconds from the start of the run. */
  readonly atMs: number;
  /** How long the fault lasts; for a crash or a stop, how long the node stays down. */
  readonly forMs: number;
  readonly harm: Harm;
}

export const HARM_KINDS: readonly HarmKind[] = [
  'crash',
  'crash at step',
  'crash in truncation',
  'stop',
  'sleep',
  'partition',
  'isolate',
  'stale leader',
  'bridge',
  'ring',
  'one-way',
  'flap',
  'clog',
  'climate',
  'slow disk',
  'stuck disk',
  'failing disk',
  'clock',
  'clock jump',
  'damage',
  'slow links',
  'lost answers',
  'late farewell',
  'late copies',
  'left behind',
  'resets',
  'copied directory',
  'deaf clients',
  'short disk',
  'lying disk',
  'flood',
  'broken transfer',
  'other members',
  'other version',
];
