/** A node's incidents in the last 15 minutes. The node counts them, and `health` evaluates them. */
import * as v from 'valibot';
import { fields, oneOf } from './json.ts';

export const INCIDENT_WINDOW_MS = 15 * 60_000;
/** A `wipe` is reported for longer, because the node looks healthy until it loses its data again. */
export const WIPE_WINDOW_MS = 24 * 60 * 60_000;
/** A pause, sync, commit or round trip is an incident from this length on, which is about an election timeout. */
export const INCIDENT_THRESHOLD_MS = 500;

export const incidentsSchema = fields({
  /**
   *   kind              counts
   *   failover          the elections after the loss of a leader, by the cluster's event log
   *   leader-change     all changes of leader, also transfers
   *   restart           the starts of this node or of a peer, except for the first one
   *   crash             those of its own restarts before which it had not shut down gracefully
   *   reconnect         the new connections to a process that was connected before
   *   repair            how often the node found corrupt or missing data
   *   wipe              how often a peer that was a member came back with an empty data directory
   *
   *   kind              counts the seconds in which
   *   pause             a pause of the process ended
   *   slow-sync         a slow write to the log finished
   *   slow-commit       the leader had waited long for a majority
   *   slow-round-trip   a peer responded to the leader late
   *   late-heartbeats   a follower had the longest election timeouts, because heartbeats were often late
   *   overload          requests were rejected with OVERLOADED
   *   port-full         the client port rejected or closed connections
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
  ),
  /** The other node that is concerned, or the leader that was lost; null if there is none. */
  peer: v.nullable(v.string()),
  count: v.number(),
  /** null for the kinds without a duration. */
  longestMs: v.nullable(v.number()),
  lastMsAgo: v.number(),
});

/** The incidents of one kind with one peer. */
export type Incidents = v.InferOutput<typeof incidentsSchema>;
export type IncidentKind = Incidents['kind'];
