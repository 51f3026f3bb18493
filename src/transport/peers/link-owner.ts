/** What a connection needs from the object that manages all of them, and the reasons for its end. */
import type { PeerHello, PeerMessage, PlaceWanted } from '../../wire/messages/peer-protocol.ts';
import type { Refused, Verdict } from './handshake.ts';
import type { LinkTuning } from './link-tuning.ts';

export type LinkEnd =
  /** The connection was closed by the peer, by the end of its process, or by a network error. */
  | 'closed'
  /** No frame has arrived for too long. */
  | 'silent'
  /** The peer does not read what we send, or the network does not transport it. */
  | 'stalled'
  /** Too many messages that must not be dropped were waiting. */
  | 'overflow'
  /** The peer has opened a new connection, which replaces this one. */
  | 'replaced'
  /** One of the two nodes does not accept the other. */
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
  /** Raft messages that were dropped because too much was waiting. */
  messagesDropped: number;
}

export type Refusal = Extract<PeerMessage, { type: 'refuse' }>;

/** What is known of the other node before its first message. */
export interface OtherEnd {
  /** The node that we connected to; null if it connected to us. */
  readonly dialled: string | null;
  /**
   * The node id in the peer's certificate. null without TLS, and for outgoing connections, whose certificate was
   * checked while connecting.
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
  /** Called when this node has accepted the hello of an incoming connection, before it sends its own hello. */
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
  /** Called exactly once when a connection ends, whatever the reason. */
  ended(link: Link, reason: LinkEnd, wasUp: boolean): void;
}
