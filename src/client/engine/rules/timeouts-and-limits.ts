/** The engine's timeouts and limits, with their reasons. Times are in milliseconds. */

/**
 * Timeouts that detect an unresponsive node. How soon a silent node is pinged depends on what the client
 * waits for:
 *
 *   BUSY_PING_INTERVAL_MS       after the last frame   a request, a new watch, or a watch of high urgency (a lock waiter's)
 *   MEASURING_PING_INTERVAL_MS  after the last frame   measurements, because the client is choosing the nearest node
 *   QUIET_PING_INTERVAL_MS      after the last frame   a normal watch; and the leader, to tell if the cluster is available
 *   SUSPECT_TIMEOUT_MS          after the ping         the node gets no new requests, and repeatable ones are resent
 *   DEAD_TIMEOUT_MS             after the ping         the connection is closed, and its requests are retried or fail
 *
 * The quiet interval is longer than `WATCH_PROGRESS_INTERVAL_MS` and than the renewal interval of a default
 * lease. So a healthy node sends a frame before such a ping is due.
 */
export const BUSY_PING_INTERVAL_MS = 500;
export const MEASURING_PING_INTERVAL_MS = 1_500;
export const QUIET_PING_INTERVAL_MS = 4_400;
export const SUSPECT_TIMEOUT_MS = 500;
export const DEAD_TIMEOUT_MS = 3_000;
/**
 * Longest interval between pings, even on an unused connection and while the node keeps sending. A node
 * disconnects clients that send nothing for 30 s. A node that serves watches is pinged twice as often, to
 * notice if it lags. Watches of low urgency rely on these pings alone.
 */
export const MAX_PING_INTERVAL_MS = 20_000;
/**
 * A connection on which the client has sent nothing for this long is stale: the process was paused, and the
 * node may have closed the connection. A write that is sent on it would get an unknown outcome, which no
 * retry can settle if the session has expired too.
 */
export const STALE_CONNECTION_MS = 29_000;
/**
 * A connection is congested if nothing that was sent within this time has been answered. A node with a slow
 * disk does not count, because it still answers the pings that follow a late renewal.
 */
export const CONGESTED_AFTER_MS: number = 3 * BUSY_PING_INTERVAL_MS;
/**
 * A client counts as active for this long after a request other than a renewal. After a local or bounded
 * read, it also keeps measuring its distance to all nodes.
 */
export const ACTIVE_AFTER_REQUEST_MS = 10_000;

/**
 * A node is near if its round trip exceeds the shortest by at most this margin, or by at most this factor.
 */
export const PROXIMITY_MARGIN_MS = 1;
export const PROXIMITY_FACTOR = 1.5;
/**
 * The round trip of a connection is the lowest of this many measurements. While the client measures, they
 * span 12 s.
 */
export const ROUND_TRIP_SAMPLES = 8;
/**
 * By how much a handshake may overstate the round trip. An application that has just started compiles its
 * code meanwhile. Without this allowance, all clients on one network would open their first watches on the
 * same node of their URL.
 */
export const HANDSHAKE_RTT_TOLERANCE_MS = 20;
/**
 * How often a client that is far from the leader compares its linearizable reads with those of a follower. It
 * also stays with the leader for this long after the follower was late.
 */
export const FOLLOWER_PROBE_INTERVAL_MS = 10_000;
/**
 * A follower with this many requests in flight gets no further linearizable reads. This bounds the reads that
 * are sent twice, outside the retry budget, when it is late.
 */
export const MAX_FOLLOWER_READS = 128;
/** A node is behind if it lacks a revision that another node reported at least this long ago. */
export const MAX_REPLICATION_LAG_MS = 1_000;
/**
 * Watches leave a node that has not been among the nearest for this long. Every idle node has been pinged
 * meanwhile.
 */
export const WATCH_MOVE_DELAY_MS: number = MEASURING_PING_INTERVAL_MS + BUSY_PING_INTERVAL_MS;
/**
 * The most that a client adds to that delay at random. All clients of a node learn at once that its disk is
 * degraded.
 */
export const WATCH_MOVE_JITTER_MS = 1_000;
/** A node that has rejected or lost a watch gets no watches for this long, unless all nodes have. */
export const WATCH_REJECTION_BACKOFF_MS = 30_000;

/**
 * Timeout for connecting to a node, including the handshake. It is long because a busy node handles
 * handshakes one after the other, and clients that gave up and reconnected would only add to its backlog. For
 * the same reason it doubles after each timeout, up to the maximum. Otherwise a backlog of over 10 s would
 * never clear.
 */
export const DIAL_TIMEOUT_MS = 10_000;
export const MAX_DIAL_TIMEOUT_MS = 40_000;

/**
 * Delay before connecting to a newly discovered member. Connecting starts a DNS lookup, and a pending lookup
 * keeps Node.js from exiting for ten seconds. With the delay, a short-lived application exits before the
 * lookup starts.
 */
export const DISCOVERY_DELAY_MS = 250;

/**
 * How long a new client waits, after its first handshake, for the other addresses of its URL to name their
 * cluster. Only a silent node causes this wait, and the wait takes at most a quarter of the first call's
 * timeout.
 */
