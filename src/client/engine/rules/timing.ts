/** The engine's timeouts and limits, with their reasons. Times are in milliseconds. */

/**
 * When a silent connection is given up. After 5 s at the latest its requests are settled or continue elsewhere:
 *
 *   last frame ──► ping ──────────────► suspect ─────────────────────────► dead
 *                  idle: +1,500         +500: no new requests there,       +3,000: closed; writes in
 *                  busy: +500           reads move to another node         flight are `unknown`
 */
export const PING_IDLE_MS = 1_500;
export const PING_BUSY_MS = 500;
export const SUSPECT_MS = 500;
export const DEAD_MS = 3_000;
/**
 * Longest interval between pings, even while the node keeps sending. A node disconnects a client that sends nothing for
 * 30 s, which would otherwise hit clients that only receive watch events.
 */
export const PING_HEARD_MS = 10_000;

/**
 * Timeout from the start of connecting to the node's welcome message. It is long because a busy node welcomes its
 * clients one after the other: clients that gave up and reconnected would make that queue longer.
 */
export const DIAL_MS = 10_000;

/**
 * Delay before connecting to a newly discovered member. Short commands finish sooner and so avoid the DNS lookup, which
 * takes ten seconds without a name server and keeps Node.js from exiting meanwhile.
 */
export const DISCOVERED_MS = 250;

/**
 * Pauses between attempts to connect to an endpoint. The upper bound is low, so that clients are back soon after a
 * network has healed.
 */
export const REDIAL_BASE_MS = 25;
export const REDIAL_CAP_MS = 1_000;
/** Pause after a refusal that is unlikely to change, such as another cluster or protocol. */
export const REDIAL_REFUSED_MS = 5_000;
/** Pause after a node said goodbye, which needs time to stop and to restart. */
export const REDIAL_LEFT_MS = 300;
/** A connection that has lasted this long resets the reconnect backoff to its minimum. */
export const SETTLED_CONNECTION_MS = 1_000;

/**
 * Pauses before a request is repeated: doubling, with full jitter (AWS Architecture Blog, "Exponential Backoff And
 * Jitter").
 */
export const RETRY_BASE_MS = 20;
export const RETRY_CAP_MS = 500;

const MOVE_SHARE = 1 / 3;
export const MOVE_MIN_MS = 750;

/**
 * Returns how long to wait for an answer before a request moves to another node: a third of its remaining time, and at
 * least `MOVE_MIN_MS`, which covers a typical election.
 */
export function patienceMs(leftMs: number): number {
  return Math.max(MOVE_MIN_MS, leftMs * MOVE_SHARE);
}

/**
 * How long requests stay at a node that has not heard of the newest leader. Such a node is probably a former leader
 * that is partitioned, because in a healthy cluster all nodes hear of a new leader at nearly the same time.
 */
export const OUTDATED_MS = 100;

/**
 * Upload speed assumed until it is measured, and the lowest speed ever assumed: 1 Mbit/s. Timeouts allow for the upload
 * time at this speed, because a large upload delays pings and makes the node seem silent. Retrying too early would send
 * a second copy over the same slow network, and neither copy would arrive in time.
 */
export const UPLOAD_BYTES_PER_MS_MIN = 125;
/** Bytes in flight up to this amount are assumed to take no upload time, and are not used to measure the speed. */
export const UPLOAD_BYTES_MIN: number = 64 * 1024;
/**
 * Most bytes in flight on a connection whose speed is unknown, unless a single request is larger. They extend the ping
 * timeout by at most 1.6 s (the 192 KiB beyond `UPLOAD_BYTES_MIN` at 1 Mbit/s), so a node that hangs is still given up
 * after about 5 s.
 */
export const FIRST_UPLOAD_BYTES_MAX: number = 256 * 1024;

