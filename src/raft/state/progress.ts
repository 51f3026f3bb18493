import type { Entry } from '../contract/entry.ts';
import type { LogIndex, MemberId, Millis, ReadSeq } from '../contract/types.ts';
import { Window } from './window.ts';

export interface WindowLimits {
  readonly windowMessages: number;
  readonly windowBytes: number;
}

/**
 * What the leader knows about one peer.
 *
 *             accepted at next - 1
 *    Probe ──────────────────────────▶ Replicate
 *      ▲                                   │
 *      └───────────────────────────────────┘
 *        rejected above match, or the connection opened again
 *
 * - Probe: the leader guesses up to where the logs are equal, and sends one append at a time to find out.
 * - Replicate: the leader sends further appends before the first is answered, as many as the window admits.
 *
 * Invariant: match < next. In both states a peer whose `next` is compacted needs a snapshot and is sent no entries.
 * `next` moves on once the peer acknowledges the base.
 */
export class Progress {
  readonly id: MemberId;
  readonly #limits: WindowLimits;
  #state: 'probe' | 'replicate' = 'probe';
  #match: LogIndex = 0;
  #matchEver: LogIndex = 0;
  #hasForgotten = false;
  #next: LogIndex;
  #window: Window;
  /** In the probe state: true once the probing append was sent. */
  #probed = false;
  /** In the probe state: the index of the last entry in the probing append. */
  #probedThrough: LogIndex = 0;

  /** Send time, by the leader's clock, of the newest append that the peer has answered. */
  answeredAt: Millis = -Infinity;
  /** The shortest time between an append and its answer in this term. */
  roundTripMs: Millis = Infinity;
  /**
   * When the peer was last known to be alive. Signs of life are a reply to an append, an acknowledgement of new entries
   * while more are in flight, and a partly transferred large message.
   */
  contactAt: Millis;
  /** When `match` last increased. If the peer rejects matched entries in an append sent later, it has lost them. */
  matchedAt: Millis = -Infinity;
  /** When the leader last sent this peer an append or a snapshot offer. */
  sentAt: Millis = -Infinity;
  /** The newest read barrier that the peer has confirmed, and the newest barrier that was sent to the peer. */
  readSeq: ReadSeq = 0;
  readSeqSent: ReadSeq = 0;
  /** The newest commit index that was sent to the peer; 0 if that message may have been lost. */
  commitSent: LogIndex = 0;
  /** Clients of this peer wait for entries up to this index, so the leader reports their commit without delay. */
  awaits: LogIndex = 0;
  /** The id of the pending storage read for this peer. `fetched` holds the result until the next drain. */
  fetch: number | null = null;
  fetched: readonly Entry[] | null = null;

  /**
   * A new peer counts as heard at `now`, so that it has an election timeout to answer before CheckQuorum counts it as
   * silent.
   */
  constructor(id: MemberId, next: LogIndex, limits: WindowLimits, now: Millis) {
    this.id = id;
    this.#next = next;
    this.#limits = limits;
    this.#window = new Window(limits.windowMessages, limits.windowBytes);
    this.contactAt = now;
  }

  get state(): 'probe' | 'replicate' {
    return this.#state;
  }

  /** The index up to which the peer's log is durable and equal to the leader's log. */
  get match(): LogIndex {
    return this.#match;
  }

  /** The highest value that `match` ever had. It is kept when the peer loses data, to check earlier commits. */
  get matchEver(): LogIndex {
    return this.#matchEver;
  }

  /** The peer has lost entries that it had acknowledged. */
  get hasForgotten(): boolean {
    return this.#hasForgotten;
  }

  /** The next index to send. */
  get next(): LogIndex {
    return this.#next;
  }

  /** The earliest time at which the peer's newest reply can have arrived: send time plus the shortest round trip. */
  get heardAt(): Millis {
    return this.answeredAt === -Infinity ? -Infinity : this.answeredAt + this.roundTripMs;
  }

  get inFlight(): number {
    return this.#window.messages;
  }

  /** Returns this peer's state for fingerprint.ts, without times and pending storage reads. */
  inside(): unknown {
    const { id, match, next, state, readSeq, readSeqSent, commitSent, awaits } = this;
    const probe = [this.#probed, this.#probedThrough, this.#hasForgotten];
    return [id, match, next, state, readSeq, readSeqSent, commitSent, awaits, probe, this.#window.inside()];
  }

  get canSendEntries(): boolean {
    return this.#state === 'probe' ? !this.#probed : !this.#window.full;
  }

  /** Notes that entries from `next` to `last` were sent. */
  sent(last: LogIndex, bytes: number): void {
    if (last >= this.#next) this.#window.add(last, bytes);
    if (this.#state === 'replicate') {
      this.#next = last + 1;
      return;
    }
    this.#probed = true;
    this.#probedThrough = Math.max(this.#probedThrough, last);
  }

  accepted(match: LogIndex, now: Millis): void {
    if (match > this.#match) this.matchedAt = now;
    this.#match = Math.max(this.#match, match);
    this.#matchEver = Math.max(this.#matchEver, match);
    this.#window.release(this.#match);
    if (this.#state === 'probe' && match >= this.#next - 1) {
      this.#state = 'replicate';
      this.#next = Math.max(this.#next, this.#probedThrough + 1);
    }
    if (this.#match < this.#next) return;
    this.#next = this.#match + 1;
    // Entries that are being read for the peer are not needed any more, and may be compacted by now.
    this.fetch = null;
    this.fetched = null;
  }

  /**
   * Marks the peer as having lost acknowledged entries. Its replies no longer count; it must rejoin as a new member.
   */
  forget(): void {
    this.#hasForgotten = true;
    this.#match = 0;
  }

  /**
   * Whether a rejection is out of date: it rejects entries that are known to match, or answers an append that was sent
   * before the last probe began. In the probe state, only the reply to the probe itself is current.
   */
  isStaleRejection(prevIndex: LogIndex): boolean {
    if (this.#state === 'probe') return prevIndex !== this.#next - 1;
    return prevIndex <= this.#match || prevIndex >= this.#next;
  }

  /** Enters the probe state: searches backwards from `next`, but not below `match`, for where the logs match. */
  probe(next: LogIndex): void {
    this.#state = 'probe';
    this.#next = Math.max(next, this.#match + 1);
    this.#window = new Window(this.#limits.windowMessages, this.#limits.windowBytes);
    this.#probed = false;
    this.#probedThrough = 0;
    this.commitSent = 0;
    this.fetch = null;
    this.fetched = null;
  }
}
