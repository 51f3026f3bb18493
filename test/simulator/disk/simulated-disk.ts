/**
 * The simulated data directory of one node, with latencies and faults. It outlives the processes that use it:
 *
 *   disk = new SimulatedDisk('n1', random)
 *   process = disk.attach(kernel)       // a process starts and passes this to openDataDirectory
 *   process.detach('power cut')         // the process crashes
 *   disk.corruption(…)                      // or disk.restore(…)
 *   process = disk.attach(kernel)       // the next process starts
 */

import type { RandomSource } from '../../../src/base/seeded-random.ts';
import type { MemberId } from '../../../src/raft/index.ts';
import { filterLostDirectories } from '../../../src/storage/directory/directory-inspection.ts';
import {
  decodeIdentity,
  IDENTITY_FILE,
  type IdentityRecord,
} from '../../../src/storage/directory/identity.ts';
import { memberId } from '../../../src/wire/names/member-id.ts';
import type { Kernel } from '../kernel/kernel.ts';
import { type Corruption, endsInHardState, endsInUnrecordedEntries, injectCorruption } from './corruption.ts';
import { DiskDevice } from './device.ts';
import type { DiskFaultCounts, DiskFaults } from './faults.ts';
import type { DiskImage } from './image.ts';
import { ProcessDisk } from './process-disk.ts';

const IO_ERROR_KINDS = ['read error', 'write error', 'no space'] as const;

export class SimulatedDisk {
  readonly #device: DiskDevice;

  /** `name` selects the random streams of this disk, so each disk of a run needs a different name. */
  constructor(name: string, random: RandomSource) {
    this.#device = new DiskDevice(name, random);
  }

  /**
   * Returns the disk for a new process. Two processes may use it at the same time, but only one can open the
   * log.
   */
  attach(kernel: Kernel): ProcessDisk {
    return new ProcessDisk(this.#device, kernel);
  }

  get faults(): DiskFaults {
    return this.#device.faults;
  }

  /**
   * Changes the fault settings for future operations. Operations in progress keep the outcome that was
   * already drawn for them. Setting `stuck` to false releases the blocked syncs.
   */
  setFaults(faults: Partial<DiskFaults>): void {
    this.#device.setFaults(faults);
  }

  /** The faults that have occurred so far. */
  get injectedFaultCounts(): DiskFaultCounts {
    return this.#device.counts;
  }

  /**
   * True if a read or write on this disk has ever failed. A process on such a disk may exit with IO_FAILED.
   */
  get hasFailedIo(): boolean {
    return IO_ERROR_KINDS.some((kind) => this.injectedFaultCounts.of(kind) > 0);
  }

  /** Corrupts stored bytes. Returns false if there was nothing to corrupt. */
  corruption(corruption: Corruption): boolean {
    return injectCorruption(this.#device, corruption);
  }

  /**
   * True if the log's last write batch stores only a term or vote, without entries, and is already counted in
   * the watermark file (the node's count of durable batches).
   */
  get endsInHardState(): boolean {
    return endsInHardState(this.#device);
  }

  /**
   * True if the log's last write batch contains entries and is not yet counted in the watermark file (the
   * node's count of durable batches).
   */
  get endsInUnrecordedEntries(): boolean {
    return endsInUnrecordedEntries(this.#device);
  }

  /**
   * True if the node's identity file is intact and names the node's cluster. The node can then recover lost
   * data from its peers.
   */
  get knowsItsCluster(): boolean {
    return (this.identity?.genesis ?? null) !== null;
  }

  /** The content of the identity file; null if that file is missing or corrupt. */
  get identity(): IdentityRecord | null {
    return readIdentity(this.#device.image);
  }

  /**
   * Returns the name of the directory (`lost`, `lost.2`, …) that has the former data of this member; null if
   * there is none.
   */
  lostDirectoryOf(member: MemberId): string | null {
    const { image } = this.#device;
    const found = filterLostDirectories([...image.files.keys()]).find((dir) => {
      const former = readIdentity(image, `${dir}/${IDENTITY_FILE}`);
      return former !== null && memberId(former.nodeId, former.incarnation) === member;
    });
    return found ?? null;
  }

  /** Returns the content of a file in the directory, which the caller must not change. */
  file(name: string): Uint8Array | undefined {
    return this.#device.image.files.get(name);
  }

  /**
   * Returns a copy of the directory's current content, for use as a backup or as a clone for another node.
   */
  snapshot(): DiskImage {
    return this.#device.image.copy();
  }

  /** Replaces the whole directory, or only the log's database, with the content of `image`. */
  restore(image: DiskImage, part: 'all' | 'log' = 'all'): void {
    const { image: own, journal, counts, lockedBy } = this.#device;
    if (lockedBy !== null) throw new Error('a process has the directory open');
    if (part === 'all') own.copyFrom(image);
    else own.copyLogFrom(image);
    journal.clear();
    counts.increment(part === 'all' ? 'restored' : 'restored log');
  }
}

/** Returns the content of the image's identity file; null if that file is missing or corrupt. */
export function readIdentity({ files }: DiskImage, name = IDENTITY_FILE): IdentityRecord | null {
  const file = files.get(name);
  try {
    return file === undefined ? null : decodeIdentity(file, '');
  } catch {
    return null;
  }
}