/**
 * The retry budget limits unsuccessful retries to a tenth of all requests, plus 20 a second for idle clients. A full
 * bucket (`BUDGET_CAP` tokens) covers one failover of a busy client. Without a token, a retry waits.
 */
export const BUDGET_PER_REQUEST = 0.1;
export const BUDGET_PER_SECOND = 20;
export const BUDGET_CAP = 512;

const ANSWER_MARGIN_SHARE = 0.05;
const ANSWER_MARGIN_MAX_MS = 100;

/**
 * Returns the timeout to send to the node: a little less than the caller's remaining time, so that the node's more
 * informative error arrives before the client's own timeout.
 */
export function answerWithinMs(leftMs: number): number {
  const marginMs = Math.min(ANSWER_MARGIN_MAX_MS, leftMs * ANSWER_MARGIN_SHARE);
  return Math.max(1, Math.floor(leftMs - marginMs));
}

/** Time to live of a session: long enough for any failover. The cluster removes a session that is not renewed in it. */
export const SESSION_TTL_MS = 60_000;
/** How often sessions and leases are renewed within one time to live, so that a failed renewal can be repeated. */
export const RENEWALS_PER_TTL = 3;
export const RENEW_AGAIN_MS = 1_000;
export const SESSION_REQUEST_MS = 5_000;
/**
 * Delay before asking again for a session that was refused. It is long because every refused client asks the leader.
 */
export const SESSION_AGAIN_MS = 30_000;
/** Timeout of each cleanup step, such as revoking a lease, ending the session or closing the sockets of a client. */
export const FAREWELL_MS = 1_000;
/** Most writes of a session in flight. The cluster keeps up to 1,024 replies. */
export const WINDOW_MAX = 1_000;

/** Most requests that wait for a connection. Further ones are refused with OVERLOADED. */
export const WAITING_MAX = 16_384;
export const WAITING_BYTES_MAX: number = 64 * 1024 * 1024;
/** Duration of a typical disk stall on a busy node. */
const HICCUP_MS = 750;

/**
 * Returns the longest expected queueing time at which a new request is still accepted: half of its timeout, or less if
 * a disk stall on top of that would exceed the timeout, but at least a quarter.
 */
export function waitMsMax(timeoutMs: number): number {
  return Math.max(timeoutMs / 4, Math.min(timeoutMs / 2, timeoutMs - HICCUP_MS));
}
/** Most unanswered bytes on one connection, which also limits the buffer of the socket. */
export const LINK_BYTES_MAX: number = 8 * 1024 * 1024;
/** The `retryAfterMs` of the OVERLOADED error for a request that is refused because the client's queue is full. */
export const OVERLOADED_RETRY_MS = 50;

/**
 * The flow control window of a watch: bytes received but not yet read by the caller. It allows 10 MiB/s at a round trip
 * of 100 ms. A single revision may be larger. Credit is returned in steps to save messages.
 */
export const WATCH_WINDOW_BYTES: number = 1024 * 1024;
export const WATCH_CREDIT_STEP_BYTES: number = WATCH_WINDOW_BYTES / 4;
/**
 * How often a node reports the current revision to an idle watch. After a failover the watch resumes from that
 * revision; without these reports it might ask for a revision that is already compacted.
 */
export const WATCH_PROGRESS_MS = 5_000;
/** A watch is reopened if its node sends nothing for it for three progress intervals, and for at least this long. */
export const WATCH_PATIENCE_MS_MIN = DEAD_MS;

/** Most endpoints, seeds and discovered members together. Further members are ignored. */
export const ENDPOINTS_MAX = 32;

/**
 * If a timer fires more than this late, the engine waits this long before it times out any request in flight, because
 * answers may be unread in the sockets. It is short because timers are often late in a busy program.
 */
export const LISTEN_MS = 20;
/** A wake-up that is late by this much means that this process was paused. */
export const OWN_PAUSE_MS = 250;

/** Milliseconds of a monotonic clock, which the driver reads. */
export type Millis = number;
