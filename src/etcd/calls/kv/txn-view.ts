/**
 * Reads the records that a step of a transaction saw, after the transaction has been applied. A transaction
 * changes a key at most once. So the step saw the keys that earlier steps wrote as they are at the
 * transaction's revision, and all other keys as they were one revision before.
 */
import type { Bytes, KeyRange, KvRecord } from '../../../kv/contract/operation-and-query-types.ts';
import { rangesOverlap } from './key-ranges.ts';
import type { RangeScanOptions, RecordSource } from './revision-reader.ts';

/** The keys from `start` up to, but without, `end`. An empty `end` lies after all keys. */
interface Interval {
  readonly start: Bytes;
  readonly end: Bytes;
}

interface TxnViewParts {
  readonly before: RecordSource;
  readonly after: RecordSource;
  /**
   * Returns the keys and ranges that the earlier steps wrote. A list for each of many steps would take much
   * memory.
   */
  readonly written: () => readonly KeyRange[];
}

export class TxnView implements RecordSource {
  readonly #before: RecordSource;
  readonly #after: RecordSource;
  readonly #written: () => readonly KeyRange[];

  constructor({ before, after, written }: TxnViewParts) {
    this.#before = before;
    this.#after = after;
    this.#written = written;
  }

  async get(keys: readonly Bytes[]): Promise<readonly KvRecord[]> {
    const records: KvRecord[] = [];
    for (const key of keys) {
      const isWritten = this.#written().some((range) => rangesOverlap(range, { start: key, end: null }));
      records.push(...(await (isWritten ? this.#after : this.#before).get([key])));
    }
    return records;
  }

  async count(range: KeyRange): Promise<number> {
    let count = 0;
    for (const [part, source] of this.#divide(range)) count += await source.count(part);
    return count;
  }

  async *pages(range: KeyRange, options: RangeScanOptions): AsyncGenerator<readonly KvRecord[]> {
    const parts = [...this.#divide(range)];
    let { maxRecords } = options;
    for (const [part, source] of options.reverse ? parts.toReversed() : parts) {
      for await (const page of source.pages(part, { ...options, maxRecords })) {
        maxRecords -= page.length;
        yield page;
      }
    }
  }

  /** Divides a range into consecutive parts, each with the source of its records. */
  *#divide(range: KeyRange): Generator<readonly [Interval, RecordSource]> {
    const { start: first, end } = toInterval(range);
    let start = first;
    const inOrder = this.#written().toSorted((one, other) => Buffer.compare(one.start, other.start));
    for (const written of inOrder.map(toInterval)) {
      if (!rangesOverlap(written, { start, end })) continue;
      if (Buffer.compare(start, written.start) < 0) {
        yield [{ start, end: written.start }, this.#before];
        start = written.start;
      }
      const reachesEnd =
        written.end.length === 0 || (end.length > 0 && Buffer.compare(written.end, end) >= 0);
      yield [{ start, end: reachesEnd ? end : written.end }, this.#after];
      if (reachesEnd) return;
      start = written.end;
    }
    yield [{ start, end }, this.#before];
  }
}

function toInterval({ start, end }: KeyRange): Interval {
  return { start, end: end ?? Buffer.concat([start, Buffer.of(0)]) };
}
