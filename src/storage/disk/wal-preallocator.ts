/**
 * Keeps zeros ahead of LevelDB's position in its write-ahead log (WAL). A write that makes a file longer
 * needs two flushes of the disk: one for the data, and one for the file system's journal. A write that
 * replaces zeros needs only the first. A hole or an unwritten extent (`ftruncate`, `fallocate`) does not
 * help, because the first write to each of its blocks changes the journal too.
 *
 * LevelDB writes at its own position, and skips zeros when it reads a WAL. The zeros are only ever appended
 * to the file, so they cannot replace a record, however wrong the estimate of that position is.
 */
import { constants } from 'node:fs';
import { appendFile, readdir } from 'node:fs/promises';
import path from 'node:path';

import type { EngineBatch } from '../contract/interfaces.ts';
import { walFiles } from '../level-files/read-database.ts';

/** The zeros double the bytes that are written. For larger batches, that costs more than the second flush. */
export const MAX_AVERAGE_BATCH_BYTES = 32 * 1024;
/** One batch in this many, or fewer, waits for the zeros and needs both flushes. */
const BATCHES_PER_EXTENSION = 32;
export const MIN_EXTENSION_BYTES = 128 * 1024;
/** The weight of the newest batch in the moving average of their sizes. */
const NEWEST_BATCH_WEIGHT = 1 / 8;
/** The most that LevelDB adds to a batch below 32 KiB (the headers), and to each of its operations. */
const BATCH_OVERHEAD_BYTES = 26;
const OPERATION_OVERHEAD_BYTES = 5;

export class WalPreallocator {
  readonly #location: string;
  /**
   * An estimate of the zeros that LevelDB has not replaced yet. When LevelDB starts a new WAL, the estimate is
   * too high until it is used up, and the batches in between need both flushes.
   */
  #remainingBytes = 0;
  #averageBatchBytes = 0;

  /** `location` is the directory of an open database. */
  constructor(location: string) {
    this.#location = location;
  }

  /**
   * Accounts for the next batch. If the WAL must be extended first, returns a promise for that, which never
   * rejects. The batch's own sync makes the zeros durable. No write may be in progress.
   */
  prepare(batch: EngineBatch): Promise<void> | null {
    const bytes = walBytesOf(batch);
    this.#averageBatchBytes += (bytes - this.#averageBatchBytes) * NEWEST_BATCH_WEIGHT;
    this.#remainingBytes -= bytes;
    if (this.#remainingBytes >= 0) return null;
    if (this.#averageBatchBytes > MAX_AVERAGE_BATCH_BYTES) {
      this.#remainingBytes = 0;
      return null;
    }
    const aheadBytes = Math.max(
      MIN_EXTENSION_BYTES,
      Math.ceil(this.#averageBatchBytes) * BATCHES_PER_EXTENSION,
    );
    const zeros = new Uint8Array(aheadBytes - this.#remainingBytes);
    this.#remainingBytes = aheadBytes;
    // The batch does not need the zeros. If the disk is full or broken, the batch itself reports that.
    return this.#append(zeros).catch(() => {});
  }

  async #append(zeros: Uint8Array): Promise<void> {
    const newest = walFiles(await readdir(this.#location)).at(-1);
    if (newest === undefined) return;
    // Without O_CREAT, because a compaction may have deleted the file meanwhile.
    await appendFile(path.join(this.#location, newest), zeros, {
      flag: constants.O_WRONLY | constants.O_APPEND,
    });
  }
}

function walBytesOf({ deletes, puts }: EngineBatch): number {
  let bytes = BATCH_OVERHEAD_BYTES + (deletes.length + puts.length) * OPERATION_OVERHEAD_BYTES;
  for (const key of deletes) bytes += key.length;
  for (const { key, value } of puts) bytes += key.length + value.length;
  return bytes;
}
