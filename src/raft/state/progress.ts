import { invariant } from '../../base/assert.ts';
import type { Millis } from '../../base/clock.ts';
import type { Entry } from '../contract/entry.ts';
import { HEALTHY, type NodeHealth } from '../contract/message.ts';
import type { LogIndex, MemberId, ReadSeq } from '../contract/types.ts';

export interface WindowLimits {
  readonly windowMessages: number;
  readonly windowBytes: number;
}

/**
 * What the leader knows about one peer.
 *
 *             accepted at nextIndex - 1
 *    Probe ──────────────────────────▶ Replicate
 *      ▲                                   │
 *      └───────────────────────────────────┘
 *        rejected above matchIndex, or the connection opened again
 *
 * - Probe: the leader searches for the index at which the logs match, and sends one append at a time.
 * - Replicate: the leader pipelines appends, up to the limits for unacknowledged messages and bytes.
 *
 * Invariant: matchIndex < nextIndex. In either state, if the entry at `nextIndex` is compacted, the peer
 * needs a snapshot and is sent no entries. Replication resumes once the peer acknowledges the last compacted
 * index.
 */
export class Progress {
  readonly id: MemberId;
  readonly #limits: WindowLimits;
  #state: 'probe' | 'replicate' = 'probe';
  #matchIndex: LogIndex = 0;
  #maxMatchIndex: LogIndex = 0;
  #hasLogRegressed = false;
  #nextIndex: LogIndex;
  #window: InflightWindow;
  /**
   * True once the leader has sent the append that probes where the logs match. Used only in the probe state.
   */
  #probed = false;
  /** The last index in the append that probes where the logs match. Used only in the probe state. */
  #probedThrough: LogIndex = 0;

  /**
   * The health that the peer last reported. Until its first response, the leader assumes that it is healthy.
   */
  health: NodeHealth = HEALTHY;
  /** Send time, by the leader's clock, of the newest append that the peer has acknowledged. */
  ackedSentAt: Millis = -Infinity;
  /** The shortest time between an append and its response in this term. */
  roundTripMs: Millis = Infinity;
  /**
   * When the peer was last known to be alive. Responses to appends update this time, and so does data that is
   * still flowing to or from the peer on a slow connection.
   */
  contactAt: Millis;
  /**
   * When `matchIndex` last increased. Used to detect data loss: in an append sent after this time, the peer
   * must accept any `prevLog` index up to `matchIndex`.
   */
  matchedAt: Millis = -Infinity;
  /** When the leader last sent an append while no entries were in flight to this peer. */
  busySince: Millis = -Infinity;
  /** When the leader last sent this peer an append or a snapshot offer. */
  sentAt: Millis = -Infinity;
  /**
   * The newest ReadIndex round that the peer has confirmed. `readSeqSent` is the newest round sent to the
   * peer.
   */
  readSeq: ReadSeq = 0;
  readSeqSent: ReadSeq = 0;
  /**
   * When the leader must send the peer the commit index; Infinity if the peer was already sent the current
   * one.
   */
  commitNotificationDueAt: Millis = Infinity;
  /**
   * Clients of this peer wait for the entries up to this index, so the leader notifies the peer as soon as
   * those entries commit.
   */
  awaitedIndex: LogIndex = 0;
  /**
   * The id of the pending storage read of entries for this peer, or null. `fetched` holds the entries once
   * read.
   */
  fetch: number | null = null;
  fetched: readonly Entry[] | null = null;

  /**
   * Treats the new peer as last heard at `now`. So the peer has a full election timeout to respond before
   * CheckQuorum counts it as unreachable.
   */
  constructor(id: MemberId, nextIndex: LogIndex, limits: WindowLimits, now: Millis) {
    this.id = id;
    this.#nextIndex = nextIndex;
    this.#limits = limits;
    this.#window = new InflightWindow(limits.windowMessages, limits.windowBytes);
    this.contactAt = now;
  }

  get state(): 'probe' | 'replicate' {
    return this.#state;
  }

  /** The index up to which the peer's log is durable and equal to the leader's log. */
  get matchIndex(): LogIndex {
    return this.#matchIndex;
  }

  /**
   * The highest value that `matchIndex` ever had, even if the peer has lost data since. Only invariant checks
   * use it, to verify that committed entries were durable on a quorum.
   */
  get maxMatchIndex(): LogIndex {
    return this.#maxMatchIndex;
  }

  /** Whether the peer has lost entries that it had acknowledged. */
  get hasLogRegressed(): boolean {
    return this.#hasLogRegressed;
  }

  /** The next index to send. */
  get nextIndex(): LogIndex {
    return this.#nextIndex;
  }

  /**
   * Estimates when the peer's newest response arrived: the send time of the acknowledged append plus the
   * shortest round trip. The estimate is never later than the real arrival.
   */
  get lastResponseAt(): Millis {
    return this.ackedSentAt === -Infinity ? -Infinity : this.ackedSentAt + this.roundTripMs;
  }

  get inFlight(): number {
    return this.#window.messages;
  }

