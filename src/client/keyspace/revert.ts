/** Writes an earlier version of a key again. */
import { hasCode } from '../../wire/errors.ts';
import { conditionError } from '../../wire/messages/failure-to-error.ts';
import { checkInteger } from '../arguments/checked-options.ts';
import type { Entry } from '../arguments/entry.ts';
import { type Key, keyText } from '../arguments/keys.ts';
import type { CallOptions, FenceOptions, PutOptions, ReadOptions } from '../arguments/options.ts';
import type { HistoryOptions, KeyHistory } from './history.ts';

/** Options of `revert`. */
export interface RevertOptions extends CallOptions, FenceOptions {
  /**
   * The `modRevision` that the key must still have; 0 if it must still be absent. Passing `undefined` is an
   * error.
   *
   * @defaultValue the key must not change during the call
   */
  readonly ifRevision?: number;
}

/** The result of `revert`. */
export interface RevertResult {
  /** `delete` if the key did not exist at the earlier revision. */
  readonly type: 'put' | 'delete';
  /** The revision of the write; the current revision if the key was absent then and is absent now. */
  readonly revision: number;
}

/** The methods of a keyspace without a codec that a revert needs. */
interface RawKeys {
  get(key: Key, options: ReadOptions): Promise<Entry | undefined>;
  history(key: Key, options: HistoryOptions): Promise<KeyHistory>;
  put(key: Key, value: Uint8Array, options: PutOptions): Promise<{ readonly revision: number }>;
  delete(key: Key, options: PutOptions): Promise<{ readonly revision: number }>;
  getWithMetadata(key: Key): Promise<{ readonly entry: Entry | undefined; readonly revision: number }>;
}

export async function revert(
  keys: RawKeys,
  { key, revision }: { readonly key: Key; readonly revision: number },
  options: RevertOptions,
): Promise<RevertResult> {
  const expected = 'ifRevision' in options ? checkInteger('ifRevision', options.ifRevision, 0) : undefined;
  const earlier = await readAt(keys, key, checkInteger('revision', revision, 1));
  const now = await keys.getWithMetadata(key);
  const ifRevision = now.entry?.modRevision ?? 0;
  if (expected !== undefined) checkRevision(key, now.entry, expected);
  const terms = { ...('fence' in options && { fence: options.fence }), ifRevision };
  if (earlier === undefined) {
    return { type: 'delete', revision: (ifRevision === 0 ? now : await keys.delete(key, terms)).revision };
  }
  const lifetime = now.entry && (now.entry.lease === 0n ? { keepTtl: true } : { keepLease: true });
  return { type: 'put', revision: (await keys.put(key, earlier.value, { ...terms, ...lifetime })).revision };
}

/** Throws CONFLICT, as a write with `ifRevision: expected` would. */
export function checkRevision(key: Key, entry: Entry | undefined, expected: number): void {
  if ((entry?.modRevision ?? 0) === expected) return;
  const name = typeof key === 'string' ? key : keyText(key);
  throw conditionError(entry, name, [{ type: 'revision', modRevision: expected }]);
}

async function readAt(keys: RawKeys, key: Key, atRevision: number): Promise<Entry | undefined> {
  try {
    return await keys.get(key, { atRevision });
  } catch (error) {
    if (!hasCode(error, 'COMPACTED')) throw error;
    // The version that the key had at the compaction is still known, and `history` lists it with its old
    // revision.
    const { versions } = await keys.history(key, { maxRevision: atRevision, limit: 1 });
    if (versions[0] === undefined) throw error;
    return versions[0].entry;
  }
}
