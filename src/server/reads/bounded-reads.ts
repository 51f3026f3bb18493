/**
 * Answers bounded-staleness reads, which accept a state up to a maximum age. Any node answers them if it can prove how
 * old its state is:
 *
 *   ask the leader ──────► it answers: read index i ────► applied ≥ i ────► answer the read
 *   └─────────────────── age ───────────────────────────────────────────────┘
 *
 * Index i covers every write that was acknowledged before the node asked the leader. So the age counts from the
 * request, not from the leader's answer, which may have been delayed. This file calls that answer a proof.
 *
 * Every linearizable read on this node also provides a proof. The node asks for an extra proof only if a bounded read
 * arrives and the last request is older than half of that read's maximum age, or if a waiting read needs a newer proof.
 */
import type { LogIndex, Millis } from '../../raft/contract/types.ts';
import type { ReadRequest } from '../contract/requests.ts';

export interface BoundedPorts {
  answer(request: ReadRequest, ageMs: Millis): void;
  tooStale(request: ReadRequest, ageMs: Millis | null): void;
  /** Returns the time after which the leader counts as unreachable, so that waiting reads are refused. */
  hopeUntil(): Millis;
}

interface Proof {
  readonly askedAt: Millis;
  readonly index: LogIndex;
}

interface Waiting {
  readonly request: ReadRequest;
  readonly boundMs: Millis;
  /**
   * The time at which the waiting read is refused as too stale: after it has waited for `boundMs`, or at the request's
   * deadline, whichever comes first.
   */
  readonly until: Millis;
}

export class BoundedReads {
  readonly #ports: BoundedPorts;
  #provenAt: Millis | null = null;
  /** Read indexes from the leader that are not applied yet. At most two are kept: the oldest and the newest. */
  #ahead: readonly Proof[] = [];
  #waiting: Waiting[] = [];
  /** True if the last call of `turn` postponed refusing stale reads. This prevents two postponements in a row. */
  #hasPostponed = false;
  /** When the last read index request was sent; -Infinity if no answer to that request can be expected. */
  #askedAt = Number.NEGATIVE_INFINITY;
  #wantsProof = false;

  constructor(ports: BoundedPorts) {
    this.#ports = ports;
  }

  /** Whether bounded reads need a new read index from the leader to prove that the state is recent. */
  get wantsProof(): boolean {
    return this.#wantsProof;
  }

  get wakeAt(): Millis {
    if (this.#waiting.length === 0) return Number.POSITIVE_INFINITY;
    return this.#waiting.reduce((at, { until }) => Math.min(at, until), this.#ports.hopeUntil());
  }

  admit(request: ReadRequest, boundMs: Millis, now: Millis): void {
    if (now - this.#askedAt > boundMs / 2) this.#wantsProof = true;
    const ageMs = this.#ageMs(now);
    if (ageMs !== null && ageMs <= boundMs) return this.#ports.answer(request, ageMs);
    this.#waiting.push({ request, boundMs, until: Math.min(now + boundMs, request.deadline) });
  }

  /**
   * Records that a read index was requested from the leader. Call this for every such request, for any kind of read.
   */
  asked(now: Millis): void {
    this.#askedAt = now;
    this.#wantsProof = false;
  }

  answered(askedAt: Millis, index: LogIndex, applied: LogIndex, now: Millis): void {
    this.#ahead = [...this.#ahead.slice(0, 1), { askedAt, index }];
    this.applied(applied, now);
  }

  /** Records that a read index request was refused or lost. If reads are waiting, a new request is then due. */
  unanswered(): void {
    this.#askedAt = Number.NEGATIVE_INFINITY;
    this.#wantsProof = this.#waiting.length > 0;
  }

  applied(applied: LogIndex, now: Millis): void {
    const reached = this.#ahead.filter(({ index }) => index <= applied);
    if (reached.length === 0) return;
    this.#ahead = this.#ahead.filter(({ index }) => index > applied);
    for (const { askedAt } of reached) this.#provenAt = Math.max(this.#provenAt ?? askedAt, askedAt);
    this.#look(now);
    if (this.#waiting.length > 0) this.#wantsProof = true;
  }

  /**
   * Refuses the reads that cannot be answered in time. If the process was paused since the last call, the refusal is
   * postponed to the next call, because the leader's answer may be waiting unread in the socket.
   */
  turn(now: Millis, pausedMs: Millis): void {
    const isDue = now >= this.wakeAt;
    this.#hasPostponed = isDue && pausedMs > 0 && !this.#hasPostponed;
    if (isDue && !this.#hasPostponed) this.#look(now);
  }

  #look(now: Millis): void {
    const ageMs = this.#ageMs(now);
    const isHopeless = now >= this.#ports.hopeUntil();
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const each of waiting) {
      const { request, boundMs, until } = each;
      if (request.settled) continue;
      if (ageMs !== null && ageMs <= boundMs) this.#ports.answer(request, ageMs);
      else if (isHopeless || now >= until) this.#ports.tooStale(request, ageMs);
      else this.#waiting.push(each);
    }
  }

  /**
   * Returns an upper bound for how stale this node's state is, or null if that is unknown. Adds 1 ms, because the clock
   * is rounded down to whole milliseconds.
   */
  #ageMs(now: Millis): Millis | null {
    return this.#provenAt === null ? null : now - this.#provenAt + 1;
  }
}
