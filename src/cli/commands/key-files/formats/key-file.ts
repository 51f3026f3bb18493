/** What `import` gets from a file of any format. */
import { invalidArgumentError, type QuorateError } from '../../../../wire/errors.ts';

export const KEY_FILE_FORMATS = ['jsonl', 'json', 'yaml', 'env', 'csv', 'consul', 'etcd'] as const;
export type KeyFileFormat = (typeof KEY_FILE_FORMATS)[number];

/** The options of `import` that decide how a file is read. */
export interface FormatFlags {
  readonly format?: KeyFileFormat;
  readonly depth?: number;
  /** The YAML documents to merge, numbered from 1. */
  readonly documents?: readonly number[];
  /** Whether the file is one of a directory, in which `documents` applies only to files with several. */
  readonly isInDirectory?: boolean;
  readonly literal?: boolean;
  readonly allowEmpty?: boolean;
  readonly prune?: boolean;
}

export interface FileEntry {
  readonly key: string | Uint8Array;
  readonly value: string | Uint8Array;
  /** The time that the key had left when the file was written; 0 if it had expired. */
  readonly ttlMs?: number | undefined;
  /** Whether the key has a lease in an export of etcd, so that it is neither written nor pruned. */
  readonly hasLease?: boolean;
  /** The header of the Quorate export that contains the entry. */
  readonly header?: ExportHeader | undefined;
  /** Missing if the format has no line for each key. */
  readonly line?: number;
  /** The path of the entry's file, if a directory is imported. */
  readonly file?: string;
}

export interface KeyFile {
  /** A function reads the file again each time it is called. */
  readonly entries: readonly FileEntry[] | (() => AsyncIterable<FileEntry>);
  /** What the user should know about the parts of the file that are left out. */
  readonly notices: readonly string[];
  /** Present for an export, whose keys already have their prefix. */
  readonly export?: ExportScope;
}

/** Which keys an export contains. */
export interface ExportScope {
  /** The `--prefix` of each export in the file that names it. Complete once all entries have been read. */
  readonly prefixes: ReadonlySet<string>;
  /** Whether the export says that it lacks some of the keys that were asked for. */
  readonly isPartial: boolean;
  /** Whether an export of etcd has keys, but no values. */
  readonly lacksValues?: boolean;
  /** The header of each Quorate export in the file. Complete once all entries have been read. */
  readonly headers?: readonly ExportHeader[];
}

/** Where and when a Quorate export was made. Version 0.4 wrote only `prefix`, and 0.3 none of these. */
export interface ExportHeader {
  readonly prefix: string | undefined;
  readonly clusterId: string | undefined;
  /** When the export began, by the clock of its host, in milliseconds since 1970. */
  readonly timeMs: number | undefined;
}

/** `problem` must not quote a value, which may be a secret. */
export function lineError(line: number, problem: string, hint?: string): QuorateError {
  return invalidArgumentError(`line ${line}: ${problem}`, hint);
}

/** Makes an error about the input name its file, if one is given. */
export function inFile(file: string | undefined, error: QuorateError): QuorateError {
  if (file === undefined || error.message.startsWith(file)) return error;
  return invalidArgumentError(`${file}: ${error.message}`, error.details.hint);
}

const MAX_NAMED = 5;

/** Returns a notice that counts `names` and lists the first few; none if there are no names. */
export function noticeOf(subject: string, names: readonly string[]): readonly string[] {
  if (names.length === 0) return [];
  const listed = names.slice(0, MAX_NAMED).map((name) => JSON.stringify(name));
  return [`${subject}: ${names.length} (${listed.join(', ')}${names.length > MAX_NAMED ? ', …' : ''})`];
}
