/**
 * Computes the checksum of a backup file. Without the SHA instructions of newer processors that takes longer
 * than loading the state, so a large file is hashed on another thread.
 */
import { createHash } from 'node:crypto';
import { on } from 'node:events';
import { Worker } from 'node:worker_threads';

import { CODE_DIRECTORY } from '../../server/host/package-files.ts';
import { HASH_ALGORITHM } from '../../server/recovery/backup-file.ts';
import { SNAPSHOT_CHUNK_BYTES } from '../../storage/index.ts';
import { isBytes } from '../../wire/bytes/is-bytes.ts';

/** Hashing this many bytes takes about as long as starting a thread. */
export const MIN_THREADED_BYTES = 16 * 1024 * 1024;
/** The thread may fall behind by this many chunks. */
const SLOTS = 16;
const WORKER_FILE = `restore/backups/hash-worker.${CODE_DIRECTORY.pathname.endsWith('/src/') ? 'ts' : 'js'}`;

/** Calls must not overlap. */
export interface FileHash extends AsyncDisposable {
  update(bytes: Uint8Array): Promise<void>;
  digest(): Promise<Uint8Array>;
}

export function createFileHash(expectedBytes: number): FileHash {
  if (expectedBytes >= MIN_THREADED_BYTES) return new ThreadedHash();
  const hash = createHash(HASH_ALGORITHM);
  return {
    update: async (bytes) => void hash.update(bytes),
    digest: async () => hash.digest(),
    [Symbol.asyncDispose]: async () => {},
  };
}

/** Passes the bytes to hash-worker.ts through a ring of slots in shared memory. */
class ThreadedHash implements FileHash {
  readonly #worker = new Worker(new URL(WORKER_FILE, CODE_DIRECTORY), {
    workerData: HASH_ALGORITHM,
    execArgv: [],
  });
  /** Rejects if the thread fails. */
  readonly #responses: AsyncIterator<readonly unknown[], undefined> = on(this.#worker, 'message');
  readonly #ring = new Uint8Array(new SharedArrayBuffer(SLOTS * SNAPSHOT_CHUNK_BYTES));
  #sentCount = 0;

  async update(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length; at += SNAPSHOT_CHUNK_BYTES) {
      if (this.#sentCount >= SLOTS) await this.#responses.next();
      const part = bytes.subarray(at, at + SNAPSHOT_CHUNK_BYTES);
      const offset = (this.#sentCount % SLOTS) * SNAPSHOT_CHUNK_BYTES;
      this.#ring.set(part, offset);
      this.#worker.postMessage(this.#ring.subarray(offset, offset + part.length), []);
      this.#sentCount += 1;
    }
  }

  async digest(): Promise<Uint8Array> {
    this.#worker.postMessage(null, []);
    for (;;) {
      const { done, value } = await this.#responses.next();
      if (done === true) throw new Error('the thread that hashes the snapshot has failed');
      const [response] = value;
      if (isBytes(response)) return response;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#worker.terminate();
  }
}
