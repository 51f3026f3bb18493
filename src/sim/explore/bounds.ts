/** The limits of an exhaustive exploration of the Raft core. The counts apply to each explored sequence of events. */
export interface Bounds {
  readonly nodes: 2 | 3;
  /** States with a later term are not explored. */
  readonly termMax: number;
  /** The number of entries that clients propose. The no-op of each new leader does not count. */
  readonly proposals: number;
  /** The number of election timeouts, summed over all nodes. */
  readonly campaigns: number;
  /** How often a leader's heartbeat timer fires. */
  readonly heartbeats: number;
  /** The number of crashes with a restart. For each, every possible number of surviving writes is tried. */
  readonly crashes: number;
  /** The number of messages that arrive twice. Lost messages need no limit: every message may also never arrive. */
  readonly repeats: number;
  /**
   * How often a node that was refused a pre-vote for its outdated log may fetch entries (raft/elections/catch-up.ts).
   */
  readonly catchUps: number;
}

export type Budget = 'proposals' | 'campaigns' | 'heartbeats' | 'crashes' | 'repeats' | 'catchUps';

export const BUDGETS: readonly Budget[] = [
  'proposals',
  'campaigns',
  'heartbeats',
  'crashes',
  'repeats',
  'catchUps',
];
