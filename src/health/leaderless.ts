/** Combines what several nodes say about the time without a leader before one election. */

/** Nodes that see the same event report it within this time, and measure it alike. */
export const SAME_EVENT_WINDOW_MS = 2_000;

export interface LeaderObservation {
  /**
   * When the node learned of the leader, in milliseconds on any clock that is the same for all observations.
   */
  readonly at: number;
  /** How long the node had known no leader by then. */
  readonly leaderlessMs: number;
}

/**
 * Returns how long the cluster had no leader, or 0 if that is unknown. A node that was isolated reports too
 * much, and one that was paused or restarted too little. So only the nodes that saw the election count, and
 * they must agree.
 */
export function leaderlessDurationMs(observations: readonly LeaderObservation[]): number {
  const electedAt = Math.min(...observations.map(({ at }) => at));
  const times = observations.flatMap(({ at, leaderlessMs }) =>
    at - electedAt < SAME_EVENT_WINDOW_MS ? leaderlessMs : [],
  );
  const longestMs = Math.max(0, ...times);
  const isAgreed = times.length > 1 && longestMs - Math.min(...times) < SAME_EVENT_WINDOW_MS;
  return isAgreed || longestMs < SAME_EVENT_WINDOW_MS ? longestMs : 0;
}
