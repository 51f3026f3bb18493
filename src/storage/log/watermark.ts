/**
 * Keeps the watermark file a little behind the log, and never ahead of it. The watermark is updated after every second
 * large batch, before the next batch begins. The last batch is recorded after a short idle time (`REST_MS`).
 *
 *   batch       ── N ──┐ ── N+1 ──┐        ── N+2 ──┐ ── N+3 ──┐          ── N+4 ──┐  rest
 *   watermark                     └─ N+1 ─┐                    └─ N+3 ─┐            ······─ N+4 ─
 *
 * For small batches, such as those of a client that sends one request after another, the watermark is updated after
 * every eighth batch. Each update costs a sync; in return it limits how much data could be lost unnoticed.
 *
 * No acknowledgement waits for the watermark. A new batch does wait if too many earlier batches are unrecorded. Before
 * a truncation the watermark is lowered; otherwise a crash in between would look like data loss.
 */
import assert from 'node:assert/strict';
import type { ChainPoint } from '../contract/chain.ts';
import type { FileEngine } from '../contract/interfaces.ts';
import { encodeSlot, slotOffset, WATERMARK_FILE, type Watermark } from './watermark-slots.ts';

/**
 * Idle time, in milliseconds, after which the watermark is updated to cover the last batches. If a batch is written
 * meanwhile, the wait starts again.
 */
export const REST_MS = 10;

/**
 * Limit for the weight of the batches that the watermark does not cover yet; at the limit the next batch must wait. So
 * after a crash at most two large batches are above the watermark, or eight batches of which one is large.
 */
const UNRECORDED_MAX = 8;
const LARGE_BATCH = UNRECORDED_MAX - 1;

/** A batch that is durable. */
export interface Recordable {
  /** The number of batches written since the directory was created, including this batch. */
  readonly writes: number;
  readonly end: ChainPoint;
  /** The batch has a few requests at most, no new term or vote, and no truncation. */
  readonly isSmall: boolean;
}

/** Calls `fn` once, after about `delayMs`. The caller provides the clock. */
export type Schedule = (delayMs: number, fn: () => void) => void;

export interface WatermarkOptions {
  readonly files: FileEngine;
  readonly schedule: Schedule;
  /** The current content of the file. */
  readonly written: Watermark;
  /** Called when a watermark write fails, before any waiting callback runs. That is as fatal as a failed batch. */
  readonly onFailure: (error: Error) => void;
}

export class DurableWatermark {
  readonly #files: FileEngine;
  readonly #schedule: Schedule;
  readonly #onFailure: (error: Error) => void;
  /** The newest slot on disk. */
  #written: Watermark;
  #writing: Watermark | null = null;
  /** The log's durable write count and end, which the next watermark update will record. */
  #durable: Pick<Watermark, 'writes' | 'end'>;
  /**
   * Weight of the batches that the watermark does not cover yet: 1 for a small batch, `LARGE_BATCH` for a large one.
   */
  #unrecorded = 0;
  #afterWriting: (() => void) | null = null;
  #restScheduled = false;
  #stopped = false;

  constructor(options: WatermarkOptions) {
    this.#files = options.files;
    this.#schedule = options.schedule;
    this.#onFailure = options.onFailure;
    this.#written = options.written;
    this.#durable = options.written;
  }

  /** Calls `start` when the next batch may be written: at once, unless the watermark must first catch up. */
  admit(start: () => void): void {
    if (this.#unrecorded < UNRECORDED_MAX) return start();
    this.#whenIdle(() => {
      // Check again: the watermark update that just ended may have begun before most of the batches were durable.
      if (this.#unrecorded < UNRECORDED_MAX || this.#stopped) start();
      else this.#sync(start);
    });
  }

  /** Reports that a batch is durable and where the log ends now. */
  batchDurable({ writes, end, isSmall }: Recordable): void {
    this.#durable = { writes, end };
    this.#unrecorded += isSmall ? 1 : LARGE_BATCH;
    if (this.#unrecorded >= UNRECORDED_MAX) this.#record();
    else this.#rest();
  }

  /** Lowers the watermark to `end` before a truncation. Calls `done` when the lower watermark is durable. */
  lower(end: ChainPoint, done: () => void): void {
    this.#durable = { writes: this.#durable.writes, end };
    this.#whenIdle(() => this.#sync(done));
  }

  /** Updates the watermark to cover every durable batch. Call it only while no batch is being written. */
  flush(done: () => void): void {
    this.#whenIdle(() => {
      if (this.#unrecorded > 0) this.#sync(done);
      else done();
    });
  }

  /** Stops watermark updates from timers and new batches, including timers that are already running. */
  stop(): void {
    this.#stopped = true;
  }

  #record(): void {
    if (!this.#stopped && this.#writing === null && this.#unrecorded > 0) this.#sync(() => {});
  }

  #rest(): void {
    if (this.#restScheduled) return;
    this.#restScheduled = true;
    const { writes } = this.#durable;
    this.#schedule(REST_MS, () => {
      this.#restScheduled = false;
      if (this.#durable.writes === writes) this.#record();
      else this.#rest();
    });
  }

  #whenIdle(fn: () => void): void {
    if (this.#writing === null) {
      fn();
      return;
    }
    assert.equal(this.#afterWriting, null, 'one batch or close at a time waits for the watermark');
    this.#afterWriting = fn;
  }

  #sync(done: () => void): void {
    assert.equal(this.#writing, null, 'one watermark is written at a time');
    const next: Watermark = { sequence: this.#written.sequence + 1, ...this.#durable };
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
      // Restart the idle timer for batches that became durable during this update. Their timer may have fired already,
      // and no further batch may come for a long time.
      if (this.#unrecorded > 0) this.#rest();
    });
  }
}
