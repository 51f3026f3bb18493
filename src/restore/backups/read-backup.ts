/** Reads a backup file and reports corruption, with the number of the chunk and its position in the file. */
import { stat } from 'node:fs/promises';

import { open } from '../../base/open-file.ts';
import { FILE_TYPE_DETECTION_BYTES, rejectWrongFileKind } from '../../input/file-kinds.ts';
import {
  type BackupManifest,
  HASH_BYTES,
  HEADER_BYTES,
  hasValidBackupFields,
  MAGIC,
  paddingAfter,
} from '../../server/recovery/backup-file.ts';
import {
  assertFeatureLevel,
  chunkRange,
  decodeManifest,
  isValidChunk,
  readAhead,
  SNAPSHOT_CHUNK_BYTES,
} from '../../storage/index.ts';
import { errorWithHint, type QuorateError, wrapError } from '../../wire/errors.ts';
import { FEATURE_LEVELS } from '../../wire/versions.ts';
import { type ByteSource, fileSource } from './byte-source.ts';
import { createFileHash, type FileHash } from './file-hash.ts';

/** The size limit for a backup's manifest. With 12 bytes per chunk, it allows a state of about 1.4 TB. */
const MAX_MANIFEST_BYTES = 64 * 1024 * 1024;

type ChunkHandler = (chunk: Uint8Array) => void | Promise<void>;

/** A corrupt part of the file. */
interface BackupCorruption {
  /** The offset of the corrupt part in the file, in bytes. */
  readonly offset: number;
  readonly what: string;
}

/**
 * Opens a backup file and reads its manifest. The caller must dispose of the result. Rejects with
 * INVALID_ARGUMENT if the file cannot be read, with CORRUPT, or with FORMAT_UNSUPPORTED.
 */
export async function openBackup(path: string): Promise<BackupFile> {
  const unreadable = (cause: unknown): never => {
    throw wrapError('INVALID_ARGUMENT', `${path} cannot be read`, cause);
  };
  // Only regular files are accepted: opening a pipe would block until it has a writer.
  if (!(await stat(path).catch(unreadable)).isFile()) unreadable('it is not a regular file');
  return await readBackup(path, fileSource(await open(path, 'r').catch(unreadable)));
}

/** Like `openBackup`, for a backup from any source. `path` names it in errors. */
export async function readBackup(path: string, file: ByteSource): Promise<BackupFile> {
  try {
    const head = await file.read(HEADER_BYTES);
    if (head.length === 0) throw corruptBackupError(path, 'is not a snapshot: it is empty');
    if (!head.subarray(0, MAGIC.length).equals(MAGIC)) {
      rejectWrongFileKind(Buffer.concat([head, await file.read(FILE_TYPE_DETECTION_BYTES)]), path, {
        kind: 'backup',
      });
      const message = `${path} is not a snapshot created by quorate snapshot save, or its header is corrupt`;
      const hint = 'Decompress or decrypt it first if necessary; otherwise use another snapshot file.';
      throw errorWithHint('CORRUPT', message, hint);
    }
    const length = head.length === HEADER_BYTES ? head.readUInt32BE(MAGIC.length) : 0;
    const record = await file.read(Math.min(length, MAX_MANIFEST_BYTES));
    const manifest = record.length === length ? decodeManifest(record, SNAPSHOT_CHUNK_BYTES, path) : null;
    if (manifest === null || !hasValidBackupFields(manifest)) {
      throw corruptBackupError(path, `is corrupt: invalid manifest at byte ${HEADER_BYTES}`);
    }
    assertFeatureLevel(manifest.membership, FEATURE_LEVELS, path);
    return new BackupFile(path, file, manifest, Buffer.concat([head, record]));
  } catch (error) {
    await file.close();
    throw error;
  }
}

/** An open backup. Its content can be read once, by `check`. */
export class BackupFile implements AsyncDisposable {
  readonly path: string;
  readonly manifest: BackupManifest;
  readonly #file: ByteSource;
  readonly #head: Buffer;

  constructor(path: string, file: ByteSource, manifest: BackupManifest, head: Buffer) {
    this.path = path;
    this.manifest = manifest;
    this.#file = file;
    this.#head = head;
  }

  /** The file offset just after the last chunk. */
  get #chunksEndOffset(): number {
    return this.#head.length + this.manifest.bytes;
  }

  /**
   * Reads the whole file and yields each corrupt part. `onIntactChunk` is called with each intact chunk,
   * until the first corrupt chunk is found.
   */
  async *#findCorruption(onIntactChunk: ChunkHandler = () => {}): AsyncGenerator<BackupCorruption> {
    await using hash = createFileHash(this.manifest.bytes);
    await hash.update(this.#head);
    let isSound = true;
    const chunks = readAhead(1, async (index) => {
      if (index === this.manifest.chunks.length) return null;
      const [from, to] = chunkRange(this.manifest, index, SNAPSHOT_CHUNK_BYTES);
      return { index, from, to, chunk: await this.#file.read(to - from) };
    });
    for await (const { index, from, to, chunk } of chunks) {
      const offset = this.#head.length + from;
      await hash.update(chunk);
      if (isValidChunk(this.manifest, index, chunk, SNAPSHOT_CHUNK_BYTES)) {
        if (isSound) await onIntactChunk(chunk);
        continue;
      }
      isSound = false;
      const what = chunk.length < to - from ? 'is truncated' : 'failed verification';
      yield { offset, what: `chunk ${index} ${what}` };
    }
    // Check the file's hash only if all chunks are intact. A corrupt chunk is already reported, and always
    // causes a hash mismatch too.
    if (isSound) yield* this.#findTrailerCorruption(hash);
  }

  async *#findTrailerCorruption(hash: FileHash): AsyncGenerator<BackupCorruption> {
    const padding = paddingAfter(this.#chunksEndOffset);
    const end = padding + HASH_BYTES;
    const rest = await this.#file.read(end + 1);
    if (rest.length > end) {
      yield { offset: this.#chunksEndOffset + end, what: 'unexpected trailing data' };
    }
    await hash.update(rest.subarray(0, padding));
    if (!rest.subarray(padding, end).equals(await hash.digest())) {
      yield { offset: this.#chunksEndOffset, what: 'the file checksum does not match' };
    }
  }

  /**
   * Verifies the file. Rejects with CORRUPT and one message that lists the corrupt parts. `onIntactChunk` is
   * called with each chunk up to the first corrupt one.
   */
  async check(onIntactChunk?: ChunkHandler): Promise<void> {
    const found: string[] = [];
    for await (const { what, offset } of this.#findCorruption(onIntactChunk)) {
      found.push(`${what} (at byte ${offset})`);
    }
    if (found.length > 0) throw corruptBackupError(this.path, `is corrupt: ${describeCorruption(found)}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#file.close();
  }
}

const MAX_LISTED = 10;

function describeCorruption(corruption: readonly string[]): string {
  const rest = corruption.length - MAX_LISTED;
  return [...corruption.slice(0, MAX_LISTED), ...(rest > 0 ? [`and ${rest} more`] : [])].join(', ');
}

function corruptBackupError(path: string, what: string): QuorateError {
  const hint = 'The snapshot cannot be restored; use another snapshot file.';
  return errorWithHint('CORRUPT', `${path} ${what}`, hint);
}
