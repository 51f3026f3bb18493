/**
 * The limits for free disk space, as shares of the reserve (`diskReserveBytes`):
 *
 *   free   0 ─────── 1/8 ─────── 1/4 ─────── 1/2 ─────── 1 ─────── 5/4 ──────►
 *            stops                starts      snapshots   short     no longer short
 *            snapshots that free more than they use
 *
 * The thresholds for entering and leaving a state differ (hysteresis), so that the state does not flip every second.
 */
const AMPLE_AGAIN = 5 / 4;
const STARTS_WITH = 1 / 4;
const LEAVES_BELOW = 1 / 8;
const SNAPSHOTS_LEAVE = 1 / 2;

/** Whether free disk space is low: below the reserve, or below 5/4 of the reserve if it was low before. */
export function isShort(leftBytes: number, reserveBytes: number, wasShort: boolean): boolean {
  return leftBytes < reserveBytes * (wasShort ? AMPLE_AGAIN : 1);
}

/**
 * Returns the free space that a node needs to start: opening the log rewrites a part of it, and the node must then
 * store the entries that it missed.
 */
export function startBytes(reserveBytes: number): number {
  return reserveBytes * STARTS_WITH;
}

/**
 * Returns the most bytes that a snapshot may use. `freesBytes` is what the node can delete once the snapshot exists,
 * and `leftBytes` is the free space, or null if unknown. Normally a snapshot must leave half of the reserve free. One
 * that frees more than it uses may go down to 1/8 of the reserve, or use half of the free space if that is more.
 * Otherwise a full disk would stay full after all keys were deleted.
 */
export function snapshotRoom(freesBytes: number, leftBytes: number | null, reserveBytes: number): number {
  if (leftBytes === null) return Number.POSITIVE_INFINITY;
  const mayTake = Math.max(leftBytes - reserveBytes * LEAVES_BELOW, leftBytes / 2);
  return Math.max(0, leftBytes - reserveBytes * SNAPSHOTS_LEAVE, Math.min(freesBytes, mayTake));
}

/**
 * Whether so little space is free that the node should stop. The rest is left for other programs and the next start.
 */
export function isNearlyFull(leftBytes: number, reserveBytes: number): boolean {
  return leftBytes < reserveBytes * LEAVES_BELOW;
}
