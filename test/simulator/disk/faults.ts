/**
 * The fault settings of a simulated disk. They are plain data, so the simulator can change them while nodes
 * run, and can disable single faults to minimize a failing run. Each percentage is a share of disk operations
 * and may have two decimals.
 */
import type { RandomSource, RandomStream } from '../../../src/base/seeded-random.ts';

export interface LatencyRange {
  readonly minMs: number;
  readonly maxMs: number;
}

export interface DiskFaults {
  readonly readMs: LatencyRange;
  readonly syncMs: LatencyRange;
  readonly slowSyncPercent: number;
  readonly slowSyncMs: LatencyRange;
  /** While this is true, no sync completes. */
  readonly stuck: boolean;
  /** The percentage of reads that fail with EIO. */
  readonly readErrorPercent: number;
  /**
   * The percentage of writes whose sync fails with EIO. The next process still finds the written data in the
   * page cache, but a power failure may lose it (Rebello et al., USENIX ATC 2020).
   */
  readonly writeErrorPercent: number;
  /**
   * If true, the disk is full and writes fail with ENOSPC. After one such failure, LevelDB acknowledges later
   * writes but loses them at the next start (docs/internals/storage.md).
   */
  readonly full: boolean;
  /** The percentage of writes that are acknowledged but never stored. */
  readonly lostWritePercent: number;
  /** The percentage of writes that land at the wrong place and overwrite other data. */
  readonly misdirectedWritePercent: number;
  /**
   * If true, syncs report success without making data durable, so a power failure may lose acknowledged
   * writes.
   */
  readonly lying: boolean;
  /**
   * Which unsynced writes survive a power failure: a prefix of them, or any subset. A LevelDB batch always
   * survives as a whole or not at all.
   */
  readonly unsynced: 'prefix' | 'subset';
  /**
   * The percentage of file writes in progress that a power failure tears, leaving old, new or random sectors.
   */
  readonly tornPercent: number;
}

/** The settings of a healthy SSD: short latencies and no faults. */
export const HEALTHY_DISK: DiskFaults = {
  readMs: { minMs: 0.05, maxMs: 0.3 },
  syncMs: { minMs: 0.3, maxMs: 3 },
  slowSyncPercent: 0,
  slowSyncMs: { minMs: 20, maxMs: 400 },
  stuck: false,
  readErrorPercent: 0,
  writeErrorPercent: 0,
  full: false,
  lostWritePercent: 0,
  misdirectedWritePercent: 0,
  lying: false,
  unsynced: 'subset',
  tornPercent: 30,
};

/** The kinds of disk faults. `DiskFaultCounts` counts how often each kind occurs. */
export const DISK_FAULT_KINDS = [
  'slow sync',
  'stuck sync',
  'read error',
  'write error',
  'no space',
  'lost write',
  'misdirected write',
  'lying sync',
  'unsynced write lost',
  'write in flight lost',
  'write in flight kept',
  'torn write',
  'bit flip',
  'lost record',
  'hole',
  'lost tail',
  'lost batches',
  'lost end',
  'lost file',
  'lost log',
  'wiped',
  'restored',
  'restored log',
] as const;
export type DiskFaultKind = (typeof DISK_FAULT_KINDS)[number];

/** How often each fault has occurred. */
export class DiskFaultCounts {
  readonly #counts = new Map<DiskFaultKind, number>();

  increment(kind: DiskFaultKind): void {
    this.#counts.set(kind, this.of(kind) + 1);
  }

  of(kind: DiskFaultKind): number {
    return this.#counts.get(kind) ?? 0;
  }

  /** Returns the count of every kind of fault, including zeros, in the order of `DISK_FAULT_KINDS`. */
  toJSON(): Readonly<Record<string, number>> {
    return Object.fromEntries(DISK_FAULT_KINDS.map((kind) => [kind, this.of(kind)]));
  }
}

/**
 * The random number streams of one disk. Each fault has its own stream, so that disabling one fault does not
 * change when the other faults occur.
 */
export class DiskRandomStreams {
  readonly latency: RandomStream;
  readonly slow: RandomStream;
  readonly readError: RandomStream;
  readonly writeError: RandomStream;
  readonly lost: RandomStream;
  readonly misdirected: RandomStream;
  readonly target: RandomStream;
  readonly crash: RandomStream;
  readonly corruption: RandomStream;

  constructor(random: RandomSource, disk: string) {
    const stream = (concern: string): RandomStream => random.stream(`disk ${disk} ${concern}`);
    this.latency = stream('latency');
    this.slow = stream('slow');
    this.readError = stream('read error');
    this.writeError = stream('write error');
    this.lost = stream('lost');
    this.misdirected = stream('misdirected');
    this.target = stream('target');
    this.crash = stream('crash');
    this.corruption = stream('damage');
  }
}

/** Draws a duration within the span, in milliseconds, with a resolution of one microsecond. */
export function randomDurationMs(random: RandomStream, { minMs, maxMs }: LatencyRange): number {
  return random.between(Math.round(minMs * 1_000), Math.round(maxMs * 1_000)) / 1_000;
}

/** Returns an error with the code and message that Node.js gives to this failed system call. */
export function systemError(code: 'EIO' | 'ENOSPC' | 'ENOENT', call: string): Error {
  const text = { EIO: 'i/o error', ENOSPC: 'no space left on device', ENOENT: 'no such file or directory' };
  return Object.assign(new Error(`${code}: ${text[code]}, ${call}`), { code });
}
