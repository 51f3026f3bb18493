/**
 * The inputs (events) and outputs (effects) of a node's event loop. The loop learns of the outside only by
 * events.
 */

import type { ApiResponse } from '../../api/connection.ts';
import type { Millis } from '../../base/clock.ts';
import type { KeyRangeSet } from '../../kv/access/key-ranges.ts';
import type { Principal } from '../../kv/contract/principal.ts';
import type { TimeOfDayBounds } from '../../kv/contract/request.ts';
import type { HistoryRetention } from '../../kv/history/compaction.ts';
import type { Entry } from '../../raft/contract/entry.ts';
import type { DecisionLogger, EffectiveMembership, LogFetch, LogWrite } from '../../raft/contract/io.ts';
import type { Membership } from '../../raft/contract/membership.ts';
import type { LogIndex, LogPosition, MemberId, Term, WriteSeq } from '../../raft/contract/types.ts';
import type { ReceivedMessage } from '../../wire/messages/client-protocol.ts';
import type {
  ForwardResult,
  PeerMessage,
  PeerMessageOf,
  StorageResourceKind,
} from '../../wire/messages/peer-protocol.ts';
import type { NodeLimits } from '../config/settings.ts';
import type { LoopAudit } from '../host/audit.ts';
import type { LoopObserver } from '../host/node-host.ts';
import type { NodeMetrics } from '../metrics/node-metrics.ts';
import type { Scheduler } from '../scheduling/scheduler.ts';

/**
 * Identifies a client connection. Ids are assigned outside of the loop, and never reused within one process.
 */
export type ConnectionId = number;

/** The messages of peers that the loop owns (cluster/peer-router.ts). */
export type LoopMessage = PeerMessageOf<
  'raft' | 'arriving' | 'forward' | 'forwarded' | 'readIndex' | 'readIndexResponse' | 'space'
>;

export type LoopEvent =
  | {
      readonly type: 'clientOpened';
      readonly connection: ConnectionId;
      readonly principal: Principal;
      readonly credential?: string | undefined;
      /** The client's IP address, for the audit log. Missing for requests of the node itself. */
      readonly address?: string | undefined;
      /**
       * True if the adapter of HTTP or etcd has opened the connection. It needs no `hello`, and no idle
       * timeout applies, because it cannot fail silently.
       */
      readonly isLocal?: boolean | undefined;
    }
  | {
      readonly type: 'clientMessages';
      readonly connection: ConnectionId;
      readonly messages: readonly ReceivedMessage[];
    }
  | { readonly type: 'clientClosed'; readonly connection: ConnectionId }
  /** The client has fallen behind in reading its responses (`isSlow`), or has caught up. */
  | { readonly type: 'clientSlow'; readonly connection: ConnectionId; readonly isSlow: boolean }
  /** A peer has connected. `client` is the address of its client port, as `host:port`. */
  | { readonly type: 'peerUp'; readonly peer: MemberId; readonly client: string }
  /**
   * The connection to a peer has closed. `closed` is true if the peer or its machine closed it. Otherwise
   * this node dropped the connection, and the peer may well be running.
   */
  | { readonly type: 'peerDown'; readonly peer: MemberId; readonly closed: boolean }
  | { readonly type: 'peerMessages'; readonly peer: MemberId; readonly messages: readonly LoopMessage[] }
  /**
   * The loop runs `forMs` later than it should. Precedes all other events after a pause
   * (loop/pause-detector.ts).
   */
  | { readonly type: 'paused'; readonly forMs: Millis }
  | { readonly type: 'persisted'; readonly through: WriteSeq }
  | { readonly type: 'fetched'; readonly fetch: number; readonly entries: readonly Entry[] }
  /** The log was compacted up to this index. */
  | { readonly type: 'compacted'; readonly base: LogIndex }
  /** This node is low on disk space or memory, or has enough again. Pressure is reported repeatedly. */
  | { readonly type: 'space'; readonly of: StorageResourceKind; readonly isLow: boolean }
  /** Proposes a new membership (members/membership-plans.ts). Ignored if this node no longer leads. */
  | { readonly type: 'reconfigure'; readonly membership: Membership }
  /** Shuts the loop down: it transfers leadership, responds to open requests, and then reports `stopped`. */
  | { readonly type: 'stop' }
  /** Transfers leadership to another node. Fails if that node cannot take over immediately. */
  | ({ readonly type: 'transfer' } & TransferRequest)
  /** The node has disconnected all clients. */
  | { readonly type: 'allClientsClosed' }
  /** Memory for responses may be free again, so reads that were waiting for that memory can be retried. */
  | { readonly type: 'responseMemoryFreed' }
  /** If this node is the leader, it transfers leadership to any other node as soon as possible. */
  | { readonly type: 'transferToAny' };

