/**
 * Verifies the log on disk in the background, a few records at a time. Checks each record's checksum and its
 * link in the hash chain. Without this check, corruption would be found only when a follower or a restart
 * needs the data.
 */
import type { LogIndex } from '../../raft/contract/types.ts';
import { QuorateError } from '../../wire/errors.ts';
import { type ChainPoint, isSameChainPoint } from '../contract/hash-chain.ts';
import type { EngineRecord, KeyValueEngine } from '../contract/interfaces.ts';
import { decodeBlock } from './block-codec.ts';
import { firstIndexOf, stateKey } from './keys.ts';
import { decodeStateRecord } from './log-records.ts';

/**
 * The number of LevelDB records that one step of the background verification reads. About half of the records
 * are blocks of entries of up to 256 KiB, so a step reads up to about 4 MiB.
 */
const PAGE_RECORDS = 32;

export interface BlockCheckResult {
  readonly bytes: number;
  /** The log is intact up to this point. The next check continues from here. */
  readonly verifiedTo: ChainPoint;
  /** Whether there is more to check. */
  readonly hasMore: boolean;
  /** The first index that cannot be read; null if no corruption was found. */
  readonly corruptAt: LogIndex | null;
}

/**
 * Verifies up to `PAGE_RECORDS` records that follow the log position `after`. `end` is the log's last
 * position. Also reports corruption if the log does not end with a state record (term, vote and log bounds),
 * as every write does.
 */
export async function checkBlocks(
  engine: KeyValueEngine,
  after: ChainPoint,
  end: ChainPoint,
): Promise<BlockCheckResult> {
  const records = await readPage(engine, after, end);
  let bytes = 0;
  let verifiedTo = after;
  for (const record of records ?? []) {
    bytes += record.value.length;
    const next = verifyRecord(record, verifiedTo);
    if (next === null) return { bytes, verifiedTo, hasMore: false, corruptAt: verifiedTo.index + 1 };
    verifiedTo = next;
  }
  const hasMore = records?.length === PAGE_RECORDS;
  const last = records?.at(-1);
  const isComplete = last !== undefined && firstIndexOf(last.key) < 0 && isSameChainPoint(verifiedTo, end);
  return { bytes, verifiedTo, hasMore, corruptAt: hasMore || isComplete ? null : verifiedTo.index + 1 };
}

/** Returns the next page of records to check; null if they are corrupt or unreadable. */
async function readPage(
  engine: KeyValueEngine,
  after: ChainPoint,
  end: ChainPoint,
): Promise<readonly EngineRecord[] | null> {
  try {
    return await engine.range(stateKey(after.index), stateKey(end.index), PAGE_RECORDS, false);
  } catch (error) {
    if (QuorateError.is(error) && (error.code === 'CORRUPT' || error.code === 'IO_FAILED')) return null;
    throw error;
  }
}

/**
 * Verifies one record against `before`, the point up to which the log is already verified. Returns the new
 * verified point, which is unchanged for a record without entries. Returns null if the record is corrupt or
 * breaks the hash chain.
 */
function verifyRecord(record: EngineRecord, before: ChainPoint): ChainPoint | null {
  const first = firstIndexOf(record.key);
  if (first < 0) {
    const found = decodeStateRecord(record);
    return found.kind === 'valid' && isSameChainPoint(found.state.end, before) ? before : null;
  }
  const decoded = decodeBlock(record.value);
  if (decoded.kind !== 'valid' || first !== before.index + 1) return null;
  return isSameChainPoint(decoded.block.previous, before) ? decoded.block.end : null;
}
