/**
 * The messages between a client and a node (subprotocol `quorate.client.v1`). A frame is a msgpack array of messages,
 * so that one turn of the loop needs one frame. A message is a tuple that begins with its type. These are the
 * TypeScript types; client-codec.ts has the tuples and checks.
 */
import type {
  AnyQuery,
  AnyQueryResult,
  Bytes,
  KeyRange,
  Reply,
  Revision,
} from '../../kv/contract/operation.ts';
import type { ErrorCode, ErrorDetails, Outcome } from '../errors.ts';

/** The types in requests and answers. The SDK imports them from here. */
export type {
  AnyQuery,
  AnyQueryResult,
  Bytes,
  Compare,
  Condition,
  Fence,
  GetQuery,
  KeyRange,
  KvRecord,
  LeaseInfo,
  Operand,
  Operation,
  OwnedFence,
  Query,
  QueryResult,
  Reply,
  Revision,
  RevisionFilter,
  ScanQuery,
  SessionInfo,
  StepResult,
  TxnOperation,
  TxnReply,
  TxnStep,
} from '../../kv/contract/operation.ts';

/**
 * The client's number for a request, from 1 to 2^32-1. It must differ from those of other open requests on the
 * connection.
 */
export type RequestId = number;

export type ReadLevel = 'linearizable' | 'local' | 'bounded';

/** The read level that a client requests. A bounded read is requested by giving the maximum age of the state. */
export type WantedLevel = Exclude<ReadLevel, 'bounded'> | { readonly maxStalenessMs: number };

/** The kinds of events that a watch gets. */
export type WatchFilter = 'all' | 'puts' | 'deletes';

export type ClientMessage =
  /** The first message. If `clusterId` is set, a node of another cluster refuses the connection. */
  | {
      readonly type: 'hello';
      readonly protocolMin: number;
      readonly protocolMax: number;
      readonly client: string;
      readonly clusterId: string | null;
    }
  /** `operation` is an encoded operation (operation-codec.ts). `session` is 0n outside of a session. */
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
      readonly level: WantedLevel;
      /** The node must have reached at least this revision to answer the read; 0 for no minimum. */
      readonly minRevision: Revision;
      readonly query: AnyQuery;
    }
  /**
   * Tells the node that the client no longer waits for a request, or ends a watch. The node may drop the request if it
   * is not in the log yet.
   */
  | { readonly type: 'cancel'; readonly id: RequestId }
  /**
   * Starts a watch: requests all changes of a range from revision `from` on, which may be in the future. The node sends
   * up to `creditBytes` of events and then waits for a `credit` message. This backpressure keeps the node from
   * buffering events for a client that has stopped reading.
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
      /** Interval between `progress` messages of an idle watch, in milliseconds; 0 for only one, at the start. */
      readonly progressMs: number;
      readonly creditBytes: number;
    }
  /** Lets the node send `bytes` more bytes of events to a watch, because the client has processed that many. */
  | { readonly type: 'credit'; readonly id: RequestId; readonly bytes: number }
  /** Requests an extra `progress` message, to be sent as soon as the watch has received all changes so far. */
  | { readonly type: 'askProgress'; readonly id: RequestId }
  | { readonly type: 'ping'; readonly nonce: number };

export type ServerMessage =
  /** The answer to hello. */
  | {
      readonly type: 'welcome';
      readonly protocol: number;
      readonly clusterId: string;
      readonly nodeId: string;
      readonly topology: Topology;
      readonly limits: ClientLimits;
    }
  | {
      readonly type: 'written';
      readonly id: RequestId;
      readonly term: number;
      readonly reply: Reply;
    }
  | {
      readonly type: 'answer';
      readonly id: RequestId;
      readonly term: number;
      readonly revision: Revision;
      /** The level at which the read was answered. */
      readonly level: ReadLevel;
      /** The maximum age of the state in milliseconds; 0 for linearizable reads, -1 if it is unknown (local). */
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
   * The watch exists, and all changes up to this revision were sent. Repeated every `progressMs` while the watch is
   * idle.
   */
  | { readonly type: 'progress'; readonly id: RequestId; readonly revision: Revision }
  /**
   * The changes of one revision in a watch's range. If a revision is too large for one message, it is divided, and
   * `more` is set in all parts but the last.
   */
  | {
      readonly type: 'events';
      /** All watches of this connection that get the same events. */
      readonly ids: readonly RequestId[];
      readonly revision: Revision;
      readonly more: boolean;
      /**
       * The events, encoded once for all watches (watch-events.ts). Their length is subtracted from the watch credit.
       */
      readonly events: Bytes;
    }
  /** Sent whenever the leader or the members change. */
  | { readonly type: 'topology'; readonly topology: Topology }
  /** The node is stopping. It answers open requests, but new ones must go to another node. */
  | { readonly type: 'goodbye' }
  | { readonly type: 'pong'; readonly nonce: number };

export interface Topology {
  readonly term: number;
  readonly leader: string | null;
  /**
   * The index of the log entry that defines these members; 0 for the founding members. Of two member lists, the list
   * with the higher index is newer.
   */
  readonly membersIndex: number;
  readonly members: readonly TopologyMember[];
}

export interface TopologyMember {
  readonly id: string;
  /** The address for clients as `host:port`; empty while it is unknown. */
  readonly client: string;
}

export interface ClientLimits {
  readonly keyBytesMax: number;
  readonly valueBytesMax: number;
  readonly requestBytesMax: number;
  readonly inFlightMax: number;
}
