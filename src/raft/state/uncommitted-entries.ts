import type { Millis } from '../../base/clock.ts';
import type { LogIndex } from '../contract/types.ts';

interface UncommittedBatch {
  readonly since: Millis;
  last: LogIndex;
  bytes: number;
}

/**
 * Tracks the size and age of the entries that this leader has appended but not committed. Entries that were
 * appended at the same time share one record.
 */
export class UncommittedEntries {
  readonly #batches: UncommittedBatch[] = [];
  #bytes = 0;

  get bytes(): number {
    return this.#bytes;
  }

  /** When the oldest uncommitted entry was appended. */
  get oldestSince(): Millis | null {
    return this.#batches[0]?.since ?? null;
  }

  /**
   * Whether a proposal of `bytes` bytes fits within `maxBytes`. An empty backlog admits any size, so that a
   * single large proposal is never rejected forever.
   */
  canAccept(bytes: number, maxBytes: number): boolean {
    return this.#bytes === 0 || this.#bytes + bytes <= maxBytes;
  }

  /**
   * Records entries appended up to index `last`. `bytes` is their payload size; 0 for a no-op or a
   * membership.
   */
  add(last: LogIndex, bytes: number, now: Millis): void {
    this.#bytes += bytes;
    const newest = this.#batches[this.#batches.length - 1];
    if (newest !== undefined && newest.since === now) {
      newest.last = last;
      newest.bytes += bytes;
      return;
    }
    this.#batches.push({ since: now, last, bytes });
  }

  commit(index: LogIndex): void {
    let count = 0;
    for (const batch of this.#batches) {
      if (batch.last > index) break;
      this.#bytes -= batch.bytes;
      count += 1;
    }
    if (count > 0) this.#batches.splice(0, count);
  }
}