export const SEED_TIMEOUT_MS = 250;

/**
 * Timeout of the read with which a client checks the revision after an outage. The read is retried if it
 * times out.
 */
export const REVISION_READ_TIMEOUT_MS = 5_000;

/**
 * Base and upper bound of the backoff between attempts to connect. The upper bound is low so that clients
 * reconnect soon after a network outage.
 */
export const REDIAL_BASE_MS = 25;
export const REDIAL_CAP_MS = 1_000;
/**
 * A client that is still connected to another node waits for 50 to 100 % of these delays instead. A failed
 * attempt costs as much CPU time as many requests, and all clients lose a node at once. Even the shorter
 * delay outlasts an election.
 */
export const ACTIVE_REDIAL_DELAY_MS = 2_000;
export const QUIET_REDIAL_DELAY_MS = 10_000;
/** Delay before reconnecting after a permanent rejection, such as WRONG_CLUSTER or PROTOCOL_MISMATCH. */
export const REJECTED_REDIAL_DELAY_MS = 5_000;
/**
 * Delay before reconnecting to a node that has announced its shutdown. The node needs time to stop and
 * restart.
 */
export const SHUTDOWN_REDIAL_DELAY_MS = 300;
/**
 * How long a client stays with a node that has no leader, if its only connection may lead through a load
 * balancer. The time outlasts an election. The client checks it whenever it wakes up, at the latest for its
 * next ping.
 */
export const LEADERLESS_REDIAL_DELAY_MS = 4_000;
/** A connection that has lasted this long resets the reconnect backoff to its minimum. */
export const MIN_STABLE_CONNECTION_MS = 1_000;

/**
 * Base and upper bound of the exponential backoff before a request is retried. The backoff uses full jitter
 * (AWS Architecture Blog, "Exponential Backoff And Jitter").
 */
export const RETRY_BASE_MS = 20;
export const RETRY_CAP_MS = 500;

export const MIN_RESEND_DELAY_MS = 750;
/**
 * While the leader's responses are still arriving, each other node gets at most this many of its reads at a
 * time, and the rest try again after the delay. If only the path to the leader is slow, the others still drain
 * the backlog. If the client's own link is slow, their connections stay free for renewals.
 */
export const MAX_MOVED_READS = 4;
export const MOVE_READ_DELAY_MS = 250;

/**
 * If a node has not learned of the newest leader within this time, the client resends that node's requests to
 * another node. Healthy nodes learn of a new leader almost immediately, so such a node is probably a
 * partitioned former leader.
 */
export const STALE_LEADER_RESEND_DELAY_MS = 100;

/**
 * The lowest upload speed that the client assumes (1 Mbit/s), and the estimate until it has measured the
 * speed. The client extends its ping and resend timeouts by the estimated upload time. Otherwise a large
 * upload would make the node seem dead, and the client would send a second copy over the same slow network.
 */
export const MIN_UPLOAD_BYTES_PER_MS = 125;
/** Uploads up to this size are assumed to take no time, and are not used to measure the upload speed. */
export const MIN_UPLOAD_BYTES: number = 64 * 1024;
/**
 * Maximum bytes in flight on a connection whose upload speed has not been measured yet. A larger request is
 * sent alone. Bytes in flight extend the ping timeout by their estimated upload time, which delays the
 * detection of a hung node. This limit keeps that delay to 1.6 s (the 192 KiB beyond `MIN_UPLOAD_BYTES`, at 1
 * Mbit/s).
 */
export const MAX_FIRST_UPLOAD_BYTES: number = 256 * 1024;

/**
 * Parameters of the retry budget, a token bucket. A retry takes one token, and waits if there is none. Each
 * new request adds 0.1 tokens, and each second adds 20, so that idle clients can retry too.
 * `RETRY_BUDGET_CAP` tokens are enough for one failover of a busy client.
 */
export const RETRY_BUDGET_PER_REQUEST = 0.1;
export const RETRY_BUDGET_PER_SECOND = 20;
export const RETRY_BUDGET_CAP = 512;
/**
 * The tokens that writes leave in the bucket while they wait for space. A full store can last for hours, and
 * reads and deletions must still get through a failover.
 */
export const RETRY_BUDGET_RESERVE: number = RETRY_BUDGET_CAP / 2;

const RESPONSE_MARGIN_SHARE = 0.05;
const MAX_RESPONSE_MARGIN_MS = 100;

/**
 * The cluster removes a session that is not renewed for this long. The time is long enough to survive a
 * failover.
 */
export const SESSION_TTL_MS = 60_000;
/** Number of renewals of a session or lease per TTL. Renewing early leaves time to retry a failed renewal. */
export const RENEWALS_PER_TTL = 3;
export const RENEW_RETRY_DELAY_MS = 1_000;
export const SESSION_REQUEST_TIMEOUT_MS = 5_000;
/**
 * Stored responses count against a share that all clients of a principal have in common. A client that could
 * free more than `MAX_IDLE_RESPONSE_BYTES`, and sends no write for `ACK_DELAY_MS`, renews its session early
 * to acknowledge them.
 */
