/**
 * The limits of a state machine. They must be the same on every node, because they decide which requests are
 * rejected. Changing one changes how a log replays, and so requires new format versions.
 */
export interface StateLimits {
  /** The size of one response (ops/response-size.ts). A response's only record does not count. */
  readonly maxResponseBytes: number;
  /**
   * A transaction that has read more than this (`WorkCounters.readBytes`) fails at its next comparison or
   * read.
   */
  readonly maxTxnReadBytes: number;
  /**
   * A transaction that has examined this many keys (`WorkCounters.readKeys`) fails at the next key of a
   * compared range, or at its next read of an earlier revision.
   */
  readonly maxTxnReadKeys: number;
  /** sessions/session-table.ts explains these four. */
  readonly maxSessions: number;
  readonly maxUnacknowledged: number;
  readonly maxSessionBytes: number;
  readonly maxAllBytes: number;
}

export const STATE_LIMITS: StateLimits = {
  maxResponseBytes: 8 << 20,
  maxTxnReadBytes: 256 << 20,
  maxTxnReadKeys: 250_000,
  maxSessions: 10_000,
  maxUnacknowledged: 1_024,
  maxSessionBytes: 1 << 20,
  maxAllBytes: 256 << 20,
};
