/**
 * Updates the watermark file, which records how many batches of the log are durable. At startup the file
 * reveals batches that LevelDB has lost. The file lags a little behind the log, and is never ahead of it. It
 * is updated after every second large batch, before the next batch begins, and also after a short idle time
 * (`WATERMARK_IDLE_DELAY_MS`).
 *
 *   batch       ── N ──┐ ── N+1 ──┐        ── N+2 ──┐ ── N+3 ──┐          ── N+4 ──┐  idle
 *   watermark                     └─ N+1 ─┐                    └─ N+3 ─┐            ······─ N+4 ─
 *
 * For small batches, such as those of a client that sends one request after another, the watermark is updated
 * after every eighth batch. Each update costs a sync; in return it limits how much data could be lost
 * unnoticed.
 *
 * Acknowledgements never wait for the watermark, but a new batch waits if too many earlier batches are
 * unrecorded. The watermark is lowered before a truncation. Otherwise the truncated entries would look like
 * lost data after a crash.
 */
import assert from 'node:assert/strict';

import type { ChainPoint } from '../contract/hash-chain.ts';
import type { FileEngine } from '../contract/interfaces.ts';
import { encodeSlot, slotOffset, WATERMARK_FILE, type Watermark } from './watermark-slots.ts';

/**
 * Once the log has been idle for this many milliseconds, the watermark file is updated with the latest count
 * of durable batches.
 */
export const WATERMARK_IDLE_DELAY_MS = 10;

/**
 * The maximum lag of the watermark file (the count of durable batches) behind the log, in points. Each batch
 * that is missing from the file counts 1 point if it is small, and `LARGE_BATCH_POINTS` points otherwise. At
 * this limit, the next batch waits until the file is updated. So the file misses at most two large batches,
 * or seven small batches plus one of any size.
 */
const MAX_UNRECORDED_POINTS = 8;
const LARGE_BATCH_POINTS = MAX_UNRECORDED_POINTS - 1;

/** Describes a log batch that has become durable, for recording in the watermark file. */
export interface DurableBatch {
  /** The number of batches written since the directory was created, including this batch. */
  readonly writes: number;
  readonly end: ChainPoint;
  /**
   * True if the batch has few bytes, no new term or vote, and no truncation. Such batches are recorded less
   * often.
   */
  readonly isSmall: boolean;
}

/**
 * Calls `fn` once, after about `delayMs`, unless the returned function is called first. The caller provides
 * the clock.
 */
export type ScheduleTimer = (delayMs: number, fn: () => void) => () => void;

export interface WatermarkOptions {
  readonly files: FileEngine;
  readonly schedule: ScheduleTimer;
  /** The write count and log end that the watermark file currently stores. */
  readonly written: Watermark;
  /**
   * Called when writing the watermark file fails, before any waiting callback runs. The log must treat this
   * failure like a failed write of its own.
   */
  readonly onFailure: (error: Error) => void;
}

export class DurableWatermark {
  readonly #files: FileEngine;
  readonly #schedule: ScheduleTimer;
  readonly #onFailure: (error: Error) => void;
  /** The write count and log end that were last synced to the watermark file. */
  #written: Watermark;
  #writing: Watermark | null = null;
  /** The log's durable write count and end, which the next watermark update will record. */
  #durable: Pick<Watermark, 'writes' | 'end'>;
  /**
   * How far the file lags behind the log. Each unrecorded batch adds 1 if it is small, and
   * `LARGE_BATCH_POINTS` otherwise.
   */
  #unrecorded = 0;
  #afterWriting: (() => void) | null = null;
  #cancelIdleSync: (() => void) | null = null;
  #stopped = false;

  constructor(options: WatermarkOptions) {
    this.#files = options.files;
    this.#schedule = options.schedule;
    this.#onFailure = options.onFailure;
    this.#written = options.written;
    this.#durable = options.written;
  }

  /**
   * Calls `start` when the next batch may be written. That is immediately, unless too many earlier batches
   * are not yet recorded in the watermark file.
   */
  whenBatchAllowed(start: () => void): void {
    if (this.#unrecorded < MAX_UNRECORDED_POINTS) return start();
    this.#afterPendingWrite(() => {
      // The update of the watermark file has finished, but it omits batches that became durable while it ran.
      // If too many batches are still unrecorded, update the file again before the next batch starts.
      if (this.#unrecorded < MAX_UNRECORDED_POINTS || this.#stopped) start();
      else this.#writeWatermarkFile(start);
    });
  }

  /** Reports that a batch is durable and where the log ends now. */
  onBatchDurable({ writes, end, isSmall }: DurableBatch): void {
    this.#durable = { writes, end };
    this.#unrecorded += isSmall ? 1 : LARGE_BATCH_POINTS;
    if (this.#unrecorded >= MAX_UNRECORDED_POINTS) this.#syncIfBehind();
    else this.#scheduleIdleSync();
  }

  /**
   * Lowers the log end recorded in the watermark file to `end`, and calls `done` when that is durable. Call
   * this before a truncation, so that the truncated entries do not look like lost data after a crash.
   */
  lowerBeforeTruncation(end: ChainPoint, done: () => void): void {
    this.#durable = { writes: this.#durable.writes, end };
    this.#afterPendingWrite(() => this.#writeWatermarkFile(done));
  }

  /** Records all durable batches in the watermark file, then calls `done`. No batch may be in flight. */
  flush(done: () => void): void {
    this.#afterPendingWrite(() => {
      if (this.#unrecorded > 0) this.#writeWatermarkFile(done);
      else done();
    });
  }

  /** Stops automatic updates of the watermark file. */
  stop(): void {
    this.#stopped = true;
    this.#cancelIdleSync?.();
  }

  #syncIfBehind(): void {
    if (!this.#stopped && this.#writing === null && this.#unrecorded > 0) this.#writeWatermarkFile(() => {});
  }

  #scheduleIdleSync(): void {
    if (this.#stopped || this.#cancelIdleSync !== null) return;
    const { writes } = this.#durable;
    this.#cancelIdleSync = this.#schedule(WATERMARK_IDLE_DELAY_MS, () => {
      this.#cancelIdleSync = null;
      if (this.#durable.writes === writes) this.#syncIfBehind();
      else this.#scheduleIdleSync();
    });
  }

  #afterPendingWrite(fn: () => void): void {
    if (this.#writing === null) {
      fn();
      return;
    }
    assert.equal(this.#afterWriting, null, 'concurrent waits for a watermark write are not allowed');
    this.#afterWriting = fn;
  }

  #writeWatermarkFile(done: () => void): void {
    assert.equal(this.#writing, null, 'watermark writes must not overlap');
    const next: Watermark = { ...this.#written, sequence: this.#written.sequence + 1, ...this.#durable };
    this.#writing = next;
    const covered = this.#unrecorded;
    this.#files.overwrite(WATERMARK_FILE, slotOffset(next), encodeSlot(next), (error) => {
      this.#writing = null;
      if (error === null) {
        this.#written = next;
        this.#unrecorded -= covered;
      } else {
        this.#onFailure(error);
      }
      const after = this.#afterWriting;
      this.#afterWriting = null;
      done();
      after?.();
      // Batches that became durable during this update are not in the watermark file yet. Restart the idle
      // timer, so that they are recorded even if no further batch is written.
      if (this.#unrecorded > 0) this.#scheduleIdleSync();
    });
  }
}