export const MAX_IDLE_RESPONSE_BYTES = 4_096;
export const ACK_DELAY_MS = 100;
/** The timeout of that early renewal. It is short enough that the leader does not hold the renewal back. */
export const ACK_TIMEOUT_MS = 2_000;
/**
 * Delay before asking for a session again after the cluster has rejected one. It is long so that many
 * rejected clients do not flood the leader with these requests.
 */
export const SESSION_RETRY_DELAY_MS = 30_000;
/**
 * Timeout of each cleanup step, such as revoking a lease, ending the session or closing the sockets of a
 * client.
 */
export const CLEANUP_TIMEOUT_MS = 1_000;
/**
 * Maximum number of writes in flight per session. To deduplicate retries, the cluster stores the responses to
 * at most 1,024 writes per session, so this limit must be lower.
 */
export const MAX_IN_FLIGHT_WRITES = 1_000;

/**
 * Maximum memory of the requests in the client's queues. Further requests are rejected with OVERLOADED. Each
 * counts with its size and `WAITING_OVERHEAD_BYTES` for its objects and promises, so 100,000 requests of
 * 1.5 KiB fit.
 */
export const MAX_WAITING_BYTES: number = 256 * 1024 * 1024;
export const WAITING_OVERHEAD_BYTES = 1024;
/** Duration of a typical disk stall on a busy node. */
const DISK_STALL_MS = 750;

/**
 * Maximum total size of the pending requests on one connection. This also bounds the socket's send buffer.
 */
export const MAX_LINK_BYTES: number = 8 * 1024 * 1024;
/**
 * The `retryAfterMs` of the OVERLOADED error for a request that is rejected because the client's queue is
 * full.
 */
export const OVERLOADED_RETRY_DELAY_MS = 50;

/**
 * The flow-control window of a watch: the maximum bytes of events that a node has sent and the application
 * has not read yet. At a round-trip time of 100 ms, it allows 10 MiB/s. The events of a single revision may
 * exceed the window. To save messages, the client grants the node more bytes only in steps of at least
 * `WATCH_CREDIT_STEP_BYTES`.
 */
export const WATCH_WINDOW_BYTES: number = 1024 * 1024;
export const WATCH_CREDIT_STEP_BYTES: number = WATCH_WINDOW_BYTES / 4;
/**
 * How often a node reports the current revision to an idle watch. After a failover the watch resumes from
 * that revision; without these reports it might ask for a revision that is already compacted.
 */
export const WATCH_PROGRESS_INTERVAL_MS = 4_000;
/** The same for a watch of low urgency, which does not rely on these reports to detect a silent node. */
export const LOW_URGENCY_PROGRESS_INTERVAL_MS = 30_000;
/**
 * The client reopens a watch if its node sends neither events nor progress reports for three reporting
 * intervals. This constant is the minimum of that timeout.
 */
export const MIN_WATCH_IDLE_TIMEOUT_MS = DEAD_TIMEOUT_MS;

/**
 * Maximum number of node addresses, configured and discovered together. Further discovered members are
 * ignored.
 */
export const MAX_ENDPOINTS = 32;

/**
 * If the engine's timer fires more than this many milliseconds late, responses may be waiting unread in the
 * sockets. The engine then suspends the timeouts of requests in flight for the same duration, so that it can
 * read the responses first. The value is small because timers are often late in a busy application.
 */
export const LATE_TIMER_GRACE_MS = 20;
/** If a timer fires this late, the engine assumes that this process was paused, and extends its timeouts. */
export const PROCESS_PAUSE_THRESHOLD_MS = 250;

/**
 * A put may exceed `maxRequestBytes` by this much, because its value alone may have that size, as over HTTP.
 * This covers the largest key and fence, and stays within the frame limit of every node (wire/defaults.ts).
 */
export const PUT_EXTRA_BYTES = 100_000;

// Functions come last: bundlers inline only the constants that precede all other code of a module.

const RESEND_SHARE = 1 / 3;

/**
 * Returns how long to wait for a response before resending a request to another node. That is a third of the
 * request's remaining time, but at least `MIN_RESEND_DELAY_MS`, which is enough for a typical election.
 */
export function resendAfterMs(leftMs: number): number {
  return Math.max(MIN_RESEND_DELAY_MS, leftMs * RESEND_SHARE);
}

/**
 * Returns the timeout to send to the node: a little less than the caller's remaining time, so that the node's
 * more informative error arrives before the client's own timeout.
 */
export function serverTimeoutMs(leftMs: number): number {
  const marginMs = Math.min(MAX_RESPONSE_MARGIN_MS, leftMs * RESPONSE_MARGIN_SHARE);
  return Math.max(1, Math.floor(leftMs - marginMs));
}

/**
 * Returns how long a request with this deadline may wait in the client's queue. The client rejects one
 * whose expected wait is longer. The result leaves time for one disk stall on a node (`DISK_STALL_MS`), but
 * is always between a quarter and half of the timeout.
 */
export function maxQueueWaitMs(timeoutMs: number): number {
  return Math.max(timeoutMs / 4, Math.min(timeoutMs / 2, timeoutMs - DISK_STALL_MS));
}
