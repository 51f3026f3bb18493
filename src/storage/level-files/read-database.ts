/**
 * Reads a LevelDB database directly from its files. LevelDB itself is unsuitable for inspection: it writes whenever it
 * opens a database, stops at the first missing file, and does not say where it found damage. This reader keeps only the
 * keys in memory. To get a value, it reads the value's whole file (a few megabytes) again.
 */
import { DamagedBytes } from './byte-cursor.ts';
import { readLogFile } from './log-file.ts';
import { type LiveFiles, readManifest } from './manifest-file.ts';
import { FILTERS_DAMAGED, findDamage, readTable, type TablePart, type Version } from './table-file.ts';
import { readWriteBatch } from './write-batch.ts';

const TABLE_NAME = /^\d+\.(?:ldb|sst)$/u;
const LOG_NAME = /^\d+\.log$/u;
const MISSING = 'it is missing';

/** Damage in a database file, and where it is. */
export interface FileFlaw {
  readonly file: string;
  /** The offset of the first damaged byte; 0 for a missing file. */
  readonly offset: number;
  readonly what: string;
}

export interface ReadDatabase {
  /** All keys in the database, as latin1 strings, in no particular order. */
  readonly keys: readonly string[];
  /** Reads the value of a key from its file. Rejects if the value can no longer be read. */
  read(key: string): Promise<Uint8Array>;
  readonly flaws: readonly FileFlaw[];
  /**
   * The most serious damage in a table, the MANIFEST or the file CURRENT; null if they are all intact. Even if there is
   * damage, `keys` lists the keys that are still readable.
   */
  readonly unusable: FileFlaw | null;
}

export interface DatabaseFiles {
  readonly names: readonly string[];
  /** Returns the content of a file; null if there is no such file. */
  read(name: string): Promise<Uint8Array | null>;
}

export async function readDatabase(files: DatabaseFiles): Promise<ReadDatabase> {
  const manifest = await findLive(files);
  const isLive = manifest.live === null ? (): boolean => true : liveIn(manifest.live);
  const found = new Found(files, manifest.unusable);
  for (const table of missingTables(files, manifest.live)) found.missing(table);
  for (const file of files.names.toSorted()) {
    const [, digits = '', kind = ''] = /^(\d+)\.(log|ldb|sst)$/u.exec(file) ?? [];
    const content = kind !== '' && isLive(Number(digits), kind) ? await files.read(file) : null;
    if (content === null) continue;
    found.take(file, content);
  }
  return found.result();
}

/**
 * Checks the database's files before LevelDB opens them. Returns the most serious damage, or null if there is none.
 *
 * Verifies the checksums of all tables, because LevelDB skips that check and may abort the process when it reads a
 * damaged record. Ignores damage in write-ahead logs: LevelDB skips damaged records there, and recovery.ts then detects
 * the missing data.
 */
export async function findFlaw(files: DatabaseFiles): Promise<FileFlaw | null> {
  const { live, unusable } = await findLive(files);
  if (live === null) return unusable;
  const [missing] = missingTables(files, live);
  if (missing !== undefined) return { file: missing, offset: 0, what: MISSING };
  await assertLogsCanBeRead(files, live);
  const isLive = (name: string): boolean => live.tables.has(Number.parseInt(name, 10));
  const tables = files.names.filter((name) => TABLE_NAME.test(name) && isLive(name));
  return await findDamagedTable(files, tables);
}

/**
 * Verifies the tables, and returns the first damage that affects data. If only Bloom filters are damaged, returns the
 * first such damage. Returns null if all tables are intact. Reads the next table while it verifies the current one.
 */
async function findDamagedTable(files: DatabaseFiles, tables: readonly string[]): Promise<FileFlaw | null> {
  let next = readAhead(files, tables[0]);
  let harmless: FileFlaw | null = null;
  for (const [at, file] of tables.entries()) {
    const current = next;
    next = readAhead(files, tables[at + 1]);
    const content = await current;
    const damage = content === null ? { offset: 0, what: MISSING } : findDamage(content);
    const flaw = damage === null ? null : { file, offset: damage.offset, what: damage.what };
    if (flaw !== null && !isHarmless(flaw)) return flaw;
    harmless ??= flaw;
  }
  return harmless;
}

/** Starts reading a table early. The empty `catch` prevents an unhandled rejection if the result is never awaited. */
function readAhead(files: DatabaseFiles, table: string | undefined): Promise<Uint8Array | null> {
  const content = table === undefined ? Promise.resolve(null) : files.read(table);
  content.catch(() => {});
  return content;
}

/**
 * Rejects if one of LevelDB's current write-ahead logs cannot be read, for example because permissions or file
 * descriptors are lacking. On opening, LevelDB would skip the unreadable file and then delete it, losing its records.
 */
async function assertLogsCanBeRead(files: DatabaseFiles, live: LiveFiles): Promise<void> {
  const isLive = liveIn(live);
  for (const file of files.names) {
    if (LOG_NAME.test(file) && isLive(Number.parseInt(file, 10), 'log')) await files.read(file);
  }
}

/** Whether the damage affects only a table's Bloom filters, so that LevelDB can safely read the table. */
export function isHarmless({ what }: FileFlaw): boolean {
  return what === FILTERS_DAMAGED;
}

