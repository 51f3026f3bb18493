/**
 * Regularly makes a snapshot, in steps between other work:
 *
 *   1  enough log was applied: capture a fixed view of the state; later writes do not affect that view
 *   2  write it chunk by chunk, with pauses, and then the manifest
 *   3  delete what the snapshot makes unnecessary (retention.ts)
 *
 * If the disk has too little space, the size of the snapshot is only measured, without writing it.
 */
import type { StateCapture, StateMachine } from '../../kv/index.ts';
import type { Revision } from '../../kv/contract/operation.ts';
import type { Explain } from '../../raft/contract/explain.ts';
import type { Membership } from '../../raft/contract/membership.ts';
import type { LogIndex, Millis, Position, Term, TermRun } from '../../raft/contract/types.ts';
import type { SnapshotFacts, SnapshotStore, SnapshotWriter } from '../../storage/index.ts';
import type { Cancel } from '../../transport/index.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { SnapshotManifest } from '../../wire/messages/peer-protocol.ts';
import type { BackgroundPace } from '../contract/background-pace.ts';
import type { HostClock } from '../contract/host.ts';
import type { StageClock } from '../metrics/stage-clock.ts';
import { Backoff } from './backoff.ts';
import { chunksOf } from './chunks.ts';

/** The shortest pause between two chunks of 256 KiB, so that other work can run. */
const REST_MS = 4;
/**
 * The log must grow by this many times the size of the last snapshot before its size triggers the next one. So those
 * snapshots write at most half as many bytes as the log. Likewise, the log's replay time triggers a snapshot only when
 * it is this many times the time to load the last snapshot.
 */
const LOG_FOR_STATE = 2;
/**
 * A snapshot is due when a restart would take this long to replay the log. The goal is that a restarted node serves
 * within three seconds. For a large state the limit is higher (`LOG_FOR_STATE`).
 */
const REPLAY_MS_MAX = 1_500;
/** The time that a restart needs to load one byte of a snapshot: 7 µs for a row of 280 bytes (docs/limits.md). */
const RESTORE_MS_PER_BYTE = 0.000_025;
/**
 * When disk space is low, the node makes an extra snapshot so that it can delete older files. It does so only if the
 * bytes freed, minus the new snapshot's size, exceed both this value and `WORTHWHILE_SHARE` of that size.
 */
const WORTHWHILE_BYTES = 1024 * 1024;
const WORTHWHILE_SHARE = 1 / 4;
/**
 * The pause after a dry run, as a multiple of the dry run's duration. A dry run measures a snapshot's size without
 * writing it. The pause is long because dry runs often find that a new snapshot would free no space.
 */
const MEASURE_REST = 10;
/**
 * A snapshot in progress keeps the keys that were deleted and compacted after it began. A node that catches up from the
 * log can add their successors before the snapshot is done, and has no room for both. So a node that is short of memory
 * begins such a snapshot again once it has applied this much log, but only a few times in a row, so that one is finished.
 */
const RESTART_AFTER_BYTES = 1024 * 1024;
const RESTARTS_MAX = 3;
const NOTHING: LogSoFar = { bytes: 0, replayMs: 0 };
/** A value below every revision. `#floorKnown` has this value until the size of a snapshot is first known. */
const NEVER = -1;

export interface MakerOptions {
  readonly store: SnapshotStore;
  readonly machine: StateMachine;
  readonly clock: HostClock;
  readonly stages: StageClock;
  /** Limits the write rate of snapshots that are not urgent. */
  readonly makingPace: BackgroundPace;
  readonly clusterId: string;
  /** The commit index stored in the log at startup. No snapshot is made until the node has applied the log that far. */
  readonly committedAtStart: LogIndex;
  /** The bytes of log to apply between two snapshots. The interval is longer if snapshots are large. */
  readonly everyLogBytes: number;
  /** Returns eight random hex digits. */
  readonly drawName: () => string;
  /** Returns how many bytes of disk a new snapshot may use, given that the node can delete `freesBytes` afterwards. */
  readonly roomFor: (freesBytes: number) => number;
  /** Returns true while free disk space is low. */
  readonly isShort: () => boolean;
  /** Returns true while keys nearly fill this node's heap. */
  readonly isShortOfMemory: () => boolean;
  /** Returns the term that is stored on this node's disk. */
  readonly durableTerm: () => Term;
  readonly noRoom: () => void;
  /**
   * Returns true if a peer, a client or a log repair waits for a snapshot. A snapshot is then made even if the log is
   * short.
   */
  readonly isWaitedFor: (appliedIndex: LogIndex) => boolean;
  /** Returns true if a client waits for a backup. The backoff after a failed snapshot is then skipped. */
  readonly isBackupAwaited: () => boolean;
  readonly made: (manifest: SnapshotManifest) => void;
  readonly warn: (message: string) => void;
  /** Called after a disk error other than a full disk. The node must stop. */
  readonly failed: (error: unknown) => void;
  readonly explain?: Explain | undefined;
}

