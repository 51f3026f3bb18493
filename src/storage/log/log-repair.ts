/** The writes that are made while opening a log, after recovery.ts has verified it. Each is durable before the next. */
import { chainBehind } from '../contract/chain.ts';
import type { EngineBatch, FileEngine, KeyValueEngine } from '../contract/interfaces.ts';
import { FIRST_KEY, LAST_KEY, stateKey } from './keys.ts';
import { keysFrom } from './log-records.ts';
import { ioFailed } from '../contract/refusals.ts';
import type { SnapshotManifest } from '../snapshots/interfaces.ts';
import { encodeState, type StateRecord } from './state-record.ts';
import { encodeSlot, slotOffset, WATERMARK_FILE, type Watermark } from './watermark-slots.ts';

/** A log as it was found on disk. */
export interface FoundLog {
  readonly engine: KeyValueEngine;
  readonly files: FileEngine;
  /** The content of the watermark file (how far the log was durable); null if the file is missing or unreadable. */
  readonly watermark: Watermark | null;
  readonly state: StateRecord;
}

/**
 * Deletes the whole log and starts an empty log after the snapshot. The directory survives a crash after either step:
 *
 * 1. Lower the watermark (the record of how far the log is durable) to the start of the old log. The old log is still
 *    intact, so after a crash the next start repeats the reset.
 * 2. Delete all entries and store the new start of the log, in one atomic batch.
 *
 * Without step 1, the watermark could still name a deleted entry, and the next start would report data loss.
 */
export async function beginAnew(
  { engine, files, watermark, state }: FoundLog,
  snapshot: SnapshotManifest,
  incarnation: string,
): Promise<void> {
  await recordEnd(files, watermark, { ...state, end: state.base });
  const { last } = snapshot;
  const { term, votedFor } = state.hardState;
  const base = chainBehind(snapshot, incarnation);
  // If the snapshot's last term is above this node's stored term, adopt that term with no vote. Had this node voted in
  // that term, it would have stored the term first.
  const hardState = last.term > term ? { term: last.term, votedFor: null } : { term, votedFor };
  const anew: StateRecord = {
    ...state,
    writes: state.writes + 1,
    hardState,
    commitHint: last.index,
    base,
    end: base,
  };
  await commit(engine, await keysFrom(engine, 0), anew, 'the log could not be reset');
  engine.reclaim(FIRST_KEY, LAST_KEY);
}

/**
 * Stores the log's write count and last position in the watermark file, which records how far the log is durable. Does
 * nothing if the file already has these values.
 *
 * The log must already be durable up to `end`. Everything read from a newly opened log is durable, because LevelDB
 * flushes its write-ahead log when it opens.
 */
export async function recordEnd(
  files: FileEngine,
  watermark: Watermark | null,
  { writes, end }: Pick<StateRecord, 'writes' | 'end'>,
): Promise<Watermark> {
  if (watermark !== null && watermark.writes === writes && watermark.end.index === end.index)
    return watermark;
  const next: Watermark = { sequence: (watermark?.sequence ?? 0) + 1, writes, end };
  await new Promise<void>((resolve, reject) => {
    files.overwrite(WATERMARK_FILE, slotOffset(next), encodeSlot(next), (error) => {
      if (error === null) resolve();
      else reject(ioFailed('the watermark could not be written', error));
    });
  });
  return next;
}

/** Deletes the given keys and stores `state` (term, vote and log bounds), in one atomic batch. */
export async function commit(
  engine: KeyValueEngine,
  deletes: EngineBatch['deletes'],
  state: StateRecord,
  failure: string,
): Promise<void> {
  const record = { key: stateKey(state.end.index), value: encodeState(state) };
  await new Promise<void>((resolve, reject) => {
    engine.write({ deletes, puts: [record] }, (error) => {
      if (error === null) resolve();
      else reject(ioFailed(failure, error));
    });
  });
}