function missingTables({ names }: DatabaseFiles, live: LiveFiles | null): readonly string[] {
  const present = new Set(
    names.filter((name) => TABLE_NAME.test(name)).map((name) => Number.parseInt(name, 10)),
  );
  const missing = [...(live?.tables ?? [])].filter((table) => !present.has(table));
  return missing.map((table) => `${String(table).padStart(6, '0')}.ldb`);
}

function liveIn({ tables, firstLog, previousLog }: LiveFiles): (number: number, kind: string) => boolean {
  return (number, kind) => {
    return kind === 'log' ? number >= firstLog || number === previousLog : tables.has(number);
  };
}

interface FoundLive {
  readonly live: LiveFiles | null;
  readonly unusable: FileFlaw | null;
}

/** Returns the files that LevelDB is using. They are listed in the MANIFEST, whose name is in the file CURRENT. */
async function findLive(files: DatabaseFiles): Promise<FoundLive> {
  const current = await files.read('CURRENT');
  if (current === null) return lost('CURRENT', 0, MISSING);
  const name = /^(MANIFEST-\d+)\n$/u.exec(Buffer.from(current).toString('latin1'))?.[1];
  if (name === undefined) return lost('CURRENT', 0, 'it does not name a manifest file');
  const content = await files.read(name);
  if (content === null) return lost(name, 0, MISSING);
  const manifest = readManifest(content);
  if (manifest.kind === 'damaged') return lost(name, manifest.offset, manifest.what);
  return { live: manifest.live, unusable: null };
}

function lost(file: string, offset: number, what: string): FoundLive {
  return { live: null, unusable: { file, offset, what } };
}

/** The file with the newest version of a key. */
interface Newest {
  readonly file: string;
  readonly sequence: number;
  readonly isDeleted: boolean;
}

class Found {
  readonly #files: DatabaseFiles;
  readonly #newest = new Map<string, Newest>();
  /** Cache of the values of the file that was read last, because consecutive keys are usually in the same file. */
  #lastRead: { readonly file: string; readonly values: ReadonlyMap<string, Uint8Array> } | null = null;
  readonly #flaws: FileFlaw[];
  #unusable: FileFlaw | null;

  constructor(files: DatabaseFiles, unusable: FileFlaw | null) {
    this.#files = files;
    this.#unusable = unusable;
    this.#flaws = unusable === null ? [] : [unusable];
  }

  /**
   * Indexes the keys of one file and records any damage. A damaged table makes the database unusable; a damaged
   * write-ahead log does not.
   */
  take(file: string, content: Uint8Array): void {
    for (const part of partsOf(file, content)) {
      if (part.kind === 'versions') part.versions.forEach((version) => this.#take(file, version));
      else if (LOG_NAME.test(file)) this.#flaws.push({ file, offset: part.offset, what: part.what });
      else this.#unusableAt({ file, offset: part.offset, what: part.what });
    }
  }

  missing(file: string): void {
    this.#unusableAt({ file, offset: 0, what: MISSING });
  }

  #unusableAt(flaw: FileFlaw): void {
    this.#flaws.push(flaw);
    const isWorse = this.#unusable === null || (isHarmless(this.#unusable) && !isHarmless(flaw));
    if (isWorse) this.#unusable = flaw;
  }

  #take(file: string, { key, sequence, value }: Version): void {
    const text = textOf(key);
    const known = this.#newest.get(text);
    if (known !== undefined && known.sequence >= sequence) return;
    this.#newest.set(text, { file, sequence, isDeleted: value === null });
  }

  result(): ReadDatabase {
    for (const [key, { isDeleted }] of this.#newest) if (isDeleted) this.#newest.delete(key);
    return {
      keys: [...this.#newest.keys()],
      read: (key) => this.#read(key),
      flaws: this.#flaws,
      unusable: this.#unusable,
    };
  }

  async #read(key: string): Promise<Uint8Array> {
    const file = this.#newest.get(key)?.file ?? '';
    const last =
      this.#lastRead?.file === file ? this.#lastRead : { file, values: await this.#valuesIn(file) };
    this.#lastRead = last;
    const value = last.values.get(key);
    if (value === undefined) throw new Error(`${file} has changed while it was read`);
    return value;
  }

  /** Returns those values in the file that are the newest version of their key. */
  async #valuesIn(file: string): Promise<ReadonlyMap<string, Uint8Array>> {
    const values = new Map<string, Uint8Array>();
    for (const part of partsOf(file, (await this.#files.read(file)) ?? new Uint8Array(0))) {
      if (part.kind === 'damaged') continue;
      for (const { key, sequence, value } of part.versions) {
        const text = textOf(key);
        if (value !== null && this.#newest.get(text)?.sequence === sequence) values.set(text, value);
      }
    }
    return values;
  }
}

/**
 * Yields the key versions and the damage in a table or write-ahead log. An incomplete last record in a log is ignored,
 * because that is normal after a crash.
 */
function* partsOf(file: string, content: Uint8Array): Generator<TablePart> {
  if (!LOG_NAME.test(file)) return yield* readTable(content);
  for (const part of readLogFile(content)) {
    if (part.kind === 'damaged') yield part;
    if (part.kind === 'record') yield changesIn(part.data, part.offset);
  }
}

function changesIn(record: Uint8Array, offset: number): TablePart {
  try {
    return { kind: 'versions', versions: readWriteBatch(record) };
  } catch (error) {
    if (!(error instanceof DamagedBytes)) throw error;
    return { kind: 'damaged', offset, what: 'a record is invalid' };
  }
}

function textOf(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.length).toString('latin1');
}