/** Totals for the log entries that were applied since this core started. */
export interface LogSoFar {
  readonly bytes: number;
  /** The estimated time that a restart would need to replay these entries. */
  readonly replayMs: Millis;
}

/** What the maker needs to know about the log when it captures the state. */
export interface Applied {
  /** The last applied entry. */
  readonly last: Position;
  readonly term: Term;
  readonly membership: Membership;
  readonly membershipIndex: LogIndex;
  readonly terms: readonly TermRun[];
}

interface Making {
  readonly id: string;
  readonly capture: StateCapture;
  readonly facts: SnapshotFacts;
  readonly chunks: Iterator<Uint8Array | null>;
  /** Writes the snapshot to disk; null in a dry run, which only measures the snapshot's size. */
  readonly writer: SnapshotWriter | null;
  readonly begunAt: Millis;
  readonly log: LogSoFar;
  /**
   * The most bytes that the snapshot may use, fixed when it begins. The current free space alone is not a safe limit,
   * because it is measured only once a second.
   */
  readonly roomBytes: number;
  /** The number of rows in the state. */
  readonly rows: number;
  bytes: number;
  /** True once all rows are written, and only the manifest is missing. */
  isWhole: boolean;
}

export class SnapshotMaker {
  readonly #options: MakerOptions;
  readonly #backoff: Backoff;
  #making: Making | null = null;
  /** The current totals of the applied log. `#logBefore` holds the totals at the last complete snapshot. */
  #log: LogSoFar = NOTHING;
  #logBefore: LogSoFar = NOTHING;
  /** The expected size of the next snapshot: the size of the last one that was written, or measured in a dry run. */
  #expectedBytes: number;
  /**
   * The oldest revision in history when the next snapshot's size was last estimated (`#expectedBytes`). If history has
   * been compacted further since then, the estimate may be too high.
   */
  #floorKnown: Revision;
  /** The number of rows in the state when the last snapshot was made or measured. */
  #rowsKnown = 0;
  #measureAt: Millis = 0;
  /** How many snapshots were abandoned for lack of memory since the last complete one. */
  #restarts = 0;
  #cancel: Cancel = () => {};
  #halted = false;

  constructor(options: MakerOptions) {
    this.#options = options;
    this.#backoff = new Backoff(options.clock);
    const [newest] = options.store.manifests;
    this.#expectedBytes = newest?.bytes ?? 0;
    this.#floorKnown = newest?.floor ?? NEVER;
  }

  /**
   * Begins a snapshot, or a dry run that measures one, if due. Called between event-loop turns, when no entry is half
   * applied.
   */
  turn(log: LogSoFar, applied: () => Applied): void {
    this.#log = log;
    const { store, isWaitedFor, machine, durableTerm, committedAtStart } = this.#options;
    if (machine.appliedIndex < committedAtStart) return;
    if (this.#making !== null && this.#holdsTooMuch(this.#making)) return this.#abandon(this.#making);
    const makesRoom = this.#makesRoom();
    const isWanted = store.hasLost || isWaitedFor(machine.appliedIndex) || makesRoom === 'yes';
    const isDue = isWanted || this.#isLogLong;
    if (!isDue && makesRoom === 'no') return;
    // After a failed snapshot, wait for the backoff before writing another. A dry run, which only measures the
    // snapshot's size, may start during the backoff. If the snapshot now fits on the disk, the dry run ends the
    // backoff. So the node frees disk space soon after keys are deleted and history is compacted.
    const mayWrite = this.#mayFail;
    const mayBegin = mayWrite || makesRoom === 'perhaps';
    if (this.#making !== null || this.#halted || !mayBegin) return;
    const now = applied();
    // Wait until the current term is durable. Otherwise a restart could find a snapshot with a later term than the
    // stored one (`Raft.restore`).
    if (durableTerm() < now.term) return;
    const isWritten = mayWrite && isDue && this.#expectedBytes <= this.#roomBytes;
    this.#options.explain?.(
      { about: 'snapshots' },
      `the ${isWritten ? 'snapshot' : 'measurement of a snapshot'} at entry ${now.last.index} begins: ${this.#reason}`,
    );
    this.#begin(now, isWritten);
  }

  #holdsTooMuch({ log, facts, isWhole }: Making): boolean {
    const { machine, isShortOfMemory } = this.#options;
    if (isWhole || this.#restarts === RESTARTS_MAX || this.#log.bytes - log.bytes < RESTART_AFTER_BYTES)
      return false;
    return isShortOfMemory() && machine.history.floor > facts.floor;
  }

  /** Ends a snapshot without a pause. It is still due, so the next turn begins another one. */
  #abandon({ id }: Making): void {
    const { store, failed, explain } = this.#options;
    explain?.(
      { about: 'snapshots' },
      `snapshot ${id} is abandoned: it keeps compacted keys, and memory is short`,
    );
    this.#restarts += 1;
    this.#end();
    store.discard(id).catch(failed);
  }

