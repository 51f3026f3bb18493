/**
 * The types of the messages between nodes (WebSocket subprotocol `quorate.peer.v9`). Frames have the same
 * format as in the client protocol. Each side first sends `hello`, and no other message is processed until
 * both `hello`s are accepted (transport/peers/handshake.ts).
 */

import type { Bytes } from '../../kv/contract/operation-and-query-types.ts';
import type { Principal } from '../../kv/contract/principal.ts';
import type { Membership } from '../../raft/contract/membership.ts';
import type { Message } from '../../raft/contract/message.ts';
import type {
  LogIndex,
  LogOutline,
  LogPosition,
  MemberId,
  Term,
  TermRun,
} from '../../raft/contract/types.ts';
import type { ErrorCode, ErrorDetails, Outcome } from '../errors.ts';
import type { EncodedRequest } from '../log/envelope.ts';
import type { MemberChange, MemberRejection } from './member-change.ts';

/** The resources that a growing store uses up. */
export type StorageResourceKind = 'disk' | 'memory';
export const STORAGE_RESOURCE_KINDS: readonly StorageResourceKind[] = ['disk', 'memory'];

export type PeerMessage =
  | PeerHello
  /** Sent before closing a connection, with the reason. */
  | { readonly type: 'reject'; readonly code: ErrorCode; readonly message: string }
  /**
   * A request to join the cluster. A node sends it instead of `hello` in three cases: the node is not a
   * member yet, it has had no leader for a long time, or the receiver is a member that is not connected. The
   * receiver responds with `admitted` if the sender is a member, or `reject` if not. The connection is then
   * closed. Members forward a new node's request to each other, so that it reaches the leader.
   */
  | JoinRequest
  /**
   * Tells the receiver that it is a member: `membership` is committed at `index` and contains the receiver.
   */
  | {
      readonly type: 'admitted';
      readonly genesis: Genesis;
      readonly membership: Membership;
      readonly index: LogIndex;
      /**
       * The last client addresses that the sender knows. A new node cannot ask a member that is down for its
       * own.
       */
      readonly clients: readonly NamedAddress[];
    }
  /**
   * Handles a `joinRequest` from an original cluster of the cluster that `genesis` has bootstrapped. The
   * receiver must retire.
   */
  | { readonly type: 'recoveredCluster'; readonly genesis: Genesis }
  | PeerStatus
  | ClusterInitMessage
  /**
   * Carries the cluster's bootstrapping record: its id and first voters. When a cluster is created, the node
   * with the smallest id sends this message to every voter. Later, any member sends it to voters that missed
   * it.
   */
  | { readonly type: 'genesis'; readonly genesis: Genesis }
  | { readonly type: 'raft'; readonly message: Message }
  | LogHistoryMessage
  /**
   * A follower forwards its clients' writes to the leader. All writes of one event-loop turn share one
   * message.
   */
  | {
      readonly type: 'forward';
      readonly batch: number;
      readonly requests: readonly EncodedRequest[];
      /** How long the clients of these renewals can wait for the leader to batch them; 0 for other writes. */
      readonly maxDelayMs: number;
    }
  /**
   * Responds to `forward` with one result per request, in order: the request's position in the leader's log,
   * or why it was rejected.
   */
  | { readonly type: 'forwarded'; readonly batch: number; readonly results: readonly ForwardResult[] }
  /**
   * An administrative request on behalf of a client. The receiver never forwards it. `request` is a random
   * id.
   */
  | {
      readonly type: 'adminRequest';
      readonly request: string;
      readonly task: AdminTask;
      readonly principal: Principal;
      readonly credential: string;
      readonly timeoutMs: number;
    }
  | { readonly type: 'adminResponse'; readonly request: string; readonly result: AdminResult }
  /**
   * A follower asks the leader for a read index. One request covers all reads that are waiting when it is
   * sent. `term` is the follower's term at that moment, and is omitted for a leader that does not support
   * feature level 0.5.
   */
  | { readonly type: 'readIndex'; readonly batch: number; readonly term?: Term }
  | { readonly type: 'readIndexResponse'; readonly batch: number; readonly index: LogIndex | null }
  /**
   * Asks a peer for a snapshot, because log entries that the sender needs were compacted. The snapshot must
   * include the log index `minIndex`; the peer creates a new snapshot if necessary. `partialIds` lists the
   * snapshots that the sender has partly downloaded. The response is a `snapshot` message.
   */
  | { readonly type: 'snapshotRequest'; readonly partialIds: readonly string[]; readonly minIndex: LogIndex }
  /**
   * Responds to `snapshotRequest` with a snapshot's manifest; null if the sender has no snapshot. The sender
   * prefers a snapshot that the requester has partly downloaded, and otherwise offers its newest snapshot.
   */
  | { readonly type: 'snapshot'; readonly manifest: SnapshotManifest | null }
  /**
   * Requests one part of a snapshot. A snapshot consists of checksummed chunks, and each chunk is sent in
   * four parts, because larger messages would delay heartbeats. The requests are served in order.
   */
  | { readonly type: 'partRequest'; readonly id: string; readonly part: number }
  /**
   * A part of a snapshot, in response to `partRequest`. `bytes` is null if the sender no longer has the
   * snapshot.
   */
  | { readonly type: 'part'; readonly id: string; readonly part: number; readonly bytes: Bytes | null }
  /**
   * Reports how many durable writes the sender has made since its data directory was created. Peers remember
   * the count, to detect a node that restarts on an old copy of its directory. Sent on connecting, and then
   * periodically.
   */
  | { readonly type: 'durableWrites'; readonly writes: number }
  /**
   * Tells a peer that it has lost data: its latest `durableWrites` message reported a lower count of disk
   * writes than an earlier one. `writes` is the earlier, higher count.
   */
  | { readonly type: 'rememberedWrites'; readonly writes: number }
  /**
   * A leader notifies a follower that the follower has lost log entries which it had acknowledged. Most
   * likely, the follower was started on an old copy of its data directory.
   */
  | { readonly type: 'logRegression' }
  /**
   * The hash of the sender's state after it applied the log entry `at`, for detecting divergence. All nodes
   * hash at the same entries: the first one in each second, by the entries' timestamps. The receiver ignores
   * the message if it uses a different hash `format`.
   */
  | {
      readonly type: 'stateDigest';
      readonly format: number;
      readonly at: LogPosition;
      readonly digest: string;
    }
  /**
   * Reports whether the sender is low on disk space or memory. Repeated for as long as the condition lasts.
   */
  | { readonly type: 'space'; readonly of: StorageResourceKind; readonly isLow: boolean }
  /**
   * Asks for the receiver's time of day (server/cluster/voter-clocks.ts). The response repeats `sentAt`. Only
   * for a peer that supports feature level 0.4.
   */
  | { readonly type: 'clockRequest'; readonly sentAt: number }
  | { readonly type: 'clockResponse'; readonly sentAt: number; readonly timeOfDayMs: number }
  /** A keepalive, sent when the connection is otherwise idle. */
  | { readonly type: 'ping' }
  /**
   * A fragment of a large frame, which is split so that it does not delay other messages. Fragments are sent
   * in order.
   */
  | { readonly type: 'piece'; readonly bytes: Bytes; readonly isLast: boolean }
  /**
   * A keepalive that a node sends while it is receiving a large, fragmented frame. The node cannot respond to
   * Raft heartbeats that are queued behind that frame, so this message shows the peer that the node is still
   * reachable.
   */
  | { readonly type: 'arriving' };

