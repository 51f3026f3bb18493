import { invariant } from '../../base/assert.ts';
import type { Entry } from '../contract/entry.ts';
import type { LogIndex } from '../contract/types.ts';

/**
 * Bytes added to each entry's payload size when memory is counted, so that size limits also bound empty
 * entries.
 */
export const ENTRY_OVERHEAD_BYTES = 32;

export function entryBytes(entry: Entry): number {
  return ENTRY_OVERHEAD_BYTES + (entry.kind === 'command' ? entry.data.length : 0);
}

/**
 * The array is not shrunk until at least this many slots at its start are unused, to avoid frequent copying.
 */
const MIN_SLOTS_TO_SHRINK = 1024;

/**
 * The newest log entries, cached in memory in a deque that starts at index `first`. Entries are evicted from
 * the front when the cache is too large, and removed from the back when the log is truncated.
 */
export class EntryTail {
  #entries: (Entry | undefined)[] = [];
  /** Number of slots before the first entry; they are empty. */
  #head = 0;
  #first: LogIndex;
  #bytes = 0;

  constructor(first: LogIndex) {
    this.#first = first;
  }

  /** The index of the first cached entry. If the cache is empty, this is the log's last index plus one. */
  get first(): LogIndex {
    return this.#first;
  }

  get end(): LogIndex {
    return this.#first + this.#entries.length - this.#head;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get(index: LogIndex): Entry {
    const entry = this.#entries[this.#head + index - this.#first];
    invariant(entry !== undefined && index >= this.#first, 'the requested log entry must be in the cache');
    return entry;
  }

  push(entry: Entry): void {
    invariant(entry.index === this.end, 'cached entries must be contiguous');
    this.#entries.push(entry);
    this.#bytes += entryBytes(entry);
  }

  /**
   * Returns the entries from `from` to `to`, inclusive, up to a total of `maxBytes`, but at least one entry.
   */
  slice(from: LogIndex, to: LogIndex, maxBytes: number): readonly Entry[] {
    invariant(
      from >= this.#first && from <= to && to < this.end,
      'the requested range of the log must be in the cache',
    );
    const slice: Entry[] = [];
    let bytes = 0;
    for (let index = from; index <= to; index += 1) {
      const entry = this.get(index);
      bytes += entryBytes(entry);
      if (slice.length > 0 && bytes > maxBytes) break;
      slice.push(entry);
    }
    return slice;
  }

  truncateFrom(index: LogIndex): void {
    while (this.end > Math.max(index, this.#first)) {
      const entry = this.#entries.pop();
      invariant(entry !== undefined, 'cannot truncate an empty entry cache');
      this.#bytes -= entryBytes(entry);
    }
    if (index < this.#first) this.#first = index;
  }

  /**
   * Evicts the oldest entries until at most `maxBytes` bytes remain. Never evicts an entry after index
   * `through`.
   */
  evict(through: LogIndex, maxBytes: number): void {
    while (this.#bytes > maxBytes && this.#first <= through && this.#first < this.end) {
      this.#bytes -= entryBytes(this.get(this.#first));
      this.#entries[this.#head] = undefined;
      this.#head += 1;
      this.#first += 1;
    }
    if (this.#head < MIN_SLOTS_TO_SHRINK || this.#head * 2 < this.#entries.length) return;
    this.#entries = this.#entries.slice(this.#head);
    this.#head = 0;
  }
}
