/** A `FileEngine` wrapper that counts the disk operations in progress, so that callers can wait for them. */
import type { FileEngine } from '../contract/interfaces.ts';

export class TrackedFiles implements FileEngine {
  readonly #files: FileEngine;
  #inFlight = 0;
  #waiting: (() => void)[] = [];

  constructor(files: FileEngine) {
    this.#files = files;
  }

  /**
   * Resolves as soon as no read or write is in progress. A new operation may have started by the time the
   * caller runs.
   */
  async idle(): Promise<void> {
    if (this.#inFlight === 0) return;
    await new Promise<void>((resolve) => {
      this.#waiting.push(resolve);
    });
  }

  read(name: string): Promise<Uint8Array | null> {
    return this.#track(this.#files.read(name));
  }

  readPart(name: string, offset: number, length: number): Promise<Uint8Array | null> {
    return this.#track(this.#files.readPart(name, offset, length));
  }

  replace(name: string, content: Uint8Array): Promise<void> {
    return this.#track(this.#files.replace(name, content));
  }

  overwrite(name: string, offset: number, content: Uint8Array, done: (error: Error | null) => void): void {
    this.#inFlight += 1;
    this.#files.overwrite(name, offset, content, (error) => {
      this.#onOperationEnd();
      done(error);
    });
  }

  remove(name: string): Promise<void> {
    return this.#track(this.#files.remove(name));
  }

  async #track<T>(work: Promise<T>): Promise<T> {
    this.#inFlight += 1;
    try {
      return await work;
    } finally {
      this.#onOperationEnd();
    }
  }

  #onOperationEnd(): void {
    this.#inFlight -= 1;
    if (this.#inFlight > 0) return;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const resolve of waiting) resolve();
  }
}
