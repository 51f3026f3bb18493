/**
 * Reads the records in the log's LevelDB database. Each write stores its blocks of entries, followed by a
 * state record (term, vote and log bounds). Only the newest state record is current, and it is always the
 * last record. Older state records are deleted by compaction. In this example of three writes, bN is a block
 * that starts at index N, and sN is the state record of a log that ends at N:
 *
 *   b1 b11 s20 │ b21 s25 │ b26 s26 │ …
 *
 * With this layout, the keys of each write sort after those of earlier writes, so LevelDB has no overlapping
 * tables to merge. With one fixed key for the state record, all tables would overlap, and LevelDB would write
 * the log 2.4 times.
 */
import type { LogIndex } from '../../raft/contract/types.ts';
import type { EngineRecord, KeyValueEngine } from '../contract/interfaces.ts';
import { blockKey, FIRST_KEY, firstIndexOf, keyAfter, LAST_KEY, MAX_INDEX, stateKey } from './keys.ts';
import { type DecodedState, decodeState } from './state-record.ts';

/**
 * The number of records that a backward search must read to find a block of entries. Two are enough, because
 * at most one record of another kind (with term, vote and log bounds) follows each block.
 */
const MAX_RECORDS_PER_BLOCK = 2;
/** Number of keys to read at a time when listing the keys that a truncation deletes. */
const PAGE_KEYS = 128;

/**
 * Returns the first blocks that begin at or after `from`, in order, up to about `maxBytes`. The result is
 * empty only if there are no such blocks.
 */
export async function readBlocks(
  engine: KeyValueEngine,
  from: LogIndex,
  maxBytes: number,
): Promise<readonly EngineRecord[]> {
  for (let key = blockKey(from); ;) {
    const records = await engine.page(key, blockKey(MAX_INDEX), maxBytes);
    const blocks = records.filter(isBlock);
    const last = records.at(-1);
    if (blocks.length > 0 || last === undefined) return blocks;
    key = keyAfter(last.key);
  }
}

/**
 * Returns the last block that begins at or before `index`, which is the only block that can contain `index`.
 */
export async function readBlockAt(
  engine: KeyValueEngine,
  index: LogIndex,
): Promise<EngineRecord | undefined> {
  const records = await engine.range(FIRST_KEY, blockKey(index), MAX_RECORDS_PER_BLOCK, true);
  return records.find(isBlock);
}

/** Returns the keys of all records from the block that starts at index `first` to the end of the database. */
export async function keysFrom(engine: KeyValueEngine, first: LogIndex): Promise<readonly Uint8Array[]> {
  const keys: Uint8Array[] = [];
  for (let from = blockKey(first); ;) {
    const page = await engine.keys(from, LAST_KEY, PAGE_KEYS);
    keys.push(...page);
    const last = page.at(-1);
    if (page.length < PAGE_KEYS || last === undefined) return keys;
    from = keyAfter(last);
  }
}

/**
 * Reads the newest state record (term, vote and log bounds), which must be the last record in the database.
 * Reports `absent` if the database is empty or ends with a block of entries.
 */
export async function readState(engine: KeyValueEngine): Promise<DecodedState> {
  const [last] = await engine.range(FIRST_KEY, LAST_KEY, 1, true);
  return last === undefined || isBlock(last) ? { kind: 'absent' } : decodeStateRecord(last);
}

/**
 * Decodes a state record (term, vote and log bounds). The record counts as corrupt if the index in its key
 * differs from the log end that it stores.
 */
export function decodeStateRecord({ key, value }: EngineRecord): DecodedState {
  const found = decodeState(value);
  const isInPlace = found.kind !== 'valid' || Buffer.compare(key, stateKey(found.state.end.index)) === 0;
  return isInPlace ? found : { kind: 'corrupt' };
}

function isBlock({ key }: EngineRecord): boolean {
  return firstIndexOf(key) >= 0;
}