  get #reason(): string {
    const { store, machine, isWaitedFor, isShort } = this.#options;
    if (store.hasLost) return 'an earlier one is damaged';
    if (isWaitedFor(machine.appliedIndex)) return 'a node or a client waits for it';
    if (isShort() && !this.#isLogLong) return 'it may free space on the disk';
    const { bytes, replayMs } = this.#log;
    const [moreBytes, moreMs] = [bytes - this.#logBefore.bytes, replayMs - this.#logBefore.replayMs];
    return `${moreBytes} bytes were applied since the last one; replaying them takes ${Math.round(moreMs)} ms`;
  }

  /**
   * Whether enough log was applied for the next snapshot. Both bytes and replay time count, because small entries take
   * much longer to replay than their size suggests.
   */
  get #isLogLong(): boolean {
    const stateBytes = this.#options.store.manifests[0]?.bytes ?? 0;
    const bytes = this.#log.bytes - this.#logBefore.bytes;
    const replayMs = this.#log.replayMs - this.#logBefore.replayMs;
    return (
      bytes >= Math.max(this.#options.everyLogBytes, LOG_FOR_STATE * stateBytes) ||
      replayMs >= Math.max(REPLAY_MS_MAX, LOG_FOR_STATE * RESTORE_MS_PER_BYTE * stateBytes)
    );
  }

  /**
   * Whether a snapshot may be attempted: the backoff after the last failure is over, or a client waits for a backup.
   */
  get #mayFail(): boolean {
    return this.#backoff.isOver || this.#options.isBackupAwaited();
  }

  /** The bytes that a new snapshot would let this node delete: the last snapshot and the log after it. */
  get heldBytes(): number {
    return (this.#options.store.manifests[0]?.bytes ?? 0) + this.#log.bytes - this.#logBefore.bytes;
  }

  get #roomBytes(): number {
    return this.#options.roomFor(this.heldBytes);
  }

  /**
   * Whether disk space is low and a new snapshot would free some. Deleted keys stay in the log and in the last snapshot
   * until a new snapshot replaces both. A regular snapshot would not come, because the log barely grows on a full disk.
   * Returns 'perhaps' if history has been compacted: the state may have shrunk, so its size must be measured first.
   */
  #makesRoom(): 'no' | 'perhaps' | 'yes' {
    const { machine, isShort, clock } = this.#options;
    const { heldBytes } = this;
    if (heldBytes < WORTHWHILE_BYTES || !isShort()) return 'no';
    // Skip the pause between two size measurements if the state has lost at least half of its rows.
    const isTimeToMeasure = clock.now() >= this.#measureAt || this.#rows <= this.#rowsKnown / 2;
    if (this.#floorKnown < machine.history.floor && isTimeToMeasure) return 'perhaps';
    const savedBytes = heldBytes - this.#expectedBytes;
    const isWorthIt = savedBytes > Math.max(WORTHWHILE_BYTES, WORTHWHILE_SHARE * this.#expectedBytes);
    return this.#floorKnown >= 0 && isWorthIt ? 'yes' : 'no';
  }

  /** The size of the state in rows: its keys plus the changes in its history. */
  get #rows(): number {
    const { keyCount, history } = this.#options.machine;
    return keyCount + history.eventCount;
  }

  halt(): void {
    this.#halted = true;
    this.#end();
  }