export type PeerMessageOf<Type extends PeerMessage['type']> = Extract<PeerMessage, { readonly type: Type }>;

/** What a link delivers. The transport keeps the other messages to itself (transport/peers/peer-link.ts). */
export type LinkMessage = Exclude<PeerMessage, PeerMessageOf<'hello' | 'reject' | 'ping' | 'piece'>>;

/** The messages with which empty nodes carry out `quorate init` (server/cluster/bootstrap/bootstrap.ts). */
export type ClusterInitMessage =
  /**
   * Asks whether the receiver objects to a new cluster. It must object if it has run for less than
   * `minUptimeMs`.
   */
  | { readonly type: 'initPoll'; readonly round: number; readonly minUptimeMs: number }
  | { readonly type: 'initResponse'; readonly round: number; readonly objection: ClusterInitRejection | null }
  /** Tells the node with the smallest id that none of these data directories has objected. */
  | {
      readonly type: 'initAgreed';
      readonly voters: readonly InitialVoter[];
      readonly firstRules: string | null;
    };

/**
 * Why a node does not agree to a new cluster:
 *
 *   cluster    a cluster exists. `nodes` has one node that is a member of it, or was one until it lost its data
 *   unlinked   the node is not connected to `nodes`
 *   young      the node has only just started, so the members of an existing cluster may not have reached it yet
 */
export interface ClusterInitRejection {
  readonly reason: 'cluster' | 'unlinked' | 'young';
  readonly nodes: readonly string[];
}

/**
 * What a member tells about its history (server/cluster/divergence/fork-detector.ts). Both messages also
 * respond to `joinRequest`.
 */
