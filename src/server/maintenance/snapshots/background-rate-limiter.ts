/**
 * Limits the rate of background work, so that it does not delay clients. Without a limit, a node that catches up would
 * fetch data as fast as it can. A snapshot need not be fast either: it only has to finish before the next one is due.
 *
 *                        without client writes    with client writes
 *   sending to a peer    80 MiB/s                 10 MiB/s, plus twice the write rate, so that the peer catches up
 *   making a snapshot    2 MiB/s                  2 MiB/s, plus 0.6 times the write rate
 *
 * 80 MiB/s is most of a 1 Gbit/s link. Snapshots are throttled even without writes, because clients may be reading. The
 * next snapshot is due when the log has grown by twice the snapshot's size, so a snapshot must be written at 0.5 times
 * the write rate to finish in time. The factor 0.6 adds a margin.
 */
import type { Millis } from '../../../raft/contract/types.ts';
import type { HostClock } from '../../runtime/host/node-host.ts';

const MIB = 1024 * 1024;
/** After this long without a client write, the node counts as quiet and `quietBytesPerSecond` applies. */
const QUIET_MS = 1_000;
/**
 * Background work may save up unused bandwidth for at most this long, and then spend it in a burst. The burst lets a
 * peer that was briefly disconnected catch up at once.
 */
const MAX_BURST_MS = 2_000;
/**
 * The longest time that writing a throttled snapshot may take, in seconds; a large snapshot gets a higher rate. The
 * time is limited because old revisions cannot be freed from memory until the snapshot has written them.
 */
const MAX_DURATION_S = 15 * 60;

interface RateLimits {
  readonly quietBytesPerSecond: number;
  /** The base rate of background work while clients write. */
  readonly bytesPerSecond: number;
  readonly perWrittenByte: number;
}

export const CATCH_UP_RATE: RateLimits = {
  quietBytesPerSecond: 80 * MIB,
  bytesPerSecond: 10 * MIB,
  perWrittenByte: 2,
};
export const SNAPSHOT_WRITE_RATE: RateLimits = {
  quietBytesPerSecond: 2 * MIB,
  bytesPerSecond: 2 * MIB,
  perWrittenByte: 0.6,
};

export class BackgroundRateLimiter {
  readonly #limits: RateLimits;
  readonly #clock: Pick<HostClock, 'now'>;
  /** Returns the total size of the log entries that this node has applied, in bytes. */
  readonly #writtenBytes: () => number;
  #minBytesPerSecond = 0;
  #lastWrittenBytes = 0;
  #lastWriteAt: Millis = Number.NEGATIVE_INFINITY;
  /** The earliest time at which the next piece may be sent without exceeding the rate. */
  #freeAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(limits: RateLimits, clock: Pick<HostClock, 'now'>, writtenBytes: () => number) {
    this.#limits = limits;
    this.#clock = clock;
    this.#writtenBytes = writtenBytes;
  }

  /** Starts to pace a job of `bytes` bytes. Sets a minimum rate so that the job finishes within `MAX_DURATION_S`. */
  begin(bytes: number): void {
    this.#minBytesPerSecond = bytes / MAX_DURATION_S;
    this.#lastWrittenBytes = this.#writtenBytes();
    this.#freeAt = Math.max(this.#freeAt, this.#clock.now());
  }

  /** Returns how many milliseconds the next piece of background work must wait to stay within the rate. */
  waitMs(): Millis {
    const now = this.#clock.now();
    const written = this.#writtenBytes() - this.#lastWrittenBytes;
    this.#lastWrittenBytes += written;
    if (written > 0) this.#lastWriteAt = now;
    const freeAt = this.#freeAt - (this.#limits.perWrittenByte * written) / this.#bytesPerMs(now);
    this.#freeAt = Math.max(now - MAX_BURST_MS, freeAt);
    return Math.max(0, this.#freeAt - now);
  }

  consume(bytes: number): void {
    this.#freeAt += bytes / this.#bytesPerMs(this.#clock.now());
  }

  #bytesPerMs(now: Millis): number {
    const isQuiet = now - this.#lastWriteAt >= QUIET_MS;
    const { quietBytesPerSecond, bytesPerSecond } = this.#limits;
    return Math.max(isQuiet ? quietBytesPerSecond : bytesPerSecond, this.#minBytesPerSecond) / 1_000;
  }
}