  #end(): void {
    this.#cancel();
    this.#making?.capture.release();
    this.#making = null;
  }

  #begin(applied: Applied, isWritten: boolean): void {
    const { store, machine, clock, makingPace, clusterId, drawName } = this.#options;
    const capture = machine.capture();
    const { clusterTimeMs, revision, floor, digest } = capture;
    const id = `${applied.last.index}-${drawName()}`;
    this.#making = {
      id,
      capture,
      facts: { clusterId, ...applied, clusterTimeMs, revision, floor, digest },
      chunks: chunksOf(capture.pages(), store.chunkBytes),
      writer: isWritten ? store.begin(id) : null,
      begunAt: clock.now(),
      log: this.#log,
      roomBytes: this.#roomBytes,
      rows: this.#rows,
      bytes: 0,
      isWhole: false,
    };
    makingPace.begin(this.#expectedBytes);
    this.#step(this.#making);
  }

  #step(making: Making): void {
    const { clock, makingPace } = this.#options;
    const next = this.#nextChunk(making);
    if (next === null) return;
    if (next.done === true) return this.#finish(making);
    if (next.value === null) return this.#goOnAfter(making, clock.endOfTurn);
    making.bytes += next.value.length;
    makingPace.sent(next.value.length);
    const rest = (task: () => void): Cancel => clock.schedule(this.#restMs(making), task);
    if (making.writer === null) {
      // This dry run only measures the snapshot's size. Stop early once the size exceeds the available space.
      return making.bytes > making.roomBytes ? this.#measured(making) : this.#goOnAfter(making, rest);
    }
    // Check both limits: the snapshot may outgrow the space allowed at its start, and other programs may fill the disk.
    const isTooLarge = making.bytes > making.roomBytes || next.value.length > this.#roomBytes;
    if (isTooLarge) return this.#giveUp(making);
    making.writer.write(next.value, (error) => {
      if (this.#making !== making) return;
      if (error === null) this.#goOnAfter(making, rest);
      else this.#broken(making, error);
    });
  }

  /**
   * Returns the pause before the next chunk of the snapshot. The rate limit is skipped in three urgent cases: a peer or
   * a client waits for the snapshot; an earlier snapshot is damaged, so a restart might fail; disk space is running
   * low.
   */
  #restMs({ bytes }: Making): Millis {
    const { store, machine, makingPace, isWaitedFor, isShort } = this.#options;
    const leftBytes = Math.max(0, this.#expectedBytes - bytes);
    const isWanted = store.hasLost || isWaitedFor(machine.appliedIndex);
    const isUrgent = isWanted || isShort() || LOG_FOR_STATE * leftBytes > this.#roomBytes;
    return isUrgent ? REST_MS : Math.max(REST_MS, makingPace.waitMs());
  }

  /** Encodes the next part of the state. If a value cannot be read from disk, fails the node and returns null. */
  #nextChunk(making: Making): IteratorResult<Uint8Array | null> | null {
    const { stages, failed } = this.#options;
    const before = stages.enter('snapshot');
    try {
      return making.chunks.next();
    } catch (error) {
      if (!QuorateError.is(error)) throw error;
      failed(error);
      return null;
    } finally {
      stages.enter(before);
    }
  }

  #goOnAfter(making: Making, pause: (task: () => void) => Cancel): void {
    this.#cancel = pause(() => this.#step(making));
  }

  #finish(making: Making): void {
    const { capture, writer, facts } = making;
    capture.release();
    making.isWhole = true;
    if (writer === null) return this.#measured(making);
    writer.finish(facts).then(
      (manifest) => this.#finished(making, manifest),
      (error: unknown) => this.#broken(making, error),
    );
  }

  #finished({ log, rows }: Making, manifest: SnapshotManifest): void {
    if (this.#halted) return;
    this.#end();
    this.#rowsKnown = rows;
    this.#logBefore = log;
    this.#restarts = 0;
    this.#backoff.succeeded();
    this.#expectedBytes = manifest.bytes;
    this.#floorKnown = manifest.floor;
    this.#options.made(manifest);
  }

  /** Records the snapshot size that a dry run has measured. If it fits on the disk, the backoff is reset. */
  #measured({ bytes, facts, rows, begunAt }: Making): void {
    this.#end();
    this.#rowsKnown = rows;
    this.#expectedBytes = bytes;
    this.#floorKnown = facts.floor;
    const now = this.#options.clock.now();
    this.#measureAt = now + MEASURE_REST * (now - begunAt);
    if (bytes <= this.#roomBytes) this.#backoff.succeeded();
    else if (this.#mayFail) this.#sayNoRoom(bytes);
  }

  #broken(making: Making, error: unknown): void {
    if (this.#making !== making) return;
    if (QuorateError.is(error) && error.code === 'NO_SPACE') this.#giveUp(making);
    else this.#options.failed(error);
  }

  #giveUp({ id, bytes }: Making): void {
    const { store, failed } = this.#options;
    this.#end();
    store.discard(id).catch(failed);
    this.#expectedBytes = Math.max(this.#expectedBytes, bytes);
    this.#sayNoRoom(bytes);
  }

  #sayNoRoom(bytes: number): void {
    const when = this.#backoff.failed();
    this.#options.noRoom();
    this.#options.warn(`no room on the disk for a snapshot of ${bytes} bytes; ${when}`);
  }
}
