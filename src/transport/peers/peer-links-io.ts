/** The options, events and status of the connections between nodes. */
import type { Endpoint } from '../../wire/names/endpoints.ts';
import type { ErrorCode } from '../../wire/errors.ts';
import type { Genesis, PeerHello, PeerMessage, PlaceWanted } from '../../wire/messages/peer-protocol.ts';
import type { Clock } from '../sockets/clock.ts';
import type { DialPeer } from '../sockets/frame-socket.ts';
import type { Members, PeerIdentity } from './handshake.ts';
import type { LinkTuning } from './link-tuning.ts';
import type { LinkCounters, LinkEnd } from './link-owner.ts';

/** One address of a peer. A peer that has moved has several: the one that it reported, and the one in the settings. */
export interface PeerAddress {
  readonly id: string;
  readonly address: Endpoint;
}

export function addressesOf(peers: readonly PeerAddress[]): ReadonlyMap<string, readonly Endpoint[]> {
  const found = new Map<string, Endpoint[]>();
  for (const { id, address } of peers) found.set(id, [...(found.get(id) ?? []), address]);
  return found;
}

/** The nodes to connect to. May include this node itself. */
export interface KnownMembers {
  readonly peers: readonly PeerAddress[];
  readonly members: Members;
  /** The feature level of the cluster. */
  readonly level: number;
}

export interface PeerLinksOptions {
  readonly self: PeerIdentity;
  /** The cluster's genesis record as stored at startup; null if this node belongs to no cluster yet. */
  readonly genesis: Genesis | null;
  /** The addresses of the peers, at least one for each voter. May include this node itself. */
  readonly peers: readonly PeerAddress[];
  /** @default the members in the genesis record */
  readonly members?: Members;
  /** @default FIRST_LEVEL */
  readonly level?: number;
  readonly heartbeatMs: number;
  readonly frameBytesMax: number;
  /** Returns the factor, from 1 to 3, by which the timeout for a silent peer is extended. Called once a heartbeat. */
  readonly patience?: () => number;
  /** Returns a number in [0, 1). */
  readonly random: () => number;
  readonly clock?: Clock;
  readonly dial?: DialPeer;
  readonly tuning?: Partial<LinkTuning>;
}

/**
 * The callbacks of `PeerLinks`. They may run from socket events, from the heartbeat timer, or synchronously inside
 * `send` and `setGenesis`; never after `close`.
 */
export interface PeerLinksHandlers {
  onUp(peer: string, hello: PeerHello): void;
  /** Called when the connection to a peer ends, once for each `onUp`. */
  onDown(peer: string, reason: LinkEnd): void;
  /** Delivers a peer's messages in the order in which they were sent, except for hello, refuse and ping. */
  onMessages(peer: string, messages: readonly PeerMessage[]): void;
  /** Answers a node that asks to join, with `admitted` or `refuse`. */
  onPlaceWanted(question: PlaceWanted): PeerMessage;
  /** Reports a problem with a connection. The same warning is reported at most every 30 s. */
  onWarning(warning: LinkWarning): void;
}

export interface LinkWarning {
  readonly kind: /** We refused a peer. */
    | 'refused'
    /** A peer has refused us. */
    | 'refusedByPeer'
    /** A setting differs between the two nodes, but does not prevent the connection. */
    | 'settings'
    /** A peer or an unknown program has sent an invalid frame. */
    | 'invalidFrame'
    /** Something answers at a peer's address, but not as that node's peer port would. */
    | 'foreign'
    /** Two processes use the same identity. */
    | 'contested';
  /** The name in the other side's hello; null if it has sent none. */
  readonly peer: string | null;
  readonly code: ErrorCode;
  /** What is wrong, and what to do about it. */
  readonly message: string;
}

export interface PeerStats {
  readonly id: string;
  readonly up: boolean;
  /** The bytes that are not sent yet. */
  readonly bufferedBytes: number;
  /** The counters of the current connection. */
  readonly link: LinkCounters | null;
  readonly downs: number;
  readonly lastDown: LinkEnd | null;
  readonly dialAttempts: number;
}

export interface PeerLinksStats {
  readonly peers: readonly PeerStats[];
  readonly refused: number;
  readonly invalidFrames: number;
  /** The number of Raft messages dropped because of a send backlog, summed over all connections so far. */
  readonly messagesDropped: number;
}
