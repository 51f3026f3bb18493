/**
 * The range reads of one run of a `transact` function, and the comparisons that validate them at the commit.
 * As with FoundationDB's read conflict ranges, a scan depends only on the part of its range that it has
 * passed.
 *
 * Two comparisons show that a scanned range is unchanged since the snapshot revision:
 *
 *   change to the range     detected by
 *   insert or update        a key has a newer `modRevision`
 *   delete or expiry        the number of keys is lower. If an insert has restored the number, the first row applies
 *
 * A count depends only on the number of keys, which the cluster compares without visiting them.
 */
import type { Bytes, Compare, KeyRange, KvRecord, ScanQuery } from '../../wire/messages/client-protocol.ts';
import { isInRange } from '../arguments/internal-keys.ts';
import { compareKeys, keyText } from '../arguments/keys.ts';
import { rangeAfter, rangeThrough } from '../arguments/ranges.ts';
import type { RecordPage } from '../requests/read-queries-and-pages.ts';
import { countQuery } from '../requests/scan.ts';

/** Reads one page at the snapshot revision of the transaction. */
type ReadPage = (query: ScanQuery) => Promise<RecordPage>;

/** The part of a range that one read depends on, and the number of keys that the cluster stored there. */
interface ConflictRange {
  range: KeyRange;
  storedCount: number;
}

interface ScanTerms {
  readonly reverse: boolean;
  /** Returns how many more entries the caller wants; Infinity for all. */
  readonly remaining: () => number;
}

const NO_LIMIT = 0;

export class RangeReads {
  readonly #readPage: ReadPage;
  readonly #scanned = new Set<ConflictRange>();
  /** The counted ranges and single keys, by `nameOf`. */
  readonly #counted = new Map<string, ConflictRange>();
  /** The ranges that the function has asked for. Only the turns of transactions use them. */
  readonly requested: KeyRange[] = [];

  constructor(readPage: ReadPage) {
    this.#readPage = readPage;
  }

  /** Returns the number of stored keys in a range, and makes the transaction depend on that number. */
  async count(range: KeyRange): Promise<number> {
    const known = this.#counted.get(nameOf(range));
    if (known !== undefined) return known.storedCount;
    this.requested.push(range);
    let storedCount = 0;
    let rest: KeyRange | null = range;
    while (rest !== null) {
      const page = await this.#readPage(countQuery(rest));
      storedCount += page.count;
      rest = page.resume && rangeAfter(rest, page.resume, false);
    }
    this.#counted.set(nameOf(range), { range, storedCount });
    return storedCount;
  }

  /**
   * Yields the stored records of a range in order, merged with `buffered`, the transaction's own writes in
   * that range. A buffered write replaces the record with its key. The conflict range grows with each item,
   * so the caller may stop early.
   */
  async *scan<Write extends { readonly key: Bytes }>(
    range: KeyRange,
    buffered: readonly Write[],
    { reverse, remaining }: ScanTerms,
  ): AsyncGenerator<KvRecord | Write, void, undefined> {
    this.requested.push(range);
    const order = (a: Bytes, b: Bytes): number => (reverse ? compareKeys(b, a) : compareKeys(a, b));
    // The next write is the last element.
    const writes = buffered.toSorted((a, b) => order(b.key, a.key));
    const passed: ConflictRange = { range, storedCount: 0 };
    const pass = <Item extends { readonly key: Bytes }>(item: Item): Item => {
      passed.range = rangeThrough(range, item.key, reverse);
      this.#scanned.add(passed);
      return item;
    };
    let rest: KeyRange | null = range;
    while (rest !== null) {
      // Any buffered write may be a delete, which hides a record.
      const wanted = remaining() + writes.length;
      const limit = wanted <= Number.MAX_SAFE_INTEGER ? wanted : NO_LIMIT;
      const page = await this.#readPage({
        type: 'scan',
        range: rest,
        limit,
        reverse,
        keysOnly: false,
        countOnly: false,
      });
      for (const record of page.records) {
        let write = writes.at(-1);
        while (write !== undefined && order(write.key, record.key) < 0) {
          writes.pop();
          yield pass(write);
          write = writes.at(-1);
        }
        passed.storedCount += 1;
        const isReplaced = write !== undefined && order(write.key, record.key) === 0;
        yield pass((isReplaced ? writes.pop() : undefined) ?? record);
      }
      rest = page.resume && rangeAfter(rest, page.resume, reverse);
    }
    for (const write of writes.toReversed()) yield pass(write);
    passed.range = range;
    this.#scanned.add(passed);
  }

  /** Whether the comparisons of the scanned ranges also detect a change to this key. */
  covers(key: Bytes): boolean {
    for (const { range } of this.#scanned) if (isInRange(key, range)) return true;
    return false;
  }

  /**
   * Returns at most two comparisons per distinct range. They hold if every count is the same as at `revision`,
   * and no scanned range has changed since. The caller compares the keys of `readKeys` itself.
   */
  toComparisons(revision: number, readKeys: ReadonlyMap<string, unknown>): readonly Compare[] {
    const scanned = new Map(Array.from(this.#scanned, (read) => [nameOf(read.range), read]));
    const counted = [...this.#counted].filter(
      ([, { range }]) =>
        range.end !== null || !(readKeys.has(keyText(range.start)) || this.covers(range.start)),
    );
    return [...new Map([...counted, ...scanned])].flatMap(
      ([name, { range: target, storedCount }]): Compare[] => {
        // The count comes first, because the cluster evaluates it without visiting each key.
        const count = { target, operator: '=', operand: { type: 'count', number: storedCount } } as const;
        if (storedCount === 0 || !scanned.has(name)) return [count];
        return [count, { target, operator: '<', operand: { type: 'modRevision', number: revision + 1 } }];
      },
    );
  }
}

/** Returns a text that identifies a range. The length keeps two bounds apart whatever bytes they contain. */
function nameOf({ start, end }: KeyRange): string {
  return `${start.length}:${keyText(start)}:${end === null ? '' : `:${keyText(end)}`}`;
}