/** What the loop reports at the end of a turn, before the responses of that turn are sent. */
export type LoopChange =
  /** The access rules (`NodeLoop.access`) have changed, or are known for the first time. */
  | { readonly type: 'access' }
  /** The term, the leader or this node's role has changed, or requests have stopped waiting for a leader. */
  | { readonly type: 'leadership'; readonly leader: LeaderKnowledge }
  | { readonly type: 'readiness'; readonly state: ReadyState }
  /** The graceful shutdown has finished. */
  | { readonly type: 'stopped' };

/** `awaited`: there is no leader, and requests wait for one. `lost`: they no longer wait. */
export type LeaderKnowledge = 'known' | 'awaited' | 'lost';

/** `applying`: the node would be ready if it had applied all committed entries (status/readiness.ts). */
export type ReadyState = 'unready' | 'applying' | 'ready';

/** Accounts for the memory of responses that clients have not read yet (client-memory.ts). */
export interface ResponseMemory {
  /**
   * Returns true if there is memory to serve a read of this principal. If not, its reads must wait for
   * `responseMemoryFreed`.
   */
  hasBudgetFor(principal: Principal): boolean;
  /** Reserves memory for a response that was created in this event-loop turn and is not sent yet. */
  reserve(bytes: number): void;
}

/** How a runtime acts on the other nodes. `cluster/peers.ts` implements it. */
export interface PeerEffects {
  send(peer: MemberId, message: PeerMessage): void;
  /**
   * Reports a change of membership. The node updates its peer connections, and stores a committed membership.
   */
  membersChanged(change: EffectiveMembership): void;
  /** `level` is the feature level of the newest committed membership that this node knows. */
  readonly members: { readonly level: number };
  /** Returns the time of day at the monotonic time `now`, by the voters of `membership`; null if it is unknown. */
  readonly clocks: { boundsAt(now: Millis, membership: Membership): TimeOfDayBounds | null };
}

/** How a runtime acts on its clients. */
export interface ClientEffects {
  send(connection: ConnectionId, message: ApiResponse): void;
  /** Closes a connection after its queued messages have been sent. */
  close(connection: ConnectionId): void;
  readonly memory: ResponseMemory;
}

/**
 * The effects of the node's event loop. They return no results; results arrive later as events. Outgoing
 * messages are queued until the end of the event-loop turn.
 */
export interface LoopDeps {
  readonly peers: PeerEffects;
  readonly clients: ClientEffects;
  readonly scheduler: Scheduler;
  readonly report: (change: LoopChange) => void;
  persist(write: LogWrite): void;
  fetch(fetch: LogFetch): void;
  /**
   * The leader has compacted entries that this node lacks, so the node needs a snapshot. Called repeatedly.
   */
  needsSnapshot(leader: MemberId): void;
  /** Whether `needsSnapshot` was called recently. */
  isFetchingSnapshot(): boolean;
  /** Returns the free disk space above the reserve; Infinity if it is unknown. */
  usableDiskBytes(): number;
  /**
   * Called after each log entry is applied, before the next one. All nodes have the same state after the same
   * entry.
   */
  applied(): void;
  /** Called when an entry has subtracted `ms` from TTLs and job delays. */
  outageSubtracted(entry: LogPosition, ms: Millis): void;
  /** Called with the digest of the state after each log entry at which the nodes compare their digests. */
  readonly reportDigest: (at: LogPosition, digest: string) => void;
  /** The audit log. Missing if the node has none. */
  readonly audit?: LoopAudit | undefined;
  /** Logs an exception that has failed one request, and has not stopped the node. */
  readonly logRequestBug?: ((error: unknown) => void) | undefined;
  /** Logs the reason for a decision. Missing unless the log level is `debug` or `trace`. */
  readonly explain?: DecisionLogger | undefined;
}

