/**
 * The client's state of one watch. The application sees a single stream of changes, even if the watch moves
 * between nodes.
 *
 *   waiting  ──► attached   the watch was sent to a node
 *   attached ──► waiting    the connection broke, or the node is silent, is shutting down or cannot serve it now
 *   attached ──► waiting    another node is nearer, or this node's disk is degraded
 *   attached ──► ended      the application closed the watch, or a node rejected it permanently
 *
 * Each node is asked for the changes from revision `next` on, so a move causes no gaps and no duplicates.
 */
import type { Millis } from '../../../base/clock.ts';
import type { QuorateError } from '../../../wire/errors.ts';
import type { DecodeResult } from '../../../wire/frames/decoding.ts';
import type {
  KeyRange,
  RequestId,
  Revision,
  ServerMessage,
  WatchFilter,
} from '../../../wire/messages/client-protocol.ts';
import type { WireWatchEvent } from '../../../wire/messages/watch-events.ts';
import {
  MIN_WATCH_IDLE_TIMEOUT_MS,
  WATCH_CREDIT_STEP_BYTES,
  WATCH_WINDOW_BYTES,
} from '../rules/timeouts-and-limits.ts';

export type WatchId = number;

export type WatchUrgency = 'high' | 'normal' | 'low';

export interface WatchParams {
  readonly range: KeyRange;
  readonly from: Revision;
  readonly filter: WatchFilter;
  readonly previous: boolean;
  /** How often the node reports the progress of an idle watch. */
  readonly progressMs: Millis;
  /**
   * Asks the leader instead of the nearest node. A follower can learn of a commit some milliseconds later.
   */
  readonly prefersLeader?: boolean;
  /** How soon the watch leaves a silent node (rules/timeouts-and-limits.ts). @default 'normal' */
  readonly urgency?: WatchUrgency;
}

/** What the engine reports to the owner of a watch: changes, progress, or the end of the watch. */
export type WatchUpdate = { readonly watch: WatchId } & (
  | {
      readonly type: 'changes';
      readonly revision: Revision;
      readonly events: readonly WireWatchEvent[];
      /**
       * The encoded size of the events. Once the application has read them, the node may send this many bytes
       * more.
       */
      readonly bytes: number;
    }
  | { readonly type: 'progress'; readonly revision: Revision }
  | { readonly type: 'ended'; readonly error: QuorateError }
);

/** The connection to a node that serves watches. */
interface WatchConnection {
  /** The id of the connection's socket. */
  readonly connection: number;
  readonly nodeId: string;
  readonly watches: Map<RequestId, OpenWatch>;
  /** True while a frame is partly received on this connection. */
  readonly isArriving: boolean;
  rejectsWatchesUntil: Millis;
  readonly watchCounts: Record<WatchUrgency, number>;
}

export interface WatchAttachment {
  readonly link: WatchConnection;
  readonly request: RequestId;
  readonly since: Millis;
  /** When the node last sent events or progress for this watch. */
  lastEventAt: Millis;
  /**
   * The flow-control credit: how many more bytes the node may send. Negative after a message that exceeded
   * it.
   */
  credit: number;
  /** True if the watch moves to a better node after the next complete revision or progress message. */
  isMoving: boolean;
  /** True from a call of `WatchTracker.requestProgress` until the next progress message. */
  awaitsProgress?: boolean;
}

type ProgressMessage = Extract<ServerMessage, { type: 'progress' }>;
type EventsMessage = Extract<ServerMessage, { type: 'events' }>;

export class OpenWatch {
  readonly id: WatchId;
  readonly terms: WatchParams;
  /** The next revision to deliver. All earlier revisions were reported to the caller. */
  next: Revision;
  attachment: WatchAttachment | null = null;
  /** When to try again to attach the watch to a node. Used only while no node serves the watch. */
  retryAt: Millis = -Infinity;
  /** The watch fails if no node has accepted it by this time. */
  readonly deadline: Millis;
  /** Number of consecutive failures to keep the watch attached to a node. */
  failures = 0;
  avoid: WatchConnection | null = null;
  bestError: QuorateError | null = null;
  /** High until a node has accepted the watch, because the application waits for that as for any request. */
  #urgency: WatchUrgency = 'high';
  /**
   * Buffers the events of a revision that is split over several messages; null if no revision is incomplete.
   */
  #partial: { readonly revision: Revision; readonly events: WireWatchEvent[]; bytes: number } | null = null;
  /** Bytes of events that were handed to the caller and that the caller has not read yet. */
  #unconsumed = 0;

  constructor(id: WatchId, terms: WatchParams, deadline: Millis) {
    this.id = id;
    this.terms = terms;
    this.next = terms.from;
    this.deadline = deadline;
  }

