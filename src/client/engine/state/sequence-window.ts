/**
 * Assigns sequence numbers to the writes of one session. The cluster stores the response to each write for
 * deduplication, until the client acknowledges the response. Acknowledgements are cumulative and are sent
 * with later writes, and with the renewals of the session:
 *
 *   1 … through      completed, so their responses can be acknowledged
 *   through + 1 …    still in flight, or completed out of order
 *
 * A write that failed with outcome `unknown` is not acknowledged, so that `db.resolve` can still look up its
 * outcome. There are two exceptions. If the session runs out of sequence numbers, the oldest such write is
 * acknowledged. If the cluster stores too many responses, those before the rejected write are acknowledged.
 * Their outcomes can then no longer be looked up. Later writes cancel such a write, so that it cannot take
 * effect after them (WRITE-5).
 */
import type { Millis } from '../../../base/clock.ts';
import type { RequestOrder } from '../../../wire/operations/session-prefix.ts';
import type { WriteScope } from '../../../wire/operations/write-scope.ts';
import { ACK_DELAY_MS, MAX_IDLE_RESPONSE_BYTES, MAX_IN_FLIGHT_WRITES } from '../rules/timeouts-and-limits.ts';

interface FailedWrite {
  readonly arrival: number;
  readonly scope: WriteScope;
}

export class SequenceWindow {
  readonly session: bigint;
  #next = 1;
  #through = 0;
  /** The size of the responses up to `#through` for which no acknowledgement was sent yet. */
  #freeableBytes = 0;
  #ackDueAt: Millis = Infinity;
  /** The writes that have completed out of order, each with the size of its response. */
  readonly #settled = new Map<number, number>();
  /** The writes that failed with outcome `unknown`, each with the value of `#sendCount` at that time. */
  readonly #unknown = new Map<number, number>();
  /** The writes that failed with outcome `unknown`, until a write that cancels them has succeeded. */
  readonly uncanceled = new Map<number, FailedWrite>();
  #sendCount = 0;
  /**
   * The limit of writes in flight. It is halved when a write is rejected because the cluster stores too many
   * responses for this session.
   */
  #window = MAX_IN_FLIGHT_WRITES;
  /**
   * The highest sequence number in use when the limit of writes in flight (`#window`) was last halved. Writes
   * up to this number were sent under the old limit, so their rejections do not halve it again.
   */
  #shrunkThrough = 0;

  constructor(session: bigint) {
    this.session = session;
  }

  /**
   * Whether another write can get a sequence number. If all numbers in the session's window are in use, that
   * is still possible when the oldest number belongs to a write that failed with outcome `unknown`. `take`
   * then releases that number.
   */
  get hasFree(): boolean {
    return this.#inFlightCount < this.#window && (!this.#isFull || this.#unknown.has(this.#through + 1));
  }

  /** Returns the sequence number for the next write. `hasFree` must be true. */
  take(): number {
    while (this.#isFull && this.#unknown.delete(this.#through + 1)) {
      this.#markAcknowledgeable(this.#through + 1);
    }
    this.#next += 1;
    return this.#next - 1;
  }

  /**
   * Whether any write has failed with outcome `unknown`, so that a caller may still look it up with
   * `db.resolve`.
   */
  get hasUnknown(): boolean {
    return this.#unknown.size > 0;
  }

  /**
   * Handles a write that was rejected because the cluster stores too many responses for this session. Halves
   * the limit of writes in flight, to a minimum of one. Also stops tracking the earlier writes with outcome
   * `unknown`, so that the cluster can drop their responses. It keeps those that failed after the rejected
   * attempt (`sendNumber`) was sent, because their callers may have had no time to call `db.resolve`.
   */
  shrinkWindow(sequence: number, sendNumber: number): void {
    for (const [unknown, sendCount] of this.#unknown) {
      if (unknown > sequence || sendCount >= sendNumber) continue;
      this.#unknown.delete(unknown);
      this.#markAcknowledgeable(unknown);
    }
    if (sequence <= this.#shrunkThrough) return;
    this.#shrunkThrough = this.#next - 1;
    this.#window = Math.max(1, Math.floor(Math.min(this.#window, this.#inFlightCount) / 2));
  }

  get #inFlightCount(): number {
    return this.#next - 1 - this.#through - this.#settled.size - this.#unknown.size;
  }

