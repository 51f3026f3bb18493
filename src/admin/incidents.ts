/** A node's incidents in the last 15 minutes. The node counts them, and `health` evaluates them. */
import * as v from 'valibot';

import { fields, oneOf } from './json.ts';

export const INCIDENT_WINDOW_MS = 15 * 60_000;
/** A `wipe` is reported for longer, because the node looks healthy until it loses its data again. */
export const WIPE_WINDOW_MS = 24 * 60 * 60_000;
/**
 * A pause, sync, commit or round trip that takes at least this long (about an election timeout) is an
 * incident.
 */
export const INCIDENT_THRESHOLD_MS = 500;
/** Pauses of cluster time add up, and are recorded as an incident once they reach this length. */
export const TIME_PAUSE_INCIDENT_MS = 1_000;

export const incidentsSchema = fields({
  /**
   * The type of incident. These kinds count occurrences:
   *
   * - `failover`: an election after the loss of a leader, according to the cluster's event log.
   * - `leader-change`: any leader change, including a transfer.
   * - `restart`: a restart of this node or a peer.
   * - `crash`: a restart of this node without a graceful shutdown.
   * - `reconnect`: a new connection to a process that was connected before.
   * - `repair`: this node found corrupt or missing data.
   * - `wipe`: another member restarted with an empty data directory.
   * - `cluster-time-pause`: cluster time paused for another second or more, while leases or TTLs existed.
   *
   * These kinds are counted at most once per second:
   *
   * - `pause`: the process was paused.
   * - `slow-sync`: a log write was slow.
   * - `slow-commit`: the leader waited a long time for a quorum.
   * - `slow-round-trip`: a peer was slow to respond to the leader.
   * - `late-heartbeats`: a follower's election timeout was at its maximum, because heartbeats were often
   *   late.
   * - `overload`: requests were rejected with `OVERLOADED`.
   * - `port-full`: the client port rejected or closed connections.
   * - `lease-grace`: a grace period kept an overdue lease alive. The duration is how overdue it was.
   */
  kind: oneOf(
    'failover',
    'leader-change',
    'restart',
    'crash',
    'reconnect',
    'repair',
    'wipe',
    'pause',
    'slow-sync',
    'slow-commit',
    'slow-round-trip',
    'late-heartbeats',
    'overload',
    'port-full',
    'cluster-time-pause',
    'lease-grace',
  ),
  /** The ID of the other node involved, or of the leader that was lost; null if there is none. */
  peer: v.nullable(v.string()),
  /** The number of incidents, capped at 900. */
  count: v.number(),
  /** The duration of the longest incident; null for kinds without a duration. */
  longestMs: v.nullable(v.number()),
  /** The time since the latest incident. */
  lastMsAgo: v.number(),
});

/** The incidents of one kind with one peer. */
export type Incidents = v.InferOutput<typeof incidentsSchema>;
export type IncidentKind = Incidents['kind'];
