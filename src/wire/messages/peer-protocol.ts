/**
 * The messages between nodes (subprotocol `quorate.peer.v1`). Frames are the same as on the client port. The first
 * message in each direction is `hello`, and nothing else is processed before both were accepted
 * (transport/peers/handshake.ts).
 */
import type { Message } from '../../raft/contract/message.ts';
import type { Membership } from '../../raft/contract/membership.ts';
import type { LogIndex, Position, Term } from '../../raft/contract/types.ts';
import type { Bytes } from '../../kv/contract/operation.ts';
import type { EncodedRequest } from '../log/envelope.ts';
import type { ErrorCode, Outcome } from '../errors.ts';

/** The resources that a growing store uses up. */
export type Resource = 'disk' | 'memory';
export const RESOURCES: readonly Resource[] = ['disk', 'memory'];

export type PeerMessage =
  | PeerHello
  /** Sent before closing a connection, with the reason. */
  | { readonly type: 'refuse'; readonly code: ErrorCode; readonly message: string }
  /**
   * Asks to be admitted as a member. Sent in place of `hello` by a node that is not a member yet, or has long had no
   * leader. The answer is `admitted` if the node is a member, otherwise `refuse`; then the connection ends. Members
   * forward this message to each other.
   */
  | PlaceWanted
  /** Tells the receiver that it is a member: `membership` is committed at `index` and contains the receiver. */
  | {
      readonly type: 'admitted';
      readonly genesis: Genesis;
      readonly membership: Membership;
      readonly index: LogIndex;
    }
  /**
   * The record that founds the cluster. The founder, the node with the smallest id, sends it to every voter of a new
   * cluster, and any member sends it to voters that missed it.
   */
  | { readonly type: 'genesis'; readonly genesis: Genesis }
  | { readonly type: 'raft'; readonly message: Message }
  /** A follower forwards its clients' writes to the leader, with one message for all writes of a turn. */
  | { readonly type: 'forward'; readonly batch: number; readonly requests: readonly EncodedRequest[] }
  /**
   * Answers `forward` with one result per request, in order: the request's position in the leader's log, or why it was
   * refused.
   */
  | { readonly type: 'forwarded'; readonly batch: number; readonly results: readonly ForwardResult[] }
  /** A follower asks for a read index for all reads that were waiting when this was sent. */
  | { readonly type: 'readIndex'; readonly batch: number }
  | { readonly type: 'readIndexReply'; readonly batch: number; readonly index: LogIndex | null }
  /**
   * Asks for a snapshot; sent by a node that lacks compacted entries. `begun` lists the snapshots of which the sender
   * already has a part. If the receiver has no snapshot that includes the index `least`, it makes one. The answer is
   * `snapshot`.
   */
  | { readonly type: 'snapshotWanted'; readonly begun: readonly string[]; readonly least: LogIndex }
  /** Offers a snapshot: one that the requester has partly fetched if possible, else the newest; null if none exists. */
  | { readonly type: 'snapshot'; readonly manifest: SnapshotManifest | null }
  /**
   * Requests a part of a snapshot. A part is a quarter of a chunk, because large messages delay heartbeats. Parts are
   * answered in order.
   */
  | { readonly type: 'partWanted'; readonly id: string; readonly part: number }
  /** A part of a snapshot, in answer to `partWanted`. `bytes` is null if the sender no longer has the snapshot. */
  | { readonly type: 'part'; readonly id: string; readonly part: number; readonly bytes: Bytes | null }
  /**
   * The number of writes on the sender's disk since its data directory was created. The first message on each
   * connection, and repeated regularly.
   */
  | { readonly type: 'durableWrites'; readonly writes: number }
  /** Tells the receiver that it once reported `writes` durable writes and now reports fewer, so it has lost data. */
  | { readonly type: 'rememberedWrites'; readonly writes: number }
  /**
   * Sent by a leader to a follower that no longer has entries which it acknowledged. The follower's data directory is
   * most likely an older copy.
   */
  | { readonly type: 'youForgot' }
  /**
   * The digest of the sender's state after the entry `at`, which is the first entry in a second of cluster time. The
   * receiver ignores a digest whose `format` differs from its own.
   */
  | { readonly type: 'stateDigest'; readonly format: number; readonly at: Position; readonly digest: string }
  /** Reports whether the sender is short of disk space or memory. Repeated for as long as the shortage lasts. */
  | { readonly type: 'space'; readonly of: Resource; readonly isShort: boolean }
  /** Shows that an otherwise silent connection works. */
  | { readonly type: 'ping' }
  /**
   * A fragment of a large frame, which is split so that it does not delay other messages. Fragments are sent in order.
   */
  | { readonly type: 'piece'; readonly bytes: Bytes; readonly isLast: boolean }
  /**
   * Reports that the sender has received more fragments of a large frame since the last heartbeat, but not the last.
   */
  | { readonly type: 'arriving' };

