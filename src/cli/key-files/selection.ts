/** Applies `--prefix` to the entries of a file, and decides whether the prefix may be pruned against them. */
import { shellQuote } from '../../base/printable.ts';
import { FINAL_SEPARATOR } from '../../client/arguments/delete-ranges.ts';
import type { ImportEntry } from '../../client/import/index.ts';
import { findInvisibleText } from '../../wire/bytes/misleading-text.ts';
import { invalidArgumentError, QuorateError } from '../../wire/errors.ts';
import { type ExportScope, type FileEntry, type KeyFile, lineError } from './formats/key-file.ts';

/** The errors with which the SDK rejects the entry that it has read last. */
const ENTRY_ERRORS = new Set(['DUPLICATE_KEY', 'KEY_TOO_LARGE', 'VALUE_TOO_LARGE', 'REQUEST_TOO_LARGE']);

export class Selection {
  readonly #file: KeyFile;
  readonly #prefix: string;
  readonly #prune: boolean;
  #outside = 0;
  /** The entry that the SDK is checking; null once it has read all of them. */
  #current: { readonly key: string | Uint8Array; readonly line?: number } | null = null;

  constructor(file: KeyFile, { prefix, prune }: { readonly prefix: string; readonly prune: boolean }) {
    if (file.export === undefined && prefix !== '' && !FINAL_SEPARATOR.test(prefix)) {
      throw invalidArgumentError(
        `the prefix is put before each name, so it must end with a separator, such as --prefix ${shellQuote(`${prefix}/`)}`,
      );
    }
    this.#file = file;
    this.#prefix = prefix;
    this.#prune = prune;
  }

  /** The number of entries, if it is known before they are read. */
  get size(): number | undefined {
    const { entries, export: scope } = this.#file;
    return typeof entries === 'function' || (scope !== undefined && this.#prefix !== '')
      ? undefined
      : entries.length;
  }

  /** Yields the keys without the prefix. Throws after the last one if the file is not what the flags need. */
  async *entries(): AsyncGenerator<ImportEntry> {
    const { entries, export: scope } = this.#file;
    const prefix = Buffer.from(scope === undefined ? '' : this.#prefix);
    let selected = 0;
    let hasForeignKeys = false;
    this.#outside = 0;
    for await (const entry of typeof entries === 'function' ? entries() : entries) {
      const key = prefix.length === 0 ? entry.key : withoutPrefix(Buffer.from(entry.key), prefix);
      if (key === null) {
        this.#outside += 1;
        hasForeignKeys ||= !isExported(entry, scope);
        continue;
      }
      if (scope === undefined) checkVisible(entry);
      selected += 1;
      this.#current = entry;
      yield { key, value: entry.value, ttlMs: entry.ttlMs };
      this.#current = null;
    }
    this.#check(selected, { hasForeignKeys });
  }

  notices(): readonly string[] {
    const outside = this.#outside === 0 ? [] : [`keys outside the prefix skipped: ${this.#outside}`];
    return [...this.#file.notices, ...outside];
  }

  /** Adds the place in the file to an error about an entry. Returns any other error as it is. */
  withPlace(error: unknown): unknown {
    if (this.#current === null || !QuorateError.is(error) || !ENTRY_ERRORS.has(error.code)) return error;
    if (error.outcome !== 'not-applied') return error;
    const { key, line } = this.#current;
    if (line !== undefined) return lineError(line, error.message);
    const isNamed = error.code === 'DUPLICATE_KEY' || error.code === 'KEY_TOO_LARGE';
    const place = isNamed ? '' : `key ${JSON.stringify(Buffer.from(key).toString())}: `;
    return invalidArgumentError(place + error.message);
  }

  #check(selected: number, { hasForeignKeys }: { readonly hasForeignKeys: boolean }): void {
    const prefix = shellQuote(this.#prefix);
    const scope = this.#file.export;
    const exported = [...(scope?.prefixes ?? [])];
    const isComplete = exported.some((each) => this.#prefix.startsWith(each));
    if (selected === 0 && this.#outside > 0 && !(this.#prune && isComplete && !hasForeignKeys)) {
      throw invalidArgumentError(
        `no key in the file begins with ${prefix}`,
        'an export has full keys, so --prefix selects among them, and is not put before them',
      );
    }
    if (!this.#prune || isComplete) return;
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
    if (selected > 0) return;
    throw invalidArgumentError(
      `the file has no keys, so --prune would delete all keys under ${prefix}`,
      `if that is intended, run quorate delete --prefix ${shellQuote(this.#prefix)}`,
    );
  }
}

/** A name that was pasted with an invisible character would be another key, and `--prune` would delete the intended one. */
function checkVisible({ key, line }: FileEntry): void {
  const problem = typeof key === 'string' ? findInvisibleText(key) : null;
  if (problem === null) return;
  const message = `the key ${JSON.stringify(key)} ${problem}`;
  const hint = 'correct the key, or if it is intended, import it from JSON Lines';
  throw line === undefined ? invalidArgumentError(message, hint) : lineError(line, message, hint);
}

/** Whether the header of an export covers the key. If not, the file was edited, and the header proves nothing. */
function isExported({ key }: FileEntry, scope: ExportScope | undefined): boolean {
  const prefixes = Array.from(scope?.prefixes ?? [], (prefix) => Buffer.from(prefix));
  return prefixes.some((prefix) => withoutPrefix(Buffer.from(key), prefix) !== null);
}

function withoutPrefix(key: Buffer, prefix: Buffer): Buffer | null {
  return prefix.equals(key.subarray(0, prefix.length)) ? key.subarray(prefix.length) : null;
}
