/** Decides which entries of a file are imported, and whether the prefix may be pruned against them. */
import { formatDuration } from '../../../base/format.ts';
import { findInvisibleText } from '../../../base/misleading-text.ts';
import { shellQuote } from '../../../base/printable.ts';
import { FINAL_SEPARATOR } from '../../../client/arguments/delete-ranges.ts';
import type { ImportEntry } from '../../../client/import/index.ts';
import { LEAVE_KEY, type MarkedEntry } from '../../../client/import/key-import.ts';
import { invalidArgumentError, QuorateError } from '../../../wire/errors.ts';
import {
  type ExportHeader,
  type ExportScope,
  type FileEntry,
  inFile,
  type KeyFile,
  lineError,
} from './formats/key-file.ts';
import { isCoordinationKey } from './formats/key-lines.ts';
import type { ImportFlags } from './import-flags.ts';

/** The errors with which the SDK rejects the entry that it has read last. */
const ENTRY_ERRORS = new Set(['DUPLICATE_KEY', 'KEY_TOO_LARGE', 'VALUE_TOO_LARGE']);

/** How many entries are imported, and how many are skipped for each reason. */
const NO_COUNTS = { selected: 0, outside: 0, coordination: 0, expired: 0, ownTtl: 0, leased: 0 };

/** Where and when the import runs. */
interface Target {
  readonly clusterId: string | null;
  readonly timeMs: number;
}

export class Selection {
  readonly #file: KeyFile;
  readonly #prefix: string;
  readonly #flags: ImportFlags;
  readonly #readTarget: () => Target;
  /** Read once, so that every pass over the file yields the same entries. */
  #target: Target | undefined;
  #counts = { ...NO_COUNTS };
  /** The age of the oldest export that has an expired entry. */
  #expiredAgeMs = 0;
  /** The entry that the SDK is checking; null once it has read all of them. */
  #current: FileEntry | null = null;

  /** `readTarget` is called when the entries are first read, and the client has connected by then. */
  constructor(file: KeyFile, flags: ImportFlags, readTarget: () => Target) {
    const { prefix = '' } = flags;
    if (file.export === undefined && prefix !== '' && !FINAL_SEPARATOR.test(prefix)) {
      throw invalidArgumentError(
        `the prefix is put before each name, so it must end with a separator, such as --prefix ${shellQuote(`${prefix}/`)}`,
      );
    }
    this.#file = file;
    this.#prefix = prefix;
    this.#flags = flags;
    this.#readTarget = readTarget;
  }

