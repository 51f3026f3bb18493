/**
 * The directory of `snapshot save --every`. Each file is named after the time at which it was begun:
 *
 *   quorate-2026-12-22T10-36-46-123Z.snapshot
 *   quorate-2026-12-22T10-36-47-456Z.log         a closed log file, which never changes
 *   quorate-2026-12-22T10-37-47-501Z.log.open    the log file that is being written
 *
 * Names without colons can be copied with scp and to Windows.
 */
import type { BackupFile } from '../backups/read-backup.ts';

const NAME = /^quorate-(\d{4}-\d\d-\d\dT)(\d\d)-(\d\d)-(\d\d)-(\d{3}Z)\.(.+)$/;

export type ArchiveFileKind = 'snapshot' | 'log' | 'log.open';
export type ArchivedSnapshot = Pick<BackupFile, 'manifest' | 'check' | typeof Symbol.asyncDispose>;

export interface FileStamp {
  readonly bytes: number;
  readonly modifiedAtMs: number;
}

/** Every method that changes the directory resolves when the change is durable. */
export interface ArchiveDirectory {
  /** The directory's path, for use in messages. */
  readonly path: string;
  list(): Promise<readonly string[]>;
  /** Returns a file, or only its last `maxBytes` bytes; null if there is no such file. */
  read(name: string, maxBytes?: number): Promise<Uint8Array | null>;
  /** Returns null if there is no such file. */
  stamp(name: string): Promise<FileStamp | null>;
  /** Creates the file if it does not exist. */
  append(name: string, bytes: Uint8Array): Promise<void>;
  rename(name: string, newName: string): Promise<void>;
  /** Does nothing for a file that does not exist. */
  remove(names: readonly string[]): Promise<void>;
  /** Rejects as `openBackup` does. */
  openSnapshot(name: string): Promise<ArchivedSnapshot>;
}

/** Returns the name of a file that begins at `timeMs`, in milliseconds since 1970. */
export function archiveFileName(kind: ArchiveFileKind, timeMs: number): string {
  return `quorate-${new Date(timeMs).toISOString().replaceAll(/[:.]/g, '-')}.${kind}`;
}

/** Returns the time in a file's name, in milliseconds since 1970; NaN for the name of a foreign file. */
export function archiveFileTime(name: string): number {
  const [, day = '', hour = '', minute = '', second = '', rest = ''] = NAME.exec(name) ?? [];
  return Date.parse(`${day}${hour}:${minute}:${second}.${rest}`);
}

/** Returns the names of the files of these kinds, oldest first. */
export function filterFilesByKind(names: readonly string[], ...kinds: readonly ArchiveFileKind[]): string[] {
  const isOfKind = (name: string): boolean => kinds.some((kind) => NAME.exec(name)?.[6] === kind);
  return names.filter((name) => isOfKind(name) && !Number.isNaN(archiveFileTime(name))).toSorted();
}
