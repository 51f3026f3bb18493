/**
 * Turns a fetched snapshot into the node's state, and remembers failed fetches. It outlives the node's
 * runtimes, because the old runtime is closed before the new state is built: a node has memory for only one
 * state.
 *
 *   all chunks on disk ─► old runtime closed ─► state built ─► digest right ─► manifest durable ─► new runtime
 *
 * Until its manifest is written, a snapshot replaces nothing. So after a failure or a crash the node starts
 * again from its own snapshot and log.
 */
import type { SnapshotStore } from '../../../storage/index.ts';
import { QuorateError } from '../../../wire/errors.ts';
import type { SnapshotManifest } from '../../../wire/messages/peer-protocol.ts';
import type { HostClock } from '../../host/node-host.ts';
import { SnapshotBackoff } from './backoff.ts';
import type { StateOptions } from './chunks.ts';
import { decodeSnapshot, type RestoredState } from './restore.ts';

export interface InstallerOptions {
  readonly store: SnapshotStore;
  readonly clock: Pick<HostClock, 'now'>;
  readonly state: StateOptions;
  readonly warn: (message: string) => void;
}

export class SnapshotInstaller {
  readonly #options: InstallerOptions;
  readonly #backoff: SnapshotBackoff;
  #lastCorruptId: string | null = null;

  constructor(options: InstallerOptions) {
    this.#options = options;
    this.#backoff = new SnapshotBackoff(options.clock);
  }

  /** False during the pause after a failed fetch. */
  get mayFetch(): boolean {
    return this.#backoff.isOver;
  }

  /**
   * The partly fetched snapshots that are worth resuming. The last one that turned out to be corrupt is left
   * out, because the sender would then offer it again instead of a newer one.
   */
  get resumableIds(): readonly string[] {
    return this.#options.store.unfinished.filter((id) => id !== this.#lastCorruptId);
  }

  /**
   * Builds the state from a snapshot whose chunks are all on disk, and then writes its manifest. Returns null
   * if the snapshot is corrupt or the disk is full.
   */
  async install(manifest: SnapshotManifest): Promise<RestoredState | null> {
    const { store, state } = this.#options;
    let restored: RestoredState | null = null;
    try {
      const incoming = await store.receive(manifest);
      restored = await decodeSnapshot(manifest, state, () => incoming.readStoredChunk());
      await incoming.finish();
    } catch (error) {
      restored?.machine.close();
      await this.backOffOrRethrow(manifest, error);
      return null;
    }
    this.#backoff.succeeded();
    return restored;
  }

  /**
   * Starts a pause after corrupt data or a full disk. Rejects with any other `error`, which must stop the
   * node.
   */
  async backOffOrRethrow({ id }: SnapshotManifest, error: unknown): Promise<void> {
    if (!QuorateError.is(error) || (error.code !== 'CORRUPT' && error.code !== 'NO_SPACE')) throw error;
    const { store, warn } = this.#options;
    warn(`failed to install snapshot ${id}: ${error.message}; ${this.#backoff.failed()}`);
    if (error.code === 'CORRUPT') this.#lastCorruptId = id;
    else await store.discard(id);
  }
}