  /** The number of entries, if it is known before they are read. */
  get size(): number | undefined {
    const { entries, export: scope } = this.#file;
    return typeof entries === 'function' || (scope !== undefined && this.#prefix !== '')
      ? undefined
      : entries.length;
  }

  /** Yields the entries to import, without the prefix. */
  async *entries(): AsyncGenerator<ImportEntry> {
    for await (const entry of this.markedEntries()) if (entry[LEAVE_KEY] !== true) yield entry;
  }

  /**
   * Also yields the skipped entries whose keys must not be pruned. Throws after the last entry if the file is
   * not what the flags need.
   */
  async *markedEntries(): AsyncGenerator<MarkedEntry> {
    const { entries, export: scope } = this.#file;
    const prefix = Buffer.from(scope === undefined ? '' : this.#prefix);
    const counts = { ...NO_COUNTS };
    let hasForeignKeys = false;
    this.#target ??= this.#readTarget();
    for await (const entry of typeof entries === 'function' ? entries() : entries) {
      const key = prefix.length === 0 ? entry.key : withoutPrefix(Buffer.from(entry.key), prefix);
      if (key === null) {
        counts.outside += 1;
        hasForeignKeys ||= !isExported(entry, scope);
        continue;
      }
      if (isCoordinationKey(scope === undefined ? this.#prefix + Buffer.from(key).toString() : entry.key)) {
        counts.coordination += 1;
        continue;
      }
      if (scope === undefined) checkVisible(entry);
      const ttlMs = this.#ttlOf(entry, this.#target);
      this.#current = entry;
      if (typeof ttlMs === 'string') {
        counts[ttlMs] += 1;
        yield { key, value: '', [LEAVE_KEY]: true };
      } else {
        counts.selected += 1;
        yield { key, value: entry.value, ttlMs };
      }
      this.#current = null;
    }
    this.#counts = counts;
    this.#check({ hasForeignKeys });
  }

  notices(): readonly string[] {
    const { outside, coordination, expired, ownTtl } = this.#counts;
    const notices = [...this.#file.notices];
    if (outside > 0) notices.push(`keys outside the prefix skipped: ${outside}`);
    if (coordination > 0) notices.push(`lock and queue keys skipped: ${coordination}`);
    if (expired > 0) {
      // The age shows a clock that is wrong.
      const age = `; the export is ${formatDuration(this.#expiredAgeMs)} old, which --preserve-ttls ignores`;
      notices.push(`expired keys skipped: ${expired}${this.#expiredAgeMs === 0 ? '' : age}`);
    }
    if (ownTtl > 0) {
      notices.push(
        `keys with a TTL or lease skipped, because --prune does not restore them from this cluster's own export: ${ownTtl}`,
      );
    }
    return notices;
  }

  /** Adds the place in the file to an error about an entry. Returns any other error as it is. */
  withPlace(error: unknown): unknown {
    if (this.#current === null || !QuorateError.is(error) || !ENTRY_ERRORS.has(error.code)) return error;
    if (error.outcome !== 'not-applied') return error;
    const { key, line, file } = this.#current;
    if (line !== undefined) return inFile(file, lineError(line, error.message));
    const isNamed = error.code === 'DUPLICATE_KEY' || error.code === 'KEY_TOO_LARGE';
    const place = isNamed ? '' : `key ${JSON.stringify(Buffer.from(key).toString())}: `;
    return inFile(file, invalidArgumentError(place + error.message));
  }

  /** Returns the TTL with which to write an entry, or the reason to skip it. */
  #ttlOf(
    { ttlMs, header, hasLease }: FileEntry,
    { timeMs }: Target,
  ): number | undefined | 'expired' | 'ownTtl' | 'leased' {
    if (hasLease === true) return 'leased';
    if (ttlMs === undefined) return undefined;
    // This is an undo. The cluster may since have renewed or deleted the key, as a logout deletes a session.
    if (this.#flags.prune === true && this.#isOwn(header)) return 'ownTtl';
    const ageMs = this.#flags.preserveTtls === true ? 0 : Math.max(0, timeMs - (header?.timeMs ?? timeMs));
    if (ttlMs > ageMs) return ttlMs - ageMs;
    this.#expiredAgeMs = Math.max(this.#expiredAgeMs, ageMs);
    return 'expired';
  }

  /** A restored or recovered cluster has a new ID, so the exports of the original cluster are not its own. */
  #isOwn(header: ExportHeader | undefined): boolean {
    return header?.clusterId !== undefined && header.clusterId === this.#target?.clusterId;
  }

  #check({ hasForeignKeys }: { readonly hasForeignKeys: boolean }): void {
    const { prune = false, allowEmpty = false } = this.#flags;
    const { selected, outside, coordination, expired, ownTtl, leased } = this.#counts;
    const skipped = coordination + expired + ownTtl + leased;
    const scope = this.#file.export;
    const isUndo = scope?.headers?.some((each) => this.#isOwn(each) && each.prefix === this.#prefix) === true;
    // An export of etcd with keys may have needed the flag for its empty values.
    const isAllowed = allowEmpty && scope?.lacksValues !== true;
    const mayEmpty = prune && (isAllowed || (isUndo && !hasForeignKeys));
    const prefix = shellQuote(this.#prefix);
    if (selected + skipped === 0 && outside > 0 && !mayEmpty) {
      throw invalidArgumentError(
        `no key in the file begins with ${prefix}`,
        'an export has full keys, so --prefix selects among them, and is not put before them',
      );
    }
    if (!prune) return;
    this.#checkComplete();
    if (selected > 0 || mayEmpty) return;
    throw invalidArgumentError(
      `the file has no keys${skipped === 0 ? '' : ' but those that are skipped'}, so --prune would empty ${prefix}`,
      'if that is intended, add --allow-empty',
    );
  }

  /** Throws if the file says that it has only a part of the prefix. */
  #checkComplete(): void {
    const prefix = shellQuote(this.#prefix);
    const scope = this.#file.export;
    const exported = [...(scope?.prefixes ?? [])];
    if (exported.some((each) => this.#prefix.startsWith(each))) return;
    const [narrower] = exported;
    if (narrower !== undefined) {
      throw invalidArgumentError(
        `the file has only the keys under ${shellQuote(narrower)}, so --prune would delete all others under ${prefix}`,
        `export ${prefix}, or import with --prefix ${shellQuote(narrower)}`,
      );
    }
    if (scope?.isPartial === true) {
      throw invalidArgumentError(
        'the export is incomplete, so --prune would delete the keys that it lacks',
        'run etcdctl get without --limit and --count-only',
      );
    }
  }
}

/** A name that was pasted with an invisible character would be another key, and `--prune` would delete the intended one. */
function checkVisible({ key, line, file }: FileEntry): void {
  const problem = typeof key === 'string' ? findInvisibleText(key) : null;
  if (problem === null) return;
  const message = `the key ${JSON.stringify(key)} ${problem}`;
  const hint = 'correct the key, or if it is intended, import it from JSON Lines';
  throw inFile(
    file,
    line === undefined ? invalidArgumentError(message, hint) : lineError(line, message, hint),
  );
}

/** Whether the header of an export covers the key. If not, the file was edited, and the header proves nothing. */
function isExported({ key }: FileEntry, scope: ExportScope | undefined): boolean {
  const prefixes = Array.from(scope?.prefixes ?? [], (prefix) => Buffer.from(prefix));
  return prefixes.some((prefix) => withoutPrefix(Buffer.from(key), prefix) !== null);
}

function withoutPrefix(key: Buffer, prefix: Buffer): Buffer | null {
  return prefix.equals(key.subarray(0, prefix.length)) ? key.subarray(prefix.length) : null;
}
