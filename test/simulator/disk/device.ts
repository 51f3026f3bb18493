/**
 * The simulated storage device of one node: its stored data and its faults. It outlives the node's processes.
 */

import type { RandomSource } from '../../../src/base/seeded-random.ts';
import { temporaryName } from '../../../src/storage/directory/directory-inspection.ts';
import {
  DiskFaultCounts,
  type DiskFaults,
  DiskRandomStreams,
  HEALTHY_DISK,
  randomDurationMs,
  systemError,
} from './faults.ts';
import { type DiskChange, DiskImage } from './image.ts';
import { UndoJournal } from './journal.ts';
import { keyText } from './ordered-records.ts';

/** What will happen to a disk write. It is drawn at random when the write begins. */
export type WriteOutcome =
  | 'stored'
  | 'unsynced'
  | 'lost'
  | 'misdirected'
  | 'write error'
  | 'no space'
  /** The database rejects the write, because one of its earlier writes has failed. */
  | 'rejected';

export class DiskDevice {
  readonly image = new DiskImage();
  readonly journal = new UndoJournal(this.image);
  readonly counts = new DiskFaultCounts();
  readonly streams: DiskRandomStreams;
  /** The process that holds the lock on the log's database; null if no process has the database open. */
  lockedBy: object | null = null;
  #faults: DiskFaults = HEALTHY_DISK;
  #stuckSyncs: (() => void)[] = [];

  constructor(name: string, random: RandomSource) {
    this.streams = new DiskRandomStreams(random, name);
  }

  get faults(): DiskFaults {
    return this.#faults;
  }

  setFaults(faults: Partial<DiskFaults>): void {
    this.#faults = { ...this.#faults, ...faults };
    if (this.#faults.stuck) return;
    for (const goOn of this.#stuckSyncs.splice(0)) goOn();
  }

  randomReadLatencyMs(): number {
    return randomDurationMs(this.streams.latency, this.#faults.readMs);
  }

  randomSyncLatencyMs(): number {
    const usualMs = randomDurationMs(this.streams.latency, this.#faults.syncMs);
    const isSlow = this.streams.slow.chance(this.#faults.slowSyncPercent);
    const slowMs = randomDurationMs(this.streams.slow, this.#faults.slowSyncMs);
    if (isSlow) this.counts.increment('slow sync');
    return isSlow ? slowMs : usualMs;
  }

  /**
   * Returns whether a sync must wait because the disk is stuck. If so, `goOn` is called when the disk
   * recovers.
   */
  deferIfStuck(goOn: () => void): boolean {
    if (!this.#faults.stuck) return false;
    this.counts.increment('stuck sync');
    this.#stuckSyncs.push(goOn);
    return true;
  }

  randomReadError(): Error | null {
    if (!this.streams.readError.chance(this.#faults.readErrorPercent)) return null;
    this.counts.increment('read error');
    return systemError('EIO', 'read');
  }

  /**
   * Draws what will happen to a write. Each fault is drawn for every write, even if another fault takes
   * precedence, so that disabling one fault does not shift the random numbers of the others.
   */
  randomWriteOutcome(change: DiskChange): WriteOutcome {
    const isFailing = this.streams.writeError.chance(this.#faults.writeErrorPercent);
    const isLost = this.streams.lost.chance(this.#faults.lostWritePercent);
    const isMisdirected = this.streams.misdirected.chance(this.#faults.misdirectedWritePercent);
    if (this.#faults.full && this.#takesSpace(change)) return 'no space';
    if (isFailing) return 'write error';
    if (change.kind !== 'directory' && isLost) return 'lost';
    if ((change.kind === 'batch' || change.kind === 'overwrite') && isMisdirected) return 'misdirected';
    return this.#faults.lying ? 'unsynced' : 'stored';
  }

  /**
   * Whether the change needs free disk space. Removals need none, and neither do overwrites that keep the
   * file size.
   */
  #takesSpace(change: DiskChange): boolean {
    if (change.kind === 'replace') return change.content !== null;
    if (change.kind !== 'overwrite') return change.kind !== 'log';
    const file = this.image.files.get(change.name);
    return file !== undefined && change.offset + change.content.length > file.length;
  }

  /**
   * Applies a write to the disk with the outcome `outcome`. Returns the error to report to the process; null
   * for none.
   */
  applyWriteWithOutcome(change: DiskChange, outcome: WriteOutcome): Error | null {
    switch (outcome) {
      case 'stored':
        this.#applyAndSync(change);
        return null;
      case 'unsynced':
        this.counts.increment('lying sync');
        this.#applyToJournal(change, 'unsynced');
        return null;
      case 'lost':
        this.counts.increment('lost write');
        this.#applyToJournal(change, 'never stored');
        return null;
      case 'misdirected':
        this.#applyAndSync(this.#misdirect(change));
        return null;
      case 'write error':
        this.counts.increment('write error');
        this.journal.apply(toTempFileChange(change), 'unsynced');
        return systemError('EIO', 'fdatasync');
      case 'no space':
        this.counts.increment('no space');
        if (change.kind === 'replace') this.journal.apply(toTempFileChange(change), 'unsynced');
        return systemError('ENOSPC', 'write');
      case 'rejected':
        return systemError('EIO', 'fdatasync');
    }
  }

  #applyAndSync(change: DiskChange): void {
    this.#applyToJournal(change, 'synced');
    this.journal.sync();
  }

  #applyToJournal(change: DiskChange, syncState: 'synced' | 'unsynced' | 'never stored'): void {
    this.journal.apply(change, syncState);
    if (change.kind !== 'replace') return;
    const beside = temporaryName(change.name);
    if (this.image.files.has(beside)) {
      this.journal.apply({ kind: 'replace', name: beside, content: null }, syncState);
    }
  }

  /**
   * Simulates a misdirected write. Returns the change with a wrong target: one of its records overwrites
   * another record, or its file content goes to another offset. The intended target keeps its old content.
   */
  #misdirect(change: DiskChange): DiskChange {
    if (change.kind === 'batch' && change.puts.length > 0 && this.image.records.size > 0) {
      const at = this.streams.target.below(change.puts.length);
      const victim = this.image.records.at(this.streams.target.below(this.image.records.size));
      const lands = change.puts.map((put, i) =>
        i === at && victim !== undefined ? { key: victim.key, value: put.value } : put,
      );
      if (victim !== undefined && keyText(victim.key) !== keyText(change.puts[at]?.key ?? victim.key)) {
        this.counts.increment('misdirected write');
        return { ...change, puts: lands };
      }
    }
    if (change.kind === 'overwrite') {
      const sectors = Math.floor((this.image.files.get(change.name)?.length ?? 0) / SECTOR_BYTES);
      const offset = this.streams.target.below(Math.max(1, sectors)) * SECTOR_BYTES;
      if (offset !== change.offset) {
        this.counts.increment('misdirected write');
        return { ...change, offset };
      }
    }
    return change;
  }
}

/**
 * The unit in which a disk writes. After a power failure a sector has its old content, its new one, or
 * garbage.
 */
export const SECTOR_BYTES = 512;

/**
 * Returns the change that reaches the disk when a write fails. If the write replaces a file, the new content
 * is left in the temporary file, which is never renamed.
 */
function toTempFileChange(change: DiskChange): DiskChange {
  return change.kind === 'replace' ? { ...change, name: temporaryName(change.name) } : change;
}
