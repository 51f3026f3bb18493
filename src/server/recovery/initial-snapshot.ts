/** Writes the first snapshot of a new cluster, to the data directories of all its members at once. */
import { invariant } from '../../base/assert.ts';
import type { ProgressListener } from '../../base/progress-step.ts';
import type { StateCapture, StateRow } from '../../kv/index.ts';
import type { LogIndex } from '../../raft/contract/types.ts';
import {
  SNAPSHOT_CHUNK_BYTES,
  type SnapshotManifest,
  type SnapshotStore,
  type SnapshotWriter,
} from '../../storage/index.ts';
import { encodeChunks } from '../maintenance/snapshots/chunks.ts';

/** The chunks of one write share a sync. */
const CHUNKS_PER_WRITE = 16;

export type NewClusterFacts = Pick<SnapshotManifest, 'clusterId' | 'term' | 'membership'>;

export interface InitialSnapshotOptions {
  readonly randomBytes: (count: number) => Uint8Array;
  readonly interrupt?: AbortSignal | undefined;
  /** Called with a line that says how far the restore has come. */
  readonly progress?: ProgressListener | undefined;
}

/** Calls must not overlap. Disposing of it waits for the write in progress. */
export class InitialSnapshot implements AsyncDisposable {
  readonly #lastIndex: LogIndex;
  readonly #options: InitialSnapshotOptions;
  readonly #writers: readonly SnapshotWriter[];
  /** One buffer is filled while the other is written. */
  #filling: Uint8Array;
  #spare: Uint8Array;
  #filledBytes = 0;
  #writing: Promise<unknown> = Promise.resolve();

  constructor(stores: readonly SnapshotStore[], lastIndex: LogIndex, options: InitialSnapshotOptions) {
    const id = `${lastIndex}-${Buffer.from(options.randomBytes(4)).toString('hex')}`;
    const batchBytes = CHUNKS_PER_WRITE * (stores[0]?.chunkBytes ?? SNAPSHOT_CHUNK_BYTES);
    this.#lastIndex = lastIndex;
    this.#options = options;
    this.#writers = stores.map((store) => store.begin(id));
    this.#filling = new Uint8Array(batchBytes);
    this.#spare = new Uint8Array(batchBytes);
  }

  /** Appends a copy of encoded rows. */
  async append(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length;) {
      const part = bytes.subarray(at, at + this.#filling.length - this.#filledBytes);
      this.#filling.set(part, this.#filledBytes);
      this.#filledBytes += part.length;
      at += part.length;
      if (this.#filledBytes === this.#filling.length) await this.#beginWrite();
    }
  }

  async appendRows(pages: Iterable<readonly StateRow[]>): Promise<void> {
    const { interrupt, progress } = this.#options;
    let bytes = 0;
    for (const batch of encodeChunks(pages, this.#filling.length)) {
      interrupt?.throwIfAborted();
      if (batch === null) continue;
      await this.append(batch);
      bytes += batch.length;
      const step = { label: 'writing the new snapshot', unit: 'bytes', done: bytes };
      if (bytes >= 2 ** 20) progress?.(`${step.label}, ${Math.floor(bytes / 2 ** 20)} MiB`, step);
    }
  }

  /** Completes the snapshot, whose rows must load as the state `capture`, and returns its manifest. */
  async finish(
    { clusterId, term, membership }: NewClusterFacts,
    { appliedIndex, clusterTimeMs, revision, compactRevision, digest }: StateCapture,
  ): Promise<SnapshotManifest> {
    invariant(appliedIndex === this.#lastIndex, 'a snapshot must end at the index in its id');
    if (this.#filledBytes > 0) await this.#beginWrite();
    await this.#writing;
    const facts = {
      clusterId,
      last: { index: this.#lastIndex, term },
      term,
      membership,
      membershipIndex: this.#lastIndex,
      terms: [],
      clusterTimeMs,
      revision,
      compactRevision,
      digest,
    };
    const [manifest] = await Promise.all(this.#writers.map((writer) => writer.finish(facts)));
    if (manifest === undefined) throw new Error('a restored cluster must have at least one member');
    return manifest;
  }

  async #beginWrite(): Promise<void> {
    await this.#writing;
    const batch = this.#filling.subarray(0, this.#filledBytes);
    [this.#filling, this.#spare] = [this.#spare, this.#filling];
    this.#filledBytes = 0;
    this.#writing = Promise.all(this.#writers.map((writer) => writeChunks(writer, batch)));
    // A failure is thrown by the next call that waits for this write.
    this.#writing.catch(() => {});
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#writing.catch(() => {});
  }
}

async function writeChunks(writer: SnapshotWriter, chunks: Uint8Array): Promise<void> {
  await new Promise<void>((resolve, reject) => {
    writer.write(chunks, (error) => (error === null ? resolve() : reject(error)));
  });
}
