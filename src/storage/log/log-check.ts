/**
 * Verifies the log on disk in the background, a few records at a time. Checks each record's checksum and its link in
 * the hash chain. Without this check, damage would be found only when a follower or a restart needs the data.
 */
import type { LogIndex } from '../../raft/contract/types.ts';
import { QuorateError } from '../../wire/errors.ts';
import { decodeBlock } from './block-codec.ts';
import { type ChainPoint, samePoint } from '../contract/chain.ts';
import type { EngineRecord, KeyValueEngine } from '../contract/interfaces.ts';
import { firstIndexOf, stateKey } from './keys.ts';
import { stateOf } from './log-records.ts';

/**
 * The number of LevelDB records that one step of the background verification reads. About half of the records are
 * blocks of entries of up to 256 KiB, so a step reads up to about 4 MiB.
 */
const PAGE_RECORDS = 32;

export interface CheckedBlocks {
  readonly bytes: number;
  /** The log is intact up to this point. The next check continues from here. */
  readonly sound: ChainPoint;
  /** Whether there is more to check. */
  readonly goesOn: boolean;
  /** The first index that cannot be read; null if no damage was found. */
  readonly damagedAt: LogIndex | null;
}

/**
 * Verifies up to `PAGE_RECORDS` records that follow the log position `after`. `end` is the log's last position. Also
 * reports damage if the log does not end with a state record (term, vote and log bounds), as every write does.
 */
export async function checkBlocks(
  engine: KeyValueEngine,
  after: ChainPoint,
  end: ChainPoint,
): Promise<CheckedBlocks> {
  const records = await readPage(engine, after, end);
  let bytes = 0;
  let sound = after;
  for (const record of records ?? []) {
    bytes += record.value.length;
    const next = endOf(record, sound);
    if (next === null) return { bytes, sound, goesOn: false, damagedAt: sound.index + 1 };
    sound = next;
  }
  const goesOn = records?.length === PAGE_RECORDS;
  const last = records?.at(-1);
  const isWhole = last !== undefined && firstIndexOf(last.key) < 0 && samePoint(sound, end);
  return { bytes, sound, goesOn, damagedAt: goesOn || isWhole ? null : sound.index + 1 };
}

/** Returns the next page of records to check; null if the database reports them as corrupt. */
async function readPage(
  engine: KeyValueEngine,
  after: ChainPoint,
  end: ChainPoint,
): Promise<readonly EngineRecord[] | null> {
  try {
    return await engine.range(stateKey(after.index), stateKey(end.index), PAGE_RECORDS, false);
  } catch (error) {
    if (QuorateError.is(error) && error.code === 'CORRUPT') return null;
    throw error;
  }
}

/**
 * Verifies one record against `before`, the point up to which the log is already verified. Returns the new verified
 * point, which is unchanged for a record without entries. Returns null if the record is damaged or breaks the hash
 * chain.
 */
function endOf(record: EngineRecord, before: ChainPoint): ChainPoint | null {
  const first = firstIndexOf(record.key);
  if (first < 0) {
    const found = stateOf(record);
    return found.kind === 'sound' && samePoint(found.state.end, before) ? before : null;
  }
  const decoded = decodeBlock(record.value);
  if (decoded.kind !== 'sound' || first !== before.index + 1) return null;
  return samePoint(decoded.block.previous, before) ? decoded.block.end : null;
}
