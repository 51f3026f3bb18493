/**
 * Regularly makes a snapshot, in steps between other work:
 *
 *   1  the log has grown or the state has shrunk: capture a fixed view of the state, which later writes do not affect
 *   2  write it chunk by chunk, with pauses, and then the manifest
 *   3  delete what the snapshot makes unnecessary (retention.ts)
 *
 * If the disk has too little space, the size of the snapshot is only measured, without writing it.
 *
 * A failed snapshot loses nothing, because the log is kept. So the node runs on, reports the failure, and
 * tries again after increasing pauses.
 */
import type { Cancel, Millis } from '../../../base/clock.ts';
import { messageOf } from '../../../base/thrown.ts';
import type { Revision } from '../../../kv/contract/operation-and-query-types.ts';
import type { StateCapture, StateMachine } from '../../../kv/index.ts';
import type { DecisionLogger } from '../../../raft/contract/io.ts';
import type { Membership } from '../../../raft/contract/membership.ts';
import type { LogIndex, LogPosition, Term, TermRun } from '../../../raft/contract/types.ts';
import type { SnapshotMetadata, SnapshotStore, SnapshotWriter } from '../../../storage/index.ts';
import { QuorateError } from '../../../wire/errors.ts';
import type { SnapshotManifest } from '../../../wire/messages/peer-protocol.ts';
import type { HostClock } from '../../host/node-host.ts';
import type { StageTimer } from '../../metrics/stage-timer.ts';
import type { BackgroundRateLimiter } from './background-rate-limiter.ts';
import { SnapshotBackoff } from './backoff.ts';
import { BatchingWriter } from './batching-writer.ts';
import { encodeChunks } from './chunks.ts';
import { ShrinkDetector } from './shrink-detector.ts';

/** The shortest pause between two chunks of a dry run or a regular snapshot, so that other work can run. */
const MIN_PAUSE_MS = 4;
/**
 * The log must grow by this many times the size of the last snapshot before its size triggers the next one.
 * So those snapshots write at most half as many bytes as the log.
 */
const LOG_TO_STATE_RATIO = 2;
/**
 * The log's replay time triggers a snapshot only when it is this many times the time to load the last one. At
 * 2, the additional snapshots cost a tenth more CPU time under a full load of puts.
 */
const REPLAY_TO_LOAD_RATIO = 3.5;
/**
 * Under light load, this share of the usual log growth makes a snapshot due, which saves disk space and
 * restart time. The load is light if snapshots are `LIGHT_LOAD_INTERVAL_MS` apart and average less than 128
 * kB/s.
 */
const LIGHT_LOAD_LOG_SHARE = 1 / 4;
const LIGHT_LOAD_INTERVAL_MS = 120_000;
const LIGHT_LOAD_BYTES_PER_MS = 128;
/**
 * A snapshot is due when a restart would take this long to replay the log. The goal is that a restarted node
 * serves within three seconds. For a large state the limit is higher (`REPLAY_TO_LOAD_RATIO`).
 */
const MAX_REPLAY_MS = 1_500;
/**
 * The time that a restart needs to load one byte of a snapshot: 4 µs for a row of 300 bytes
 * (docs/internals/performance.md).
 */
const RESTORE_MS_PER_BYTE = 0.000_014;
/**
 * A snapshot lags if the log has grown by this many bytes more than the snapshot since that began. Under heavy
 * load, one page per event-loop turn is several times too slow, and a restart would replay all that log.
 */
const MAX_LAG_BYTES = 4 * 1024 * 1024;
/** The most pages of rows that a lagging snapshot encodes in one turn: about 3 ms. */
const LAGGING_PAGES_PER_TURN = 16;
/**
 * When disk space is low or the state has shrunk, the node makes an extra snapshot so that it can delete
 * older files. It does so only if the bytes saved exceed both this value and `WORTHWHILE_SHARE` of the new
 * snapshot's size.
 */
