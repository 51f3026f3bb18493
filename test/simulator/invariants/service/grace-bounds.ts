/**
 * The documented delays of an expiry (docs/reference/limits.md#grace-period). The figures are not imported
 * from the server, because a change to the server would then relax the checks.
 */

/** Returns how long a grace period lasts after the last election or reconnect. */
export function gracePeriodMs(clientCount: number): number {
  return Math.min(7_000 + 3 * clientCount, 17_000);
}

/** Returns the longest delay during a grace period (LEASE-4). */
export function maxGraceDelayMs(clientCount: number, cause: 'election' | 'reconnects'): number {
  return Math.min(60 * clientCount + (cause === 'reconnects' ? 7_000 : 0), 120_000);
}

/** Returns the longest delay that the faults of a minority cause (LEASE-7). */
export function maxMinorityDelayMs(clientCount: number): number {
  return Math.min(1_000 + 3 * clientCount, 11_000);
}
