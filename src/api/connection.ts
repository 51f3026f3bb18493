/**
 * The one interface through which requests enter a node. The adapter of a protocol (WebSocket, HTTP or etcd)
 * opens a `ApiConnection`, sends typed requests over it, and gets typed responses through its
 * `ProtocolAdapter`. Checks, limits, permissions, the audit log, backpressure and memory accounting are all
 * behind this interface, so they are the same for every protocol.
 *
 *   adapter ── send, onUnsentBytesChanged, setBufferedRequestBytes, close ──► node
 *           ◄── deliver, setSlow, close, interrupt, terminate ──
 */
import type { SenderIdentity } from '../kv/contract/principal.ts';
import type { QuorateError } from '../wire/errors.ts';
import type { ReceivedMessage, ServerMessage } from '../wire/messages/client-protocol.ts';
import type { WireWatchEvent } from '../wire/messages/watch-events.ts';

/** The client for which an adapter opens a connection. */
export interface ClientInfo extends SenderIdentity {
  /** The client's IP address, for the audit log. Missing for requests of the node itself. */
  readonly address?: string | undefined;
  /**
   * Only a `websocket` client must begin with `hello`, gets the cluster's topology and encoded watch events,
   * and is disconnected when it is silent. An `http` connection lasts for one request; the node's own
   * requests use it too.
   */
  readonly protocol: 'websocket' | 'http' | 'etcd';
}

/** The form of the message `events` that a client in the node's process gets. Its events are not encoded. */
export interface DecodedWatchEvents
  extends Omit<Extract<ServerMessage, { type: 'events' }>, 'type' | 'events'> {
  readonly type: 'changes';
  readonly events: readonly WireWatchEvent[];
  /** The estimated size of the events, which counts against the flow-control window of each watch. */
  readonly bytes: number;
}

export type ApiResponse = ServerMessage | DecodedWatchEvents;

/** The node's end of a connection. The adapter calls these methods. */
export interface ApiConnection {
  /** True once the node has decided to close the connection. It then ignores further requests. */
  readonly isClosing: boolean;
  /** Passes requests to the node's event loop. Must not be called from within `ProtocolAdapter.deliver`. */
  send(requests: readonly ReceivedMessage[]): void;
  /** Reports that `ProtocolAdapter.unsentBytes` has changed outside of `ProtocolAdapter.deliver`. */
  onUnsentBytesChanged(): void;
  /**
   * Sets the memory that the adapter holds for requests of this client, such as those that have partly
   * arrived.
   */
  setBufferedRequestBytes(bytes: number): void;
  /**
   * Reports that the connection has closed, whichever side has closed it. The node abandons its requests and
   * watches.
   */
  close(): void;
}

/** The adapter's end of a connection. The node calls these methods. */
export interface ProtocolAdapter {
  /**
   * The bytes of responses that the client has not read yet. While there are too many, the node holds back
   * others.
   */
  readonly unsentBytes: number;
  /** Takes the responses of one event-loop turn, in order. `bytes` is their estimated size. */
  deliver(responses: readonly ApiResponse[], bytes: number): void;
  /** Reports that the client has fallen behind in reading its responses, or has caught up. */
  setSlow?(isSlow: boolean): void;
  /**
   * Closes the connection after the delivered responses, because the client has broken a rule or was
   * rejected.
   */
  close(): void;
  /**
   * Closes the connection after the delivered responses, because the node has stopped serving for this
   * reason.
   */
  interrupt(reason: QuorateError): void;
  /** Closes the connection immediately, and frees the memory of its unread responses. */
  terminate(): void;
}

/** Opens a connection to the node. Throws a `QuorateError` if the node does not serve. */
export type OpenConnection = (client: ClientInfo, adapter: ProtocolAdapter) => ApiConnection;

/** `OpenConnection` for one particular client. */
export type ConnectionOpener = (adapter: ProtocolAdapter) => ApiConnection;

/**
 * The `details.reason` with which {@link OpenConnection} throws while the node is empty and knows of no
 * cluster.
 */
export const AWAITS_INIT = 'awaitsInit';