  get #isFull(): boolean {
    return this.#next - this.#through > MAX_IN_FLIGHT_WRITES;
  }

  /**
   * Records that the outcome of a write is known, so the cluster may drop its stored response. Also raises
   * the limit of writes in flight by one.
   */
  settled(sequence: number, responseBytes: number): void {
    this.#markAcknowledgeable(sequence, responseBytes);
    this.#window = Math.min(MAX_IN_FLIGHT_WRITES, this.#window + 1);
  }

  /** Releases the sequence number of a write that the cluster has rejected. Its retry gets a new number. */
  release(sequence: number): void {
    this.#markAcknowledgeable(sequence);
  }

  /**
   * Records that a write failed with outcome `unknown`. The cluster must keep its response for `db.resolve`.
   */
  unknown(sequence: number): void {
    if (sequence > this.#through) this.#unknown.set(sequence, this.#sendCount);
  }

  /**
   * Counts a write with outcome `unknown` as in flight again. Returns false if `sequence` is no such write.
   */
  resume(sequence: number): boolean {
    return this.#unknown.delete(sequence);
  }

  /** Records that an attempt of a write is sent, and returns the serial number of the attempt. */
  sent(): number {
    this.takeAck();
    this.#sendCount += 1;
    return this.#sendCount;
  }

  /** The lowest number that cannot be acknowledged yet. The cluster always has room for this write. */
  get oldest(): number {
    return this.#through + 1;
  }

  /**
   * The cluster stores the response to each write until the client acknowledges it. Returns the
   * acknowledgement to send with the write numbered `sequence`: n acknowledges all responses up to
   * `sequence - n`. Null if there is none to acknowledge.
   */
  ackOffset(sequence: number): number | null {
    return this.#through === 0 ? null : sequence - Math.min(this.#through, sequence - 1);
  }

  /** When an acknowledgement must be sent even without a write. */
  get ackDueAt(): Millis {
    return this.#ackDueAt;
  }

  /** Sets `ackDueAt` if an acknowledgement would free enough to be worth a request. */
  scheduleAck(now: Millis): void {
    if (this.#freeableBytes > MAX_IDLE_RESPONSE_BYTES) {
      this.#ackDueAt = Math.min(this.#ackDueAt, now + ACK_DELAY_MS);
    }
  }

  /**
   * Records that a request carries the acknowledgement, and returns the last acknowledged number. If that
   * request is lost, the next write or renewal repeats the acknowledgement.
   */
  takeAck(): number {
    this.#freeableBytes = 0;
    this.#ackDueAt = Infinity;
    return this.#through;
  }

  #markAcknowledgeable(sequence: number, responseBytes = 0): void {
    if (sequence <= this.#through) return;
    if (sequence > this.#through + 1) {
      this.#settled.set(sequence, responseBytes);
      return;
    }
    this.#through = sequence;
    this.#freeableBytes += responseBytes;
    while (this.#settled.size > 0 && this.#settled.has(this.#through + 1)) {
      this.#through += 1;
      this.#freeableBytes += this.#settled.get(this.#through) ?? 0;
      this.#settled.delete(this.#through);
    }
  }
}

/** The session and sequence number of one write. */
export class WriteSequence {
  readonly sequence: number;
  readonly #sequences: SequenceWindow;
  #sendNumber = 0;
  /** What the first attempt cancels. Any attempt may be the executed one, so success confirms only these. */
  #canceled: readonly number[] | null = null;

  constructor(sequences: SequenceWindow, sequence: number) {
    this.#sequences = sequences;
    this.sequence = sequence;
  }

  get session(): bigint {
    return this.#sequences.session;
  }

  /**
   * The cluster stores the response to each write until the client acknowledges it. Returns the
   * acknowledgement to send with this write: n acknowledges all responses up to `this.sequence - n`. Null if
   * there is none to acknowledge.
   */
  ackOffset(): number | null {
    return this.#sequences.ackOffset(this.sequence);
  }

  /** Returns the order to send with this write; undefined if it neither follows nor cancels a write. */
  orderAfter(predecessors: readonly number[]): RequestOrder | undefined {
    const { uncanceled, oldest } = this.#sequences;
    const canceled: number[] = [];
    for (const failed of uncanceled.keys()) {
      if (failed < oldest) uncanceled.delete(failed);
      else if (failed < this.sequence) canceled.push(failed);
    }
    this.#canceled ??= canceled;
    if (predecessors.length + canceled.length === 0) return undefined;
    return {
      predecessors: predecessors.map((sequence) => this.sequence - sequence),
      canceled: canceled.map((sequence) => this.sequence - sequence),
    };
  }

  /** Records that this write has succeeded, and so has canceled the failed writes that it names. */
  succeeded(): void {
    for (const sequence of this.#canceled ?? []) this.#sequences.uncanceled.delete(sequence);
  }

  /** Makes the writes with higher numbers cancel this one. */
  cancelLater(write: FailedWrite): void {
    this.#sequences.uncanceled.set(this.sequence, write);
  }

  /** Returns the failed writes that this one cannot cancel, because their numbers are higher. */
  uncanceledAbove(): readonly FailedWrite[] {
    return [...this.#sequences.uncanceled]
      .filter(([failed]) => failed > this.sequence)
      .map(([, write]) => write);
  }

  get isOldest(): boolean {
    return this.sequence === this.#sequences.oldest;
  }

  sent(): void {
    this.#sendNumber = this.#sequences.sent();
  }

  settled(responseBytes: number): void {
    this.#sequences.settled(this.sequence, responseBytes);
  }

  unknown(): void {
    this.#sequences.unknown(this.sequence);
  }

  /** Records that this write was rejected because the cluster stores too many responses for the session. */
  shrinkWindow(): void {
    this.#sequences.shrinkWindow(this.sequence, this.#sendNumber);
  }

  release(): void {
    this.#sequences.release(this.sequence);
  }
}