  get urgency(): WatchUrgency {
    return this.#urgency;
  }

  /** Records that the node of `attachment` is the first to accept this watch. */
  onAccepted({ link }: WatchAttachment): void {
    link.watchCounts[this.#urgency] -= 1;
    this.#urgency = this.terms.urgency ?? 'normal';
    link.watchCounts[this.#urgency] += 1;
  }

  attach(attachment: Omit<WatchAttachment, 'credit' | 'lastEventAt' | 'isMoving'>): number {
    const credit = Math.max(0, WATCH_WINDOW_BYTES - this.#unconsumed);
    attachment.link.watchCounts[this.urgency] += 1;
    this.attachment = { ...attachment, credit, lastEventAt: attachment.since, isMoving: false };
    return credit;
  }

  /**
   * Detaches the watch from its node. A partly received revision is dropped; the next node sends all of it
   * again.
   */
  detach(): void {
    if (this.attachment !== null) this.attachment.link.watchCounts[this.urgency] -= 1;
    this.attachment = null;
    this.#partial = null;
  }

  /**
   * Handles a progress message. Fails if a revision is only partly received and the message reports that
   * revision or a later revision as complete.
   */
  progress({ revision }: ProgressMessage): DecodeResult<WatchUpdate> {
    if (this.#partial !== null && revision >= this.#partial.revision) {
      return {
        ok: false,
        reason: `reported progress ${revision} in the middle of revision ${this.#partial.revision}`,
      };
    }
    if (this.attachment !== null) this.attachment.awaitsProgress = false;
    this.next = Math.max(this.next, revision + 1);
    return { ok: true, value: { watch: this.id, type: 'progress', revision: this.next - 1 } };
  }

  /**
   * Handles a message with watch events; `decoded` holds the decoded events. A revision may span several
   * messages. Returns all events of the revision after its last message, and a null value before. Fails if
   * the revision is out of order.
   */
  events(message: EventsMessage, decoded: readonly WireWatchEvent[]): DecodeResult<WatchUpdate | null> {
    const { revision, more, events: encoded } = message;
    const begun = this.#partial?.revision ?? revision;
    if (revision < this.next || revision !== begun) {
      return {
        ok: false,
        reason: `sent revision ${revision}, expected ${Math.max(begun, this.next)}`,
      };
    }
    if (this.attachment !== null) this.attachment.credit -= encoded.length;
    if (this.#partial === null && !more) return this.#completeRevision(revision, decoded, encoded.length);
    const parts = (this.#partial ??= { revision, events: [], bytes: 0 });
    for (const event of decoded) parts.events.push(event);
    parts.bytes += encoded.length;
    if (more) return { ok: true, value: null };
    this.#partial = null;
    return this.#completeRevision(revision, parts.events, parts.bytes);
  }

  #completeRevision(
    revision: Revision,
    events: readonly WireWatchEvent[],
    bytes: number,
  ): DecodeResult<WatchUpdate> {
    this.next = revision + 1;
    this.#unconsumed += bytes;
    return { ok: true, value: { watch: this.id, type: 'changes', revision, events, bytes } };
  }

  consumed(bytes: number): void {
    this.#unconsumed -= bytes;
  }

  /**
   * Returns how many more bytes the node may send for this watch (flow-control credit), and records them as
   * granted. Returns null if the amount is below `WATCH_CREDIT_STEP_BYTES`.
   *
   * The application can read a revision only once it is complete. So if the application has read everything
   * else, the buffered part of a revision is not counted as unread. Otherwise a revision larger than the
   * flow-control window would never arrive completely.
   */
  creditDue(): number | null {
    const { attachment } = this;
    if (attachment === null) return null;
    const held = this.#unconsumed === 0 ? 0 : this.#unconsumed + (this.#partial?.bytes ?? 0);
    const due = WATCH_WINDOW_BYTES - held - attachment.credit;
    if (due < WATCH_CREDIT_STEP_BYTES) return null;
    attachment.credit += due;
    return due;
  }

  /**
   * Whether the node seems to have lost this watch. That is the case if flow control allows the node to send,
   * but it has sent neither events nor progress for `idleTimeoutMs`.
   */
  isStalled(now: Millis): boolean {
    const { attachment } = this;
    const maySend = attachment !== null && attachment.credit > 0 && !attachment.link.isArriving;
    return maySend && now >= attachment.lastEventAt + this.idleTimeoutMs;
  }

  get idleTimeoutMs(): Millis {
    return Math.max(3 * this.terms.progressMs, MIN_WATCH_IDLE_TIMEOUT_MS);
  }
}
