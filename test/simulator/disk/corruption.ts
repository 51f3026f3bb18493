/**
 * Corrupts stored bytes with the effects that real corruption has on LevelDB (docs/internals/storage.md). A
 * flipped bit in LevelDB's write-ahead log removes whole batches from the middle or the end. A flipped bit in
 * a table file makes a read return a wrong value.
 */

import { decodeStateRecord } from '../../../src/storage/log/log-records.ts';
import { decodeWatermarkFile, WATERMARK_FILE } from '../../../src/storage/log/watermark-slots.ts';
import { snapshotIdFromFileName } from '../../../src/storage/snapshots/manifest.ts';
import type { DiskDevice } from './device.ts';
import type { DiskChange } from './image.ts';
import { keyText, OrderedRecords } from './ordered-records.ts';
import { maxUndetectableBatches } from './undetectable-loss.ts';

export type Corruption =
  | { readonly kind: 'bit flip'; readonly of: 'record' | 'newest block' | 'file' | 'snapshot' }
  /**
   * Removes one record from the log's database, as if LevelDB had skipped a corrupt block of a table file.
   */
  | { readonly kind: 'lost record' }
  /** Removes one recent write batch from the log's database but keeps the later batches. */
  | { readonly kind: 'hole' }
  | { readonly kind: 'lost tail'; readonly batches: number }
  /**
   * Removes the newest write batches from the log's database. The node counts its durable batches in a
   * separate watermark file. Afterwards the database has `behind` fewer batches than that file says.
   */
  | { readonly kind: 'lost batches'; readonly behind: number }
  /**
   * Removes enough of the newest write batches that the node must detect the loss: the most that it could
   * overlook, plus `beyond` more. Also removes the snapshot files that were written since the first removed
   * batch. Other files are left unchanged.
   */
  | { readonly kind: 'lost end'; readonly beyond: number }
  | { readonly kind: 'lost file' }
  /** Removes the directory of the log's database, but keeps all other files of the data directory. */
  | { readonly kind: 'lost log' }
  | { readonly kind: 'wiped' };

/** Corrupts the device's stored data and counts the fault. Returns false if there was nothing to corrupt. */
export function injectCorruption(device: DiskDevice, corruption: Corruption): boolean {
  const happened = applyCorruption(device, corruption);
  if (happened) device.counts.increment(corruption.kind);
  return happened;
}

function applyCorruption(device: DiskDevice, corruption: Corruption): boolean {
  switch (corruption.kind) {
    case 'bit flip':
      if (corruption.of === 'file') {
        return flipInFile(device, (name) => name !== WATERMARK_FILE || !lacksCountedBatches(device));
      }
      if (corruption.of === 'snapshot') {
        return flipInFile(device, (name) => snapshotIdFromFileName(name) !== null);
      }
      return flipInRecord(device, corruption.of);
    case 'lost record':
      return loseRecord(device);
    case 'hole':
      return loseMiddleBatch(device);
    case 'lost tail':
      return loseTail(device, corruption.batches);
    case 'lost batches':
      return loseBatchesBelowWatermark(device, corruption.behind);
    case 'lost end':
      return loseDetectableTail(device, corruption.beyond);
    case 'lost file':
      return loseFile(device);
    case 'lost log':
      return loseLog(device);
    case 'wiped':
      return wipe(device);
  }
}

function flipInRecord({ image, streams }: DiskDevice, of: 'record' | 'newest block'): boolean {
  if (image.records.size < MIN_RECORDS) return false;
  // The database's last record holds the term and vote. The record before it is the newest block of log
  // entries.
  const newest = image.records.size - 2;
  const position = of === 'newest block' ? newest : pickRecordToCorrupt(streams, image.records.size);
  const record = image.records.at(position);
  if (record === undefined) return false;
  image.flipRecordBit(position, streams.corruption.below((record.key.length + record.value.length) * 8));
  return true;
}

function flipInFile({ image, streams }: DiskDevice, isMeant: (name: string) => boolean): boolean {
  const files = [...image.files].filter(([name, content]) => content.length > 0 && isMeant(name));
  if (files.length === 0) return false;
  const [name, content] = streams.corruption.pick(files);
  image.flipFileBit(name, streams.corruption.below(content.length * 8));
  return true;
}

/**
 * The minimum number of records that a database must have for the simulator to corrupt it. If a database
 * loses its only record right after writing it, the node cannot tell the result from a new, empty database.
 */
const MIN_RECORDS = 2;

/**
 * Draws the position of the record to corrupt. Half of the draws choose among the last three records, which
 * were written most recently, because real corruption is most likely there.
 */
function pickRecordToCorrupt({ corruption }: DiskDevice['streams'], count: number): number {
  return corruption.chance(50) ? count - 1 - corruption.below(Math.min(3, count)) : corruption.below(count);
}

