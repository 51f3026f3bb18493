/**
 * Checks the log on disk while it is in use, a few records at a time: each record's checksum, and that it continues the
 * hash chain. Otherwise damage would be found only when a follower or a restart needs the data.
 */
import type { LogIndex } from '../../raft/contract/types.ts';
import { QuorateError } from '../../wire/errors.ts';
import { decodeBlock } from './block-codec.ts';
import { type ChainPoint, samePoint } from '../contract/chain.ts';
import type { EngineRecord, KeyValueEngine } from '../contract/interfaces.ts';
import { firstIndexOf, stateKey } from './keys.ts';
import { stateOf } from './log-records.ts';

/** Number of records that one check reads. About half of them are blocks, which makes about 4 MiB with full blocks. */
const PAGE_RECORDS = 32;

export interface CheckedBlocks {
  readonly bytes: number;
  /** The log is sound up to here. The next check continues from this point. */
  readonly sound: ChainPoint;
  /** Whether there is more to check. */
  readonly goesOn: boolean;
  /** The first index that cannot be read; null if all is sound. */
  readonly damagedAt: LogIndex | null;
}

/** Checks one page of records after `after`. `end` is the end of the log, where a state record must come last. */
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
 * Verifies one record and returns the chain point after it: a block's end, or `before` for a state record. Returns null
 * if the record is damaged or does not continue the log from `before`.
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
