/**
 * The records in the log's database, in the order of their keys: blocks, and after the last block of each write the
 * state record of that write. Only the newest state record counts, and it is always the last record. The others are
 * deleted with the blocks before them.
 *
 *   b1 b11 s20 │ b21 s25 │ b26 s26 │ …
 *
 * So the keys of each write sort after those of all earlier writes, and LevelDB has no overlapping tables to merge.
 * When the state record had one fixed key, every table contained that key, and LevelDB wrote the log 2.4 times.
 */
import type { LogIndex } from '../../raft/contract/types.ts';
import type { EngineRecord, KeyValueEngine } from '../contract/interfaces.ts';
import { blockKey, FIRST_KEY, firstIndexOf, INDEX_MAX, keyBehind, LAST_KEY, stateKey } from './keys.ts';
import { type DecodedState, decodeState } from './state-record.ts';

/** Number of records to read backwards to be sure of finding a block: at most one state record follows each block. */
const RECORDS_A_BLOCK = 2;
/** How many keys are collected at a time when the end of the log is removed. */
const PAGE_KEYS = 128;

/**
 * Returns the first blocks that begin at or after `from`, in order, up to about `bytesMax`. The result is empty only if
 * there are no such blocks.
 */
export async function readBlocks(
  engine: KeyValueEngine,
  from: LogIndex,
  bytesMax: number,
): Promise<readonly EngineRecord[]> {
  for (let key = blockKey(from); ; ) {
    const records = await engine.page(key, blockKey(INDEX_MAX), bytesMax);
    const blocks = records.filter(isBlock);
    const last = records.at(-1);
    if (blocks.length > 0 || last === undefined) return blocks;
    key = keyBehind(last.key);
  }
}

/** Returns the last block that begins at or before `index`, which is the only block that can contain `index`. */
export async function readBlockAt(
  engine: KeyValueEngine,
  index: LogIndex,
): Promise<EngineRecord | undefined> {
  const records = await engine.range(FIRST_KEY, blockKey(index), RECORDS_A_BLOCK, true);
  return records.find(isBlock);
}

/** The keys of all blocks that begin at or after `first`, and of the state records among them. */
export async function keysFrom(engine: KeyValueEngine, first: LogIndex): Promise<readonly Uint8Array[]> {
  const keys: Uint8Array[] = [];
  for (let from = blockKey(first); ; ) {
    const page = await engine.keys(from, LAST_KEY, PAGE_KEYS);
    keys.push(...page);
    const last = page.at(-1);
    if (page.length < PAGE_KEYS || last === undefined) return keys;
    from = keyBehind(last);
  }
}

/** Reads the newest state record, the last in key order. Reports `absent` if the log is empty or ends with a block. */
export async function readState(engine: KeyValueEngine): Promise<DecodedState> {
  const [last] = await engine.range(FIRST_KEY, LAST_KEY, 1, true);
  return last === undefined || isBlock(last) ? { kind: 'absent' } : stateOf(last);
}

/** Decodes a state record. A valid record whose key does not match its `end` counts as damaged. */
export function stateOf({ key, value }: EngineRecord): DecodedState {
  const found = decodeState(value);
  const isInPlace = found.kind !== 'sound' || Buffer.compare(key, stateKey(found.state.end.index)) === 0;
  return isInPlace ? found : { kind: 'damaged' };
}

function isBlock({ key }: EngineRecord): boolean {
  return firstIndexOf(key) >= 0;
}