const WORTHWHILE_BYTES = 1024 * 1024;
const WORTHWHILE_SHARE = 1 / 4;
/**
 * The pause after a dry run, as a multiple of the dry run's duration. A dry run measures a snapshot's size
 * without writing it. The pause is long because dry runs often find that a new snapshot would free no space.
 */
const DRY_RUN_PAUSE_FACTOR = 10;
/**
 * A snapshot in progress keeps the keys that were deleted and compacted after it began. A node that catches
 * up from the log can add their replacements before the snapshot is done, and has no room for both. So a node
 * that is low on memory begins such a snapshot again once it has applied this much log, but only a few times
 * in a row, so that one is finished.
 */
const RESTART_AFTER_BYTES = 1024 * 1024;
const MAX_RESTARTS = 3;
const EMPTY_LOG: AppliedLogTotals = { bytes: 0, replayMs: 0 };
/**
 * A value below every revision. `#compactRevisionKnown` has this value until the size of a snapshot is first
 * known.
 */
const NEVER = -1;

/** What the node provides for making snapshots. */
export interface BuilderDeps {
  readonly store: SnapshotStore;
  readonly machine: StateMachine;
  readonly clock: HostClock;
  readonly stages: StageTimer;
  /** Limits the write rate of snapshots that are not urgent. */
  readonly writeLimiter: BackgroundRateLimiter;
  readonly clusterId: string;
  /**
   * The commit index stored in the log at startup. No snapshot is made until the node has applied the log
   * that far.
   */
  readonly committedAtStart: LogIndex;
  /** The bytes of log to apply between two snapshots. The interval is longer if snapshots are large. */
  readonly everyLogBytes: number;
  /** Returns eight random hex digits. */
  readonly randomSuffix: () => string;
  /**
   * Returns how many bytes of disk a new snapshot may use, given that the node can delete `freesBytes`
   * afterwards.
   */
  readonly spaceFor: (freesBytes: number) => number;
  /** Returns true while free disk space is low. */
  readonly isLowOnDisk: () => boolean;
  /** Returns true while keys nearly fill this node's heap. */
  readonly isLowOnMemory: () => boolean;
  /** Returns the term that is stored on this node's disk. */
  readonly durableTerm: () => Term;
  readonly explain?: DecisionLogger | undefined;
}

export interface BuilderOptions extends BuilderDeps {
  /** Called when a snapshot could not be made. */
  readonly notMade: (error: QuorateError) => void;
  /**
   * Returns true if a peer, a client or a log repair waits for a snapshot. A snapshot is then made even if
   * the log is short.
   */
  readonly isAwaited: (appliedIndex: LogIndex) => boolean;
  /** Returns true if a client waits for a backup. The backoff after a failed snapshot is then skipped. */
  readonly isBackupAwaited: () => boolean;
  /**
   * Returns true if a snapshot that ends at `index` would only delay the newer one that a backup waits for.
   */
  readonly isSuperseded: (index: LogIndex) => boolean;
  readonly made: (manifest: SnapshotManifest) => void;
  readonly warn: (message: string) => void;
  /** Called if a value of the state cannot be read from the scratch file. The node must stop. */
  readonly failed: (error: unknown) => void;
}

/** Totals for the log entries that were applied since this runtime started. */
export interface AppliedLogTotals {
  readonly bytes: number;
  /** The estimated time that a restart would need to replay these entries. */
  readonly replayMs: Millis;
}

/** What the builder needs to know about the log when it captures the state. */
export interface AppliedLogState {
  /** The last applied entry. */
  readonly last: LogPosition;
  readonly term: Term;
  readonly membership: Membership;
  readonly membershipIndex: LogIndex;
  readonly terms: readonly TermRun[];
}

