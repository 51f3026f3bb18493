/** The actions of put, touch, get, delete, scan and increment. */
import { expandAll } from '../../../client/arguments/delete-ranges.ts';
import type {
  Db,
  DeleteRange,
  Entry,
  LockToken,
  PutOptions,
  ReadLevel,
  ReadOptions,
  RevisionBounds,
  ScanOptions,
  TouchOptions,
} from '../../../client/index.ts';
import { checkRevision } from '../../../client/keyspace/revert.ts';
import { bytesToJson } from '../../../wire/bytes/json-bytes.ts';
import { invalidArgumentError, QuorateError } from '../../../wire/errors.ts';
import type { CommandContext } from '../../arguments/context.ts';
import { bytesToPrintableText, toPrintableText } from '../../terminal/bytes-to-text.ts';
import type { Output, OutputRow } from '../../terminal/output.ts';
import { rejectUnnamedInternalKeys } from './internal-keys.ts';
import { KEY_CHANGE_COLUMNS, keyChangeRow } from './key-changes.ts';

export interface PutFlags {
  readonly ifAbsent?: boolean;
  readonly ifPresent?: boolean;
  readonly ifRevision?: number;
  readonly ifVersion?: number;
  readonly lease?: bigint;
  readonly keepLease?: boolean;
  readonly ttl?: number;
  readonly keepTtl?: boolean;
  readonly fence?: LockToken;
}

export type IncrementFlags = Pick<PutFlags, 'ttl' | 'fence'>;

export interface ReadFlags {
  readonly level?: ReadLevel;
  readonly maxStaleness?: number;
  readonly minRevision?: number;
  /** Reads the state at this earlier revision. */
  readonly revision?: number;
}

export interface ScanFlags extends ReadFlags {
  readonly minModRevision?: number;
  readonly maxModRevision?: number;
  readonly minCreateRevision?: number;
  readonly maxCreateRevision?: number;
  readonly limit?: number;
  readonly reverse?: boolean;
  readonly keysOnly?: boolean;
  readonly count?: boolean;
}

export async function putKey(
  db: Db,
  out: Output,
  key: string,
  value: string | Uint8Array,
  flags: PutFlags,
): Promise<void> {
  const { revision } = await db.put(key, value, putOptions(flags));
  await out.printOne({ json: { revision }, raw: String(revision), cells: [`ok (revision ${revision})`] });
}

export async function touchKey(db: Db, out: Output, key: string, options: TouchOptions): Promise<void> {
  if (!(await db.touch(key, options))) throw keyNotFoundError(key);
  const remainingMs = options.ttlMs;
  await out.printOne({
    json: { remainingMs },
    raw: String(remainingMs),
    cells: [`expires in ${remainingMs} ms`],
  });
}

export async function getKey(db: Db, out: Output, key: string, flags: ReadFlags): Promise<void> {
  const { entry } = await db.getWithMetadata(key, readOptions(flags));
  if (entry === undefined) throw keyNotFoundError(key);
  const row = { ...toEntryRow(entry), raw: entry.value };
  if (entry.remainingMs === undefined) return await out.printOne(row, RECORD_COLUMNS);
  await out.printOne({ ...row, cells: [...row.cells, `${entry.remainingMs} ms`] }, [
    ...RECORD_COLUMNS,
    'REMAINING',
  ]);
}

export async function deleteKeys(
  { db, out, progress }: CommandContext,
  target: string | DeleteRange,
  flags: { readonly ifRevision?: number; readonly fence?: LockToken },
): Promise<void> {
  if (typeof target !== 'string' && target.all !== true) rejectUnnamedInternalKeys(target);
  // A delete is one request, so there is nothing to count.
  using task = progress.start({ label: 'deleting' });
  const { deleted, revision } = await db.delete(target, flags);
  task.finish();
  const sentence = `deleted ${deleted} ${deleted === 1 ? 'key' : 'keys'} (revision ${revision})`;
  await out.printSummary({ json: { deleted, revision }, raw: String(deleted), cells: [sentence] });
}

export async function listKeysToDelete(
  { db, out, printNotice, progress }: CommandContext,
  target: string | DeleteRange,
  ifRevision: number | undefined,
): Promise<void> {
  if (typeof target !== 'string' && target.all !== true) rejectUnnamedInternalKeys(target);
  async function* rows(): AsyncGenerator<OutputRow> {
    const entries =
      typeof target === 'string'
        ? await findKeyToDelete(db, target, ifRevision)
        : db.scan(expandAll(target), { keysOnly: true });
    for await (const { keyBytes } of progress.track(entries, { label: 'listing', unit: 'keys' })) {
      yield keyChangeRow('delete', keyBytes);
    }
  }
  printNotice(`dry run: ${await out.printMany(KEY_CHANGE_COLUMNS, rows())} to delete`);
}

async function findKeyToDelete(
  db: Db,
  key: string,
  ifRevision: number | undefined,
): Promise<readonly Entry[]> {
  const entry = await db.get(key);
  if (ifRevision !== undefined) checkRevision(key, entry, ifRevision);
  return entry === undefined ? [] : [entry];
}

