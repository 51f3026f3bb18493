/** The interface between one peer connection and `PeerLinks`, which manages all peer connections. */
import type { PeerHello, PeerMessage, PlaceWanted } from '../../wire/messages/peer-protocol.ts';
import type { Refused, Verdict } from './handshake.ts';
import type { LinkTuning } from './link-tuning.ts';

export type LinkEnd =
  /** The peer closed the connection, the peer's process exited, or a network error occurred. */
  | 'closed'
  /** No frame has arrived for too long. */
  | 'silent'
  /** The send backlog stayed too large for too long: the peer is not reading, or the network is not delivering. */
  | 'stalled'
  /** The send backlog was full, and a message that must not be dropped could not be queued. */
  | 'overflow'
  /** The peer has opened a new connection, which replaces this one. */
  | 'replaced'
  /** One of the two nodes refused the other node's hello message. */
  | 'refused'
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
  messagesReceived: number;
  /** The number of Raft messages that were dropped because the send backlog was too large. */
  messagesDropped: number;
}

export type Refusal = Extract<PeerMessage, { type: 'refuse' }>;

/** What is known of the other node before its first message. */
export interface OtherEnd {
  /** The node that we connected to; null if it connected to us. */
  readonly dialled: string | null;
  /**
   * The node id in the peer's certificate. It is null without TLS. It is also null for outgoing connections, because
   * their certificate was already checked while connecting.
   */
  readonly certified: string | null;
}

/** The limits and callbacks that `PeerLinks` gives to each connection. `Link` is the type of the connection. */
export interface LinkOwner<Link> {
  readonly tuning: LinkTuning;
  readonly frameBytesMax: number;
  /** Returns the factor, from 1 to 3, by which the timeout for a silent peer is extended under packet loss. */
  patience(): number;
  judge(link: Link, hello: PeerHello): Verdict;
  helloTo(peer: string): PeerHello;
  /** Called on an incoming connection after this node has accepted the peer's hello, and before it sends its own. */
  claimed(link: Link, hello: PeerHello): void;
  up(hello: PeerHello): void;
  messages(link: Link, messages: readonly PeerMessage[]): void;
  /** Reports the settings that differ between the two nodes but do not prevent the connection, one sentence each. */
  settings(hello: PeerHello, sentences: readonly string[]): void;
  answerTo(link: Link, question: PlaceWanted): PeerMessage;
  /** Called when this node has refused the peer. */
  refused(hello: PeerHello, refused: Refused): void;
  /** Called when the peer has refused this node. */
  told(link: Link, refusal: Refusal): void;
  invalid(link: Link, reason: string): void;
  /** Called exactly once for each connection, when it closes for any reason. */
  ended(link: Link, reason: LinkEnd, wasUp: boolean): void;
}