export interface PlaceWanted {
  readonly type: 'placeWanted';
  readonly clusterName: string;
  /** The id of the node's cluster, or of its former cluster if its data was lost; null if unknown. */
  readonly clusterId: string | null;
  readonly nodeId: string;
  /** The incarnation of the node's data directory, as 32 hex digits. */
  readonly incarnation: string;
  /** The address of the node's peer port, as `host:port`. */
  readonly address: string;
  /** A log index at which the node was known to be a member; null if it has never been a member. */
  readonly memberSince: LogIndex | null;
  /** The node's earlier incarnation, whose data was lost and which this incarnation replaces; null if unknown. */
  readonly replaces: string | null;
  /** The feature levels that the node supports. */
  readonly levelMin: number;
  readonly levelMax: number;
}

export interface PeerHello {
  readonly type: 'hello';
  /** The feature levels that the sender supports. */
  readonly levelMin: number;
  readonly levelMax: number;
  readonly clusterName: string;
  /** The id of the sender's cluster, as 32 hex digits; null if its data directory belongs to no cluster yet. */
  readonly clusterId: string | null;
  readonly nodeId: string;
  /** The incarnation of the sender's data directory: 32 hex digits, drawn when the directory was created. */
  readonly incarnation: string;
  /** The sorted ids of the configured voters. */
  readonly voters: readonly string[];
  /** The node that the sender expects to reach. This detects a wrong address in `--peers`. */
  readonly expects: string;
  /** The address for clients as `host:port`. */
  readonly client: string;
  /** The settings that should be equal on all nodes, with their values as text. */
  readonly settings: Readonly<Record<string, string>>;
}

/**
 * The record that founds a cluster. It is created once, when all listed voters are connected and none belongs to a
 * cluster. It is durable before the first vote.
 */
export interface Genesis {
  readonly clusterId: string;
  readonly clusterName: string;
  /** The founding voters, sorted by id. */
  readonly voters: readonly GenesisVoter[];
}

export interface GenesisVoter {
  readonly id: string;
  readonly incarnation: string;
}

/** The description of a snapshot. A snapshot on disk is complete only once its manifest is written. */
export interface SnapshotManifest {
  /** The index of the snapshot's last entry and 8 random hex digits, such as `868-54f642f3`. */
  readonly id: string;
  readonly clusterId: string;
  /** The position of the last log entry that the snapshot includes. */
  readonly last: Position;
  /**
   * The term of the node when it made the snapshot. A receiver keeps the snapshot only after it has stored that term or
   * a later one (`Raft.restore`).
   */
  readonly term: Term;
  /** The membership at the last entry. */
  readonly membership: Membership;
  readonly clusterTimeMs: number;
  readonly revision: number;
  readonly floor: number;
  /** The digest of the state. */
  readonly digest: string;
  readonly bytes: number;
  /** The CRC-32 of each chunk of the snapshot's data. Every chunk except the last has `SNAPSHOT_CHUNK_BYTES` bytes. */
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
