/**
 * The thresholds for free disk space, as fractions of the reserve (`diskReserveBytes`):
 *
 *   5/4   disk pressure clears at this level
 *   1     below this level the node reports disk pressure
 *   1/2   a normal snapshot must leave this much free
 *   1/4   a node needs this much to start
 *   1/8   below this level the node stops, if the others form a majority without it
 *
 * The thresholds for entering and leaving a state differ (hysteresis), so that the state does not flip every
 * second.
 */
import { LOW_SPACE_CLEAR_FACTOR } from '../../../wire/node-defaults.ts';

const START_SHARE = 1 / 4;
const STOP_SHARE = 1 / 8;
const SNAPSHOT_HEADROOM_SHARE = 1 / 2;

/** Whether free disk space is low: below the reserve, or below 5/4 of the reserve if it was low before. */
export function isDiskLow(leftBytes: number, reserveBytes: number, wasLow: boolean): boolean {
  return leftBytes < reserveBytes * (wasLow ? LOW_SPACE_CLEAR_FACTOR : 1);
}

/**
 * Returns the free disk space that a node needs to start. The node needs space to rewrite part of its log
 * when it opens it, and to store the entries that it missed while it was down.
 */
export function minFreeBytesToStart(reserveBytes: number): number {
  return reserveBytes * START_SHARE;
}

/**
 * Returns the most bytes that a snapshot may use. `freesBytes` is what the node can delete once the snapshot
 * exists, and `leftBytes` is the free space, or null if unknown.
 *
 * Normally a snapshot must leave half of the disk reserve free. A snapshot that frees more than it uses has a
 * higher limit: all free space except 1/8 of the reserve, or half of the free space, whichever is more.
 * Without this exception, a full disk would stay full after all keys were deleted.
 */
export function maxSnapshotBytes(freesBytes: number, leftBytes: number | null, reserveBytes: number): number {
  if (leftBytes === null) return Number.POSITIVE_INFINITY;
  const mayTake = Math.max(leftBytes - reserveBytes * STOP_SHARE, leftBytes / 2);
  return Math.max(0, leftBytes - reserveBytes * SNAPSHOT_HEADROOM_SHARE, Math.min(freesBytes, mayTake));
}

/**
 * Whether so little disk space is free that the node should stop. Stopping leaves the remaining space to
 * other processes and to the node's next start.
 */
export function isNearlyFull(leftBytes: number, reserveBytes: number): boolean {
  return leftBytes < reserveBytes * STOP_SHARE;
}