interface SnapshotInProgress {
  readonly id: string;
  readonly capture: StateCapture;
  readonly facts: SnapshotMetadata;
  readonly chunks: Iterator<Uint8Array | null>;
  /** Writes the snapshot to disk; null in a dry run, which only measures the snapshot's size. */
  readonly output: { readonly writer: SnapshotWriter; readonly batches: BatchingWriter } | null;
  readonly begunAt: Millis;
  readonly log: AppliedLogTotals;
  /**
   * The most bytes that the snapshot may use; it can only fall. The current free space alone is not a safe
   * limit, because it is measured only once a second.
   */
  maxBytes: number;
  /** The number of rows in the state. */
  readonly rows: number;
  bytes: number;
  /** True once all rows are written, and only the manifest is missing. */
  hasAllRows: boolean;
}

export class SnapshotBuilder {
  readonly #options: BuilderOptions;
  readonly #backoff: SnapshotBackoff;
  readonly #shrinkDetector: ShrinkDetector;
  #isDueByShrinking = false;
  #current: SnapshotInProgress | null = null;
  /** The current totals of the applied log. `#logBefore` holds the totals at the last complete snapshot. */
  #log: AppliedLogTotals = EMPTY_LOG;
  #logBefore: AppliedLogTotals = EMPTY_LOG;
  /**
   * The expected size of the next snapshot: the size of the last one that was written, or measured in a dry
   * run.
   */
  #expectedBytes: number;
  /**
   * The oldest revision in history when the next snapshot's size was last estimated (`#expectedBytes`). If
   * history has been compacted further since then, the estimate may be too high.
   */
  #compactRevisionKnown: Revision;
  /** The number of rows in the state when the last snapshot was made or measured. */
  #rowsKnown = 0;
  #measureAt: Millis = 0;
  /** How many snapshots were abandoned for lack of memory since the last complete one. */
  #restarts = 0;
  /** Why the last attempt failed, and the space that it had; null once a snapshot is complete. */
  #failure: { readonly error: QuorateError; readonly availableBytes: number } | null = null;
  #cancel: Cancel = () => {};
  #halted = false;

  constructor(options: BuilderOptions) {
    this.#options = options;
    this.#backoff = new SnapshotBackoff(options.clock);
    this.#shrinkDetector = new ShrinkDetector(options.machine, options.store.manifests);
    const [newest] = options.store.manifests;
    this.#expectedBytes = newest?.bytes ?? 0;
    this.#compactRevisionKnown = newest?.compactRevision ?? NEVER;
  }

  /** Whether a snapshot or a dry run is in progress. */
  get isRunning(): boolean {
    return this.#current !== null;
  }

  /** Why the last snapshot could not be made; null if it was made. */
  get failure(): string | null {
    return this.#failure?.error.message ?? null;
  }

  /** Records the totals of the applied log. Returns true if a snapshot is due by them. */
  recordLogAndCheckDue(log: AppliedLogTotals): boolean {
    this.#log = log;
    this.#shrinkDetector.onEntryApplied();
    return this.#isDueByLogGrowth;
  }

  /**
   * Makes a snapshot due if the state has shrunk enough. With low disk space, `#wouldFreeSpace` decides
   * instead.
   */
  checkForShrinking(): void {
    const { machine, everyLogBytes, isLowOnDisk } = this.#options;
    const minBytes = Math.max(
      Math.min(WORTHWHILE_BYTES, everyLogBytes),
      WORTHWHILE_SHARE * machine.estimatedBytes,
    );
    this.#isDueByShrinking = this.#shrinkDetector.check(minBytes) && !isLowOnDisk();
  }