export type LogHistoryMessage =
  /**
   * Precedes the first message of the sender's Raft core, and the first one after each change of its log's
   * terms.
   */
  | { readonly type: 'outline'; readonly outline: LogOutline }
  /** The sender has stopped for good, because from `index` on its log differs from that of another member. */
  | { readonly type: 'forked'; readonly index: LogIndex };

export interface JoinRequest {
  readonly type: 'joinRequest';
  readonly clusterName: string;
  /** The id of the node's cluster, or of its former cluster if its data was lost; null if unknown. */
  readonly clusterId: string | null;
  readonly nodeId: string;
  /** The incarnation: a random id of the node's data directory, as 32 hex digits. */
  readonly incarnation: string;
  /** The address of the node's peer port, as `host:port`. */
  readonly address: string;
  /** The node's setting `zone`; null if it has none. */
  readonly zone: string | null;
  /** A log index at which the node was known to be a member; null if it has never been a member. */
  readonly memberSince: LogIndex | null;
  /**
   * The incarnation of the data directory that the node has discarded; null if there was none. If that
   * directory's identity is unreadable, this is the node's new incarnation, which matches no former member.
   */
  readonly replaces: string | null;
  /** The outline of the node's log; null while it has no open log. */
  readonly outline: LogOutline | null;
  /** The range of feature levels (versions of the peer protocol and data formats) that the node supports. */
  readonly minLevel: number;
  readonly maxLevel: number;
}

/**
 * What a node says about itself to a node of any cluster (server/cluster/members/peer-poller.ts). It is sent
 * instead of `hello`. The receiver responds with its own peer status, and closes the connection.
 */
export interface PeerStatus {
  readonly type: 'peerStatus';
  readonly member: MemberId;
  /** The address at which the sender accepts clients, as `host:port`. */
  readonly client: string;
  /**
   * The id of the sender's cluster, followed by those of its original clusters; empty if the sender has no
   * data.
   */
  readonly lineage: readonly string[];
  /**
   * `running`: the sender runs its log, or is opening it. `chosen`: it is retired, and may bootstrap a
   * recovered cluster. `idle`: it is empty, forked, or retired and not chosen.
   */
  readonly state: 'running' | 'chosen' | 'idle';
  readonly leader: MemberId | null;
  /** The voters of the sender's newest membership: one list, or two if it is joint. */
  readonly voterLists: readonly (readonly MemberId[])[];
  readonly learners: readonly MemberId[];
  readonly membershipIndex: LogIndex;
  /** The members to which the sender is connected. */
  readonly linked: readonly MemberId[];
  /** True if the sender keeps old data that may have writes that its cluster lacks. */
  readonly keepsLostWrites: boolean;
  /** How the sender's log ends; null while it is not open. */
  readonly log: LogTail | null;
}

/** The name of a node, and one of its addresses as `host:port`. */
export interface NamedAddress {
  readonly id: string;
  readonly address: string;
}

export interface PeerHello {
  readonly type: 'hello';
  /**
   * The range of feature levels (versions of the peer protocol and data formats) that the sender supports.
   */
  readonly minLevel: number;
  readonly maxLevel: number;
  readonly clusterName: string;
  /**
   * The id of the sender's cluster, as 32 hex digits; null if its data directory belongs to no cluster yet.
   */
  readonly clusterId: string | null;
  readonly nodeId: string;
  /**
   * The incarnation: a random id, as 32 hex digits, that the sender's data directory got when it was created.
   */
  readonly incarnation: string;
  /**
   * A random id, as 32 hex digits, that changes when the sender restarts. It tells a restart from a second
   * process.
   */
  readonly processId: string;
  /** The sorted ids of the configured voters. */
  readonly voters: readonly string[];
  /**
   * The name of the node that the sender meant to connect to. A mismatch reveals a wrong address in
   * `--peers`.
   */
  readonly expects: string;
  /** The address at which the sender accepts clients, as `host:port`. */
  readonly client: string;
  /** The sender's setting `zone`; null if it has none. */
  readonly zone: string | null;
  /** The settings that should be equal on all nodes, with the sender's value for each as text. */
  readonly settings: Readonly<Record<string, string>>;
}

/**
 * A cluster's bootstrapping record: its id, name and first voters. It is created once, by `quorate init`, a
 * restore or a recovery. A node persists it before its first vote.
 */
export interface Genesis {
  readonly clusterId: string;
  readonly clusterName: string;
  /** The initial voters, sorted by id. */
  readonly voters: readonly InitialVoter[];
  /** Absent unless `quorate recover` has bootstrapped the cluster. */
  readonly recoveryOrigin?: RecoveryOrigin;
  /**
   * The rules of `quorate init --access`: encoded access changes, in base64. They are part of the state
   * before the first log entry, so the cluster never exists without them.
   */
  readonly firstRules?: string;
}

