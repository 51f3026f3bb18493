/** The interface between one peer connection and `PeerLinks`, which manages all peer connections. */
import type {
  JoinRequest,
  LinkMessage,
  PeerHello,
  PeerMessage,
  PeerStatus,
} from '../../wire/messages/peer-protocol.ts';
import type { VersionRange } from '../../wire/versions.ts';
import type { HandshakeRejected, HandshakeResult } from './handshake.ts';
import type { LinkTuning } from './link-tuning.ts';

export type LinkCloseReason =
  /** The peer closed the connection, the peer's process exited, or a network error occurred. */
  | 'closed'
  /** No frame has arrived for too long. */
  | 'silent'
  /**
   * The send backlog stayed too large for too long: the peer is not reading, or the network is not
   * delivering.
   */
  | 'stalled'
  /** The send backlog was full, and a message that must not be dropped could not be queued. */
  | 'overflow'
  /** The peer has opened a new connection, which replaces this one. */
  | 'replaced'
  /** One of the two nodes rejected the other node's hello message. */
  | 'rejected'
  /** The peer has sent an invalid frame. */
  | 'invalid'
  /** This node is stopping. */
  | 'stopping';

export interface LinkCounters {
  framesSent: number;
  framesReceived: number;
  bytesSent: number;
  bytesReceived: number;
  messagesSent: number;
  /** The number of Raft messages that were dropped because the send backlog was too large. */
  messagesDropped: number;
}

export type RejectMessage = Extract<PeerMessage, { type: 'reject' }>;

/** What is known of the other node before its first message. */
export interface ExpectedPeerIds {
  /** The node that we connected to; null if it connected to us. */
  readonly dialed: string | null;
  /**
   * The node id in the peer's certificate. It is null without TLS. It is also null for outgoing connections,
   * because their certificate was already checked while connecting.
   */
  readonly certified: string | null;
  /** True if nothing shows that the certificate is a node's. Such a connection never becomes a link. */
  readonly isUnverified?: true;
}

/**
 * The limits and callbacks that `PeerLinks` gives to each connection. `Link` is the type of the connection.
 */
export interface PeerLinkDeps<Link> {
  readonly tuning: LinkTuning;
  readonly maxFrameBytes: number;
  /**
   * Returns the factor, from 1 to 3, by which the timeout for an unresponsive peer is extended under packet
   * loss.
   */
  timeoutMultiplier(): number;
  checkHello(link: Link, hello: PeerHello): HandshakeResult;
  /**
   * Checks a peer of whose first message only the feature levels can be read. Returns null if they are
   * compatible.
   */
  checkLevels(link: Link, levels: VersionRange): HandshakeRejected | null;
  createHello(peer: string): PeerHello;
  /**
   * Called on an incoming connection after this node has accepted the peer's hello, and before it sends its
   * own.
   */
  onHelloAccepted(link: Link, hello: PeerHello): void;
  onUp(hello: PeerHello): void;
  onMessages(link: Link, messages: readonly LinkMessage[]): void;
  /**
   * Reports the settings that differ between the two nodes but do not prevent the connection, one sentence
   * each.
   */
  onSettingsMismatch(hello: PeerHello, sentences: readonly string[]): void;
  handleJoinRequest(link: Link, request: JoinRequest): PeerMessage;
  /** Returns the response to a peer status. */
  handlePeerStatus(link: Link, peerStatus: PeerStatus): PeerMessage;
  /** Called when this node has rejected the peer. */
  onPeerRejected(link: Link, hello: PeerHello | null, rejection: HandshakeRejected): void;
  /** Called when the peer has rejected this node. */
  onRejectedByPeer(link: Link, rejection: RejectMessage): void;
  onInvalidFrame(link: Link, reason: string): void;
  /** Called exactly once for each connection, when it closes for any reason. */
  onClosed(link: Link, reason: LinkCloseReason, wasUp: boolean): void;
}
