/** Keeps every version of each key, so that the replay checker can read any revision, even a compacted one. */
import type { Bytes, KeyRange, KvRecord } from '../../../kv/contract/operation.ts';
import { bytesText, keysInRange } from '../history/text.ts';

/** A state of the store that can be read. */
export interface Readable {
  find(key: Bytes): KvRecord | null;
  /** Returns the records in the range in the order of their keys. */
  list(range: KeyRange): KvRecord[];
}

interface Version {
  readonly revision: number;
  /** The key's record at this revision; null if this revision deleted the key. */
  readonly record: KvRecord | null;
}

export class Versions {
  /** The versions of each key, oldest first. */
  readonly #ofKey = new Map<string, Version[]>();

  add(text: string, revision: number, record: KvRecord | null): void {
    const versions = this.#ofKey.get(text);
    if (versions === undefined) this.#ofKey.set(text, [{ revision, record }]);
    else versions.push({ revision, record });
  }

  /** Removes the newest version of the key, because its transaction failed. */
  takeBack(text: string): void {
    this.#ofKey.get(text)?.pop();
  }

  at(revision: number): Readable {
    return {
      find: (key) => this.#find(bytesText(key), revision),
      list: ({ start, end }) => {
        const keys = [...this.#ofKey.keys()].toSorted();
        const [from, to] = keysInRange(keys, bytesText(start), end === null ? null : bytesText(end));
        const records = keys.slice(from, to).map((text) => this.#find(text, revision));
        return records.filter((record) => record !== null);
      },
    };
  }

  #find(text: string, revision: number): KvRecord | null {
    const known = this.#ofKey.get(text)?.findLast((version) => version.revision <= revision);
    return known?.record ?? null;
  }
}
