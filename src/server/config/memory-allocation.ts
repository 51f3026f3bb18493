/**
 * Divides the memory of a node. All shares follow from the limit of the host or container, here in MiB:
 *
 *   memory                                128 MiB   256 MiB   1 GiB   4 GiB
 *   garbage between two collections         8        40       128     128
 *   waiting requests                        8        20       116     256
 *   recent log entries for followers        2        10        16      16
 *   values, at least                        8        40        64      64
 *   responses and watches of clients        8        40       204     768
 */
const MIB = 1_024 * 1_024;

/** The memory of an idle node: Node.js, its code and LevelDB. */
export const BASELINE_MEMORY_BYTES = 96 * MIB;

/** The least memory that a node needs if no stored value may be larger than `SMALL_VALUE_BYTES`. */
const MIN_MEMORY_BYTES = 128 * MIB;
const SMALL_VALUE_BYTES = 64 * 1_024;
/**
 * If the size limit for values (`maxValueBytes`) exceeds `SMALL_VALUE_BYTES`, each extra byte needs this many
 * bytes of memory. A value that is being written is in many buffers at once: for the client, the log, LevelDB
 * and the peers.
 */
const MEMORY_PER_VALUE_BYTE = 256;

/**
 * Returns the least memory with which a node survives writes of the largest values that it accepts: 128 MiB
 * with values up to 64 KiB, and 496 MiB with the default of 1.5 MiB. Measured with 16 writing clients,
 * followed by a restart (test/process/node/small-memory.test.ts). A node needs up to 300 MiB with values of
 * 1 MiB.
 */
export function minMemoryFor(maxValueBytes: number): number {
  return MIN_MEMORY_BYTES + MEMORY_PER_VALUE_BYTE * Math.max(0, maxValueBytes - SMALL_VALUE_BYTES);
}

/**
 * The minimum memory for open requests: enough for one request of the default maximum size and several
 * others.
 */
const MIN_REQUESTS = 8 * MIB;

/** How the memory of a node is divided. All fields are in bytes. */
export interface MemoryAllocation {
  /** How much the heap may grow between two full garbage collections. */
  readonly garbage: number;
  /** The memory for pending requests. */
  readonly requests: number;
  /**
   * The minimum memory budget for current and historical values. Larger machines get a larger budget
   * (memory-limits.ts). Values that exceed the budget are moved to a scratch file on disk.
   */
  readonly minValues: number;
  /** The memory for responses that clients have not read yet, and for their watches. */
  readonly clients: number;
  /** The memory for caching the newest log entries, which lagging followers will need. */
  readonly logTail: number;
}

export function computeMemoryAllocation(memoryBytes: number): MemoryAllocation {
  const spareBytes = Math.max(0, memoryBytes - BASELINE_MEMORY_BYTES);
  const share = (part: number, maxMib: number): number =>
    Math.floor(Math.max(MIB, Math.min(maxMib * MIB, spareBytes / part)));
  return {
    garbage: share(4, 128),
    requests: Math.max(MIN_REQUESTS, share(8, 256)),
    logTail: share(16, 16),
    minValues: share(4, 64),
    clients: Math.min(share(4, Infinity), Math.floor(memoryBytes / 5)),
  };
}
