/**
 * Calculates how many of the newest write batches a disk can lose without the node detecting it. The calculation
 * follows the rules of the watermark (storage/log/watermark.ts) and does not read its file: up to eight small batches
 * or two large ones may be newer than the watermark.
 */
import type { HardState } from '../../raft/contract/types.ts';
import { stateOf } from '../../storage/log/log-records.ts';
import type { Change } from './image.ts';

const SMALL_BYTES_MAX = 1_024;
/**
 * The log delays its next batch while the batches newer than the watermark have this total weight. A small batch weighs
 * 1 and a large one weighs `GROUP`.
 */
const WINDOW = 8;
const GROUP = WINDOW - 1;

/** Returns how many of the newest batches the watermark may not cover yet. `batches` is ordered oldest first. */
export function unvouched(batches: readonly Change[]): number {
  let count = 1;
  let size = 0;
  while (count < batches.length) {
    // Add up the weights of the batches before the newest one: they decided whether the newest could be written.
    const place = batches.length - 1 - count;
    size += isSmall(batches[place - 1], batches[place]) ? 1 : GROUP;
    if (size >= WINDOW) break;
    count += 1;
  }
  return count;
}

/**
 * Whether a batch has few bytes and changes neither term nor vote. In doubt a batch counts as small, which makes the
 * fault remove more batches, so that the loss is certainly detectable.
 */
function isSmall(before: Change | undefined, batch: Change | undefined): boolean {
  if (batch?.kind !== 'batch') return true;
  const bytes = batch.puts.reduce((sum, { value }) => sum + value.length, 0);
  const [promised, promises] = [hardStateIn(before), hardStateIn(batch)];
  const isPromise = promised !== null && promises !== null && !isSame(promised, promises);
  return bytes <= SMALL_BYTES_MAX && !isPromise;
}

/** Returns the term and vote that a batch stores in its state record, which is its last record; null if unreadable. */
function hardStateIn(change: Change | undefined): HardState | null {
  const record = change?.kind === 'batch' ? change.puts.at(-1) : undefined;
  const state = record === undefined ? null : stateOf(record);
  return state?.kind === 'sound' ? state.state.hardState : null;
}

function isSame(a: HardState, b: HardState): boolean {
  return a.term === b.term && a.votedFor === b.votedFor;
}
