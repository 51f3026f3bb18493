/**
 * Reads a LevelDB database directly from its files. LevelDB itself is unsuitable for inspection: it writes
 * whenever it opens a database, stops at the first missing file, and does not say where it found corruption.
 * This reader keeps only the keys in memory. To get a value, it reads the value's whole file (a few
 * megabytes) again.
 */
import { corruptError } from '../contract/errors.ts';
import { FILE_READ_AHEAD_COUNT, readAhead } from '../contract/read-ahead.ts';
import { ByteCursor, MalformedBytesError } from './byte-cursor.ts';
import { readWalFile } from './log-file.ts';
import { type LiveFiles, readManifest } from './manifest-file.ts';
import {
  FILTERS_CORRUPT,
  findTableCorruption,
  type KeyVersion,
  readTable,
  type TablePart,
} from './table-file.ts';

const TABLE_NAME = /^\d+\.(?:ldb|sst)$/u;
const LOG_NAME = /^\d+\.log$/u;
const MISSING = 'it is missing';

/** Corruption in a database file, and where it is. */
export interface FileCorruption {
  readonly file: string;
  /** The offset of the first corrupt byte; 0 for a missing file. */
  readonly offset: number;
  readonly what: string;
}

export interface DatabaseContents {
  /** All keys in the database, as latin1 strings, in no particular order. */
  readonly keys: readonly string[];
  /** Reads the value of a key from its file. Rejects if the value can no longer be read. */
  read(key: string): Promise<Uint8Array>;
  readonly corruptions: readonly FileCorruption[];
  /**
   * The most serious corruption in a table, the MANIFEST or the file CURRENT; null if they are all intact.
   * Even if there is corruption, `keys` lists the keys that are still readable.
   */
  readonly unusable: FileCorruption | null;
}

export interface DatabaseFiles {
  readonly names: readonly string[];
  /** Returns the content of a file; null if there is no such file. */
  read(name: string): Promise<Uint8Array | null>;
}

export async function readDatabase(files: DatabaseFiles): Promise<DatabaseContents> {
  const { live, unusable } = await findLiveFiles(files);
  const corruptions = live === null ? [unusable] : missingFiles(files, live);
  // If the MANIFEST cannot be trusted, any file may hold live data. Sequence numbers identify the newest
  // versions.
  const isLive = live === null || corruptions.length > 0 ? (): boolean => true : createLiveFileFilter(live);
  const found = new KeyIndexBuilder(files, corruptions);
  for (const file of files.names.toSorted()) {
    const [, digits = '', kind = ''] = /^(\d+)\.(log|ldb|sst)$/u.exec(file) ?? [];
    const content = kind !== '' && isLive(Number(digits), kind) ? await files.read(file) : null;
    if (content === null) continue;
    found.addFile(file, content);
  }
  return found.result();
}

/**
 * Checks the database's files before LevelDB opens them. Returns the most serious corruption, or null if
 * there is none.
 *
 * Verifies the checksums of all tables, because LevelDB skips that check and may abort the process when it
 * reads a corrupt record. Ignores corruption in write-ahead logs: LevelDB skips corrupt records there, and
 * recovery-checks.ts then detects the missing data.
 */
export async function findDatabaseCorruption(files: DatabaseFiles): Promise<FileCorruption | null> {
  const { live, unusable } = await findLiveFiles(files);
  if (live === null) return unusable;
  return missingFiles(files, live)[0] ?? (await findCorruptTable(files, liveTables(files, live)));
}

/**
 * Returns the files that the MANIFEST lists but that do not exist. A truncated MANIFEST still parses, but
 * names files that later ones have replaced. LevelDB would delete the tables that the lost part of the
 * MANIFEST listed.
 */
function missingFiles(files: DatabaseFiles, live: LiveFiles): readonly FileCorruption[] {
  const missing = missingTables(files, live).map((file) => ({ file, offset: 0, what: MISSING }));
  const logs = liveLogs(files, live);
  if (logs.length > 0 && !logs.includes(firstLogName(live))) {
    missing.push({
      file: firstLogName(live),
      offset: 0,
      what: 'it is missing, or the MANIFEST is truncated',
    });
  }
  return missing;
}

