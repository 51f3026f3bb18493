/** Implements `FileEngine` with node:fs, for the files of a data directory that are outside LevelDB. */
import { closeSync, constants, open, write } from 'node:fs';
import { type FileHandle, mkdir, readFile, rename, rm } from 'node:fs/promises';
import path from 'node:path';
import { callbackify, promisify } from 'node:util';

import { open as openHandle } from '../../base/open-file.ts';
import { errorCodeOf } from '../../base/thrown.ts';
import type { FileEngine } from '../contract/interfaces.ts';
import { temporaryName } from '../directory/directory-inspection.ts';
import { retryIfOutOfDescriptors } from './descriptor-retry.ts';

const PRIVATE_FILE_MODE = 0o600;
const PRIVATE_DIRECTORY_MODE = 0o700;

interface OpenFile {
  readonly descriptor: number;
  /**
   * Number of writes in flight. The file is closed only when this is 0. Otherwise the descriptor could be
   * reused, and a pending write could go to another file.
   */
  writes: number;
  isClosing: boolean;
}

export class NodeFileEngine implements FileEngine {
  readonly #dir: string;
  /** The open files by name. A file that is overwritten in place stays open between writes. */
  readonly #open = new Map<string, OpenFile>();
  /** Subdirectories that were created durably. */
  readonly #createdDirectories = new Set<string>();

  constructor(dir: string) {
    this.#dir = dir;
  }

  async read(name: string): Promise<Uint8Array | null> {
    return nullIfMissing(retryIfOutOfDescriptors(() => readFile(this.#pathOf(name))));
  }

  async readPart(name: string, offset: number, length: number): Promise<Uint8Array | null> {
    const file = await nullIfMissing(openFile(this.#pathOf(name), 'r'));
    if (file === null) return null;
    try {
      const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(length), 0, length, offset);
      return buffer.subarray(0, bytesRead);
    } finally {
      await file.close();
    }
  }

  async replace(name: string, content: Uint8Array): Promise<void> {
    await this.#ensureParentDirectory(name);
    const temporary = this.#pathOf(temporaryName(name));
    const file = await openFile(temporary, 'w', PRIVATE_FILE_MODE);
    try {
      await file.writeFile(content);
      await file.sync();
    } finally {
      await file.close();
    }
    this.#closeCachedFile(name);
    await rename(temporary, this.#pathOf(name));
    await syncDirectory(path.dirname(this.#pathOf(name)));
  }

  /**
   * Overwrites part of a file durably. The file is opened with O_DSYNC, so write and sync take one thread
   * pool job.
   */
  overwrite(name: string, offset: number, content: Uint8Array, done: (error: Error | null) => void): void {
    this.#getOrOpen(name, (error, file) => {
      if (file === null) {
        done(error);
        return;
      }
      file.writes += 1;
      writeAll(file.descriptor, offset, content, (failure) => {
        file.writes -= 1;
        closeIfUnused(file);
        done(failure);
      });
    });
  }

  async remove(name: string): Promise<void> {
    this.#closeCachedFile(name);
    await rm(this.#pathOf(name), { force: true });
    await nullIfMissing(syncDirectory(path.dirname(this.#pathOf(name))));
  }

  /** Closes all files and forgets which directories exist. The engine can still be used afterwards. */
  close(): void {
    for (const name of this.#open.keys()) this.#closeCachedFile(name);
    this.#createdDirectories.clear();
  }

  #pathOf(name: string): string {
    return path.join(this.#dir, name);
  }

  async #ensureParentDirectory(name: string): Promise<void> {
    const dir = path.dirname(name);
    if (dir === '.' || this.#createdDirectories.has(dir)) return;
    await mkdir(this.#pathOf(dir), PRIVATE_DIRECTORY_MODE).catch((error: unknown) => {
      if (errorCodeOf(error) !== 'EEXIST') throw error;
    });
    await syncDirectory(this.#dir);
    this.#createdDirectories.add(dir);
  }

  #getOrOpen(name: string, done: (error: Error | null, file: OpenFile | null) => void): void {
    const known = this.#open.get(name);
    if (known !== undefined) {
      done(null, known);
      return;
    }
    openForOverwrite(this.#pathOf(name), (error, descriptor) => {
      if (error !== null) {
        done(error, null);
        return;
      }
      const file: OpenFile = { descriptor, writes: 0, isClosing: false };
      this.#closeCachedFile(name);
      this.#open.set(name, file);
      done(null, file);
    });
  }

  #closeCachedFile(name: string): void {
    const file = this.#open.get(name);
    if (file === undefined) return;
    this.#open.delete(name);
    file.isClosing = true;
    closeIfUnused(file);
  }
}

async function openFile(file: string, flags: 'r' | 'w', mode?: number): Promise<FileHandle> {
  return await retryIfOutOfDescriptors(() => openHandle(file, flags, mode));
}

const openForOverwrite = callbackify((file: string) =>
  retryIfOutOfDescriptors(() => promisify(open)(file, constants.O_WRONLY | constants.O_DSYNC)),
);

/**
 * Writes all of `content`, retrying after partial writes. If the disk is full, the retry reports the error.
 */
function writeAll(
  descriptor: number,
  offset: number,
  content: Uint8Array,
  done: (error: Error | null) => void,
): void {
  write(descriptor, content, 0, content.length, offset, (error, written) => {
    if (error !== null || written === content.length) done(error);
    else if (written === 0) done(new Error('short write: 0 bytes written'));
    else writeAll(descriptor, offset + written, content.subarray(written), done);
  });
}

function closeIfUnused({ descriptor, writes, isClosing }: OpenFile): void {
  if (isClosing && writes === 0) closeSync(descriptor);
}

async function nullIfMissing<T>(attempt: Promise<T>): Promise<T | null> {
  try {
    return await attempt;
  } catch (error) {
    if (errorCodeOf(error) === 'ENOENT') return null;
    throw error;
  }
}

/** Returns true if this user or this file system cannot perform an operation such as chmod or symlink. */
export function isUnsupported(error: unknown): boolean {
  return ['EPERM', 'EACCES', 'ENOTSUP', 'ENOSYS'].some((code) => errorCodeOf(error) === code);
}

/** Makes a rename or a new file survive a power failure. */
export async function syncDirectory(dir: string): Promise<void> {
  const handle = await openFile(dir, 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}
