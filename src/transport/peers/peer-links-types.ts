/** The options, events and status of the connections between nodes. */
import type { Clock } from '../../base/clock.ts';
import type { ErrorCode } from '../../wire/errors.ts';
import type {
  Genesis,
  JoinRequest,
  LinkMessage,
  PeerHello,
  PeerMessage,
  PeerStatus,
} from '../../wire/messages/peer-protocol.ts';
import type { Endpoint } from '../../wire/names/endpoints.ts';
import type { DialPeer } from '../sockets/frame-socket.ts';
import type { MemberIncarnations, PeerIdentity } from './handshake.ts';
import type { LinkTuning } from './link-tuning.ts';
import type { ExpectedPeerIds, LinkCloseReason, LinkCounters } from './peer-link-deps.ts';

/**
 * One address of a peer. A peer that has moved is listed several times: with the new address that it
 * reported, and with its configured address.
 */
export interface PeerEndpoint {
  readonly id: string;
  readonly address: Endpoint;
}

export function groupAddressesByPeer(
  peers: readonly PeerEndpoint[],
): ReadonlyMap<string, readonly Endpoint[]> {
  const found = new Map<string, Endpoint[]>();
  for (const { id, address } of peers) found.getOrInsert(id, []).push(address);
  return found;
}

/**
 * The cluster's members and their addresses, which determine the connections. They may include this node
 * itself.
 */
export interface KnownMembers {
  readonly peers: readonly PeerEndpoint[];
  readonly members: MemberIncarnations;
  /** The feature level (version of the wire and storage formats) that the cluster uses. */
  readonly level: number;
}

export interface PeerLinksOptions {
  readonly self: PeerIdentity;
  /**
   * The record with which the cluster was bootstrapped, as stored at startup; null if this node has no
   * cluster yet.
   */
  readonly genesis: Genesis | null;
  /** The addresses of the peers, at least one for each voter. May include this node itself. */
  readonly peers: readonly PeerEndpoint[];
  /** @default the members in the genesis record */
  readonly members?: MemberIncarnations;
  /** @default INITIAL_FEATURE_LEVEL */
  readonly level?: number;
  readonly heartbeatMs: number;
  readonly maxFrameBytes: number;
  /**
   * Returns a factor from 1 to 3 that extends the idle timeout of connections. Called on every heartbeat
   * tick.
   */
  readonly timeoutMultiplier?: () => number;
  /** Returns a number in [0, 1). */
  readonly random: () => number;
  readonly clock?: Clock;
  readonly dial?: DialPeer;
  readonly tuning?: Partial<LinkTuning>;
}

/**
 * The callbacks of `PeerLinks`. They may run from socket events, from the heartbeat timer, or synchronously
 * inside `send` and `setGenesis`. They never run after `close`.
 */
export interface PeerLinksHandlers {
  onUp(peer: string, hello: PeerHello): void;
  /** Called when the connection to a peer closes. Each `onUp` is followed by one `onDown`. */
  onDown(peer: string, reason: LinkCloseReason): void;
  /** Delivers a peer's messages in the order in which they were sent. */
  onMessages(peer: string, messages: readonly LinkMessage[]): void;
  /** Responds to a node that asks to join, with `admitted` or `reject`. */
  onJoinRequest(request: JoinRequest, sender: ExpectedPeerIds): PeerMessage;
  /** Returns this node's peer status, in response to that of another node. */
  onPeerStatus(peerStatus: PeerStatus): PeerStatus;
  /** Reports a problem with a connection. The same warning is reported at most every 30 s. */
  onWarning(warning: LinkWarning): void;
}

export interface LinkWarning {
  readonly kind: /** We rejected a peer. */
    | 'rejected'
    /** A peer has rejected us. */
    | 'rejectedByPeer'
    /** A setting differs between the two nodes, but does not prevent the connection. */
    | 'settings'
    /** A peer or an unknown client has sent an invalid frame. */
    | 'invalidFrame'
    /** The server at a peer's address responds, but is not that node's peer port. */
    | 'wrongServer'
    /** Two processes are connecting as the same node. */
    | 'duplicate'
    /** A process with a copy of a connected peer's data directory asks to join. */
    | 'copy';
  /** The node id of the peer; null if the other side has not identified itself. */
  readonly peer: string | null;
  readonly code: ErrorCode;
  /** What is wrong, and what to do about it. */
  readonly message: string;
}

/** A member with which no connection opens, because one of the two nodes rejects the other's handshake. */
export interface RejectedPeer extends Pick<LinkWarning, 'code' | 'message'> {
  readonly peer: string;
}

export interface PeerStats {
  readonly id: string;
  readonly up: boolean;
  /** The send backlog for this peer, in bytes. */
  readonly bufferedBytes: number;
  /** The counters of the current connection. */
  readonly link: LinkCounters | null;
  readonly dialAttempts: number;
}

export interface PeerLinksStats {
  readonly peers: readonly PeerStats[];
  readonly rejected: number;
  readonly invalidFrames: number;
  /** The number of Raft messages dropped because of a send backlog, summed over all connections so far. */
  readonly messagesDropped: number;
}
