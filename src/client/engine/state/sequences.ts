/**
 * The sequence numbers of one session's writes, and which of their replies the cluster may drop.
 *
 *   1 … through      settled: acknowledged with the next write
 *   through + 1 …    in flight, or settled above one that is in flight
 *
 * If a write has failed with an unknown outcome, neither its reply nor a later reply is acknowledged, so that `resolve`
 * can still find the outcome. When this leaves no room for new writes, the oldest such writes are acknowledged anyway.
 * When the cluster stores too many replies for this session, all of them are. Their outcomes then stay unknown.
 */
import { WINDOW_MAX } from '../rules/timing.ts';

export class Sequences {
  readonly session: bigint;
  #next = 1;
  #through = 0;
  readonly #settled = new Set<number>();
  readonly #unknown = new Set<number>();
  /** How many writes may be in flight. Halved when the cluster refuses a write because it stores too many replies. */
  #window = WINDOW_MAX;
  /** The last sequence number sent before the window was last halved. Refusals up to it do not halve it again. */
  #crowdedThrough = 0;

  constructor(session: bigint) {
    this.session = session;
  }

  /**
   * Whether another write can get a sequence number. Writes with an unknown outcome do not block: `take` gives them up.
   */
  get hasRoom(): boolean {
    return this.#inFlight < this.#window && (!this.#isFull || this.#unknown.has(this.#through + 1));
  }

  /** Returns the sequence number for the next write. `hasRoom` must be true. */
  take(): number {
    while (this.#isFull && this.#unknown.delete(this.#through + 1)) this.#settle(this.#through + 1);
    this.#next += 1;
    return this.#next - 1;
  }

  /** Whether a caller may still ask for the outcome of a write. */
  get hasUnknown(): boolean {
    return this.#unknown.size > 0;
  }

  /**
   * Handles a write that was refused because the cluster stores too many replies for this session. Gives up on writes
   * with an unknown outcome, so that their replies can be dropped, and halves the window, to no less than one write.
   */
  crowded(sequence: number): void {
    for (const unknown of this.#unknown) this.#settle(unknown);
    this.#unknown.clear();
    if (sequence <= this.#crowdedThrough) return;
    this.#crowdedThrough = this.#next - 1;
    this.#window = Math.max(1, Math.floor(Math.min(this.#window, this.#inFlight) / 2));
  }

  get #inFlight(): number {
    return this.#next - 1 - this.#through - this.#settled.size - this.#unknown.size;
  }

  get #isFull(): boolean {
    return this.#next - this.#through > WINDOW_MAX;
  }

  /** Records that the outcome of this write is known, so its reply can be acknowledged. Grows the window by one. */
  settled(sequence: number): void {
    this.#unknown.delete(sequence);
    this.#settle(sequence);
    this.#window = Math.min(WINDOW_MAX, this.#window + 1);
  }

  /** Releases a sequence number under which no write was executed or will be. */
  unused(sequence: number): void {
    this.#settle(sequence);
  }

  /** Records that this write failed with an unknown outcome. Its reply stays unacknowledged for `resolve`. */
  unknown(sequence: number): void {
    if (sequence > this.#through) this.#unknown.add(sequence);
  }

  /**
   * Returns the acknowledgement to send with write `sequence`, as a distance: the replies up to `sequence` minus the
   * result may be dropped. Null if no reply can be acknowledged yet.
   */
  back(sequence: number): number | null {
    return this.#through === 0 ? null : sequence - Math.min(this.#through, sequence - 1);
  }

  #settle(sequence: number): void {
    if (sequence <= this.#through) return;
    // Replies usually arrive in order.
    if (sequence === this.#through + 1) this.#through = sequence;
    else this.#settled.add(sequence);
    while (this.#settled.size > 0 && this.#settled.delete(this.#through + 1)) this.#through += 1;
  }
}

/** The session and sequence number of one write. */
export class Slot {
  readonly sequence: number;
  readonly #sequences: Sequences;

  constructor(sequences: Sequences, sequence: number) {
    this.#sequences = sequences;
    this.sequence = sequence;
  }

  get session(): bigint {
    return this.#sequences.session;
  }

  /**
   * Returns the acknowledgement to send with this write, as a distance: the replies up to `sequence` minus the result
   * may be dropped. Null if no reply can be acknowledged yet.
   */
  back(): number | null {
    return this.#sequences.back(this.sequence);
  }

  settled(): void {
    this.#sequences.settled(this.sequence);
  }

  unknown(): void {
    this.#sequences.unknown(this.sequence);
  }

  /** Records that this write was refused because the cluster stores too many replies for the session. */
  crowded(): void {
    this.#sequences.crowded(this.sequence);
  }

  unused(): void {
    this.#sequences.unused(this.sequence);
  }
}