  /** Returns this peer's state without times and pending reads, so that the simulator can compare states. */
  fingerprint(): unknown {
    const { id, matchIndex, nextIndex, state, readSeq, readSeqSent, awaitedIndex } = this;
    const probe = [this.#probed, this.#probedThrough, this.#hasLogRegressed];
    return [
      id,
      matchIndex,
      nextIndex,
      state,
      readSeq,
      readSeqSent,
      awaitedIndex,
      probe,
      this.#window.fingerprint(),
    ];
  }

  get canSendEntries(): boolean {
    return this.#state === 'probe' ? !this.#probed : !this.#window.isFull;
  }

  /**
   * Records an append with the entries from `nextIndex` to `last`. An append without entries passes
   * `nextIndex - 1`, and may be sent at any time. One with entries requires `canSendEntries`.
   */
  recordSent(last: LogIndex, bytes: number): void {
    if (last >= this.#nextIndex) {
      invariant(this.canSendEntries, 'sent entries must fit in the window');
      this.#window.add(last, bytes);
    }
    if (this.#state === 'replicate') {
      this.#nextIndex = last + 1;
      return;
    }
    this.#probed = true;
    this.#probedThrough = Math.max(this.#probedThrough, last);
  }

  /**
   * Records that the peer has acknowledged the log up to `matchIndex`. A successful probe starts pipelining.
   */
  recordAccepted(matchIndex: LogIndex, now: Millis): void {
    if (matchIndex > this.#matchIndex) this.matchedAt = now;
    this.#matchIndex = Math.max(this.#matchIndex, matchIndex);
    this.#maxMatchIndex = Math.max(this.#maxMatchIndex, matchIndex);
    this.#window.release(this.#matchIndex);
    if (this.#state === 'probe' && matchIndex >= this.#nextIndex - 1) {
      this.#state = 'replicate';
      this.#nextIndex = Math.max(this.#nextIndex, this.#probedThrough + 1);
    }
    if (this.#matchIndex < this.#nextIndex) return;
    this.#nextIndex = this.#matchIndex + 1;
    // `nextIndex` has just advanced past entries that the peer already has. Discard any entries that are
    // being read from storage for this peer, because they start at the old `nextIndex`.
    this.fetch = null;
    this.fetched = null;
  }

  /**
   * Marks the peer as having lost acknowledged entries. Its responses no longer count; it must rejoin as a
   * new member.
   */
  markLogRegressed(): void {
    this.#hasLogRegressed = true;
    this.#matchIndex = 0;
  }

  /**
   * Whether the peer's rejection of an append is outdated and must be ignored. `prevLogIndex` is the index
   * that the rejected append followed. In the probe state, every rejection is outdated except the response to
   * the current probe. In the replicate state, a rejection is outdated if `prevLogIndex` is known to match,
   * or is at or beyond `nextIndex`.
   */
  isStaleRejection(prevLogIndex: LogIndex): boolean {
    if (this.#state === 'probe') return prevLogIndex !== this.#nextIndex - 1;
    return prevLogIndex <= this.#matchIndex || prevLogIndex >= this.#nextIndex;
  }

  /**
   * Enters the probe state, in which the leader searches for the index at which the logs match. The next
   * append starts at `nextIndex`, or at `matchIndex + 1` if that is higher.
   */
  becomeProbe(nextIndex: LogIndex): void {
    this.#state = 'probe';
    this.#nextIndex = Math.max(nextIndex, this.#matchIndex + 1);
    this.#window = new InflightWindow(this.#limits.windowMessages, this.#limits.windowBytes);
    this.#probed = false;
    this.#probedThrough = 0;
    this.commitNotificationDueAt = -Infinity; // The append that carried the commit index may have been lost.
    this.fetch = null;
    this.fetched = null;
  }
}

interface InflightAppend {
  readonly lastIndex: LogIndex;
  readonly bytes: number;
}

/**
 * Unacknowledged appends to one peer, bounded by number and bytes. An empty window admits an append of any
 * size.
 */
export class InflightWindow {
  readonly #maxMessages: number;
  readonly #maxBytes: number;
  readonly #appends: InflightAppend[] = [];
  #bytes = 0;

  constructor(maxMessages: number, maxBytes: number) {
    this.#maxMessages = maxMessages;
    this.#maxBytes = maxBytes;
  }

  get messages(): number {
    return this.#appends.length;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Returns the unacknowledged appends, so that the simulator can compare states. */
  fingerprint(): unknown {
    return this.#appends;
  }

  get isFull(): boolean {
    return this.#appends.length >= this.#maxMessages || (this.#bytes >= this.#maxBytes && this.messages > 0);
  }

  add(lastIndex: LogIndex, bytes: number): void {
    this.#appends.push({ lastIndex, bytes });
    this.#bytes += bytes;
  }

  /** Removes appends up to `matchIndex`, which the peer has acknowledged. */
  release(matchIndex: LogIndex): void {
    let count = 0;
    for (const flight of this.#appends) {
      if (flight.lastIndex > matchIndex) break;
      this.#bytes -= flight.bytes;
      count += 1;
    }
    if (count > 0) this.#appends.splice(0, count);
  }
}
