/**
 * Decides which snapshots are kept, and which part of the log.
 *
 *   log            ├────────────────────────────────┤      begins at the oldest snapshot that is kept
 *   snapshots      older           newest
 *
 * The older snapshot is used if the newest turns out to be corrupt at a start. The log after the older
 * snapshot serves followers that are behind. When disk space is low, the older snapshot and that part of the
 * log are deleted. While two nodes have different states, the last snapshot from before the divergence is
 * kept as well. A third node can replay the log from that snapshot, and so show which state is right.
 */

import { messageOf } from '../../../base/thrown.ts';
import type { LogIndex } from '../../../raft/contract/types.ts';
import type { SnapshotManifest, SnapshotStore } from '../../../storage/index.ts';

const RETAINED_SNAPSHOTS = 2;

export interface RetentionOptions {
  readonly store: SnapshotStore;
  /** Returns the ids of the snapshots that are being sent to peers. The log after them must be kept too. */
  readonly idsBeingSent: () => Iterable<string>;
  /** Returns the ids of the snapshots that clients are downloading. The log after them need not be kept. */
  readonly idsBeingSaved: () => Iterable<string>;
  /** Returns how far the log can be deleted, up to `through`, without entries that an archiver has pinned. */
  readonly releaseUnpinned: (through: LogIndex) => LogIndex;
  /** Deletes the log up to this index. */
  readonly compact: (through: LogIndex) => void;
  readonly warn: (message: string) => void;
  readonly failed: (error: unknown) => void;
}

export class SnapshotRetention {
  readonly #options: RetentionOptions;
  #keepingNewest = false;
  /**
   * When disk space is low or the log is corrupt, the node verifies its newest snapshot and deletes the older
   * ones. This is the id of the snapshot that it last kept in that way; null if there is none.
   */
  #soleRetainedId: string | null = null;
  #halted = false;

  constructor(options: RetentionOptions) {
    this.#options = options;
  }

  halt(): void {
    this.#halted = true;
  }

  /**
   * Deletes the snapshots and the log that are no longer needed. Only this method keeps what followers and
   * archivers have pinned, so disk pressure and log repair override a pin. The last snapshot at or before
   * `agreedIndex`, where a majority had this node's state, is kept too.
   */
  prune(agreedIndex: LogIndex, pinnedBefore: (index: LogIndex) => Iterable<SnapshotManifest>): void {
    const { store } = this.#options;
    const kept = store.manifests.slice(0, RETAINED_SNAPSHOTS);
    const agreed = store.manifests.find(({ last }) => last.index <= agreedIndex);
    const needed = [...kept, ...pinnedBefore(kept.at(-1)?.last.index ?? 0)];
    if (agreed !== undefined) needed.push(agreed);
    if (!this.#halted) {
      this.#deleteAllExcept(needed, kept.length === RETAINED_SNAPSHOTS, this.#options.releaseUnpinned);
    }
  }

  /**
   * Verifies the newest snapshot, and then deletes older snapshots and the log before it. Called repeatedly
   * while disk space is low.
   */
  freeSpace(): void {
    const { store, idsBeingSent, idsBeingSaved } = this.#options;
    const [newest, ...older] = store.manifests;
    if (newest?.id !== this.#soleRetainedId) return this.#beginPruneToNewest('low disk space');
    if (newest === undefined || older.length === 0 || this.#halted) return;
    // Delete older snapshots that were kept for a peer or a client, once those have finished reading them.
    const inUse = new Set([...idsBeingSent(), ...idsBeingSaved()]);
    if (older.some(({ id }) => !inUse.has(id))) this.#deleteAllExcept([newest], true);
  }

  /**
   * Frees disk space after a new snapshot did not fit. Deletes the files of corrupt snapshots even if no
   * intact snapshot is left, because the new snapshot needs their space. A last snapshot that was only
   * unreadable is kept.
   */
  onNoSpace(): void {
    const { manifests, readError } = this.#options.store;
    if (this.#halted || (manifests.length === 0 && readError !== null)) return;
    this.#deleteAllExcept(manifests, false);
    this.freeSpace();
  }

  /**
   * Removes a corrupt part of the log: verifies the newest snapshot, and then deletes everything before it.
   */
  discardCorruptLog(): void {
    this.#beginPruneToNewest('the log before the newest snapshot is corrupt');
  }

  #beginPruneToNewest(why: string): void {
    const [newest] = this.#options.store.manifests;
    if (newest === undefined || this.#keepingNewest || this.#halted) return;
    this.#keepingNewest = true;
    this.#pruneToNewestIfIntact(newest, why).catch(this.#options.failed);
  }

  async #pruneToNewestIfIntact(newest: SnapshotManifest, why: string): Promise<void> {
    const { store, warn } = this.#options;
    const isWhole = await store.isIntact(newest);
    this.#keepingNewest = false;
    if (this.#halted || store.manifests[0] !== newest) return;
    if (!isWhole) {
      warn(`snapshot ${newest.id} is corrupt`);
      return store.markCorrupt(newest);
    }
    this.#soleRetainedId = newest.id;
    warn(`${why}: retaining only the newest snapshot, ${newest.id}`);
    this.#deleteAllExcept([newest], true);
  }

  #deleteAllExcept(
    kept: readonly SnapshotManifest[],
    compacts: boolean,
    limit = (through: LogIndex) => through,
  ): void {
    const { store, idsBeingSent, idsBeingSaved, compact, warn } = this.#options;
    const withLog = new Set([...kept.map(({ id }) => id), ...idsBeingSent()]);
    const oldest = store.manifests.findLast(({ id }) => withLog.has(id));
    // A file that cannot be deleted only takes space, and the next pruning retries the deletion.
    store
      .deleteAllExcept(new Set([...withLog, ...idsBeingSaved()]))
      .catch((error: unknown) => warn(messageOf(error)));
    if (compacts && oldest !== undefined) compact(limit(oldest.last.index));
  }
}
