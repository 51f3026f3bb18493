/** Converts a state into the chunks of a snapshot, and back. A row may be divided between two chunks. */

import type { ProgressListener } from '../../../base/progress-step.ts';
import type { StateLimits } from '../../../kv/cost/limits.ts';
import { type StateMachine, StateRestorer, type StateRow } from '../../../kv/index.ts';
import type { MemoryOptions } from '../../../kv/rows/memory-options.ts';
import { QuorateError } from '../../../wire/errors.ts';
import type { SnapshotManifest } from '../../../wire/messages/peer-protocol.ts';
import { StateRowReader } from '../../../wire/snapshots/state-codec.ts';
import { StateRowWriter } from '../../../wire/snapshots/state-writer.ts';

/**
 * Encodes the rows of a state into chunks of `chunkBytes` bytes; the last may be shorter. A chunk is valid
 * only until the iterator is advanced. Yields null after each page of rows, so that the caller can pause for
 * other work.
 */
export function* encodeChunks(
  pages: Iterable<readonly StateRow[]>,
  chunkBytes: number,
): IterableIterator<Uint8Array | null> {
  const writer = new StateRowWriter(chunkBytes);
  for (const page of pages) {
    for (const row of page) {
      writer.write(row);
      for (; writer.isFull; writer.next()) yield writer.chunk;
    }
    yield null;
  }
  if (writer.chunk.length > 0) yield writer.chunk;
}

/** Creates a state from the chunks of one snapshot, in order. */
export class SnapshotDecoder {
  readonly #manifest: SnapshotManifest;
  readonly #reader = new StateRowReader();
  readonly #restorer: StateRestorer;
  readonly #progress: StateOptions['progress'];
  #chunkCount = 0;
  #bytes = 0;

  constructor(manifest: SnapshotManifest, { stateLimits, newMemory, progress }: StateOptions) {
    this.#progress = progress;
    this.#manifest = manifest;
    this.#restorer = new StateRestorer(stateLimits, newMemory());
  }

  /** Adds the rows of the next chunk to the state. Throws CORRUPT if they are invalid. */
  add(chunk: Uint8Array): void {
    this.#treatErrorsAsCorruption(() => {
      for (const row of this.#reader.push(chunk)) this.#restorer.add(row);
    });
    this.#chunkCount += 1;
    this.#bytes += chunk.length;
    const { chunks, bytes: total } = this.#manifest;
    const label = 'loading the snapshot';
    const line = `${label}, ${Math.floor((100 * this.#chunkCount) / chunks.length)} %`;
    this.#progress?.(line, { label, unit: 'bytes', done: this.#bytes, total });
  }

  /**
   * Returns the restored state machine. Throws CORRUPT unless its index and digest match the snapshot's
   * manifest.
   */
  finish(): StateMachine {
    const { last, digest } = this.#manifest;
    const machine = this.#treatErrorsAsCorruption(() =>
      this.#reader.isDone ? this.#restorer.finish() : null,
    );
    if (machine?.appliedIndex === last.index && machine.digest() === digest) return machine;
    this.abandon();
    throw this.#corruptError();
  }

  /** Releases the partly restored state. Call this if it is not needed any more. */
  abandon(): void {
    this.#restorer.abandon();
  }

  /**
   * Runs `work`, and turns unexpected errors into CORRUPT. During a restore, a broken invariant of the state
   * machine means corrupt data, not a bug.
   */
  #treatErrorsAsCorruption<T>(work: () => T): T {
    try {
      return work();
    } catch (error) {
      this.abandon();
      throw QuorateError.is(error) ? error : this.#corruptError(error);
    }
  }

  #corruptError(cause?: unknown): QuorateError {
    const message = `snapshot ${this.#manifest.id} is corrupt: its content does not match its digest`;
    return new QuorateError('CORRUPT', message, { cause });
  }
}

/** The options of each state machine of a node. */
export interface StateOptions {
  readonly stateLimits: StateLimits | undefined;
  /**
   * Returns the value storage for a new state machine. Each state machine gets its own temporary file for
   * values that do not fit into memory.
   */
  newMemory(this: void): MemoryOptions;
  /** Called for each chunk, and for each entry that an offline command replays. */
  readonly progress?: ProgressListener | undefined;
}