/**
 * Like `findDatabaseCorruption`, with bounded work, for a database that is open. It verifies only the newest
 * table. It also verifies the write-ahead log, which an open database never reads.
 */
export async function findCorruptionWhileOpen(files: DatabaseFiles): Promise<FileCorruption | null> {
  const { live, unusable } = await findLiveFiles(files);
  if (live === null) return unusable;
  const [missing] = missingTables(files, live);
  if (missing !== undefined) return { file: missing, offset: 0, what: MISSING };
  const file = firstLogName(live);
  const content = await files.read(file);
  if (content === null) return { file, offset: 0, what: MISSING };
  for (const part of readWalFile(content)) {
    if (part.kind === 'corrupt' || (part.kind === 'torn' && part.offset === 0)) {
      return { file, offset: part.offset, what: part.kind === 'torn' ? 'it is truncated' : part.what };
    }
  }
  const newest = Math.max(...live.tables);
  const isNewest = (name: string): boolean => TABLE_NAME.test(name) && Number.parseInt(name, 10) === newest;
  return await findCorruptTable(files, files.names.filter(isNewest));
}

/**
 * Verifies the tables, and returns the first corruption that affects data. If only Bloom filters are corrupt,
 * returns the first such corruption. Returns null if all tables are intact. Reads the next tables while it
 * verifies the current one.
 */
async function findCorruptTable(
  files: DatabaseFiles,
  tables: readonly string[],
): Promise<FileCorruption | null> {
  const contents = readAhead(FILE_READ_AHEAD_COUNT, async (at) => {
    const file = tables[at];
    return file === undefined ? null : { file, content: await files.read(file) };
  });
  let harmless: FileCorruption | null = null;
  for await (const { file, content } of contents) {
    const corruption = content === null ? { offset: 0, what: MISSING } : findTableCorruption(content);
    const fileCorruption =
      corruption === null ? null : { file, offset: corruption.offset, what: corruption.what };
    if (fileCorruption !== null && !isBloomFilterCorruption(fileCorruption)) return fileCorruption;
    harmless ??= fileCorruption;
  }
  return harmless;
}

/** The write-ahead log (WAL) of a database: the writes that are not in a table yet. */
export interface Wal {
  readonly files: readonly string[];
  /** The rest of the database: CURRENT, the MANIFEST and the tables. */
  readonly baseFiles: readonly string[];
  /** The last put or deletion of each key in the intact records. */
  readonly changes: readonly KeyVersion[];
  /** Whether a record is corrupt. An incomplete last record is normal after a crash, and does not count. */
  readonly hasCorruptRecord: boolean;
}

/** Reads the write-ahead log. Rejects with CORRUPT if the MANIFEST is unusable. */
export async function readWal(files: DatabaseFiles): Promise<Wal> {
  const found = await findLiveFiles(files);
  if (found.live === null) throw corruptError(`${found.unusable.file} is corrupt: ${found.unusable.what}`);
  const logs = liveLogs(files, found.live);
  const changes = new Map<string, KeyVersion>();
  let hasCorruptRecord = false;
  for (const file of logs) {
    for (const part of readFileParts(file, (await files.read(file)) ?? new Uint8Array(0))) {
      if (part.kind === 'corrupt') hasCorruptRecord = true;
      else for (const version of part.versions) changes.set(toLatin1(version.key), version);
    }
  }
  const baseFiles = ['CURRENT', found.manifestName, ...liveTables(files, found.live)];
  return { files: logs, baseFiles, changes: [...changes.values()], hasCorruptRecord };
}

/** Returns the names that belong to write-ahead logs, oldest first. */
export function walFiles(names: readonly string[]): readonly string[] {
  return names
    .filter((name) => LOG_NAME.test(name))
    .toSorted((a, b) => Number.parseInt(a, 10) - Number.parseInt(b, 10));
}

