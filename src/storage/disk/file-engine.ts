/** Implements `FileEngine` with node:fs, for the files of a data directory that are outside LevelDB. */
import { closeSync, constants, open, write } from 'node:fs';
import { type FileHandle, mkdir, open as openHandle, readFile, rename, rm } from 'node:fs/promises';
import path from 'node:path';
import { callbackify, promisify } from 'node:util';
import { withFreeDescriptor } from './free-descriptor.ts';
import { unfinishedName } from '../directory/folder.ts';
import type { FileEngine } from '../contract/interfaces.ts';

const PRIVATE_FILE = 0o600;
const PRIVATE_FOLDER = 0o700;

interface OpenFile {
  readonly descriptor: number;
  /**
   * Number of writes in flight. The file is closed only when this is 0. Otherwise the descriptor could be reused, and a
   * pending write could go to another file.
   */
  writes: number;
  isForgotten: boolean;
}

export class NodeFileEngine implements FileEngine {
  readonly #folder: string;
  /** The open files by name. A file that is overwritten in place stays open between writes. */
  readonly #open = new Map<string, OpenFile>();
  /** Subfolders that were created durably. */
  readonly #made = new Set<string>();

  constructor(folder: string) {
    this.#folder = folder;
  }

  async read(name: string): Promise<Uint8Array | null> {
    return unlessAbsent(withFreeDescriptor(() => readFile(this.#at(name))));
  }

  async readPart(name: string, offset: number, length: number): Promise<Uint8Array | null> {
    const file = await unlessAbsent(openFile(this.#at(name), 'r'));
    if (file === null) return null;
    try {
      const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(length), 0, length, offset);
      return buffer.subarray(0, bytesRead);
    } finally {
      await file.close();
    }
  }

  async replace(name: string, content: Uint8Array): Promise<void> {
    await this.#makeFolderOf(name);
    const beside = this.#at(unfinishedName(name));
    const file = await openFile(beside, 'w', PRIVATE_FILE);
    try {
      await file.writeFile(content);
      await file.sync();
    } finally {
      await file.close();
    }
    this.#forget(name);
    await rename(beside, this.#at(name));
    await syncFolder(path.dirname(this.#at(name)));
  }

  /** Overwrites part of a file durably. The file is opened with O_DSYNC, so write and sync take one thread pool job. */
  overwrite(name: string, offset: number, content: Uint8Array, done: (error: Error | null) => void): void {
    this.#opened(name, (error, file) => {
      if (file === null) {
        done(error);
        return;
      }
      file.writes += 1;
      writeAll(file.descriptor, offset, content, (failure) => {
        file.writes -= 1;
        closeIfForgotten(file);
        done(failure);
      });
    });
  }

  async remove(name: string): Promise<void> {
    this.#forget(name);
    await rm(this.#at(name), { force: true });
    await unlessAbsent(syncFolder(path.dirname(this.#at(name))));
  }

  /** Closes all files and forgets which folders exist. The engine can still be used afterwards. */
  close(): void {
    for (const name of this.#open.keys()) this.#forget(name);
    this.#made.clear();
  }

  #at(name: string): string {
    return path.join(this.#folder, name);
  }

  async #makeFolderOf(name: string): Promise<void> {
    const folder = path.dirname(name);
    if (folder === '.' || this.#made.has(folder)) return;
    await mkdir(this.#at(folder), PRIVATE_FOLDER).catch((error: unknown) => {
      if (!hasCode(error, 'EEXIST')) throw error;
    });
    await syncFolder(this.#folder);
    this.#made.add(folder);
  }

  #opened(name: string, done: (error: Error | null, file: OpenFile | null) => void): void {
    const known = this.#open.get(name);
    if (known !== undefined) {
      done(null, known);
      return;
    }
    openForOverwrite(this.#at(name), (error, descriptor) => {
      if (error !== null) {
        done(error, null);
        return;
      }
      const file: OpenFile = { descriptor, writes: 0, isForgotten: false };
      this.#forget(name);
      this.#open.set(name, file);
      done(null, file);
    });
  }

  #forget(name: string): void {
    const file = this.#open.get(name);
    if (file === undefined) return;
    this.#open.delete(name);
    file.isForgotten = true;
    closeIfForgotten(file);
  }
}

async function openFile(file: string, flags: 'r' | 'w', mode?: number): Promise<FileHandle> {
  return await withFreeDescriptor(() => openHandle(file, flags, mode));
}

const openForOverwrite = callbackify((file: string) =>
  withFreeDescriptor(() => promisify(open)(file, constants.O_WRONLY | constants.O_DSYNC)),
);

/** Writes all of `content`, retrying after partial writes. If the disk is full, the retry reports the error. */
function writeAll(
  descriptor: number,
  offset: number,
  content: Uint8Array,
  done: (error: Error | null) => void,
): void {
  write(descriptor, content, 0, content.length, offset, (error, written) => {
    if (error !== null || written === content.length) done(error);
    else if (written === 0) done(new Error('the disk accepted no bytes and reported no error'));
    else writeAll(descriptor, offset + written, content.subarray(written), done);
  });
}

function closeIfForgotten({ descriptor, writes, isForgotten }: OpenFile): void {
  if (isForgotten && writes === 0) closeSync(descriptor);
}

async function unlessAbsent<T>(attempt: Promise<T>): Promise<T | null> {
  try {
    return await attempt;
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return null;
    throw error;
  }
}

function hasCode(error: unknown, code: string): boolean {
  return error instanceof Error && 'code' in error && error.code === code;
}

/** Makes a rename or a new file survive a power cut. */
export async function syncFolder(folder: string): Promise<void> {
  const handle = await openFile(folder, 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}
