/**
 * The types of the messages between a client and a node (WebSocket subprotocol `quorate.client.v1`). A frame
 * is a MessagePack array of messages, so all messages of one event-loop turn can share a frame. Each message
 * is a tuple that begins with its type. client-codec.ts defines the tuples and validates them.
 */
import type {
  AnyQuery,
  AnyQueryResult,
  Bytes,
  KeyRange,
  OperationResponse,
  Revision,
} from '../../kv/contract/operation-and-query-types.ts';
import type { ErrorCode, ErrorDetails, Outcome } from '../errors.ts';

/** The types in requests and responses. The SDK imports them from here. */
export type {
  AnyQuery,
  AnyQueryResult,
  Bytes,
  Compare,
  Condition,
  Fence,
  FencedPrefixWithCreator,
  GetQuery,
  KeyRange,
  KvRecord,
  LeaseInfo,
  Operand,
  Operation,
  OperationResponse,
  Query,
  Revision,
  RevisionFilter,
  ScanQuery,
  SessionInfo,
  StepResult,
  TxnOperation,
  TxnResponse,
  TxnStep,
} from '../../kv/contract/operation-and-query-types.ts';
export { isMetadata, variableBytesOf } from '../../ops/queries.ts';
export { responseBytes } from '../../ops/response-size.ts';

/**
 * The id that a client gives a request, from 1 to 2^32-1. It must be unique among the connection's pending
 * requests.
 */
export type RequestId = number;

/**
 * The consistency level of a read: strongly consistent (`linearizable`), with limited staleness (`bounded`),
 * or with any staleness (`local`).
 */
export type ReadLevel = 'linearizable' | 'local' | 'bounded';

/**
 * The consistency level that a client requests for a read. A bounded-staleness read is requested by giving
 * the maximum staleness.
 */
export type RequestedReadLevel = Exclude<ReadLevel, 'bounded'> | { readonly maxStalenessMs: number };

/** The kinds of events that a watch gets. */
export type WatchFilter = 'all' | 'puts' | 'deletes';

export type ClientMessage =
  /** The first message. If `clusterId` is set, a node of another cluster rejects the connection. */
  | {
      readonly type: 'hello';
      readonly minProtocol: number;
      readonly maxProtocol: number;
      readonly client: string;
      readonly clusterId: string | null;
      /** True if the client has lost all its connections, so that it could not renew its leases until now. */
      readonly isReconnecting?: boolean;
    }
  /**
   * A write request. `operation` is already encoded (operation-codec.ts). `session` is 0n if there is no
   * session.
   */
  | {
      readonly type: 'write';
      readonly id: RequestId;
      readonly timeoutMs: number;
      readonly session: bigint;
      readonly sequence: number;
      readonly operation: Bytes;
    }
  | {
      readonly type: 'read';
      readonly id: RequestId;
      readonly timeoutMs: number;
      readonly level: RequestedReadLevel;
      /** The node must have reached at least this revision to respond to the read; 0 for no minimum. */
      readonly minRevision: Revision;
      readonly query: AnyQuery;
    }
  /** Cancels a pending request or a watch. The node may drop a canceled write that is not in the log yet. */
  | { readonly type: 'cancel'; readonly id: RequestId }
  /**
   * Starts a watch on a range of keys from revision `from` on, which may be in the future. For flow control,
   * the node sends up to `creditBytes` of events and then waits for a `credit` message. So the node does not
   * buffer events for a client that has stopped reading.
   */
  | {
      readonly type: 'watch';
      readonly id: RequestId;
      readonly range: KeyRange;
      /** The first revision whose changes are sent; at least 1. */
      readonly from: Revision;
      readonly filter: WatchFilter;
      /** Whether events contain the previous record. */
      readonly previous: boolean;
      /**
       * Interval between `progress` messages while the watch is idle, in milliseconds. With 0, the node sends
       * only the initial `progress` message.
       */
      readonly progressMs: number;
      readonly creditBytes: number;
    }
  /**
   * Flow control: the client has processed `bytes` bytes of a watch's events, so the node may send that many
   * more.
   */
  | { readonly type: 'credit'; readonly id: RequestId; readonly bytes: number }
  /**
   * Requests an extra `progress` message, to be sent as soon as the watch has received all changes so far.
   */
  | { readonly type: 'requestProgress'; readonly id: RequestId }
  | { readonly type: 'ping'; readonly nonce: number };