function loseRecord({ image, streams }: DiskDevice): boolean {
  if (image.records.size < MIN_RECORDS) return false;
  const record = image.records.at(pickRecordToCorrupt(streams, image.records.size));
  if (record !== undefined) image.records.delete(keyText(record.key));
  return record !== undefined;
}

/** Returns the recent write batches of the present log, without those of a log that the node has replaced. */
function recentBatches({ entries }: DiskDevice['journal']): DiskDevice['journal']['entries'] {
  const replacedAt = entries.findLastIndex(({ change }) => change.kind === 'log');
  return entries.slice(replacedAt + 1).filter(({ change }) => change.kind === 'batch');
}

function loseMiddleBatch({ journal, streams }: DiskDevice): boolean {
  const batches = recentBatches(journal).slice(0, -1);
  if (batches.length === 0) return false;
  const lost = streams.corruption.pick(batches);
  return journal.undoAllExcept((entry) => entry !== lost) > 0;
}

function loseTail({ journal }: DiskDevice, count: number): boolean {
  const batches = recentBatches(journal);
  const lost = new Set(batches.slice(-count));
  return journal.undoAllExcept((entry) => !lost.has(entry)) > 0;
}

/**
 * Removes the newest write batches from the log. It first removes the batches that the watermark file (the
 * node's count of durable batches) does not count yet; the node cannot detect their loss. It then removes
 * `behind` more batches, whose loss the node can detect. Does nothing if earlier corruption has destroyed the
 * log's own count of batches.
 */
function loseBatchesBelowWatermark(device: DiskDevice, behind: number): boolean {
  if (batchCountInLog(device.image) === null) return false;
  const count = countBatchesAboveWatermark(device) + behind;
  const batches = recentBatches(device.journal);
  return batches.length >= count && loseTail(device, count);
}

function loseDetectableTail({ journal }: DiskDevice, beyond: number): boolean {
  const batches = recentBatches(journal);
  const count = maxUndetectableBatches(batches.map(({ change }) => change)) + beyond;
  const first = batches.at(-count);
  if (batches.length <= count || first === undefined) return false;
  const late = new Set(journal.entries.slice(journal.entries.indexOf(first)));
  return journal.undoAllExcept((entry) => !late.has(entry) || !isLostWithLogTail(entry.change)) > 0;
}

function isLostWithLogTail(change: DiskChange): boolean {
  return change.kind === 'batch' || ('name' in change && snapshotIdFromFileName(change.name) !== null);
}

/**
 * Returns the number of write batches that are in the log's database but are not yet counted in the watermark
 * file (the node's count of durable batches).
 */
function countBatchesAboveWatermark({ image }: DiskDevice): number {
  const writes = batchCountInLog(image);
  return writes === null ? 0 : writes - batchCountInWatermark(image);
}

/**
 * Whether the log has lost batches that the watermark file counts. The file's newest slot may then be the
 * only trace of the loss. Corruption to that slot would hide it, because a node must take an unreadable slot
 * for a torn write (docs/reference/guarantees.md, "What is not guaranteed").
 */
function lacksCountedBatches({ image }: DiskDevice): boolean {
  return (batchCountInLog(image) ?? 0) < batchCountInWatermark(image);
}

function batchCountInLog({ records }: DiskDevice['image']): number | null {
  const last = records.at(records.size - 1);
  const state = last === undefined ? null : decodeStateRecord(last);
  return state?.kind === 'valid' ? state.state.writes : null;
}

function batchCountInWatermark({ files }: DiskDevice['image']): number {
  const file = files.get(WATERMARK_FILE);
  return file === undefined ? 0 : (decodeWatermarkFile(file).newest?.writes ?? 0);
}

/**
 * Whether the last write batch stores only a term or vote, without log entries, and is already counted in the
 * watermark file (the node's count of durable batches).
 */
export function endsInHardState(device: DiskDevice): boolean {
  const last = recentBatches(device.journal).at(-1)?.change;
  return last?.kind === 'batch' && last.puts.length === 1 && countBatchesAboveWatermark(device) === 0;
}

/**
 * Whether the last write batch contains log entries and is not yet counted in the watermark file (the node's
 * count of durable batches).
 */
export function endsInUnrecordedEntries(device: DiskDevice): boolean {
  const last = recentBatches(device.journal).at(-1)?.change;
  return last?.kind === 'batch' && last.puts.length > 1 && countBatchesAboveWatermark(device) > 0;
}

function loseFile({ image, journal, streams }: DiskDevice): boolean {
  const names = [...image.files.keys()];
  if (names.length === 0) return false;
  image.files.delete(streams.corruption.pick(names));
  journal.clear();
  return true;
}

function loseLog({ image, journal }: DiskDevice): boolean {
  if (!image.hasLog) return false;
  image.hasLog = false;
  image.records = new OrderedRecords();
  journal.clear();
  return true;
}

function wipe({ image, journal }: DiskDevice): boolean {
  if (!image.exists) return false;
  image.files.clear();
  image.hasLog = false;
  image.records = new OrderedRecords();
  journal.clear();
  return true;
}
