/** What a `NodeRuntime` is given by the node and by its `RuntimeLifecycle`. */
import type { LogIndex, LogPosition, MemberId } from '../../raft/contract/types.ts';
import type { LogStore, SnapshotStore } from '../../storage/index.ts';
import type { QuorateError } from '../../wire/errors.ts';
import type { SnapshotManifest } from '../../wire/messages/peer-protocol.ts';
import type { SnapshotInstaller } from '../maintenance/snapshots/installer.ts';
import type { RestoredState } from '../maintenance/snapshots/restore.ts';
import type { ClientEffects, PeerEffects } from '../runtime/contract/loop-types.ts';
import type { IncidentLog } from '../runtime/metrics/incident-log.ts';
import type { Scheduler } from '../scheduling/scheduler.ts';

/** The node as its runtimes and their `RuntimeLifecycle` see it. It outlasts each runtime. */
export interface RuntimeDeps {
  readonly peers: PeerEffects;
  readonly clients: ClientEffects;
  readonly incidents: IncidentLog;
  readonly scheduler: Scheduler;
  /**
   * Sends the queued messages. Called at the end of every event-loop turn, and after a message is queued
   * outside a turn.
   */
  flush(): void;
  /** Returns the free disk space at the last check, or null if it is unknown. */
  freeBytes(): number | null;
  /** The client address of each connected peer. */
  readonly linked: ReadonlyMap<MemberId, string>;
  voters(): readonly MemberId[];
  /**
   * Called when this node may have lost data that it had acknowledged, and the cluster has other nodes to get
   * it from. The data directory must not be used any more.
   */
  dataLost(reason: QuorateError): void;
  /**
   * Called when the `NodeRuntime` stops serving. The node must disconnect all clients, because their open
   * requests will never get a response. A graceful shutdown in progress must stop waiting for the runtime.
   */
  interrupted(): void;
  /** Called when the loop has finished its graceful shutdown. */
  stopped(): void;
  failed(error: unknown): void;
}

/** The `RuntimeLifecycle` as its current runtime sees it. */
export interface RuntimeCallbacks {
  /**
   * Called when all chunks of a peer's snapshot are on disk, and the snapshot is newer than this node's
   * state. The node must then replace its `NodeRuntime` with one that starts from the snapshot.
   */
  snapshotFetched(manifest: SnapshotManifest): void;
  /** Called when `NodeRuntime.stalledMs` has changed to or from null. */
  stallChanged(isStalled: boolean): void;
  /** Called when the leader `by` has proof that this node has lost log entries that it had acknowledged. */
  logRegressed(by: MemberId): void;
  /**
   * Returns true if another node's state differs from this node's, and no majority shows which state is
   * right.
   */
  isStateDisputed(): boolean;
  /**
   * Returns true from such a mismatch until a majority confirms this node's state, even if the peer
   * disconnects.
   */
  hasUnresolvedMismatch(): boolean;
  /**
   * Returns the last log index at which a comparison of state hashes showed that a majority agrees with this
   * node.
   */
  agreedIndex(): LogIndex;
  /** Called with the digest of the state after each log entry at which the nodes compare their digests. */
  readonly reportDigest: (at: LogPosition, digest: string) => void;
}

/**
 * The log, the snapshots and the restored state with which a runtime starts, read from the data directory.
 */
export interface RuntimeStores {
  /** This node's member id: its name plus the random id of its data directory (the incarnation). */
  readonly self: MemberId;
  readonly log: LogStore;
  readonly snapshots: SnapshotStore;
  readonly installer: SnapshotInstaller;
  readonly restored: RestoredState;
}
