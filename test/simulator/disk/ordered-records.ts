/**
 * A sorted array of records, ordered by key. Inserting is cheap, because a log writes at or near the end.
 * Keys are converted to strings for comparison, because V8 compares strings faster than byte arrays.
 */
import type { EngineRecord } from '../../../src/storage/contract/interfaces.ts';

/** A key as a string with one character for each byte. The strings have the same order as the bytes. */
export type KeyText = string;

interface RecordRow {
  readonly text: KeyText;
  readonly record: EngineRecord;
}

export function keyText(key: Uint8Array): KeyText {
  return Buffer.from(key.buffer, key.byteOffset, key.byteLength).toString('latin1');
}

export class OrderedRecords {
  readonly #rows: RecordRow[];

  constructor(rows: readonly RecordRow[] = []) {
    this.#rows = [...rows];
  }

  get size(): number {
    return this.#rows.length;
  }

  /**
   * Returns a shallow copy. Sharing the records is safe, because a record is never changed, only replaced.
   */
  copy(): OrderedRecords {
    return new OrderedRecords(this.#rows);
  }

  at(position: number): EngineRecord | undefined {
    return this.#rows[position]?.record;
  }

  get(text: KeyText): EngineRecord | undefined {
    const row = this.#rows[this.#lowerBound(text)];
    return row?.text === text ? row.record : undefined;
  }

  set(text: KeyText, record: EngineRecord): void {
    const position = this.#lowerBound(text);
    const replaced = this.#rows[position]?.text === text ? 1 : 0;
    this.#rows.splice(position, replaced, { text, record });
  }

  delete(text: KeyText): void {
    const position = this.#lowerBound(text);
    if (this.#rows[position]?.text === text) this.#rows.splice(position, 1);
  }

  /** Returns at most `limit` records in [gte, lte], from the end if `reverse`. */
  range(gte: Uint8Array, lte: Uint8Array, limit: number, reverse: boolean): readonly EngineRecord[] {
    const from = this.#lowerBound(keyText(gte));
    const top = keyText(lte);
    const position = this.#lowerBound(top);
    const to = this.#rows[position]?.text === top ? position + 1 : position;
    const rows = reverse
      ? this.#rows.slice(Math.max(from, to - limit), to).toReversed()
      : this.#rows.slice(from, Math.min(to, from + limit));
    return rows.map((row) => row.record);
  }

  /** Returns the position of the first key that is not less than `text`. */
  #lowerBound(text: KeyText): number {
    let low = 0;
    let high = this.#rows.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const row = this.#rows[middle];
      if (row !== undefined && row.text < text) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
