import type { OutboxLimits } from './outbox.ts';

const MIB = 1024 * 1024;

export interface LinkTuning extends OutboxLimits {
  /**
   * If a step of connecting (TCP, TLS or WebSocket handshake) takes longer than this, another attempt begins in
   * parallel.
   */
  readonly dialTimeoutMs: number;
  /** The most parallel attempts to connect to one peer. Beyond it the oldest attempt is aborted. */
  readonly dialsAtOnceMax: number;
  /**
   * The first backoff between two connection attempts. It doubles up to `backoffMaxMs`, and up to half of each backoff
   * is subtracted at random.
   */
  readonly backoffMinMs: number;
  readonly backoffMaxMs: number;
  /**
   * A connection is closed after this many heartbeat intervals without a frame; up to three times as many under packet
   * loss (src/raft/state/silences.ts).
   */
  readonly silentHeartbeatsMax: number;
  /**
   * How many heartbeat intervals an incoming connection may take to send its hello. Its round-trip time is not known
   * yet.
   */
  readonly strangerHeartbeatsMax: number;
  /** How long an answer in the handshake may take, as a multiple of the previous step's round trip. */
  readonly answerRoundTripsMax: number;
  /** A connection is closed after its send backlog has stayed above `bufferedBytesHard` for this many heartbeats. */
  readonly stalledHeartbeatsMax: number;
}

/**
 * Defaults for connections between nodes. They replace TCP's own timers, which grow to minutes and would delay a
 * cluster after its network works again.
 */
export const LINK_TUNING: LinkTuning = {
  dialTimeoutMs: 300,
  /** With 8 parallel attempts, each has about 2.5 s before it is aborted, more than any round trip on earth needs. */
  dialsAtOnceMax: 8,
  backoffMinMs: 20,
  backoffMaxMs: 100,
  silentHeartbeatsMax: 10,
  /** 5 s at the default heartbeat interval, the same as the listener's timeout for a first frame. */
  strangerHeartbeatsMax: 100,
  answerRoundTripsMax: 3,
  stalledHeartbeatsMax: 40,
  /**
   * A frame of this size delays the messages behind it by 52 ms at 10 Mbit/s. The receiver sees data arrive sooner,
   * because the frame is sent in pieces (frame-pieces.ts).
   */
  frameBytesTarget: 64 * 1024,
  /**
   * Eight times the bytes that Raft keeps in flight to one follower, so appends beyond this backlog are
   * retransmissions.
   */
  bufferedBytesSoft: 16 * MIB,
  bufferedBytesHard: 32 * MIB,
};

/** The timeout of a connection attempt's step, in heartbeat intervals: 300 ms with default settings. */
const DIAL_HEARTBEATS = 6;

/** Returns the default tuning with `changes` applied. The connect timeout grows with the heartbeat interval. */
export function linkTuning(heartbeatMs: number, changes: Partial<LinkTuning> = {}): LinkTuning {
  const dialTimeoutMs = Math.max(LINK_TUNING.dialTimeoutMs, DIAL_HEARTBEATS * heartbeatMs);
  return { ...LINK_TUNING, dialTimeoutMs, ...changes };
}
