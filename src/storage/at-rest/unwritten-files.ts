/** An in-memory overlay for the files of a directory: reads fall through to the disk, writes never reach it. */
import { callbackify } from 'node:util';
import type { FileEngine } from '../contract/interfaces.ts';

export class UnwrittenFiles implements FileEngine {
  readonly #files: Pick<FileEngine, 'read' | 'readPart'>;
  /** The content of each file that was written; null for a file that was removed. */
  readonly #written = new Map<string, Uint8Array | null>();

  constructor(files: Pick<FileEngine, 'read' | 'readPart'>) {
    this.#files = files;
  }

  async read(name: string): Promise<Uint8Array | null> {
    const written = this.#written.get(name);
    return written === undefined ? await this.#files.read(name) : written;
  }

  async readPart(name: string, offset: number, length: number): Promise<Uint8Array | null> {
    const written = this.#written.get(name);
    if (written === undefined) return await this.#files.readPart(name, offset, length);
    return written?.subarray(offset, offset + length) ?? null;
  }

  replace(name: string, content: Uint8Array): Promise<void> {
    this.#written.set(name, Uint8Array.from(content));
    return Promise.resolve();
  }

  overwrite(name: string, offset: number, content: Uint8Array, done: (error: Error | null) => void): void {
    callbackify(() => this.#overwrite(name, offset, content))((error: Error | null) => done(error));
  }

  async #overwrite(name: string, offset: number, content: Uint8Array): Promise<void> {
    const before = (await this.read(name)) ?? new Uint8Array(0);
    const after = new Uint8Array(Math.max(before.length, offset + content.length));
    after.set(before);
    after.set(content, offset);
    this.#written.set(name, after);
  }

  remove(name: string): Promise<void> {
    this.#written.set(name, null);
    return Promise.resolve();
  }
}
