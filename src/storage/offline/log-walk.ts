/**
 * Reads as much of a log as possible, continuing past corruption. This file does not decide whether a node
 * could start with the log; recovery-checks.ts does.
 */
import type { Entry } from '../../raft/contract/entry.ts';
import type { LogIndex } from '../../raft/contract/types.ts';
import { type ChainPoint, isSameChainPoint } from '../contract/hash-chain.ts';
import type { EngineRecord, KeyValueEngine } from '../contract/interfaces.ts';
import { decodeBlock } from '../log/block-codec.ts';
import { firstIndexOf, MAX_INDEX } from '../log/keys.ts';
import { readBlockAt, readBlocks } from '../log/log-records.ts';

const PAGE_BYTES = 1024 * 1024;

export type LogWalkItem =
  | { readonly kind: 'entry'; readonly entry: Entry }
  /** Corruption in the log. `index` is the first entry that the corruption affects. */
  | { readonly kind: 'corruption'; readonly index: LogIndex; readonly what: string };

export async function* walkLog(
  engine: KeyValueEngine,
  from: LogIndex,
  to: LogIndex = MAX_INDEX,
): AsyncGenerator<LogWalkItem> {
  // Start at the block that contains `from`, which may begin at a lower index.
  const holder = await readBlockAt(engine, from);
  let next = holder === undefined ? from : firstIndexOf(holder.key);
  let end: ChainPoint | null = null;
  while (next <= to) {
    const page = await readBlocks(engine, next, PAGE_BYTES);
    if (page.length === 0) return;
    for (const record of page) {
      const { pieces, end: after } = decodeBlockToItems(record, end);
      for (const piece of pieces) {
        const index = piece.kind === 'entry' ? piece.entry.index : piece.index;
        if (index > to) return;
        if (index >= from || piece.kind === 'corruption') yield piece;
      }
      end = after;
      next = firstIndexOf(record.key) + 1;
    }
  }
}

function corruptionItem(index: LogIndex, what: string): LogWalkItem {
  return { kind: 'corruption', index, what };
}

/**
 * Decodes a stored block of log entries into entries and corruption reports. `before` is where the previous
 * block ended, or null if that is unknown.
 */
function decodeBlockToItems(
  { key, value }: EngineRecord,
  before: ChainPoint | null,
): { readonly pieces: readonly LogWalkItem[]; readonly end: ChainPoint | null } {
  const first = firstIndexOf(key);
  const gap = before !== null && first > before.index + 1;
  const pieces = gap
    ? [corruptionItem(before.index + 1, `entries ${before.index + 1} to ${first - 1} are missing`)]
    : [];
  const decoded = decodeBlock(value);
  if (decoded.kind === 'unsupported') {
    return {
      pieces: [...pieces, corruptionItem(first, `unsupported block format ${decoded.version}`)],
      end: null,
    };
  }
  if (decoded.kind === 'corrupt' || decoded.block.previous.index + 1 !== first) {
    const what = `log block failed verification (${value.length} bytes)`;
    return { pieces: [...pieces, corruptionItem(first, what)], end: null };
  }
  const { previous, entries, end } = decoded.block;
  if (before !== null && !gap && !isSameChainPoint(before, previous)) {
    pieces.push(corruptionItem(first, 'the block at this index breaks the hash chain'));
  }
  return { pieces: [...pieces, ...entries.map((entry) => ({ kind: 'entry', entry }) as const)], end };
}
