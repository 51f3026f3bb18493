/**
 * The writes that are made while opening a log, after recovery-checks.ts has verified it. Each is durable
 * before the next.
 */

import { ioError } from '../contract/errors.ts';
import { chainStartAfterSnapshot } from '../contract/hash-chain.ts';
import type { EngineBatch, FileEngine, KeyValueEngine } from '../contract/interfaces.ts';
import type { SnapshotManifest } from '../snapshots/interfaces.ts';
import { FIRST_KEY, LAST_KEY, stateKey } from './keys.ts';
import { keysFrom } from './log-records.ts';
import { encodeState, type StateRecord } from './state-record.ts';
import { encodeSlot, slotOffset, WATERMARK_FILE, type Watermark } from './watermark-slots.ts';

/** A log as it was found on disk. */
export interface LogOnDisk {
  readonly engine: KeyValueEngine;
  readonly files: FileEngine;
  /**
   * The content of the watermark file (how far the log was durable); null if the file is missing or
   * unreadable.
   */
  readonly watermark: Watermark | null;
  readonly state: StateRecord;
}

/**
 * Deletes the whole log and starts an empty log after the snapshot. The directory survives a crash after
 * either step:
 *
 * 1. Lower the watermark (the record of how far the log is durable) to the start of the old log. The old log
 *    is still intact, so after a crash the next start repeats the reset.
 * 2. Delete all entries and store the new start of the log, in one atomic batch.
 *
 * Without step 1, the watermark could still name a deleted entry, and the next start would report data loss.
 */
export async function resetLogToSnapshot(
  { engine, files, watermark, state }: LogOnDisk,
  snapshot: SnapshotManifest,
  incarnation: string,
): Promise<void> {
  await writeWatermark(files, watermark, { ...state, end: state.base });
  const { last } = snapshot;
  const { term, votedFor } = state.hardState;
  const base = chainStartAfterSnapshot(snapshot, incarnation);
  // If the snapshot's last term is above this node's stored term, adopt that term with no vote. Had this node
  // voted in that term, it would have stored the term first.
  const hardState = last.term > term ? { term: last.term, votedFor: null } : { term, votedFor };
  const reset: StateRecord = {
    ...state,
    writes: state.writes + 1,
    hardState,
    commitHint: last.index,
    base,
    end: base,
  };
  await writeStateRecord(engine, await keysFrom(engine, 0), reset, 'the log could not be reset');
  engine.reclaim(FIRST_KEY, LAST_KEY);
}

/**
 * Stores the log's write count and last position in the watermark file, which records how far the log is
 * durable. Does nothing if the file already has these values.
 *
 * The log must already be durable up to `end`. Everything read from a newly opened log is durable, because
 * LevelDB flushes its write-ahead log when it opens.
 */
export async function writeWatermark(
  files: FileEngine,
  watermark: Watermark | null,
  { writes, end }: Pick<StateRecord, 'writes' | 'end'>,
): Promise<Watermark> {
  if (watermark !== null && watermark.writes === writes && watermark.end.index === end.index) {
    return watermark;
  }
  const next: Watermark = { ...watermark, sequence: (watermark?.sequence ?? 0) + 1, writes, end };
  await new Promise<void>((resolve, reject) => {
    files.overwrite(WATERMARK_FILE, slotOffset(next), encodeSlot(next), (error) => {
      if (error === null) resolve();
      else reject(ioError('the watermark could not be written', error));
    });
  });
  return next;
}

/** Deletes the given keys and stores `state` (term, vote and log bounds), in one atomic batch. */
export async function writeStateRecord(
  engine: KeyValueEngine,
  deletes: EngineBatch['deletes'],
  state: StateRecord,
  failure: string,
): Promise<void> {
  const record = { key: stateKey(state.end.index), value: encodeState(state) };
  await new Promise<void>((resolve, reject) => {
    engine.write({ deletes, puts: [record] }, (error) => {
      if (error === null) resolve();
      else reject(ioError(failure, error));
    });
  });
}
