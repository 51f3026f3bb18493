/**
 * Provides snapshots to clients, as for backups. Each request names a log entry that the snapshot must
 * include. If the snapshot in progress ends before that entry, the request waits for the next snapshot. A
 * snapshot stays on disk until all its clients have released it.
 */

import type { Principal } from '../../../kv/contract/principal.ts';
import type { LogIndex } from '../../../raft/contract/types.ts';
import type { SnapshotStore } from '../../../storage/index.ts';
import { QuorateError } from '../../../wire/errors.ts';
import type { SnapshotManifest } from '../../../wire/messages/peer-protocol.ts';

/**
 * The most snapshots that clients may hold concurrently. Each may keep an otherwise unneeded snapshot on
 * disk.
 */
const MAX_PINNED = 4;
/**
 * The most snapshots that one principal may hold concurrently, so that other principals can still make
 * backups.
 */
const MAX_PINNED_PER_PRINCIPAL = 2;

export interface PinnedSnapshot {
  readonly manifest: SnapshotManifest;
  /** Reads one chunk of the snapshot. Rejects with CORRUPT if the chunk is missing or corrupt. */
  read(chunk: number): Promise<Uint8Array>;
  release(): void;
}

interface SnapshotRequest {
  readonly principal: Principal;
  readonly through: LogIndex;
  readonly made: PromiseWithResolvers<SnapshotManifest>;
  id: string | null;
}

type ReadableSnapshots = Pick<SnapshotStore, 'manifests' | 'read'>;

export class OnDemandSnapshots {
  readonly #store: ReadableSnapshots;
  readonly #requests = new Set<SnapshotRequest>();

  constructor(store: ReadableSnapshots) {
    this.#store = store;
  }

  /** Whether a client waits for a snapshot that is not complete yet. */
  get isAwaited(): boolean {
    return [...this.#requests].some(({ id }) => id === null);
  }

  /** Whether clients wait, and a snapshot that ends at `index` would serve none of them. */
  needsOnlyNewerThan(index: LogIndex): boolean {
    return this.isAwaited && [...this.#requests].every(({ id, through }) => id !== null || through > index);
  }

  *inUse(): IterableIterator<string> {
    for (const { id } of this.#requests) if (id !== null) yield id;
  }

  /**
   * Resolves with a snapshot that contains the entry `through`, and keeps it on disk until it is released.
   * Rejects with OVERLOADED, with the error of a failed snapshot, or with SHUTTING_DOWN if the node stops
   * first.
   */
  async take(through: LogIndex, principal: Principal): Promise<PinnedSnapshot> {
    if (this.#requests.size === MAX_PINNED) {
      throw new QuorateError(
        'OVERLOADED',
        `this node has reached its limit of ${MAX_PINNED} concurrent snapshot downloads; try again later`,
      );
    }
    const own = [...this.#requests].filter((request) => request.principal === principal).length;
    if (own === MAX_PINNED_PER_PRINCIPAL) {
      throw new QuorateError(
        'OVERLOADED',
        `${principal} has reached the per-principal limit of ${own} concurrent snapshot downloads`,
      );
    }
    const request: SnapshotRequest = { principal, through, made: Promise.withResolvers(), id: null };
    this.#requests.add(request);
    const newest = this.#store.manifests[0];
    if (newest !== undefined) this.made(newest);
    const manifest = await request.made.promise;
    return {
      manifest,
      read: async (chunk) => {
        const bytes = await this.#store.read(manifest.id, chunk);
        if (bytes !== null) return bytes;
        throw new QuorateError('CORRUPT', `snapshot ${manifest.id} is missing data`);
      },
      release: () => void this.#requests.delete(request),
    };
  }

  made(manifest: SnapshotManifest): void {
    for (const request of this.#requests) {
      if (request.id !== null || manifest.last.index < request.through) continue;
      request.id = manifest.id;
      request.made.resolve(manifest);
    }
  }

  /** Tells the waiting clients why there will be no snapshot. */
  reject(error: QuorateError): void {
    for (const request of this.#requests) {
      if (request.id !== null) continue;
      this.#requests.delete(request);
      request.made.reject(error);
    }
  }

  halt(): void {
    this.reject(new QuorateError('SHUTTING_DOWN', 'the node stopped before the snapshot was created'));
  }
}
