/**
 * Regularly reads the log and the snapshots from the disk, slowly enough not to disturb clients. Otherwise a
 * corrupt block would be found only when it is needed.
 *
 *   a chunk of a snapshot is corrupt   the snapshot is removed and a new one made
 *   a block of the log is corrupt      a new snapshot replaces the log up to there (Snapshots.replaceLog)
 *
 * A read error, as from a bad sector, is handled like a checksum failure.
 *
 * A snapshot cannot replace a corrupt entry that is not applied yet. The next pass, which starts early after
 * any corruption, finds that entry again. If the node restarts before the log is replaced, the node finds the
 * log incomplete and rejoins the cluster with an empty data directory (runtime-loader.ts).
 */

import type { NodeStatus } from '../../../admin/status.ts';
import type { Cancel, Millis } from '../../../base/clock.ts';
import type { LogIndex } from '../../../raft/contract/types.ts';
import type { LogCheckCursor, LogStore, SnapshotManifest, SnapshotStore } from '../../../storage/index.ts';
import { QuorateError } from '../../../wire/errors.ts';
import type { HostClock, ScrubSchedule } from '../../host/node-host.ts';

export const SCRUB_SCHEDULE: ScrubSchedule = {
  /**
   * How fast the scrubber (a background check for corrupt data) reads. Even a slow disk is 25 times as fast.
   */
  bytesPerSecond: 4 * 1024 * 1024,
  initialDelayMs: 60_000,
  intervalMs: 3_600_000,
  retryIntervalMs: 30_000,
};

/** The shortest pause between two reads of the scrubber. */
const MIN_PAUSE_MS = 10;
/** The node counts as busy if the scrubber's timer is delayed by more than this. */
const LATE_MS = 20;
/**
 * The extra pause before the scrubber's next read when the node is busy. After the pause, the scrubber reads
 * even if the node is still busy. Otherwise the data of an always busy node would never be checked.
 */
const BUSY_PAUSE_MS = 1_000;

export interface ScrubberOptions {
  readonly clock: HostClock;
  readonly log: Pick<LogStore, 'check'>;
  readonly store: Pick<SnapshotStore, 'manifests' | 'isManifestIntact' | 'read' | 'markCorrupt'>;
  readonly schedule: ScrubSchedule;
  readonly isBusy: () => boolean;
  /**
   * Called when the log is corrupt at the index `corruptAt`, to have a snapshot replace that part of the log.
   */
  readonly replaceLog: (corruptAt: LogIndex) => void;
  readonly warn: (message: string) => void;
  readonly failed: (error: unknown) => void;
}

export type ScrubStatus = Pick<NodeStatus['integrity'], 'scrubbedMsAgo' | 'scrubbedBytes' | 'corrupt'>;

export const NEVER_SCRUBBED: ScrubStatus = { scrubbedMsAgo: -1, scrubbedBytes: 0, corrupt: [] };

export class Scrubber {
  readonly #options: ScrubberOptions;
  #bytes = 0;
  #found: string[] = [];
  #last: { readonly endedAt: Millis; readonly bytes: number; readonly corrupt: readonly string[] } | null =
    null;
  #cancel: Cancel = () => {};
  #halted = false;

  constructor(options: ScrubberOptions) {
    this.#options = options;
  }

  get status(): ScrubStatus {
    if (this.#last === null) return NEVER_SCRUBBED;
    const { endedAt, bytes, corrupt } = this.#last;
    return { scrubbedMsAgo: this.#options.clock.now() - endedAt, scrubbedBytes: bytes, corrupt };
  }

  start(): void {
    this.#scheduleNextPass(this.#options.schedule.initialDelayMs);
  }

  halt(): void {
    this.#halted = true;
    this.#cancel();
  }

  #scheduleNextPass(delayMs: Millis): void {
    this.#cancel = this.#options.clock.schedule(delayMs, () => {
      this.#bytes = 0;
      this.#found = [];
      this.#checkLog(null);
    });
  }

  #checkLog(cursor: LogCheckCursor | null): void {
    const { log, store, failed, replaceLog } = this.#options;
    log.check(cursor, (error, { bytes, next, corruptAt }) => {
      if (this.#halted) return;
      if (error !== null) return failed(error);
      if (corruptAt !== null) {
        this.#reportCorruption(`the log at index ${corruptAt}`, 'a block is corrupt or unreadable');
        replaceLog(corruptAt);
      }
      this.#continueThrottled(bytes, () => {
        if (next === null) this.#checkSnapshots(store.manifests, 0);
        else this.#checkLog(next);
      });
    });
  }

  /** Checks the snapshots in the list one after another, beginning at `chunk` of the first one. */
  #checkSnapshots([manifest, ...others]: readonly SnapshotManifest[], chunk: number): void {
    if (manifest === undefined) return this.#finishPass();
    const onRead = (bytes: Uint8Array | null): void => {
      if (this.#halted) return;
      // The snapshot was checked to its end, or was deleted meanwhile.
      if (bytes === null) {
        this.#checkSnapshots(others, 0);
      } else {
        this.#continueThrottled(bytes.length, () => this.#checkSnapshots([manifest, ...others], chunk + 1));
      }
    };
    const onError = (error: unknown): void => {
      if (this.#halted) return;
      if (!QuorateError.is(error) || error.code !== 'CORRUPT') return this.#options.failed(error);
      this.#reportCorruption(`snapshot ${manifest.id}`, error.message);
      this.#options.store.markCorrupt(manifest);
      this.#checkSnapshots(others, 0);
    };
    this.#read(manifest, chunk).then(onRead, onError);
  }

  async #read(manifest: SnapshotManifest, chunk: number): Promise<Uint8Array | null> {
    const { store } = this.#options;
    if (chunk > 0 || (await store.isManifestIntact(manifest))) return await store.read(manifest.id, chunk);
    throw new QuorateError('CORRUPT', `the manifest of snapshot ${manifest.id} is corrupt or unreadable`);
  }

  #reportCorruption(what: string, reason: string): void {
    this.#found.push(what);
    this.#options.warn(`${what} is corrupt on disk: ${reason}; a new snapshot will replace it`);
  }

  #finishPass(): void {
    const { clock, schedule } = this.#options;
    this.#last = { endedAt: clock.now(), bytes: this.#bytes, corrupt: this.#found };
    this.#scheduleNextPass(this.#found.length === 0 ? schedule.intervalMs : schedule.retryIntervalMs);
  }

  #continueThrottled(bytes: number, next: () => void): void {
    const { clock, schedule, isBusy } = this.#options;
    this.#bytes += bytes;
    const pauseMs = Math.max(MIN_PAUSE_MS, Math.ceil((bytes * 1_000) / schedule.bytesPerSecond));
    const due = clock.now() + pauseMs;
    this.#cancel = clock.schedule(pauseMs, () => {
      if (isBusy() || clock.now() - due > LATE_MS) this.#cancel = clock.schedule(BUSY_PAUSE_MS, next);
      else next();
    });
  }
}
