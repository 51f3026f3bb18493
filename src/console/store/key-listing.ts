/** Lists and searches keys in bounded steps, so that neither depends on the size of the store. */
import { rangeBoundBytes } from '../../client/arguments/keys.ts';
import type { Db, ReadOptions } from '../../client/exports.ts';
import { prefixRange } from '../../wire/keys/ranges.ts';

/** A key, or a directory: the common prefix of some keys, up to a slash. */
export interface TreeItem {
  readonly type: 'key' | 'directory';
  readonly path: string;
}

export interface KeyListing {
  readonly items: readonly TreeItem[];
  /** The key at which the next page begins; null on the last page. */
  readonly next: string | null;
}

export interface ListingStart {
  readonly prefix: string;
  /** The `next` of the previous page; empty for the first page. */
  readonly from: string;
}

type Store = Pick<Db, 'scan'>;

const PAGE_ITEMS = 100;
/**
 * The keys that are read after a jump over a directory, because the next directory is probably large, too.
 */
const KEYS_AFTER_JUMP = 8;
/** The keys that one search looks at. */
export const MAX_SEARCHED_KEYS = 200_000;

/**
 * Returns one page of the keys and directories directly below a prefix. It jumps over the contents of
 * directories.
 */
export async function listDirectory(
  store: Store,
  { prefix, from }: ListingStart,
  options: ReadOptions,
): Promise<KeyListing> {
  const items: TreeItem[] = [];
  const end = endOf(prefix);
  let start = rangeBoundBytes(from.startsWith(prefix) ? from : prefix);
  for (let limit = PAGE_ITEMS + 1; ;) {
    let count = 0;
    for await (const { key } of store.scan(
      { start, end, includeInternal: true },
      { ...options, limit, keysOnly: true },
    )) {
      count += 1;
      const slash = key.indexOf('/', prefix.length);
      const path = slash === -1 ? key : key.slice(0, slash + 1);
      if (items.at(-1)?.path === path) continue;
      if (items.length === PAGE_ITEMS) return { items, next: path };
      items.push({ type: slash === -1 ? 'key' : 'directory', path });
    }
    const last = items.at(-1);
    if (count < limit || last === undefined) return { items, next: null };
    start = last.type === 'directory' ? endOf(last.path) : Uint8Array.of(...rangeBoundBytes(last.path), 0);
    limit = last.type === 'directory' ? KEYS_AFTER_JUMP : PAGE_ITEMS + 1;
  }
}

/** Returns one page of the keys that contain `text`, in upper or lower case. */
export async function searchKeys(
  store: Store,
  { prefix, from }: ListingStart,
  text: string,
  options: ReadOptions,
): Promise<KeyListing> {
  const items: TreeItem[] = [];
  const wanted = text.toLowerCase();
  const range = { start: from.startsWith(prefix) ? from : prefix, end: endOf(prefix), includeInternal: true };
  let count = 0;
  for await (const { key } of store.scan(range, {
    ...options,
    limit: MAX_SEARCHED_KEYS + 1,
    keysOnly: true,
  })) {
    if (count === MAX_SEARCHED_KEYS) return { items, next: key };
    count += 1;
    if (!key.toLowerCase().includes(wanted)) continue;
    if (items.length === PAGE_ITEMS) return { items, next: key };
    items.push({ type: 'key', path: key });
  }
  return { items, next: null };
}

/** Returns the deleted keys that `text` names, in full or after the prefix, while they have a history. */
export async function findDeletedKeys(
  db: Pick<Db, 'history'>,
  prefix: string,
  text: string,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const names = [...new Set([prefix + text, text])].filter((key) => key.startsWith(prefix));
  // The search goes on without a history, for example if the text is too long for a key.
  const histories = await Promise.allSettled(names.map((key) => db.history(key, { limit: 1, signal })));
  return names.filter((_, at) => {
    const history = histories[at];
    const [latest] = history?.status === 'fulfilled' ? history.value.versions : [];
    return latest !== undefined && latest.entry === undefined;
  });
}

function endOf(prefix: string): Uint8Array {
  return prefixRange(rangeBoundBytes(prefix)).end ?? new Uint8Array();
}

/** Returns the first items of a list that may be very long, and whether there are more. */
export async function takeFirstItems<T>(
  all: AsyncIterable<T>,
  limit: number,
): Promise<{ readonly items: readonly T[]; readonly more: boolean }> {
  const items: T[] = [];
  for await (const item of all) {
    if (items.length === limit) return { items, more: true };
    items.push(item);
  }
  return { items, more: false };
}