/** Identifies the newest entries of a log. */
export interface LogTail {
  readonly lastIndex: LogIndex;
  /** The newest runs, in index order. */
  readonly terms: readonly TermRun[];
}

/** The log that a recovery has taken over, and the revision after it. */
export interface InheritedLog extends LogTail {
  readonly revision: number;
}

/** What a recovered cluster has taken over from the cluster that it replaces. */
export interface RecoveryOrigin extends InheritedLog {
  /** The ids of the replaced cluster and of its own original clusters, the newest first. */
  readonly originalClusters: readonly string[];
  /** What earlier recoveries have taken over from the second and each further one of `originalClusters`. */
  readonly earlier: readonly InheritedLog[];
  /** The names of the initial member and of the nodes that it has invited, sorted. */
  readonly survivors: readonly string[];
  /**
   * The peer addresses of the original clusters' members, the newest first. Another recovered cluster may run
   * there.
   */
  readonly formerPeers: readonly NamedAddress[];
}

export interface InitialVoter {
  readonly id: string;
  readonly incarnation: string;
}

/** The description of a snapshot. A snapshot on disk is complete only once its manifest is written. */
export interface SnapshotManifest {
  /** The snapshot's id: the index of its last log entry, plus 8 random hex digits, such as `868-54f642f3`. */
  readonly id: string;
  readonly clusterId: string;
  /** The position of the last log entry that the snapshot includes. */
  readonly last: LogPosition;
  /**
   * The Raft term that the snapshot's creator was in. A node that receives the snapshot must persist this
   * term, or a later one, before it keeps the snapshot (`Raft.restore`).
   */
  readonly term: Term;
  /** The cluster membership as of the snapshot's last log entry. */
  readonly membership: Membership;
  /** The log index at which `membership` took effect. */
  readonly membershipIndex: LogIndex;
  /** The newest term runs of the entries that the snapshot includes; empty in a cluster's first snapshot. */
  readonly terms: readonly TermRun[];
  readonly clusterTimeMs: number;
  readonly revision: number;
  readonly compactRevision: number;
  /** The hash of the state that the snapshot contains. */
  readonly digest: string;
  readonly bytes: number;
  /**
   * The CRC-32 of each chunk of the snapshot's data. Every chunk except the last has `SNAPSHOT_CHUNK_BYTES`
   * bytes.
   */
  readonly chunks: readonly number[];
}

export type ForwardResult =
  | { readonly accepted: true; readonly term: Term; readonly index: LogIndex; readonly ordinal: number }
  | {
      readonly accepted: false;
      readonly code: ErrorCode;
      readonly message: string;
      readonly outcome: Outcome;
    };

/** A request to a route that another node handles (src/admin). `query` is the text after `?`. */
export interface RouteCall {
  readonly type: 'route';
  readonly name: string;
  readonly query: string;
}

/** The most characters in the query of a `RouteCall`, and in the leader's response. */
export const MAX_ROUTE_TEXT_LENGTH = 16 * 1024;

/** The most bytes of JSON in a relayed report. */
export const MAX_RELAYED_BYTES = 256 * 1024;

/** Any node serves a `report` (server/cluster/relay.ts). All other tasks require the leader. */
export type AdminTask = LeaderTask | { readonly type: 'report'; readonly call: RouteCall };

export type LeaderTask = MemberChange | RouteCall;

export type AdminResult =
  /** The response to a `report` task. */
  | { readonly type: 'report'; readonly json: string }
  /** The response to a `RouteCall`. */
  | { readonly type: 'responded'; readonly json: string }
  /**
   * The log has the change at `index` or before it. `hasChanged` is false if this request had nothing to
   * change.
   */
  | { readonly type: 'committed'; readonly hasChanged: boolean; readonly index: LogIndex }
  /** The node does not lead and has not begun the change, so another node may be asked. */
  | { readonly type: 'notLeader' }
  | {
      readonly type: 'failed';
      readonly code: ErrorCode;
      readonly message: string;
      readonly outcome: Outcome;
      readonly reason: MemberRejection | null;
      readonly details: ErrorDetails;
    };

/** Removes the term from a request for a read index. Returns any other message unchanged. */
export function withoutReadIndexTerm<M extends PeerMessage>(message: M): M | PeerMessageOf<'readIndex'> {
  return message.type === 'readIndex' ? { type: 'readIndex', batch: message.batch } : message;
}
