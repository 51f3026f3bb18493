import { chainStart } from '../../../src/storage/contract/hash-chain.ts';
import type { LogStore } from '../../../src/storage/index.ts';
import { openLog } from '../../../src/storage/index.ts';
import { initialWatermarkFile, WATERMARK_FILE } from '../../../src/storage/log/watermark-slots.ts';
import { SnapshotFiles } from '../../../src/storage/snapshots/snapshot-files.ts';
import { MEMBERS } from './log-calls.ts';
import { MemoryDisk } from './memory-disk.ts';
import { CLUSTER_ID } from './snapshot-calls.ts';

export const INCARNATION = '0123456789abcdef0123456789abcdef';
/** So small that a few bytes need several chunks. */
export const CHUNK_BYTES = 8;

export function freshDisk(): MemoryDisk {
  const disk = new MemoryDisk();
  disk.files.set(WATERMARK_FILE, initialWatermarkFile(chainStart(INCARNATION)));
  disk.instant = true;
  return disk;
}

export interface MemoryLogOptions {
  readonly schedule?: (delayMs: number, fn: () => void) => void;
  readonly warn?: (message: string) => void;
  readonly maxBlockBytes?: number;
  readonly snapshots?: SnapshotFiles;
  readonly incarnation?: string;
}

/** Returns the snapshots of a directory as they are found when its log is opened. */
export function snapshotsOn(
  disk: MemoryDisk,
  warn: (message: string) => void = () => {},
  hadSome = true,
): SnapshotFiles {
  return new SnapshotFiles({
    directory: disk.directory,
    hadSnapshots: hadSome,
    clusterId: () => CLUSTER_ID,
    chunkBytes: CHUNK_BYTES,
    warn,
  });
}

export function openOn(disk: MemoryDisk, options: MemoryLogOptions = {}): Promise<LogStore> {
  return openLog({
    engine: disk.engine,
    files: disk.fileEngine,
    snapshots: options.snapshots ?? snapshotsOn(disk, options.warn),
    incarnation: options.incarnation ?? INCARNATION,
    genesisMembership: MEMBERS,
    schedule: (delayMs, fn) => {
      let isCancelled = false;
      options.schedule?.(delayMs, () => isCancelled || fn());
      return () => void (isCancelled = true);
    },
    warn: options.warn ?? (() => {}),
    ...(options.maxBlockBytes === undefined ? {} : { maxBlockBytes: options.maxBlockBytes }),
  });
}
