import type { SnapshotManifest } from '../../../../src/storage/index.ts';
import {
  contentOf,
  fetchSnapshot,
  makeSnapshot,
  readSnapshot,
  snapshotAt,
} from '../../../unit/storage/snapshot-calls.ts';
import { afterSnapshotInstall, lastOf, type Model, positionAt, type Step } from '../../storage/model.ts';
import { StorageFixture } from './storage-fixture.ts';

export type Action =
  | { readonly type: 'write'; readonly step: Step }
  /**
   * Creates a snapshot of almost the whole log. Two snapshots are kept, and the log from the older one on.
   */
  | { readonly type: 'make' }
  /**
   * Receives another node's snapshot whose position is relative to the end of the log. Then the log is opened
   * again.
   */
  | { readonly type: 'fetch'; readonly ahead: number };

/**
 * A directory with snapshots. After a crash, acknowledged data must exist, and deleted data may still exist.
 */
export class SnapshotFixture extends StorageFixture {
  /** Finished snapshots that were not deleted. */
  kept: readonly SnapshotManifest[] = [];
  #idSuffix = 0;

  async perform(action: Action): Promise<void> {
    if (action.type === 'write') await this.write(action.step);
    else if (action.type === 'make') await this.#make();
    else await this.#fetch(action.ahead);
  }

  /**
   * The snapshots that must exist with this log. If the log began again after a snapshot, earlier snapshots
   * may be missing.
   */
  keptBeside(found: Model): readonly SnapshotManifest[] {
    const { base } = this.acknowledged;
    const installed = this.attempted.find(
      (each) => each.base !== base && each.base.index === found.base.index,
    );
    return installed === undefined ? this.kept : [];
  }

  /**
   * Reads all snapshots that a new process finds and returns whether they are correct; null if the process
   * died.
   */
  async readAll(): Promise<boolean | null> {
    const { snapshots } = this.directory;
    for (const { id, chunks } of snapshots.manifests) {
      const found = await this.settled(readSnapshot(snapshots, id, chunks.length));
      const content = contentOf(id, chunks.length, snapshots.chunkBytes);
      if (found === null || Buffer.compare(found, content) !== 0) return false;
    }
    return true;
  }

  async #make(): Promise<void> {
    const { index } = lastOf(this.acknowledged);
    // Also uses positions inside a block, not only its end.
    const last = positionAt(this.acknowledged, Math.max(this.committed, index - (this.#idSuffix % 3)));
    if (last.index === 0) return;
    // The content of a snapshot is committed, even if the snapshot is never completed.
    this.committed = last.index;
    const { snapshots } = this.directory;
    this.#idSuffix += 1;
    const made = await this.settled(makeSnapshot(snapshots, last, { idSuffix: this.#idSuffix, chunks: 2 }));
    if (made === null) return;
    this.kept = snapshots.manifests.slice(0, 2);
    const deleted = await this.settled(
      snapshots.deleteAllExcept(new Set(this.kept.map(({ id }) => id))).then(() => true),
    );
    const older = this.kept[1];
    if (deleted === true && older !== undefined) this.log.compact(older.last.index, () => {});
  }

  async #fetch(ahead: number): Promise<void> {
    const { index, term } = lastOf(this.acknowledged);
    const last = { index: Math.max(this.committed + 1, index + ahead), term: term + 1 };
    const { snapshots } = this.directory;
    this.#idSuffix += 1;
    const next = afterSnapshotInstall(this.acknowledged, last);
    this.attempted.push(next);
    const other = snapshotAt(last, snapshots.chunkBytes, { idSuffix: this.#idSuffix, chunks: 2 });
    const fetched = await this.settled(fetchSnapshot(snapshots, other).then(() => true));
    if (fetched !== true) return;
    this.continueFrom(next);
    this.kept = [other.manifest];
    this.committed = last.index;
    await this.openLogAgain();
  }
}
