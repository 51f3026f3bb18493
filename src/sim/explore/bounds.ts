/**
 * The limits of an exhaustive state-space exploration of the Raft core. Each count limits how often one kind of event
 * may occur in a single sequence of events.
 */
export interface ExplorationBounds {
  readonly nodes: 2 | 3;
  /** The highest Raft term to explore. States with a higher term are skipped. */
  readonly maxTerm: number;
  /** The maximum number of entries that clients propose. The no-op entry of a new leader does not count. */
  readonly proposals: number;
  /** The maximum number of election timeouts, summed over all nodes. */
  readonly campaigns: number;
  /** The maximum number of times that a leader's heartbeat timer fires. */
  readonly heartbeats: number;
  /**
   * The maximum number of crashes, each followed by a restart. For each crash, the exploration tries every number of
   * unsynced writes that could have reached the disk.
   */
  readonly crashes: number;
  /** The maximum number of duplicate message deliveries. Message loss has no limit: any message may be lost. */
  readonly repeats: number;
  /**
   * The maximum number of catch-ups. In a catch-up, a node whose pre-vote was rejected because its log is behind
   * fetches the missing entries from a peer (raft/elections/catch-up.ts).
   */
  readonly catchUps: number;
}

export type EventBudget = 'proposals' | 'campaigns' | 'heartbeats' | 'crashes' | 'repeats' | 'catchUps';

export const EVENT_BUDGETS: readonly EventBudget[] = [
  'proposals',
  'campaigns',
  'heartbeats',
  'crashes',
  'repeats',
  'catchUps',
];