  /**
   * Begins a snapshot, or a dry run that measures one, if due. Call it only while no entry is partly applied.
   */
  beginIfDue(applied: () => AppliedLogState): void {
    const { store, isAwaited, machine, durableTerm, committedAtStart } = this.#options;
    if (machine.appliedIndex < committedAtStart) return;
    if (this.#current !== null && this.#pinsTooMuchMemory(this.#current)) {
      this.#restarts += 1;
      return this.#abandon(this.#current, 'releasing compacted keys to relieve memory pressure');
    }
    if (this.#current !== null && this.#onlyDelaysBackup(this.#current)) {
      this.#abandon(this.#current, 'a backup requires a newer snapshot');
    }
    const freesSpace = this.#wouldFreeSpace();
    const isWanted = store.hasLostSnapshot || isAwaited(machine.appliedIndex) || freesSpace === 'yes';
    const isDue = isWanted || this.#isDueByLogGrowth || this.#isDueByShrinking || this.#failure !== null;
    if (!isDue && freesSpace === 'no') return;
    // After a failed snapshot, wait for the backoff before writing another. A dry run, which only measures
    // the snapshot's size, may start during the backoff. If the snapshot now fits on the disk, the dry run
    // ends the backoff. So the node frees disk space soon after keys are deleted and history is compacted.
    const mayWrite = this.#mayAttempt;
    const mayBegin = mayWrite || (freesSpace === 'perhaps' && this.#failure?.error.code === 'NO_SPACE');
    if (this.#current !== null || this.#halted || !mayBegin) return;
    const now = applied();
    // Wait until the current term is durable. Otherwise a restart could find a snapshot with a later term
    // than the stored one (`Raft.restore`).
    if (durableTerm() < now.term) return;
    const isWritten = mayWrite && isDue && this.#expectedBytes <= this.#availableBytes;
    this.#options.explain?.(
      { about: 'snapshots' },
      `starting ${isWritten ? 'snapshot' : 'snapshot size measurement'} at entry ${now.last.index}: ${this.#snapshotReason}`,
    );
    try {
      this.#begin(now, isWritten);
    } catch (error) {
      this.#giveUp(error);
    }
  }

  #pinsTooMuchMemory({ log, facts, hasAllRows }: SnapshotInProgress): boolean {
    const { machine, isLowOnMemory } = this.#options;
    if (hasAllRows || this.#restarts === MAX_RESTARTS || this.#log.bytes - log.bytes < RESTART_AFTER_BYTES) {
      return false;
    }
    return isLowOnMemory() && machine.history.compactRevision > facts.compactRevision;
  }

  #onlyDelaysBackup({ facts, bytes, hasAllRows }: SnapshotInProgress): boolean {
    const { store, isSuperseded, isLowOnDisk } = this.#options;
    if (hasAllRows || !isSuperseded(facts.last.index) || store.hasLostSnapshot || isLowOnDisk()) return false;
    // The free space is measured only once a second, so the next snapshot must fit beside the abandoned one.
    return LOG_TO_STATE_RATIO * Math.max(bytes, this.#expectedBytes) <= this.#availableBytes;
  }