export async function incrementKey(
  db: Db,
  out: Output,
  key: string,
  by: bigint,
  { ttl, fence }: IncrementFlags,
): Promise<void> {
  const options = { ttlMs: ttl, ...(fence !== undefined && { fence }) };
  const { value, revision, remainingMs } = await db.increment(key, by, options);
  // The value is a string in JSON, because many parsers lose precision on 64-bit numbers.
  const json = { value: value.toString(), revision, remainingMs };
  const expiry = remainingMs === undefined ? '' : `, expires in ${remainingMs} ms`;
  await out.printOne({ json, raw: value.toString(), cells: [`${value} (revision ${revision}${expiry})`] });
}

export async function scanKeys(db: Db, out: Output, prefix: string, flags: ScanFlags): Promise<void> {
  const { count: countOnly = false, keysOnly = false } = flags;
  const range = { prefix, includeInternal: true };
  const countKeys = (): Promise<number> =>
    db.count(range, { ...readOptions(flags), ...revisionBoundsOf(flags) });
  if (countOnly) {
    const count = await countKeys();
    return await out.printOne({ json: { count }, raw: String(count), cells: [String(count)] });
  }
  const countTotal = async (): Promise<number> =>
    Math.min(await countKeys(), flags.limit ?? Number.POSITIVE_INFINITY);
  const found = db.scan(range, scanOptions(flags));
  // `progress.track` would add a generator, which costs a tenth of the CPU time.
  const rows = async function* (): AsyncGenerator<OutputRow> {
    using task = out.progress.start({ label: 'listing', unit: 'keys', countTotal });
    for await (const entry of found) {
      yield keysOnly ? toKeyRow(entry) : toEntryRow(entry);
      task.advance();
    }
    task.finish();
  };
  await out.printMany(keysOnly ? KEY_COLUMNS : RECORD_COLUMNS, rows());
}

const KEY_COLUMNS = ['KEY', 'REVISION', 'VERSION'];
const RECORD_COLUMNS = ['KEY', 'VALUE', 'REVISION', 'VERSION'];

function toEntryRow(entry: Entry): OutputRow {
  const key = entry.keyBytes;
  return {
    json: toEntryJson(entry),
    raw: Buffer.concat([key, Buffer.from('\t'), entry.value]),
    cells: [bytesToPrintableText(key), bytesToPrintableText(entry.value), ...revisionCells(entry)],
  };
}

export function toEntryJson(entry: Entry): Record<string, unknown> {
  return { key: bytesToJson(entry.keyBytes), value: bytesToJson(entry.value), ...entryMetadata(entry) };
}

function toKeyRow(entry: Entry): OutputRow {
  return {
    json: { key: bytesToJson(entry.keyBytes), ...entryMetadata(entry) },
    raw: entry.keyBytes,
    cells: [bytesToPrintableText(entry.keyBytes), ...revisionCells(entry)],
  };
}

/**
 * Picks the options of a put from the flags. The flags cannot be passed on as they are, because they include
 * unrelated ones, and the SDK rejects unknown options.
 */
function putOptions({
  ifAbsent,
  ifPresent,
  ifRevision,
  ifVersion,
  lease,
  keepLease,
  ttl,
  keepTtl,
  fence,
}: PutFlags): PutOptions {
  const exact = {
    ...(ifRevision !== undefined && { ifRevision }),
    ...(ifVersion !== undefined && { ifVersion }),
    ...(lease !== undefined && { lease }),
    ...(fence !== undefined && { fence }),
  };
  return { ifAbsent, ifPresent, keepLease, ttlMs: ttl, keepTtl, ...exact };
}

/** Converts the read flags to SDK options. `--max-staleness` implies `--level bounded`. */
function readOptions({ level, maxStaleness, minRevision, revision }: ReadFlags): ReadOptions {
  const meant = level ?? (maxStaleness === undefined ? undefined : 'bounded');
  if ((meant === 'bounded') !== (maxStaleness !== undefined)) {
    const message = '--max-staleness is required for --level bounded and invalid for other levels';
    throw invalidArgumentError(message);
  }
  return { level: meant, maxStalenessMs: maxStaleness, minRevision, atRevision: revision };
}

function scanOptions({ limit, reverse, keysOnly, ...flags }: ScanFlags): ScanOptions {
  return { ...readOptions(flags), ...revisionBoundsOf(flags), limit, reverse, keysOnly };
}

function revisionBoundsOf(flags: ScanFlags): RevisionBounds {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = flags;
  return { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision };
}

function revisionCells({ modRevision, version }: Entry): readonly string[] {
  return [String(modRevision), String(version)];
}

function entryMetadata({
  createRevision,
  modRevision,
  version,
  lease,
  remainingMs,
}: Entry): Record<string, unknown> {
  return { createRevision, modRevision, version, lease: lease.toString(), remainingMs };
}

export function keyNotFoundError(key: string): QuorateError {
  return new QuorateError('NOT_FOUND', `key "${toPrintableText(key)}" not found`);
}
