/**
 * Defines all kinds of faults as plain data, so that a fault schedule can be printed, replayed and minimized.
 */
import type { Corruption, DiskFaults } from '../../disk/index.ts';
import type { LinkQuality } from '../../network/network-conditions.ts';
import type { CrashKind } from '../../node/simulated-node.ts';

/** The number of additional nodes that can be added to the cluster. */
export const SPARE_NODE_COUNT = 2;

/**
 * The target node of a fault: either a zero-based node number, or the role that the node has when the fault
 * begins. Failures tolerated, which may join the cluster later, have the highest numbers.
 */
export type FaultTarget = number | 'leader' | 'follower';

export interface StallCycle {
  readonly stuckMs: number;
  readonly everyMs: number;
}

export type FaultSpec =
  /**
   * An operator runs `quorate recover` for the nodes in `group`, several times. Unless the `others` are
   * `connected`, they are cut off, and may then crash. With `isOnBothSides`, a second operator does the same
   * for them.
   */
  | {
      readonly kind: 'recover';
      readonly group: readonly number[];
      readonly others: 'connected' | 'cut off' | CrashKind;
      /** Until they crash, the others acknowledge writes that the group lacks. */
      readonly crashAfterMs: number;
      readonly isOnBothSides: boolean;
    }
  /** Changes of the access rules. They have a run of their own after the other faults (simulator/access). */
  | { readonly kind: 'other rules' }
  /** An import, in a run of its own (simulator/import). */
  | { readonly kind: 'import' }
  /** A queue and its workers, in a run of their own (simulator/swarm/queue). */
  | { readonly kind: 'queue' }
  /** Deadlines through full stops and quorum losses, in a run of their own (simulator/swarm/outages). */
  | { readonly kind: 'outages' }
  /** The SDK's locks, elections and semaphores, in a run of their own (simulator/swarm/locks). */
  | { readonly kind: 'locks' }
  /** Range reads in `transact`, in a run of their own (simulator/swarm/transact). */
  | { readonly kind: 'range transactions' }
  /** A fleet with repeated failovers and false reconnects, in a run of its own (simulator/swarm/progress). */
  | { readonly kind: 'fleet' }
  /** Transactions with many range comparisons, in a run of their own (simulator/swarm/progress). */
  | { readonly kind: 'expensive requests' }
  /** Lasting faults of a minority under one leader, in a run of their own (simulator/swarm/progress). */
  | { readonly kind: 'faulty minority' }
  /** Frozen and sleeping clients, in a run of their own (simulator/swarm/order). */
  | { readonly kind: 'paused clients' }
  /** Traps for reads through a follower, in a run of their own (simulator/swarm/reads). */
  | { readonly kind: 'stale reads' }
  /** Writes that are not awaited, in a run of their own (simulator/swarm/order). */
  | { readonly kind: 'write order' }
  /**
   * Slow, stalling and stopped nodes, in a run of their own with this seed, size and faults
   * (generate-impairments.ts).
   */
  | {
      readonly kind: 'impaired nodes';
      readonly seed: number;
      readonly size: number;
      readonly faults: readonly ScheduledFault[];
    }
  | { readonly kind: 'crash'; readonly target: FaultTarget; readonly crashKind: CrashKind }
  /**
   * Crashes the node after `steps` more disk steps. A disk step is one stage of a durable operation: before
   * the write, during the write, or after the write but before its acknowledgement.
   */
  | {
      readonly kind: 'crash at step';
      readonly target: FaultTarget;
      readonly crashKind: CrashKind;
      readonly steps: number;
    }
  /**
   * Crashes nodes while they truncate their logs. The leader is isolated first, so that it appends entries
   * that it must truncate later. Until the current fault phase ends, each node that begins a truncation
   * crashes after `steps` more disk steps (a write begins, is in progress, or completes).
   */
  | {
      readonly kind: 'crash in truncation';
      readonly target: 'leader';
      readonly crashKind: CrashKind;
      readonly steps: number;
      readonly downMs: number;
    }
  /**
   * Crashes the node and keeps it down until a peer has compacted entries that it lacks, so that it needs a
   * snapshot.
   */
  | { readonly kind: 'left behind'; readonly target: FaultTarget; readonly crashKind: CrashKind }
  | { readonly kind: 'stop'; readonly target: FaultTarget }
  | { readonly kind: 'sleep'; readonly target: FaultTarget }
  /**
   * Cuts `group` off from the other nodes. With `clientsToo`, the first two clients cannot reach `group`
   * either.
   */
  | { readonly kind: 'partition'; readonly group: readonly number[]; readonly clientsToo: boolean }
  | { readonly kind: 'isolate'; readonly target: FaultTarget; readonly way: 'both' | 'in' | 'out' }
  /**
   * Isolates the leader from its peers but not from its clients. The leader's clock runs slowly (at `rate`),
   * so it steps down late. `companions` is the number of peers that stay connected to the leader; they are
   * too few for a majority. The leader's disk becomes slow `slowMs` before the isolation, so the leader sends
   * entries that it has not synced yet.
   */
  | {
      readonly kind: 'stale leader';
      readonly target: 'leader';
      readonly rate: number;
      readonly slowMs: number;
      readonly companions: number;
    }
  /**
   * The nodes in `group` and the remaining nodes cannot reach each other, but both sides can reach the node
   * `bridge`.
   */
  | { readonly kind: 'bridge'; readonly bridge: number; readonly group: readonly number[] }
  /** Each node can reach only its two neighbors in a ring. */
  | { readonly kind: 'ring' }
  /** Blocks the listed links, each given as [from, to] in node numbers, in that direction only. */
  | { readonly kind: 'one-way'; readonly pairs: readonly (readonly [number, number])[] }
  /** Delays messages on the listed [from, to] links by up to `lateMs`, without reordering them. */
  | {
      readonly kind: 'slow links';
      readonly pairs: readonly (readonly [number, number])[];
      readonly lateMs: number;
      /**
       * If true, client requests are delayed too, so a request may arrive long after its retry at another
       * node.
       */
      readonly clientsToo: boolean;
    }
  /**
   * Adds a growing delay to the leader's messages to the nodes in `group`, and then stops the leader
   * gracefully. The stopping leader transfers its leadership. Its last messages then arrive after the new
   * leader's first messages.
   */
  | {
      readonly kind: 'slow shutdown';
      readonly target: 'leader';
      readonly group: readonly number[];
      readonly lateMs: number;
    }
  /**
   * Delivers `percent` % of the clients' session writes a second time, after they were answered. This
   * simulates a delayed request that arrives after the client's retry has succeeded.
   */
  | { readonly kind: 'late copies'; readonly percent: number; readonly lateMs: number }
  /** Drops `percent` % of the responses to clients, without closing the connections. */
  | { readonly kind: 'lost responses'; readonly percent: number }
  /** Every `everyMs`, resets a connection of the node to a peer or a client. Messages in transit are lost. */
  | { readonly kind: 'resets'; readonly target: FaultTarget; readonly everyMs: number }
  | { readonly kind: 'flap'; readonly target: FaultTarget; readonly everyMs: number }
  | { readonly kind: 'clog'; readonly target: FaultTarget }
  | { readonly kind: 'lossy network'; readonly linkQuality: LinkQuality }
  | { readonly kind: 'slow disk'; readonly target: FaultTarget; readonly faults: Partial<DiskFaults> }
  /**
   * No disk write completes. With `cycle`, this applies only to the first `stuckMs` of every `everyMs`. The
   * end of a fault usually restarts its node; with `leavesNodeDown`, a node that another fault has stopped
   * stays down.
   */
  | {
      readonly kind: 'stuck disk';
      readonly target: FaultTarget;
      readonly cycle?: StallCycle;
      readonly leavesNodeDown?: true;
    }
  | { readonly kind: 'failing disk'; readonly target: FaultTarget; readonly faults: Partial<DiskFaults> }
  | { readonly kind: 'clock'; readonly target: FaultTarget; readonly rate: number }
  | { readonly kind: 'clock jump'; readonly target: FaultTarget; readonly aheadMs: number }
  /**
   * The node's time of day is off by `errorMs`, whether or not the node is running. All such faults of a run
   * have the same node. It has no `target`, because the node must keep serving.
   */
  | { readonly kind: 'wrong clock'; readonly node: number; readonly errorMs: number }
  /**
   * Kills the node and corrupts its stored data. The node may need its peers to recover. Never affects a
   * majority.
   */
  | {
      readonly kind: 'corruption';
      readonly target: FaultTarget;
      readonly corruption: Corruption;
      /**
       * When to corrupt the data. The watermark file counts the log's durable write batches.
       * - `after a vote`: when the last batch holds only a term or vote, and the watermark file counts that
       *   batch.
       * - `before the watermark`: when the last batch holds entries, and the watermark file does not count it
       *   yet.
       */
      readonly moment: 'at once' | 'after a vote' | 'before the watermark';
    }
  /**
   * Simulates a disk that acknowledges syncs without performing them. After `steps` more stages of disk
   * operations, the power fails and the newest write batches are lost. A node can overlook the loss of a few
   * batches, so the disk loses that many plus `beyond` more. Never affects a majority of the nodes.
   */
  | {
      readonly kind: 'lying disk';
      readonly target: FaultTarget;
      readonly steps: number;
      readonly beyond: number;
    }
  /**
   * Interrupts snapshot transfers. The node stays down until it needs a snapshot. Until the current fault
   * phase ends, the sender or the receiver (`end`) of every snapshot is killed or stopped in the middle of
   * the transfer.
   */
  | {
      readonly kind: 'broken transfer';
      readonly target: FaultTarget;
      readonly end: 'sender' | 'receiver';
      readonly how: CrashKind | 'stop';
      readonly chunks: number;
      readonly downMs: number;
    }
  /** Every `everyMs`, many clients send requests at the same moment: more than the nodes accept. */
  | { readonly kind: 'flood'; readonly everyMs: number }
  /**
   * Some clients stay connected but receive nothing. `machines` has the indexes of their machines. Client
   * machines are numbered first, then watcher machines.
   */
  | { readonly kind: 'stalled clients'; readonly machines: readonly number[] }
  /**
   * The node and `companions` other nodes run low on disk space. The free space that their disks report is
   * `share` times the configured reserve (the space that a node must keep free).
   */
  | {
      readonly kind: 'low disk';
      readonly target: FaultTarget;
      readonly companions: number;
      readonly share: number;
    }
  /** Removes the node from the cluster if it is a member, and adds it otherwise, while other faults go on. */
  | { readonly kind: 'other members'; readonly target: FaultTarget }
  /**
   * Kills the node and restarts it as another software version. `maxLevel` is the highest feature level
   * (format version) that this software supports. Does nothing if the node has that version.
   */
  | { readonly kind: 'other version'; readonly target: FaultTarget; readonly maxLevel: number }
  /**
   * Replaces the node's data directory with a copy. For 'itself', the copy is the node's own directory as of
   * the end of the previous fault phase. For 'another', it is a peer's current directory. Never affects a
   * majority.
   */
  | { readonly kind: 'copied directory'; readonly target: FaultTarget; readonly of: 'itself' | 'another' }
  /** Crashes all nodes of a zone. Zones are numbered from 0, modulo the number of zones in the run. */
  | { readonly kind: 'zone down'; readonly zone: number; readonly crashKind: CrashKind }
  /** Cuts a zone off from the other nodes. */
  | { readonly kind: 'zone cut'; readonly zone: number }
  /**
   * Sets a placement, which stays after the fault. `voters` has a number for each zone, which is lowered to
   * the number of its members. If that leaves no voter, the placement is cleared.
   */
  | {
      readonly kind: 'other placement';
      readonly voters: readonly number[];
      readonly leaderZones: readonly number[];
      readonly replaceAfterMs: number;
    }
  /** Adds a spare node with `member add`. The initial members keep their original list of peers. */
  | { readonly kind: 'growth'; readonly target: FaultTarget }
  /**
   * Kills the node, adds two other nodes, removes all of its former peers, and then starts it unchanged. It
   * knows no current member.
   */
  | { readonly kind: 'replaced peers'; readonly target: FaultTarget }
  /** Runs `init` on this node while the first `init` has not finished. */
  | { readonly kind: 'second init'; readonly target: FaultTarget }
  /** Kills the nodes in `group` and empties their directories, even if they are a majority. */
  | { readonly kind: 'emptied directories'; readonly group: readonly number[] }
  /**
   * Empties the node's directory, and the next member's at the moment when the node is ready again, and so
   * on.
   */
  | { readonly kind: 'rolling replacement'; readonly target: FaultTarget }
  /**
   * Replaces the directories of `group` with older copies after a third of the fault's duration, even if they
   * are a majority. The copies are from the start of the fault (`now`), or from when the cluster first served
   * (`first`). The nodes in `behind` are down until then, and miss writes. With `isApart`, the two groups are
   * then cut off from the other nodes, so that they can begin a history of their own.
   */
  | {
      readonly kind: 'older copies';
      readonly group: readonly number[];
      readonly behind: readonly number[];
      readonly of: 'now' | 'first';
      readonly isApart: boolean;
    }
  /**
   * Saves a backup, and restores it `times` times, each after another third of the fault's duration. The
   * members in `group` get the restored directories, and the others keep running. The new cluster consists of
   * all former members, or only of `group`.
   */
  | {
      readonly kind: 'restored backup';
      readonly group: readonly number[];
      readonly members: 'all' | 'group';
      readonly times: number;
    };