  /** Aborts a snapshot without a pause. It is still due, so the next review begins another one. */
  #abandon({ id }: SnapshotInProgress, why: string): void {
    this.#options.explain?.({ about: 'snapshots' }, `aborted snapshot ${id}: ${why}`);
    this.#discardCurrentSnapshot();
  }

  /** Files that cannot be deleted now are deleted after the next complete snapshot. */
  #discardCurrentSnapshot(): void {
    const { store, warn } = this.#options;
    const id = this.#current?.id;
    this.#releaseCurrentSnapshot();
    if (id !== undefined) store.discard(id).catch((error: unknown) => warn(messageOf(error)));
  }

  get #snapshotReason(): string {
    const { store, machine, isAwaited } = this.#options;
    if (store.hasLostSnapshot) return 'a previous snapshot is corrupt';
    if (isAwaited(machine.appliedIndex)) return 'requested by a peer or client';
    if (this.#failure !== null) return 'the last attempt failed';
    if (!this.#isDueByLogGrowth) return 'reclaiming disk space';
    const { bytes, replayMs } = this.#log;
    const moreBytes = bytes - this.#logBefore.bytes;
    const moreMs = replayMs - this.#logBefore.replayMs;
    return `${moreBytes} bytes applied since the last snapshot; estimated replay time ${Math.round(moreMs)} ms`;
  }

  /**
   * Whether enough log was applied for the next snapshot. Both bytes and replay time count, because small
   * entries take much longer to replay than their size suggests.
   */
  get #isDueByLogGrowth(): boolean {
    const { store, machine, everyLogBytes } = this.#options;
    const stateBytes = store.manifests[0]?.bytes ?? 0;
    const ageMs = machine.clusterTimeMs - (store.manifests[0]?.clusterTimeMs ?? 0);
    const isLoadLight = ageMs > Math.max(LIGHT_LOAD_INTERVAL_MS, stateBytes / LIGHT_LOAD_BYTES_PER_MS);
    const share = isLoadLight ? LIGHT_LOAD_LOG_SHARE : 1;
    const bytes = this.#log.bytes - this.#logBefore.bytes;
    const replayMs = this.#log.replayMs - this.#logBefore.replayMs;
    return (
      bytes >= share * Math.max(everyLogBytes, LOG_TO_STATE_RATIO * stateBytes) ||
      replayMs >= Math.max(MAX_REPLAY_MS, share * REPLAY_TO_LOAD_RATIO * RESTORE_MS_PER_BYTE * stateBytes)
    );
  }

  /**
   * Whether a snapshot may be attempted: the backoff after the last failure is over, a client waits for a
   * backup, or the last attempt lacked space and there is much more now, as after the scratch file has
   * shrunk.
   */
  get #mayAttempt(): boolean {
    if (this.#backoff.isOver || this.#options.isBackupAwaited()) return true;
    if (this.#failure?.error.code !== 'NO_SPACE') return false;
    return this.#availableBytes > (1 + WORTHWHILE_SHARE) * this.#failure.availableBytes + WORTHWHILE_BYTES;
  }

  /** The bytes that a new snapshot would let this node delete: the last snapshot and the log after it. */
  get reclaimableBytes(): number {
    return (this.#options.store.manifests[0]?.bytes ?? 0) + this.#log.bytes - this.#logBefore.bytes;
  }

  get #availableBytes(): number {
    return this.#options.spaceFor(this.reclaimableBytes);
  }

  /**
   * Whether disk space is low and a new snapshot would free some. Deleted keys stay in the log and in the
   * last snapshot until a new snapshot replaces both. A regular snapshot would not come, because the log
   * barely grows on a full disk. Returns 'perhaps' if history has been compacted: the state may have shrunk,
   * so its size must be measured first.
   */
  #wouldFreeSpace(): 'no' | 'perhaps' | 'yes' {
    const { machine, isLowOnDisk, clock } = this.#options;
    const { reclaimableBytes } = this;
    if (reclaimableBytes < WORTHWHILE_BYTES || !isLowOnDisk()) return 'no';
    // Skip the pause between two size measurements if the state has lost at least half of its rows.
    const isTimeToMeasure = clock.now() >= this.#measureAt || this.#stateRowCount <= this.#rowsKnown / 2;
    if (this.#compactRevisionKnown < machine.history.compactRevision && isTimeToMeasure) return 'perhaps';
    const savedBytes = reclaimableBytes - this.#expectedBytes;
    const isWorthIt = savedBytes > Math.max(WORTHWHILE_BYTES, WORTHWHILE_SHARE * this.#expectedBytes);
    return this.#compactRevisionKnown >= 0 && isWorthIt ? 'yes' : 'no';
  }

  /** The size of the state in rows: its keys plus the changes in its history. */
  get #stateRowCount(): number {
    const { keyCount, history } = this.#options.machine;
    return keyCount + history.eventCount;
  }

  halt(): void {
    this.#halted = true;
    this.#releaseCurrentSnapshot();
  }

  #releaseCurrentSnapshot(): void {
    this.#cancel();
    this.#current?.output?.batches.end();
    this.#current?.capture.release();
    this.#current = null;
  }

  #begin(applied: AppliedLogState, isWritten: boolean): void {
    const { store, machine, clock, writeLimiter, clusterId, randomSuffix } = this.#options;
    const capture = machine.capture();
    const { clusterTimeMs, revision, compactRevision, digest } = capture;
    const id = `${applied.last.index}-${randomSuffix()}`;
    const writer = isWritten ? store.begin(id) : null;
    const failed = (error: Error): void => this.#onFailed(current, error);
    const current: SnapshotInProgress = {
      id,
      capture,
      facts: { clusterId, ...applied, clusterTimeMs, revision, compactRevision, digest },
      chunks: encodeChunks(capture.pages(), store.chunkBytes),
      output:
        writer === null ? null : { writer, batches: new BatchingWriter(writer, store.chunkBytes, failed) },
      begunAt: clock.now(),
      log: this.#log,
      maxBytes: this.#availableBytes,
      rows: this.#stateRowCount,
      bytes: 0,
      hasAllRows: false,
    };
    this.#current = current;
    this.#shrinkDetector.onSnapshotStarted();
    writeLimiter.begin(this.#expectedBytes);
    this.#writeNextChunk(current);
  }

  #writeNextChunk(current: SnapshotInProgress): void {
    const { clock, writeLimiter } = this.#options;
    const next = this.#nextChunk(current);
    if (next === null) return;
    if (next.done === true) return this.#finish(current);
    if (next.value === null) return this.#continueAfter(current, clock.endOfTurn);
    current.bytes += next.value.length;
    const isUrgent = this.#isUrgent(current);
    if (!isUrgent) writeLimiter.consume(next.value.length);
    const rest = (task: () => void): Cancel => {
      const minPauseMs = isUrgent && current.output !== null ? 0 : MIN_PAUSE_MS;
      const pauseMs = Math.max(minPauseMs, isUrgent ? 0 : writeLimiter.waitMs());
      return pauseMs === 0 ? clock.endOfTurn(task) : clock.schedule(pauseMs, task);
    };
    if (current.output === null) {
      // This dry run only measures the snapshot's size. Stop early once the size exceeds the available space.
      return current.bytes > current.maxBytes
        ? this.#onDryRunFinished(current)
        : this.#continueAfter(current, rest);
    }
    // Other processes may fill the disk meanwhile.
    current.maxBytes = Math.min(current.maxBytes, current.bytes - next.value.length + this.#availableBytes);
    if (current.bytes > current.maxBytes) return this.#abortForNoSpace(current);
    const { batches } = current.output;
    batches.add(next.value);
    // A regular snapshot writes one chunk at a time, because a batch would delay the syncs of the log.
    const until = isUrgent ? 'room' : 'durable';
    batches.wait(until, () => this.#continueAfter(current, rest));
  }

  /**
   * Whether the snapshot is written without a rate limit. There are four such cases: a peer or a
   * client waits for the snapshot; an earlier snapshot is corrupt, so a restart might fail; the snapshot lags
   * behind the log; disk space is running low.
   */
  #isUrgent(current: SnapshotInProgress): boolean {
    const { store, machine, isAwaited, isLowOnDisk } = this.#options;
    const leftBytes = Math.max(0, this.#expectedBytes - current.bytes);
    const isWanted = store.hasLostSnapshot || isAwaited(machine.appliedIndex) || this.#isLagging(current);
    return isWanted || isLowOnDisk() || LOG_TO_STATE_RATIO * leftBytes > this.#availableBytes;
  }

  #isLagging({ log, bytes, output }: SnapshotInProgress): boolean {
    return output !== null && this.#log.bytes - log.bytes > bytes + MAX_LAG_BYTES;
  }

  /**
   * Encodes the next part of the state. Returns null if the scratch file is corrupt: only a restart repairs
   * that.
   */
  #nextChunk(current: SnapshotInProgress): IteratorResult<Uint8Array | null> | null {
    const { stages, failed } = this.#options;
    const before = stages.enter('snapshot');
    try {
      const pageCount = this.#isLagging(current) ? LAGGING_PAGES_PER_TURN : 1;
      let next = current.chunks.next();
      for (let page = 1; page < pageCount && next.value === null; page += 1) next = current.chunks.next();
      return next;
    } catch (error) {
      if (!QuorateError.is(error) || error.code !== 'IO_FAILED') throw error;
      failed(error);
      return null;
    } finally {
      stages.enter(before);
    }
  }

  #continueAfter(current: SnapshotInProgress, pause: (task: () => void) => Cancel): void {
    this.#cancel = pause(() => {
      try {
        this.#writeNextChunk(current);
      } catch (error) {
        this.#giveUp(error);
      }
    });
  }

  #finish(current: SnapshotInProgress): void {
    const { capture, output, facts } = current;
    capture.release();
    current.hasAllRows = true;
    if (output === null) return this.#onDryRunFinished(current);
    output.batches.wait('durable', () => {
      output.writer.finish(facts).then(
        (manifest) => this.#onFinished(current, manifest),
        (error: unknown) => this.#onFailed(current, error),
      );
    });
  }

  #onFinished({ log, rows }: SnapshotInProgress, manifest: SnapshotManifest): void {
    if (this.#halted) return;
    this.#releaseCurrentSnapshot();
    this.#rowsKnown = rows;
    this.#logBefore = log;
    this.#shrinkDetector.onSnapshotCreated();
    this.#isDueByShrinking = false;
    this.#restarts = 0;
    this.#failure = null;
    this.#backoff.succeeded();
    this.#expectedBytes = manifest.bytes;
    this.#compactRevisionKnown = manifest.compactRevision;
    this.#options.made(manifest);
  }

  /** Records the snapshot size that a dry run has measured. If it fits on the disk, the backoff is reset. */
  #onDryRunFinished({ bytes, maxBytes, facts, rows, begunAt }: SnapshotInProgress): void {
    this.#releaseCurrentSnapshot();
    this.#rowsKnown = rows;
    this.#expectedBytes = bytes;
    this.#compactRevisionKnown = facts.compactRevision;
    const now = this.#options.clock.now();
    this.#measureAt = now + DRY_RUN_PAUSE_FACTOR * (now - begunAt);
    if (bytes <= this.#availableBytes) this.#backoff.succeeded();
    else if (this.#mayAttempt) this.#reportNoSpace(bytes, maxBytes);
  }

  #onFailed(current: SnapshotInProgress, error: unknown): void {
    if (this.#current !== current) return;
    if (QuorateError.is(error) && error.code === 'NO_SPACE') this.#abortForNoSpace(current);
    else this.#giveUp(error);
  }

  /** Aborts the attempt after an error other than a full disk. */
  #giveUp(cause: unknown): void {
    this.#discardCurrentSnapshot();
    const code = QuorateError.is(cause) && cause.code === 'IO_FAILED' ? 'IO_FAILED' : 'INTERNAL';
    const message = `failed to create a snapshot: ${messageOf(cause)}`;
    this.#report(new QuorateError(code, message, { cause, outcome: 'not-applied' }), this.#availableBytes);
  }

  #abortForNoSpace({ bytes, maxBytes }: SnapshotInProgress): void {
    this.#discardCurrentSnapshot();
    this.#expectedBytes = Math.max(this.#expectedBytes, bytes);
    this.#reportNoSpace(bytes, maxBytes);
  }

  #reportNoSpace(bytes: number, maxBytes: number): void {
    const message = `not enough disk space for a snapshot of ${bytes} bytes`;
    this.#report(new QuorateError('NO_SPACE', message), maxBytes);
  }

  #report(error: QuorateError, availableBytes: number): void {
    const when = this.#backoff.failed();
    this.#failure = { error, availableBytes };
    this.#options.notMade(error);
    this.#options.warn(`${error.message}; ${when}`);
  }
}
