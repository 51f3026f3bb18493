/** An archive directory on this machine's disk. */
import { readdir, rename, rm, stat, writeFile } from 'node:fs/promises';
import path from 'node:path';

import { open } from '../../base/open-file.ts';
import { errorCodeOf, messageOf } from '../../base/thrown.ts';
import { syncDirectory } from '../../storage/disk/file-engine.ts';
import { acquireDirectoryLock } from '../../storage/disk/lock.ts';
import { errorWithHint, QuorateError } from '../../wire/errors.ts';
import { fileSource } from '../backups/byte-source.ts';
import { openBackup } from '../backups/read-backup.ts';
import type { ArchiveDirectory, ArchivedSnapshot, FileStamp } from './archive-directory.ts';

/** Methods reject with IO_FAILED if the disk fails. */
export class LocalArchiveDirectory implements ArchiveDirectory {
  readonly path: string;

  constructor(dir: string) {
    this.path = dir;
  }

  /**
   * Makes `lock` effective for all later jobs in this directory. Jobs that only save snapshots need no lock.
   */
  async createLockFile(): Promise<void> {
    await writeFile(this.#pathOf('LOCK'), '', { flag: 'a', mode: 0o600 }).catch(throwIoError);
  }

  /**
   * Rejects with DATA_LOCKED while another job has the directory. The lock is released at the latest when the
   * process exits.
   */
  async lock(): Promise<AsyncDisposable> {
    const release = await acquireDirectoryLock(path.resolve(this.path)).catch((cause: unknown) => {
      if (!QuorateError.is(cause) || cause.code !== 'DATA_LOCKED') throw cause;
      const hint = 'stop the other job, or use a separate directory';
      throw errorWithHint('DATA_LOCKED', `another backup job is using ${this.path}`, hint, { cause });
    });
    return { [Symbol.asyncDispose]: release };
  }

  async list(): Promise<readonly string[]> {
    return await readdir(this.path).catch(throwIoError);
  }

  async read(name: string, maxBytes = Number.POSITIVE_INFINITY): Promise<Uint8Array | null> {
    try {
      await using file = await open(this.#pathOf(name), 'r');
      const { size } = await file.stat();
      if (size <= maxBytes) return await fileSource(file).read(size);
      const { buffer, bytesRead } = await file.read(Buffer.alloc(maxBytes), 0, maxBytes, size - maxBytes);
      return buffer.subarray(0, bytesRead);
    } catch (error) {
      return errorCodeOf(error) === 'ENOENT' ? null : throwIoError(error);
    }
  }

  async stamp(name: string): Promise<FileStamp | null> {
    try {
      const { size, mtimeMs } = await stat(this.#pathOf(name));
      return { bytes: size, modifiedAtMs: mtimeMs };
    } catch (error) {
      return errorCodeOf(error) === 'ENOENT' ? null : throwIoError(error);
    }
  }

  async append(name: string, bytes: Uint8Array): Promise<void> {
    try {
      await using file = await open(this.#pathOf(name), 'a', 0o600);
      const isNew = (await file.stat()).size === 0;
      await file.writeFile(bytes);
      await file.datasync();
      if (isNew) await syncDirectory(this.path);
    } catch (error) {
      throwIoError(error);
    }
  }

  async rename(name: string, newName: string): Promise<void> {
    await rename(this.#pathOf(name), this.#pathOf(newName)).catch(throwIoError);
    await syncDirectory(this.path).catch(throwIoError);
  }

  async remove(names: readonly string[]): Promise<void> {
    for (const name of names) await rm(this.#pathOf(name), { force: true }).catch(throwIoError);
    if (names.length > 0) await syncDirectory(this.path).catch(throwIoError);
  }

  openSnapshot(name: string): Promise<ArchivedSnapshot> {
    return openBackup(this.#pathOf(name));
  }

  #pathOf(name: string): string {
    return path.join(this.path, name);
  }
}

function throwIoError(cause: unknown): never {
  const message = messageOf(cause);
  throw new QuorateError('IO_FAILED', message, { outcome: 'not-applied', cause });
}