export type FaultKind = FaultSpec['kind'];

export interface ScheduledFault {
  /** When the fault begins, in milliseconds from the start of the run. */
  readonly atMs: number;
  /** How long the fault lasts; for a crash or a stop, how long the node stays down. */
  readonly forMs: number;
  readonly spec: FaultSpec;
}

/** Whether the fault removes members and adds spare nodes. */
export function removesMembers({ spec }: ScheduledFault): boolean {
  return spec.kind === 'other members' || spec.kind === 'replaced peers';
}

export const FAULT_KINDS: readonly FaultKind[] = [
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
  'lossy network',
  'slow disk',
  'stuck disk',
  'failing disk',
  'clock',
  'clock jump',
  'corruption',
  'slow links',
  'lost responses',
  'slow shutdown',
  'late copies',
  'left behind',
  'resets',
  'copied directory',
  'stalled clients',
  'low disk',
  'lying disk',
  'flood',
  'broken transfer',
  'other members',
  'other version',
  'growth',
  'second init',
  'emptied directories',
  'rolling replacement',
  'replaced peers',
  'older copies',
  'restored backup',
  'zone down',
  'zone cut',
  'other placement',
  'recover',
  'other rules',
  'import',
  'queue',
  'range transactions',
  'fleet',
  'expensive requests',
  'faulty minority',
  'paused clients',
  'write order',
  'impaired nodes',
  'wrong clock',
  'outages',
  'locks',
  'stale reads',
];
