/** The writes made while opening a log that recovery.ts has accepted. Each step is durable before the next begins. */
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
  /** The content of the watermark file; null when nothing was ever recorded. */
  readonly watermark: Watermark | null;
  readonly state: StateRecord;
}

/**
 * Deletes the whole log and starts a new one after the snapshot, whose entries were never in this log. After a crash at
 * any step the directory still opens:
 *
 *   watermark lowered to the old base   the old log is as sound as before; the next start repeats these steps
 *   batch written                       the log is empty and new; the watermark is below it and says nothing about it
 *
 * If the watermark were not lowered first, it could vouch for entries of the old log at or above the new base.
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
  // The snapshot can be from a later term than any this node has stored. Then the node has not voted in that term
  // either.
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
 * Sets the watermark to `writes` and `end`, unless it is there already. Everything that was read while opening the log
 * is durable and may be recorded, because LevelDB flushes its write-ahead log when it opens.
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

/** Writes one batch with the state record and the deletions. */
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
