/** A read-only view of a LevelDB database, parsed directly from its files. Writes are kept in memory only. */

import { partitionPoint } from '../../base/binary-search.ts';
import type { EngineBatch, EngineRecord, KeyValueEngine } from '../contract/interfaces.ts';
import { takeUpToBytes } from '../contract/take-up-to-bytes.ts';
import { type DatabaseContents, toLatin1 } from '../level-files/read-database.ts';

/**
 * Number of records that `page` reads at a time. If they exceed the caller's byte limit, `page` discards the
 * surplus and the next call reads it again. That waste is acceptable, because only offline tools use this
 * class.
 */
const PAGE_RECORDS = 128;

export class OfflineEngine implements KeyValueEngine {
  readonly #read: DatabaseContents['read'];
  /** The keys that exist, as latin1 strings, which sort like their bytes. */
  readonly #present: Set<string>;
  readonly #written = new Map<string, Uint8Array>();
  /** Cache of all keys in sorted order; null when a write has invalidated it. */
  #keys: readonly string[] | null = null;

  constructor({ keys, read }: Pick<DatabaseContents, 'keys' | 'read'>) {
    this.#present = new Set(keys);
    this.#read = read;
  }

  write({ deletes, puts }: EngineBatch, done: (error: Error | null) => void): void {
    for (const key of deletes) {
      this.#present.delete(toLatin1(key));
      this.#written.delete(toLatin1(key));
    }
    for (const { key, value } of puts) {
      this.#present.add(toLatin1(key));
      this.#written.set(toLatin1(key), value);
    }
    this.#keys = null;
    queueMicrotask(() => done(null));
  }

  async range(
    gte: Uint8Array,
    lte: Uint8Array,
    limit: number,
    reverse: boolean,
  ): Promise<readonly EngineRecord[]> {
    const found = this.#keysBetween(gte, lte);
    const keys = reverse ? found.toReversed() : found;
    const records: EngineRecord[] = [];
    for (const text of keys.slice(0, limit)) {
      records.push({ key: fromLatin1(text), value: this.#written.get(text) ?? (await this.#read(text)) });
    }
    // Yield to the event loop, so that a signal can interrupt a long scan. Cached records need no I/O, so
    // reading them would never yield.
    return await new Promise((resolve) => {
      setImmediate(() => resolve(records));
    });
  }

  async page(gte: Uint8Array, lte: Uint8Array, maxBytes: number): Promise<readonly EngineRecord[]> {
    return takeUpToBytes(await this.range(gte, lte, PAGE_RECORDS, false), maxBytes);
  }

  keys(gte: Uint8Array, lte: Uint8Array, limit: number): Promise<readonly Uint8Array[]> {
    return Promise.resolve(this.#keysBetween(gte, lte).slice(0, limit).map(fromLatin1));
  }

  reclaim(): void {}

  async close(): Promise<void> {}

  #keysBetween(gte: Uint8Array, lte: Uint8Array): readonly string[] {
    this.#keys ??= [...this.#present].toSorted();
    const first = toLatin1(gte);
    const last = toLatin1(lte);
    const from = partitionPoint(this.#keys, (key) => key < first);
    const to = partitionPoint(this.#keys, (key) => key <= last);
    return this.#keys.slice(from, to);
  }
}

function fromLatin1(text: string): Uint8Array {
  return Buffer.from(text, 'latin1');
}
