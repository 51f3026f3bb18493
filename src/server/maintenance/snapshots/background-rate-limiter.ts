/**
 * Limits the write rate of a regular snapshot, so that it does not delay clients. Such a snapshot need not be
 * fast, but a restart also replays the log that is written meanwhile. So it may grow as fast as the log, plus
 * a base rate.
 */
import type { Millis } from '../../../base/clock.ts';
import type { HostClock } from '../../host/node-host.ts';

const BASE_BYTES_PER_SECOND = 2 * 1024 * 1024;
/** A snapshot may save up unused bandwidth for at most this long, and then spend it in a burst. */
const MAX_BURST_MS = 2_000;
/**
 * The longest time that writing a throttled snapshot may take, in seconds; a large snapshot gets a higher
 * rate. The time is limited because old revisions cannot be freed from memory until the snapshot has written
 * them.
 */
const MAX_DURATION_S = 15 * 60;

export class BackgroundRateLimiter {
  readonly #clock: Pick<HostClock, 'now'>;
  /** Returns the total size of the log entries that this node has applied, in bytes. */
  readonly #writtenBytes: () => number;
  #bytesPerMs = BASE_BYTES_PER_SECOND / 1_000;
  #lastWrittenBytes = 0;
  /** The earliest time at which the next piece may be sent without exceeding the rate. */
  #freeAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(clock: Pick<HostClock, 'now'>, writtenBytes: () => number) {
    this.#clock = clock;
    this.#writtenBytes = writtenBytes;
  }

  /**
   * Starts to pace a job of `bytes` bytes. Sets a minimum rate so that the job finishes within
   * `MAX_DURATION_S`.
   */
  begin(bytes: number): void {
    this.#bytesPerMs = Math.max(BASE_BYTES_PER_SECOND, bytes / MAX_DURATION_S) / 1_000;
    this.#lastWrittenBytes = this.#writtenBytes();
    this.#freeAt = Math.max(this.#freeAt, this.#clock.now());
  }

  /** Returns how many milliseconds the next piece of background work must wait to stay within the rate. */
  waitMs(): Millis {
    const now = this.#clock.now();
    const written = this.#writtenBytes() - this.#lastWrittenBytes;
    this.#lastWrittenBytes += written;
    const freeAt = this.#freeAt - written / this.#bytesPerMs;
    this.#freeAt = Math.max(now - MAX_BURST_MS, freeAt);
    return Math.max(0, this.#freeAt - now);
  }

  consume(bytes: number): void {
    this.#freeAt += bytes / this.#bytesPerMs;
  }
}