function liveLogs({ names }: DatabaseFiles, live: LiveFiles): readonly string[] {
  const isLive = createLiveFileFilter(live);
  return walFiles(names).filter((name) => isLive(Number.parseInt(name, 10), 'log'));
}

function liveTables({ names }: DatabaseFiles, live: LiveFiles): readonly string[] {
  return names.filter((name) => TABLE_NAME.test(name) && live.tables.has(Number.parseInt(name, 10)));
}

function firstLogName({ firstLog }: LiveFiles): string {
  return `${String(firstLog).padStart(6, '0')}.log`;
}

/** Whether the corruption affects only a table's Bloom filters, so that LevelDB can safely read the table. */
export function isBloomFilterCorruption({ what }: FileCorruption): boolean {
  return what === FILTERS_CORRUPT;
}

function missingTables({ names }: DatabaseFiles, live: LiveFiles): readonly string[] {
  const present = new Set(
    names.filter((name) => TABLE_NAME.test(name)).map((name) => Number.parseInt(name, 10)),
  );
  const recordMissingTable = [...live.tables].filter((table) => !present.has(table));
  return recordMissingTable.map((table) => `${String(table).padStart(6, '0')}.ldb`);
}

function createLiveFileFilter({
  tables,
  firstLog,
  previousLog,
}: LiveFiles): (number: number, kind: string) => boolean {
  return (number, kind) => {
    return kind === 'log' ? number >= firstLog || number === previousLog : tables.has(number);
  };
}

type LiveFilesResult =
  | { readonly live: LiveFiles; readonly unusable: null; readonly manifestName: string }
  | { readonly live: null; readonly unusable: FileCorruption };

/**
 * Returns the files that LevelDB is using. They are listed in the MANIFEST, whose name is in the file
 * CURRENT.
 */
async function findLiveFiles(files: DatabaseFiles): Promise<LiveFilesResult> {
  const current = await files.read('CURRENT');
  if (current === null) return corruptManifestResult('CURRENT', 0, MISSING);
  const name = /^(MANIFEST-\d+)\n$/u.exec(Buffer.from(current).toString('latin1'))?.[1];
  if (name === undefined) return corruptManifestResult('CURRENT', 0, 'it does not refer to a manifest file');
  const content = await files.read(name);
  if (content === null) return corruptManifestResult(name, 0, MISSING);
  const manifest = readManifest(content);
  if (manifest.kind === 'corrupt') return corruptManifestResult(name, manifest.offset, manifest.what);
  return { live: manifest.live, unusable: null, manifestName: name };
}

function corruptManifestResult(file: string, offset: number, what: string): LiveFilesResult {
  return { live: null, unusable: { file, offset, what } };
}

/** The file with the newest version of a key. */
interface NewestVersion {
  readonly file: string;
  readonly sequence: number;
  readonly isDeleted: boolean;
}

class KeyIndexBuilder {
  readonly #files: DatabaseFiles;
  readonly #newest = new Map<string, NewestVersion>();
  /**
   * Cache of the values of the file that was read last, because consecutive keys are usually in the same
   * file.
   */
  #lastRead: { readonly file: string; readonly values: ReadonlyMap<string, Uint8Array> } | null = null;
  readonly #corruptions: FileCorruption[];
  #unusable: FileCorruption | null;

  constructor(files: DatabaseFiles, unusable: readonly FileCorruption[]) {
    this.#files = files;
    this.#unusable = unusable[0] ?? null;
    this.#corruptions = [...unusable];
  }

