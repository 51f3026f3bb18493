import type { OutboxLimits } from './outbox.ts';

const MIB = 1024 * 1024;

export interface LinkTuning extends OutboxLimits {
  /**
   * If a step of connecting (TCP, TLS or WebSocket handshake) takes longer than this, another attempt begins
   * in parallel.
   */
  readonly dialTimeoutMs: number;
  /**
   * The maximum number of parallel attempts to connect to one peer. A further attempt aborts the oldest
   * attempt.
   */
  readonly maxConcurrentDials: number;
  /**
   * The first backoff between two connection attempts. It doubles up to `maxBackoffMs`, and up to half of
   * each backoff is subtracted at random.
   */
  readonly minBackoffMs: number;
  readonly maxBackoffMs: number;
  /**
   * A connection is closed if no frame arrives for this many heartbeat intervals, which is noticed up to
   * `HEALTHY_TICK_HEARTBEATS` later. Under packet loss the limit is up to three times as high
   * (src/raft/state/heartbeat-gaps.ts).
   */
  readonly maxMissedHeartbeats: number;
  /**
   * How many heartbeat intervals the peer of an incoming connection has to send its hello message. The limit
   * is fixed, because the round-trip time to that peer is not known yet.
   */
  readonly maxHelloWaitHeartbeats: number;
  /**
   * How long a node waits for the peer's next handshake message, in round trips. The round-trip time is
   * estimated from the duration of the preceding handshake step.
   */
  readonly maxResponseRoundTrips: number;
  /**
   * The upper limit of that wait, in heartbeat intervals. The estimate of the round-trip time is far too high
   * if one of the nodes was paused during the preceding step.
   */
  readonly maxResponseHeartbeats: number;
  /**
   * A connection is closed after its send backlog has stayed above `bufferedBytesHard` for this many
   * heartbeats.
   */
  readonly maxStalledHeartbeats: number;
}

/**
 * The default timeouts and limits for connections between nodes. Quorate does not rely on TCP's own timers,
 * because they back off to minutes and would delay the cluster's recovery after a network outage.
 */
export const LINK_TUNING: LinkTuning = {
  dialTimeoutMs: 300,
  /**
   * While connection attempts hang, a new one starts about every 300 ms, and the ninth aborts the first. So
   * each attempt has at least 2.5 s, which exceeds any real round-trip time.
   */
  maxConcurrentDials: 8,
  minBackoffMs: 20,
  maxBackoffMs: 100,
  maxMissedHeartbeats: 10,
  /** 100 heartbeat intervals are 5 s by default, which equals the listener's timeout for a first frame. */
  maxHelloWaitHeartbeats: 100,
  maxResponseRoundTrips: 3,
  maxResponseHeartbeats: 50,
  maxStalledHeartbeats: 40,
  /**
   * Keep frames small to limit head-of-line blocking: at 10 Mbit/s, a frame of 64 KiB delays the messages
   * behind it by 52 ms. Frames of this size are split further for sending, so that the receiver sees steady
   * progress (frame-pieces.ts).
   */
  frameBytesTarget: 64 * 1024,
  /**
   * Above this send backlog, Raft appends are dropped. The limit is eight times the bytes that Raft keeps in
   * flight to one follower, so only retransmissions can exceed it.
   */
  bufferedBytesSoft: 16 * MIB,
  bufferedBytesHard: 32 * MIB,
};

/**
 * While all connections are healthy, they are checked and pinged once in this many heartbeat intervals;
 * otherwise in each. Every check and every ping wakes an idle process.
 */
export const HEALTHY_TICK_HEARTBEATS = 2;

/**
 * Returns how long to wait for a peer's next handshake message. Argument and result are in heartbeat
 * intervals.
 */
export function handshakeTimeoutHeartbeats(tuning: LinkTuning, roundTripHeartbeats: number): number {
  return Math.min(tuning.maxResponseRoundTrips * roundTripHeartbeats, tuning.maxResponseHeartbeats);
}

/**
 * The timeout for each step of connecting (TCP, TLS, WebSocket), in heartbeat intervals: 300 ms by default.
 */
const DIAL_HEARTBEATS = 6;

/**
 * Returns the default tuning with `changes` applied. The connect timeout grows with the heartbeat interval.
 */
export function linkTuning(heartbeatMs: number, changes: Partial<LinkTuning> = {}): LinkTuning {
  const dialTimeoutMs = Math.max(LINK_TUNING.dialTimeoutMs, DIAL_HEARTBEATS * heartbeatMs);
  return { ...LINK_TUNING, dialTimeoutMs, ...changes };
}
