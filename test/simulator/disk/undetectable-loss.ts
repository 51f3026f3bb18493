/**
 * Calculates how many of the newest write batches a disk can lose without the node detecting it. The node
 * detects a loss by comparing its log with the watermark file, a count of durable batches
 * (storage/log/watermark.ts). That count may lag behind the log by up to eight small batches or two large
 * ones. This module derives the lag from the batches themselves and does not read the file.
 */
import type { HardState } from '../../../src/raft/contract/types.ts';
import { decodeStateRecord } from '../../../src/storage/log/log-records.ts';
import type { DiskChange } from './image.ts';

const MAX_SMALL_BYTES = 1_024;
/**
 * The limit on the total weight of the write batches that the watermark file (the count of durable batches)
 * does not count yet. A small batch weighs 1, and a large batch weighs `LARGE_BATCH_WEIGHT`. At this limit,
 * the log store delays its next batch until the file is updated.
 */
const MAX_UNCOUNTED_WEIGHT = 8;
const LARGE_BATCH_WEIGHT = MAX_UNCOUNTED_WEIGHT - 1;

/**
 * Returns how many of the newest batches may still be missing from the watermark file (the count of durable
 * batches). `batches` is ordered oldest first.
 */
export function maxUndetectableBatches(batches: readonly DiskChange[]): number {
  let count = 1;
  let size = 0;
  while (count < batches.length) {
    // The log store writes a batch only while the earlier batches that the watermark file does not count yet
    // weigh less than `MAX_UNCOUNTED_WEIGHT` in total. So add up weights backwards from the second newest
    // batch until they reach `MAX_UNCOUNTED_WEIGHT`.
    const position = batches.length - 1 - count;
    size += isSmallBatch(batches[position - 1], batches[position]) ? 1 : LARGE_BATCH_WEIGHT;
    if (size >= MAX_UNCOUNTED_WEIGHT) break;
    count += 1;
  }
  return count;
}

/**
 * Whether a write batch is small: it has few bytes and changes neither term nor vote. A batch that cannot be
 * classified counts as small. This can only overestimate how many batches a disk can lose undetected.
 */
function isSmallBatch(before: DiskChange | undefined, batch: DiskChange | undefined): boolean {
  if (batch?.kind !== 'batch') return true;
  const bytes = batch.puts.reduce((sum, { value }) => sum + value.length, 0);
  const promised = hardStateIn(before);
  const promises = hardStateIn(batch);
  const isPromise = promised !== null && promises !== null && !isSameHardState(promised, promises);
  return bytes <= MAX_SMALL_BYTES && !isPromise;
}

/**
 * Returns the term and vote that a batch stores in its last record; null if that record cannot be decoded.
 */
function hardStateIn(change: DiskChange | undefined): HardState | null {
  const record = change?.kind === 'batch' ? change.puts.at(-1) : undefined;
  const state = record === undefined ? null : decodeStateRecord(record);
  return state?.kind === 'valid' ? state.state.hardState : null;
}

function isSameHardState(a: HardState, b: HardState): boolean {
  return a.term === b.term && a.votedFor === b.votedFor;
}