  /**
   * Indexes the keys of one file and records any corruption. A corrupt table makes the database unusable; a
   * corrupt write-ahead log does not.
   */
  addFile(file: string, content: Uint8Array): void {
    for (const part of readFileParts(file, content)) {
      if (part.kind === 'versions') part.versions.forEach((version) => this.#addVersion(file, version));
      else if (LOG_NAME.test(file)) this.#corruptions.push({ file, offset: part.offset, what: part.what });
      else this.#markUnusable({ file, offset: part.offset, what: part.what });
    }
  }

  #markUnusable(fileCorruption: FileCorruption): void {
    this.#corruptions.push(fileCorruption);
    const isWorse =
      this.#unusable === null ||
      (isBloomFilterCorruption(this.#unusable) && !isBloomFilterCorruption(fileCorruption));
    if (isWorse) this.#unusable = fileCorruption;
  }

  #addVersion(file: string, { key, sequence, value }: KeyVersion): void {
    const text = toLatin1(key);
    const known = this.#newest.get(text);
    if (known !== undefined && known.sequence >= sequence) return;
    this.#newest.set(text, { file, sequence, isDeleted: value === null });
  }

  result(): DatabaseContents {
    for (const [key, { isDeleted }] of this.#newest) if (isDeleted) this.#newest.delete(key);
    return {
      keys: [...this.#newest.keys()],
      read: (key) => this.#readValue(key),
      corruptions: this.#corruptions,
      unusable: this.#unusable,
    };
  }

  async #readValue(key: string): Promise<Uint8Array> {
    const file = this.#newest.get(key)?.file ?? '';
    const last =
      this.#lastRead?.file === file ? this.#lastRead : { file, values: await this.#readNewestValues(file) };
    this.#lastRead = last;
    const value = last.values.get(key);
    if (value === undefined) throw new Error(`${file} changed while being read`);
    return value;
  }

  /** Returns those values in the file that are the newest version of their key. */
  async #readNewestValues(file: string): Promise<ReadonlyMap<string, Uint8Array>> {
    const values = new Map<string, Uint8Array>();
    for (const part of readFileParts(file, (await this.#files.read(file)) ?? new Uint8Array(0))) {
      if (part.kind === 'corrupt') continue;
      for (const { key, sequence, value } of part.versions) {
        const text = toLatin1(key);
        if (value !== null && this.#newest.get(text)?.sequence === sequence) values.set(text, value);
      }
    }
    return values;
  }
}

/**
 * Yields the key versions and the corruption in a table or write-ahead log. An incomplete last record in a
 * log is ignored, because that is normal after a crash.
 */
function* readFileParts(file: string, content: Uint8Array): Generator<TablePart> {
  if (!LOG_NAME.test(file)) return yield* readTable(content);
  for (const part of readWalFile(content)) {
    if (part.kind === 'corrupt') yield part;
    if (part.kind === 'record') yield parseWriteBatch(part.data, part.offset);
  }
}

function parseWriteBatch(record: Uint8Array, offset: number): TablePart {
  try {
    return { kind: 'versions', versions: readWriteBatch(record) };
  } catch (error) {
    if (!(error instanceof MalformedBytesError)) throw error;
    return { kind: 'corrupt', offset, what: 'a record is invalid' };
  }
}

export function toLatin1(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.length).toString('latin1');
}

const PUT = 1;
const DELETION = 0;

/**
 * Parses a write batch, which is one record of LevelDB's write-ahead log (db/write_batch.cc). It holds the
 * first sequence number (8 bytes), the number of operations (4 bytes), and the operations. A put is the byte
 * 1, a key and a value. A deletion is the byte 0 and a key.
 *
 * Throws `MalformedBytesError`.
 */
function readWriteBatch(record: Uint8Array): readonly KeyVersion[] {
  const cursor = new ByteCursor(record);
  const first = cursor.littleEndianUint(8);
  const count = cursor.littleEndianUint(4);
  const versions: KeyVersion[] = [];
  while (!cursor.isAtEnd) {
    const kind = cursor.byte();
    if (kind !== PUT && kind !== DELETION) throw new MalformedBytesError(`unknown change type: ${kind}`);
    const key = cursor.string();
    versions.push({ key, sequence: first + versions.length, value: kind === PUT ? cursor.string() : null });
  }
  if (versions.length !== count) throw new MalformedBytesError('write batch count does not match its header');
  return versions;
}
