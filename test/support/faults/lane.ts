/**
 * One direction of one link, with the current network condition. Each connection over the link asks its lane
 * what to do with each chunk of bytes, and the lane counts them.
 *
 * TCP never loses bytes in the middle of a stream, and neither does a lane. TCP retransmits what a network
 * drops:
 *
 *   condition   effect                                 afterwards
 *   pass        delivered at once
 *   hold        kept, including the sender's FIN       delivered in order, like TCP's retransmissions
 *   drop        lost for good                          the connection is reset, because its stream has a gap
 *   delay       delivered ms ± jitter later            continues in order
 *   lose        some chunks arrive one or more         continues in order
 *               retransmissions later; the rest waits
 *   throttle    limited bytes per second               continues in order
 *   snap        a random chunk is lost                 the connection is reset with it
 */
export type Condition =
  | { readonly kind: 'pass' }
  | { readonly kind: 'hold' }
  | { readonly kind: 'drop' }
  | { readonly kind: 'delay'; readonly ms: number; readonly jitterMs: number }
  | { readonly kind: 'lose'; readonly percent: number }
  | { readonly kind: 'throttle'; readonly bytesPerSecond: number }
  | { readonly kind: 'snap'; readonly percent: number };

export const PASS: Condition = { kind: 'pass' };
export const HOLD: Condition = { kind: 'hold' };
export const DROP: Condition = { kind: 'drop' };

/** The payload of a TCP segment over Ethernet. */
const SEGMENT_BYTES = 1_448;
/**
 * The time until a lost segment is sent again. The segments behind it (a heartbeat every 50 ms) reveal the
 * loss (RACK, RFC 8985 §7.2). For a lost retransmission the time doubles, as with retransmission timeouts
 * (RFC 6298 §5.5).
 */
const REPEAT_MS = 50;
/**
 * The fifth retransmission always arrives. That is after 1.5 s, when both sides have already closed the
 * connection.
 */
const MAX_REPEATS = 5;
/** The size of a blocked connection attempt. */
const SYN_BYTES = 40;

export interface LaneCounters {
  readonly passedBytes: number;
  readonly stoppedBytes: number;
  readonly slowedBytes: number;
  readonly cuts: number;
}

export class Lane {
  readonly from: string;
  readonly to: string;
  readonly #random: () => number;
  #condition: Condition = PASS;
  #listeners = new Set<() => void>();
  #counters = { passedBytes: 0, stoppedBytes: 0, slowedBytes: 0, cuts: 0 };

  constructor(from: string, to: string, random: () => number = Math.random) {
    this.from = from;
    this.to = to;
    this.#random = random;
  }

  get condition(): Condition {
    return this.#condition;
  }

  get counters(): LaneCounters {
    return { ...this.#counters };
  }

  /** True if the lane currently delivers nothing. */
  get closed(): boolean {
    return this.#condition.kind === 'hold' || this.#condition.kind === 'drop';
  }

  setCondition(condition: Condition): void {
    this.#condition = condition;
    for (const listener of this.#listeners) listener();
  }

  /** Calls the listener after each change. The returned function removes it. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** The delay of the chunk, relative to now and to the chunk before it. */
  latenessMs(bytes: number): { readonly afterNowMs: number; readonly afterPreviousMs: number } {
    const condition = this.#condition;
    switch (condition.kind) {
      case 'pass':
      case 'hold':
      case 'drop':
      case 'snap':
        return ON_TIME;
      case 'delay':
        this.#counters.slowedBytes += bytes;
        return {
          afterNowMs: condition.ms + (this.#random() * 2 - 1) * condition.jitterMs,
          afterPreviousMs: 0,
        };
      case 'lose':
        return { afterNowMs: this.#repeatsMs(bytes, condition.percent), afterPreviousMs: 0 };
      case 'throttle':
        this.#counters.slowedBytes += bytes;
        return { afterNowMs: 0, afterPreviousMs: (bytes * 1_000) / condition.bytesPerSecond };
    }
  }

  /** Returns true if the connection is reset with the next chunk. */
  snaps(): boolean {
    return this.#condition.kind === 'snap' && this.#random() * 100 < this.#condition.percent;
  }

  passed(bytes: number): void {
    this.#counters.passedBytes += bytes;
  }

  stopped(bytes: number): void {
    this.#counters.stoppedBytes += bytes;
  }

  /** Counts a connection attempt while the lane is closed. */
  rejectedAttempt(): void {
    this.#counters.stoppedBytes += SYN_BYTES;
  }

  countReset(): void {
    this.#counters.cuts += 1;
  }

  /** Each segment, and each retransmission of it, is lost with the same probability. */
  #repeatsMs(bytes: number, percent: number): number {
    let latestMs = 0;
    for (let at = 0; at < bytes; at += SEGMENT_BYTES) {
      let lateMs = 0;
      for (let repeat = 0; repeat < MAX_REPEATS && this.#random() * 100 < percent; repeat += 1) {
        lateMs += REPEAT_MS * 2 ** repeat;
      }
      latestMs = Math.max(latestMs, lateMs);
    }
    if (latestMs > 0) this.#counters.slowedBytes += bytes;
    return latestMs;
  }
}

const ON_TIME = { afterNowMs: 0, afterPreviousMs: 0 };