export interface NodeLoopOptions {
  readonly identity: NodeIdentity;
  readonly limits: NodeLimits;
  /**
   * The size limit of a log entry that batches several requests. A larger request gets an entry of its own.
   */
  readonly maxEntryBytes: number;
  /** The lower bound for the adaptive limits of pending reads and open writes. See `AdmissionControl`. */
  readonly minOpenLimit: number;
  /** The initial value of the adaptive limits of pending reads and open writes. */
  readonly initialOpenLimit: number;
  readonly maxOpenRequestBytes: number;
  /** The size limit for writes that the leader has proposed but not committed yet. See `WritePath`. */
  readonly maxProposedBytes: number;
  readonly history: HistoryRetention;
  readonly preserveTtls?: boolean;
  /** See `NodeHost.extraPauseMs`. */
  readonly extraPauseMs?: (() => Millis) | undefined;
  /**
   * The highest cluster time in the stored log and in the restored state. Cluster time is the timestamp, in
   * milliseconds, that the leader writes into each log entry.
   */
  readonly clusterTimeMs: Millis;
  /** The last entry that the snapshot contains; {0, 0} without a snapshot. */
  readonly restored: LogPosition;
  readonly heartbeatMs: Millis;
  /**
   * The longest election timeout. After twice this time without a leader, requests that need a leader fail
   * with NO_QUORUM.
   */
  readonly maxElectionTimeoutMs: Millis;
  readonly meters: NodeMetrics;
  /** Whether this node uses TLS. @default false */
  readonly hasTls?: boolean;
  /**
   * The keys whose writes are in the audit log.
   * @default null: none
   */
  readonly auditedWrites?: KeyRangeSet | null;
  /**
   * The keys whose reads are in the audit log.
   * @default null: none
   */
  readonly auditedReads?: KeyRangeSet | null;
  readonly tap?: LoopObserver;
}

export interface TransferRequest {
  /** The name of the new leader. null selects the best of the voters that can take over. */
  readonly to: string | null;
  /**
   * Called once, from inside the node's event loop, with the outcome of the transfer. Not called if the
   * runtime stops first.
   */
  readonly respond: (outcome: TransferOutcome) => void;
}

export type TransferOutcome =
  | {
      readonly ok: true;
      readonly leader: string;
      readonly term: Term;
      /** How long the cluster had no leader during the transfer, as the old leader measured it. */
      readonly leaderlessMs: Millis;
    }
  /** After TIMEOUT the target may still take over, because a `timeoutNow` message cannot be canceled. */
  | { readonly ok: false; readonly code: 'TRANSFER_REJECTED' | 'TIMEOUT'; readonly reason: string };

/** The identity of this node and its cluster, which is known when the runtime starts. */
export interface NodeIdentity {
  readonly self: MemberId;
  readonly clusterId: string;
  /** The ids of the clusters that this one has replaced; absent if there are none. */
  readonly originalClusters?: readonly string[] | undefined;
  /** This node's address for clients, as `host:port`. */
  readonly client: string;
}

/** The result of a forwarded write on a node that cannot propose it. */
export function notLeaderResult(): ForwardResult {
  return {
    accepted: false,
    code: 'NO_QUORUM',
    message: 'this node is not the leader',
    outcome: 'not-applied',
  };
}
