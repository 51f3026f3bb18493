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
import type { Millis } from '../../raft/contract/types.ts';
import type { HostClock } from './host.ts';

const MIB = 1024 * 1024;
/** After this long without a client write, the node counts as quiet and `quietBytesPerSecond` applies. */
const QUIET_MS = 1_000;
/**
 * Background work may save up unused bandwidth for at most this long, and then spend it in a burst. The burst lets a
 * peer that was briefly disconnected catch up at once.
 */
const MADE_UP_MS = 2_000;
/**
 * The longest time that writing a throttled snapshot may take, in seconds; a large snapshot gets a higher rate. The
 * time is limited because old revisions cannot be freed from memory until the snapshot has written them.
 */
const DONE_WITHIN_S = 15 * 60;

interface Pace {
  readonly quietBytesPerSecond: number;
  /** The base rate of background work while clients write. */
  readonly bytesPerSecond: number;
  readonly perWrittenByte: number;
}

export const HELPING: Pace = { quietBytesPerSecond: 80 * MIB, bytesPerSecond: 10 * MIB, perWrittenByte: 2 };
export const MAKING: Pace = { quietBytesPerSecond: 2 * MIB, bytesPerSecond: 2 * MIB, perWrittenByte: 0.6 };

export class BackgroundPace {
  readonly #pace: Pace;
  readonly #clock: Pick<HostClock, 'now'>;
  /** Returns the total size of the log entries that this node has applied, in bytes. */
  readonly #writtenBytes: () => number;
  #leastBytesPerSecond = 0;
  #seenBytes = 0;
  #seenAt: Millis = Number.NEGATIVE_INFINITY;
  /** The earliest time at which the next piece may be sent without exceeding the rate. */
  #freeAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(pace: Pace, clock: Pick<HostClock, 'now'>, writtenBytes: () => number) {
    this.#pace = pace;
    this.#clock = clock;
    this.#writtenBytes = writtenBytes;
  }

  /** Starts to pace a job of `bytes` bytes. Sets a minimum rate so that the job finishes within `DONE_WITHIN_S`. */
  begin(bytes: number): void {
    this.#leastBytesPerSecond = bytes / DONE_WITHIN_S;
    this.#seenBytes = this.#writtenBytes();
    this.#freeAt = Math.max(this.#freeAt, this.#clock.now());
  }

  /** Returns how many milliseconds the next piece of background work must wait to stay within the rate. */
  waitMs(): Millis {
    const now = this.#clock.now();
    const written = this.#writtenBytes() - this.#seenBytes;
    this.#seenBytes += written;
    if (written > 0) this.#seenAt = now;
    const freeAt = this.#freeAt - (this.#pace.perWrittenByte * written) / this.#bytesPerMs(now);
    this.#freeAt = Math.max(now - MADE_UP_MS, freeAt);
    return Math.max(0, this.#freeAt - now);
  }

  sent(bytes: number): void {
    this.#freeAt += bytes / this.#bytesPerMs(this.#clock.now());
  }

  #bytesPerMs(now: Millis): number {
    const isQuiet = now - this.#seenAt >= QUIET_MS;
    const { quietBytesPerSecond, bytesPerSecond } = this.#pace;
    return Math.max(isQuiet ? quietBytesPerSecond : bytesPerSecond, this.#leastBytesPerSecond) / 1_000;
  }
}