/**
 * Stands for a read, write or watch whose id could be decoded, but not its other fields. The node fails that
 * request.
 */
export interface InvalidRequest {
  readonly type: 'invalid';
  readonly id: RequestId;
  readonly code: ErrorCode;
  readonly message: string;
}

export type ReceivedWrite = Extract<ClientMessage, { type: 'write' }> & {
  /** Keeps the leader from holding a renewal back. Only adapters in the node's process can set it. */
  readonly isUrgent?: boolean | undefined;
};

export type ReceivedMessage = Exclude<ClientMessage, { type: 'write' }> | ReceivedWrite | InvalidRequest;

export type ServerMessage =
  /** The node's response to the client's `hello` message. */
  | {
      readonly type: 'welcome';
      readonly protocol: number;
      readonly clusterId: string;
      readonly nodeId: string;
      readonly topology: Topology;
      readonly limits: ClientLimits;
      /** The revision that the node has applied. */
      readonly revision: Revision;
      /**
       * The ids of the clusters that this one has replaced by recoveries. Their clients must switch to this
       * one.
       */
      readonly originalClusters: readonly string[];
    }
  | {
      readonly type: 'writeResponse';
      readonly id: RequestId;
      readonly term: number;
      readonly response: OperationResponse;
    }
  | {
      readonly type: 'readResponse';
      readonly id: RequestId;
      readonly term: number;
      readonly revision: Revision;
      /** The consistency level at which the read was served. */
      readonly level: ReadLevel;
      /**
       * Upper bound on the result's staleness, in milliseconds; 0 for a linearizable read, -1 if unknown
       * (local read).
       */
      readonly ageMs: number;
      readonly result: AnyQueryResult;
    }
  | {
      readonly type: 'failed';
      /** The request that failed; 0 for an error of the whole connection, which the node then closes. */
      readonly id: RequestId;
      readonly code: ErrorCode;
      readonly message: string;
      readonly outcome: Outcome;
      readonly details: ErrorDetails;
    }
  /**
   * Confirms that the watch is established, and that all its changes up to `revision` were sent. Repeated
   * every `progressMs` while the watch is idle.
   */
  | { readonly type: 'progress'; readonly id: RequestId; readonly revision: Revision }
  /**
   * The changes that one revision made in a watch's range. If they are too large for one message, they are
   * split across several messages, and all but the last have `more` set.
   */
  | {
      readonly type: 'events';
      /**
       * The ids of the watches on this connection that these events are for. One message can serve several
       * watches.
       */
      readonly ids: readonly RequestId[];
      readonly revision: Revision;
      readonly more: boolean;
      /**
       * The events, encoded once for all watches (watch-events.ts). Their size counts against each watch's
       * flow-control window (`creditBytes`).
       */
      readonly events: Bytes;
    }
  /** Sent whenever the leader, the members or the health of the node's disk change. */
  | { readonly type: 'topology'; readonly topology: Topology }
  /**
   * The node is shutting down. It still responds to pending requests, but new requests must go to another
   * node.
   */
  | { readonly type: 'goodbye' }
  /** The response to `ping`, with the revision that the node has applied. */
  | { readonly type: 'pong'; readonly nonce: number; readonly revision: Revision };

export interface Topology {
  readonly term: number;
  readonly leader: string | null;
  /**
   * The index of the log entry that defines these members; 0 for the initial members. Of two member lists,
   * the list with the higher index is newer.
   */
  readonly membersIndex: number;
  readonly members: readonly TopologyMember[];
  /** Whether the sender's disk is much slower than those of a quorum, so that it applies changes late. */
  readonly isDiskDegraded: boolean;
}

/** A member of the cluster, as reported to clients. */
export interface TopologyMember {
  /** The node ID. */
  readonly id: string;
  /** The address at which this member accepts clients, as `host:port`; empty while it is unknown. */
  readonly client: string;
}

/** The request limits that a node reports to its clients. */
export interface ClientLimits {
  /** The maximum size of a key, in bytes. */
  readonly maxKeyBytes: number;
  /** The maximum size of a value, in bytes. */
  readonly maxValueBytes: number;
  /** The maximum size of a request with all its keys and values, in bytes. */
  readonly maxRequestBytes: number;
  /** The maximum number of requests in flight on one connection. */
  readonly maxInFlight: number;
}
