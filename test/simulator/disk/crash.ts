/**
 * Determines which of a process's writes are still on the simulated disk after the process has exited or
 * crashed:
 *
 *   state of the write              exit or kill              power failure
 *   synced                          kept                      kept
 *   not synced                      kept in the page cache    a random prefix or subset is kept
 *   in progress                     kept or lost at random    kept or lost at random; a file may be torn
 *   acknowledged, but never stored  lost                      lost
 */

import { temporaryName } from '../../../src/storage/directory/directory-inspection.ts';
import { type DiskDevice, SECTOR_BYTES, type WriteOutcome } from './device.ts';
import type { DiskChange } from './image.ts';

export type TerminationKind = 'exit' | 'power cut';

/** A disk write that has begun and is not yet acknowledged to the process. */
export interface InFlightWrite {
  readonly change: DiskChange;
  readonly outcome: WriteOutcome;
  readonly isTruncation: boolean;
}

export function applyCrashToDisk(
  device: DiskDevice,
  inFlight: readonly InFlightWrite[],
  how: TerminationKind,
): void {
  const { journal, counts } = device;
  const cached = how === 'power cut' ? journal.entries.filter((each) => each.syncState === 'unsynced') : [];
  const survives = generateSurvivors(device, cached.length + inFlight.length);
  const gone = new Set(cached.filter((_, i) => survives[i] === false));
  for (let i = 0; i < gone.size; i += 1) counts.increment('unsynced write lost');
  journal.undoAllExcept((entry) => entry.syncState !== 'never stored' && !gone.has(entry));
  for (const [i, { change, outcome }] of inFlight.entries()) {
    const canSurvive = outcome !== 'lost' && outcome !== 'no space' && outcome !== 'rejected';
    const left = survivingChange(device, change, canSurvive && survives[cached.length + i] === true, how);
    counts.increment(left === null ? 'write in flight lost' : 'write in flight kept');
    if (left !== null) journal.apply(left, 'unsynced');
  }
  if (how === 'power cut') journal.sync();
}

function generateSurvivors({ streams, faults }: DiskDevice, count: number): readonly boolean[] {
  const first = streams.crash.below(count + 1);
  const each = Array.from({ length: count }, () => streams.crash.chance(50));
  return faults.unsynced === 'prefix' ? each.map((_, i) => i < first) : each;
}

/**
 * Returns the part of a write in progress that is on the disk after a crash: the whole write, a torn version
 * of it, or null if nothing was stored.
 */
function survivingChange(
  device: DiskDevice,
  change: DiskChange,
  survives: boolean,
  how: TerminationKind,
): DiskChange | null {
  const isTorn = how === 'power cut' && device.streams.crash.chance(device.faults.tornPercent);
  if (change.kind === 'overwrite' && survives && isTorn) return tearWrite(device, change, change.content);
  if (change.kind === 'replace' && !survives && isTorn && change.content !== null) {
    // A file is replaced by writing a temporary file, syncing it and renaming it. A power cut before the
    // rename leaves the temporary file behind, complete or torn.
    return tearWrite(device, { ...change, name: temporaryName(change.name) }, change.content);
  }
  return survives ? change : null;
}

/**
 * Returns a torn version of the write, as after a power failure: each sector has old, new or random bytes.
 */
function tearWrite(
  { streams, image, counts }: DiskDevice,
  change: Extract<DiskChange, { kind: 'overwrite' | 'replace' }>,
  content: Uint8Array,
): DiskChange {
  counts.increment('torn write');
  const offset = change.kind === 'overwrite' ? change.offset : 0;
  const old = image.files.get(change.name)?.subarray(offset) ?? new Uint8Array(0);
  const mixed = content.slice();
  for (let at = 0; at < mixed.length; at += SECTOR_BYTES) {
    const end = Math.min(at + SECTOR_BYTES, mixed.length);
    const lot = streams.crash.below(10);
    if (lot < 4) mixed.fill(0, at, end).set(old.subarray(at, end), at);
    if (lot === 4) mixed.set(streams.crash.bytes(end - at), at);
  }
  return { ...change, content: mixed };
}
