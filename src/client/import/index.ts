/**
 * `quorate-kv/import`: writes many keys at once. It has its own entry point, because few applications need it,
 * and every web page would have to load a method of the client.
 */
import { checkArgumentCount } from '../../input/extra-arguments.ts';
import { invalidArgumentError } from '../../wire/errors.ts';
import { withCallerStack } from '../arguments/caller-stack.ts';
import { CALL_OPTIONS, checkOptionNames } from '../arguments/checked-options.ts';
import { IDENTITY_CODEC } from '../arguments/codec.ts';
import { VIEW_PROPERTY } from '../arguments/keyspace-view.ts';
import type { Keyspace } from '../keyspace/keyspace.ts';
import { type ImportEntries, type ImportOptions, type ImportResult, KeyImport } from './key-import.ts';

export type {
  ImportEntries,
  ImportEntry,
  ImportOptions,
  ImportProgress,
  ImportResult,
} from './key-import.ts';

/**
 * Writes many keys, and with `prune` deletes the other keys of the namespace. All entries are checked first,
 * and keys that already have their value are not written again. Up to 4,032 changes that fit into one request
 * are one revision. More are written in batches, with the deletes last; after a failure, repeat the call.
 *
 * @param keys - The client, or one of its namespaces. Its codec encodes the values.
 * @param entries - The keys and values.
 * @param options - Whether to prune or only compare, a progress callback, and a fencing token.
 * @throws
 * - `DUPLICATE_KEY` if two entries have the same key.
 * - `FENCED` if the `fence` token is stale, or a fenced prefix requires a token that is missing.
 * @example
 * ```ts
 * await importKeys(db.namespace('config/'), [{ key: 'color', value: 'red' }], { prune: true });
 * ```
 */
export async function importKeys<In, Out>(
  keys: Keyspace<In, Out>,
  entries: ImportEntries<NoInfer<In>>,
  options: ImportOptions = {},
): Promise<ImportResult> {
  checkOptionNames(
    [...CALL_OPTIONS, 'prune', 'allowEmpty', 'ifAbsent', 'dryRun', 'onProgress', 'fence'],
    options,
  );
  checkArgumentCount(arguments, 3);
  const view = keys?.[VIEW_PROPERTY];
  if (view === undefined) throw invalidArgumentError('importKeys requires a client or a namespace');
  const maxRequestBytes = (): number => view.limits.maxRequestBytes ?? Infinity;
  const target = { keys: keys.withCodec(IDENTITY_CODEC), view, maxRequestBytes };
  return await withCallerStack('importKeys', new KeyImport(target, entries, options).run());
}
