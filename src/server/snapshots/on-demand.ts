/**
 * Provides snapshots to clients, as for backups. Each request names a log entry that the snapshot must include. If the
 * snapshot in progress ends before that entry, the request waits for the next snapshot. A snapshot stays on disk until
 * all its clients have released it.
 */
import type { Caller } from '../../kv/contract/caller.ts';
import type { LogIndex } from '../../raft/contract/types.ts';
import type { SnapshotStore } from '../../storage/index.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { SnapshotManifest } from '../../wire/messages/peer-protocol.ts';
import { Deferred } from '../contract/deferred.ts';

/** The most snapshots that clients may hold at once. Each may keep an otherwise unneeded snapshot on disk. */
const HELD_MAX = 4;
/** The most snapshots that one caller may hold at once, so that other callers can still make backups. */
const HELD_BY_CALLER_MAX = 2;

export interface HeldSnapshot {
  readonly manifest: SnapshotManifest;
  /** Reads one chunk of the snapshot. Rejects with CORRUPT if the chunk is missing or damaged. */
  read(chunk: number): Promise<Uint8Array>;
  release(): void;
}

interface Demand {
  readonly caller: Caller;
  readonly through: LogIndex;
  readonly made: Deferred<SnapshotManifest>;
  id: string | null;
}

export class SnapshotsOnDemand {
  readonly #store: Pick<SnapshotStore, 'manifests' | 'read'>;
  readonly #demands = new Set<Demand>();

  constructor(store: Pick<SnapshotStore, 'manifests' | 'read'>) {
    this.#store = store;
  }

  /** Whether a client waits for a snapshot that is not complete yet. */
  get isWaitedFor(): boolean {
    return [...this.#demands].some(({ id }) => id === null);
  }

  *inUse(): IterableIterator<string> {
    for (const { id } of this.#demands) if (id !== null) yield id;
  }

  /**
   * Resolves with a snapshot that contains the entry `through`, and keeps it on disk until it is released. Rejects with
   * OVERLOADED or NO_SPACE, or with SHUTTING_DOWN if the node stops first.
   */
  async take(through: LogIndex, caller: Caller): Promise<HeldSnapshot> {
    if (this.#demands.size === HELD_MAX) {
      throw new QuorateError(
        'OVERLOADED',
        `${HELD_MAX} snapshots of this node are being saved, which is the limit; try again later`,
      );
    }
    const own = [...this.#demands].filter((demand) => demand.caller === caller).length;
    if (own === HELD_BY_CALLER_MAX) {
      throw new QuorateError(
        'OVERLOADED',
        `${caller} is saving ${own} snapshots of this node, which is the limit for one caller`,
      );
    }
    const demand: Demand = { caller, through, made: new Deferred(), id: null };
    this.#demands.add(demand);
    const newest = this.#store.manifests[0];
    if (newest !== undefined) this.made(newest);
    const manifest = await demand.made.promise;
    return {
      manifest,
      read: async (chunk) => {
        const bytes = await this.#store.read(manifest.id, chunk);
        if (bytes !== null) return bytes;
        throw new QuorateError('CORRUPT', `snapshot ${manifest.id} has lost its data`);
      },
      release: () => void this.#demands.delete(demand),
    };
  }

  made(manifest: SnapshotManifest): void {
    for (const demand of this.#demands) {
      if (demand.id !== null || manifest.last.index < demand.through) continue;
      demand.id = manifest.id;
      demand.made.resolve(manifest);
    }
  }

  /** Tells the waiting clients why there will be no snapshot. */
  refuse(error: QuorateError): void {
    for (const demand of this.#demands) {
      if (demand.id !== null) continue;
      this.#demands.delete(demand);
      demand.made.reject(error);
    }
  }

  halt(): void {
    this.refuse(new QuorateError('SHUTTING_DOWN', 'the node stopped before the snapshot was made'));
  }
}
