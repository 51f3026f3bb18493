/** The callbacks through which a `NodeCore` acts on the rest of the node, such as sending messages. */
import type { EffectiveMembership } from '../../raft/contract/io.ts';
import type { LogIndex, MemberId } from '../../raft/contract/types.ts';
import type { LogStore, SnapshotStore } from '../../storage/index.ts';
import type { SnapshotManifest } from '../../wire/messages/peer-protocol.ts';
import type { LoopPorts } from '../runtime/core/loop-types.ts';
import type { SnapshotInstaller } from '../maintenance/snapshots/installer.ts';
import type { RestoredState } from '../maintenance/snapshots/restore.ts';

export interface CoreEffects
  extends Omit<
    LoopPorts,
    | 'usableDiskBytes'
    | 'persist'
    | 'fetch'
    | 'needsSnapshot'
    | 'applied'
    | 'membersChanged'
    | 'explain'
    | 'audit'
    | 'logRequestBug'
  > {
  membersChanged(change: EffectiveMembership): void;
  /**
   * Sends the queued messages. Called at the end of every event-loop turn, and after a message is queued outside a
   * turn.
   */
  flush(): void;
  /**
   * Called when all chunks of a peer's snapshot are on disk, and the snapshot is newer than this node's state. The node
   * must then replace its `NodeCore` with one that starts from the snapshot.
   */
  snapshotFetched(manifest: SnapshotManifest): void;
  /** Called when `NodeCore.stalledMs` has changed to or from null. */
  stallChanged(isStalled: boolean): void;
  /** Returns the free disk space at the last check, or null if it is unknown. */
  freeBytes(): number | null;
  /** Called when the leader `by` has proof that this node has lost log entries that it had acknowledged. */
  logRegressed(by: MemberId): void;
  /** Returns true if another node's state differs from this node's, and no majority shows which state is right. */
  isStateDisputed(): boolean;
  /** Returns the last log index at which a comparison of state hashes showed that a majority agrees with this node. */
  agreedIndex(): LogIndex;
  failed(error: unknown): void;
}

/** The log, the snapshots and the restored state with which a core starts, read from the data directory. */
export interface CoreStores {
  /** This node's member id: its name plus the random id of its data directory (the incarnation). */
  readonly self: MemberId;
  readonly log: LogStore;
  readonly snapshots: SnapshotStore;
  readonly installer: SnapshotInstaller;
  readonly restored: RestoredState;
}
