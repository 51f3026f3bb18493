/**
 * Tracks all open watches. Each is served by one node, and moves if that node fails or another one is better.
 */
import type { Millis } from '../../base/clock.ts';
import { MAX_SERVER_FRAME_BYTES } from '../../wire/defaults.ts';
import type { QuorateError } from '../../wire/errors.ts';
import type { DecodeResult } from '../../wire/frames/decoding.ts';
import type { RequestId, ServerMessage } from '../../wire/messages/client-protocol.ts';
import { errorFromFailedMessage } from '../../wire/messages/failure-to-error.ts';
import { decodeWatchEvents } from '../../wire/messages/watch-events.ts';
import { RequestIdAllocator, WATCH_IDS } from './rules/request-ids.ts';
import { isTransient, type RandomFunction, retryDelayMs } from './rules/retry-policy.ts';
import {
  MIN_STABLE_CONNECTION_MS,
  QUIET_PING_INTERVAL_MS,
  WATCH_MOVE_DELAY_MS,
  WATCH_MOVE_JITTER_MS,
  WATCH_REJECTION_BACKOFF_MS,
} from './rules/timeouts-and-limits.ts';
import type { FrameBatcher } from './state/frame-batcher.ts';
import type { NodeConnection } from './state/node-connection.ts';
import { OpenWatch, type WatchId, type WatchParams, type WatchUpdate } from './state/open-watch.ts';
import {
  clientClosedError,
  moreInformativeError,
  watchCompactedError,
  watchStalledError,
} from './state/request-errors.ts';
import type { RevisionRollbackDetector } from './state/rollback-detector.ts';
import {
  chooseWatchConnection,
  hasCloserWatchConnection,
  ignoresDistance,
  type UsableConnections,
} from './state/routing.ts';

const REJECTIONS_PER_WARNING = 10;

type WatchMessage = Extract<ServerMessage, { type: 'progress' | 'events' }>;
type FailedMessage = Extract<ServerMessage, { type: 'failed' }>;

/** The state of a watch, as returned by `watch.status()` and `cache.status()`. */
export interface WatchStatus {
  /** The node that serves the watch; `null` if there is none. */
  readonly node: string | null;
  /** How long the current node has served the watch, in milliseconds; 0 if no node serves it. */
  readonly attachedMs: Millis;
  /** All changes up to this revision were reported. */
  readonly revision: number;
}

export class WatchTracker {
  readonly #outbox: FrameBatcher;
  readonly #random: RandomFunction;
  readonly #retry: boolean;
  readonly #history: RevisionRollbackDetector;
  readonly #requestIds = new RequestIdAllocator(WATCH_IDS);
  readonly #open = new Map<WatchId, OpenWatch>();
  /** Watches that are waiting to be attached to a node. */
  readonly #waiting = new Set<OpenWatch>();
  /** New watches that no node has accepted yet. A watch can time out only while it is in this set. */
  readonly #unaccepted = new Set<OpenWatch>();
  #updates: WatchUpdate[] = [];
  #warning: QuorateError | null = null;
  #lastId: WatchId = 0;
  /** When to check next for watches whose node has stopped sending events and progress. */
  #nextCheck: Millis = Infinity;
  /** When the next watch is due to move to another node. */
  #nextMoveAt: Millis = Infinity;

  constructor(
    outbox: FrameBatcher,
    random: RandomFunction,
    seen: RevisionRollbackDetector,
    { retry }: { readonly retry: boolean },
  ) {
    this.#history = seen;
    this.#outbox = outbox;
    this.#random = random;
    this.#retry = retry;
  }

  /** Opens a watch. It fails unless a node accepts it within `timeoutMs`. */
  open(terms: WatchParams, timeoutMs: Millis, now: Millis): WatchId {
    this.#lastId += 1;
    const watch = new OpenWatch(this.#lastId, terms, now + timeoutMs);
    this.#open.set(watch.id, watch);
    this.#unaccepted.add(watch);
    this.#waiting.add(watch);
    return watch.id;
  }

  /** Closes a watch. Its owner receives no further notifications. */
  close(id: WatchId): void {
    const watch = this.#open.get(id);
    if (watch !== undefined) this.#remove(watch);
  }

  consumed(id: WatchId, bytes: number): void {
    const watch = this.#open.get(id);
    watch?.consumed(bytes);
    if (watch !== undefined) this.#sendFlowControlCredit(watch);
  }

  /** Asks the node of a watch for a progress message, unless a request is already pending. */
  requestProgress(id: WatchId): void {
    const attachment = this.#open.get(id)?.attachment ?? null;
    if (attachment === null || attachment.awaitsProgress === true) return;
    attachment.awaitsProgress = true;
    this.#outbox.add(attachment.link.connection, { type: 'requestProgress', id: attachment.request });
  }

  status(id: WatchId, now: Millis): WatchStatus | null {
    const watch = this.#open.get(id);
    if (watch === undefined) return null;
    const { attachment, next } = watch;
    const attachedMs = attachment === null ? 0 : now - attachment.since;
    return { node: attachment?.link.nodeId ?? null, attachedMs, revision: next - 1 };
  }

  /**
   * Handles an events or progress message from a node. Returns null if the message is valid. Otherwise
   * returns a description of the protocol violation, and the caller must close the connection.
   */
  onMessage(link: NodeConnection, message: WatchMessage, now: Millis): string | null {
    if (message.type === 'progress') {
      return this.#applyMessage(link, message.id, now, (watch) => watch.progress(message));
    }
    // If more events of this revision will follow, these events must be buffered. Copy their bytes in that
    // case, because `message.events` points into the received frame and would keep all of it in memory.
    const encoded = message.more ? new Uint8Array(message.events) : message.events;
    const events = decodeWatchEvents(encoded, { maxFrameBytes: MAX_SERVER_FRAME_BYTES });
    if (!events.ok) return events.reason;
    for (const id of message.ids) {
      const violation = this.#applyMessage(link, id, now, (watch) => watch.events(message, events.value));
      if (violation !== null) return violation;
    }
    return null;
  }

  #applyMessage(
    link: NodeConnection,
    id: RequestId,
    now: Millis,
    apply: (watch: OpenWatch) => DecodeResult<WatchUpdate | null>,
  ): string | null {
    const watch = link.watches.get(id);
    // Ignore a late message for a watch that was closed or has moved to another node.
    if (!watch?.attachment) return null;
    watch.attachment.lastEventAt = now;
    if (this.#unaccepted.delete(watch)) watch.onAccepted(watch.attachment);
    const { next } = watch;
    const applied = apply(watch);
    if (!applied.ok) return applied.reason;
    // A watch may begin in the future. Only a revision to which it has advanced is known to exist.
    if (watch.next > next) this.#history.observe(watch.next - 1);
    if (applied.value !== null) this.#updates.push(applied.value);
    if (applied.value !== null && watch.attachment.isMoving) this.#requeue(watch);
    else this.#sendFlowControlCredit(watch);
    return null;
  }

  /**
   * Handles a `failed` message for a watch. Returns false if no watch on this connection has the message's
   * id.
   */
  failed(link: NodeConnection, failed: FailedMessage, now: Millis): boolean {
    const watch = link.watches.get(failed.id);
    if (watch === undefined) return false;
    const error = errorFromFailedMessage(failed);
    link.watches.delete(failed.id);
    if (error.code === 'COMPACTED') this.#failWatch(watch, watchCompactedError(watch.next, error));
    else if (!isTransient(error)) this.#failWatch(watch, error);
    else this.#retryLater(watch, error, now);
    if (error.code === 'OVERLOADED' && watch.failures % REJECTIONS_PER_WARNING === 0) this.#warning = error;
    return true;
  }

  /**
   * Returns the error of a watch that keeps being rejected, once. Such a watch may have no deadline to fail
   * by.
   */
  takeWarning(): QuorateError | null {
    const warning = this.#warning;
    this.#warning = null;
    return warning;
  }

  linkLost(link: NodeConnection, failure: QuorateError, now: Millis): void {
    const watches = [...link.watches.values()];
    link.watches.clear();
    for (const watch of watches) this.#retryLater(watch, failure, now);
  }

  /**
   * Detaches the watch from a node that cannot serve it and schedules a retry. Cancels the watch if retries
   * are off.
   */
  #retryLater(watch: OpenWatch, error: QuorateError, now: Millis): void {
    const { attachment } = watch;
    if (!this.#retry) return this.#failWatch(watch, error);
    const settled = attachment !== null && now - attachment.since >= MIN_STABLE_CONNECTION_MS;
    watch.failures = settled ? 1 : watch.failures + 1;
    const delayMs = watch.failures === 1 ? 0 : retryDelayMs(watch.failures, this.#random);
    watch.retryAt = now + Math.max(delayMs, error.details.retryAfterMs ?? 0);
    watch.avoid = attachment?.link ?? null;
    // A node that lacks a leader says so when it has one again. Nothing announces the end of any other cause.
    if (watch.avoid !== null && error.code !== 'NO_QUORUM') {
      watch.avoid.rejectsWatchesUntil = now + WATCH_REJECTION_BACKOFF_MS;
    }
    watch.bestError = moreInformativeError(watch.bestError, error);
    this.#requeue(watch);
  }

  /**
   * Moves watches away from nodes that are silent, shutting down, far or degraded, and attaches each waiting
   * watch.
   */
  dispatch(links: Iterable<NodeConnection>, routes: UsableConnections, now: Millis): void {
    this.#nextMoveAt = Infinity;
    for (const link of links) {
      if (link.watches.size === 0) link.watchesMoveAt = null;
      else if (routes.links.includes(link)) this.#moveWatchesIfFar(link, routes, now);
      else if (routes.links.length > 0) this.#moveWatchesIfSilent(link, now);
    }
    if (now >= this.#nextCheck) this.#retryStalledWatches(now);
    for (const watch of this.#waiting) {
      if (watch.retryAt > now) continue;
      const link = chooseWatchConnection(watch, routes, this.#random, now);
      if (link === null) return;
      this.#attach(watch, link, now);
    }
  }

  /**
   * Moves watches away from a node that is suspect or shutting down. One late pong is not enough for most
   * watches: an overloaded node sends late pongs to all its clients, and moving their watches would overload
   * the other nodes too.
   */
  #moveWatchesIfSilent(link: NodeConnection, now: Millis): void {
    for (const watch of link.watches.values()) {
      const moveAt = (watch.attachment?.lastEventAt ?? now) + QUIET_PING_INTERVAL_MS;
      if (link.leaving || link.isDeposed || watch.urgency === 'high' || now >= moveAt) this.#requeue(watch);
      else this.#nextMoveAt = Math.min(this.#nextMoveAt, moveAt);
    }
  }

  /**
   * Begins to move the watches of a node that has been far or degraded for `WATCH_MOVE_DELAY_MS` plus jitter.
   * Each asks for its progress first: the last known revision of an idle watch may be compacted by now, and
   * the next node would reject it. Watches stay if retries are off, because a rejection by the next node
   * would end them.
   */
  #moveWatchesIfFar(link: NodeConnection, routes: UsableConnections, now: Millis): void {
    if (!this.#retry || !hasCloserWatchConnection(link, routes, now) || !hasMovableWatch(link)) {
      link.watchesMoveAt = null;
      return;
    }
    if (link.view.leader === null) moveAwaitedWatches(link);
    link.watchesMoveAt ??= now + WATCH_MOVE_DELAY_MS + Math.floor(this.#random() * WATCH_MOVE_JITTER_MS);
    if (now < link.watchesMoveAt) {
      this.#nextMoveAt = Math.min(this.#nextMoveAt, link.watchesMoveAt);
      return;
    }
    link.watchesMoveAt = null;
    for (const { attachment, terms } of link.watches.values()) {
      if (attachment === null || attachment.isMoving || ignoresDistance(terms, link)) continue;
      attachment.isMoving = true;
      this.#outbox.add(link.connection, { type: 'requestProgress', id: attachment.request });
    }
  }

  /**
   * Moves the watches that prefer the leader. Called when a new leader is known, because the old one may be
   * partitioned.
   */
  leaderFound(): void {
    for (const watch of this.#open.values()) if (watch.terms.prefersLeader === true) this.#requeue(watch);
  }

  #requeue(watch: OpenWatch): void {
    this.#detach(watch);
    this.#waiting.add(watch);
  }

  #retryStalledWatches(now: Millis): void {
    this.#nextCheck = Infinity;
    for (const watch of this.#open.values()) {
      const { attachment } = watch;
      if (attachment === null) continue;
      const due = attachment.lastEventAt + watch.idleTimeoutMs;
      if (watch.isStalled(now)) this.#retryLater(watch, watchStalledError(attachment.link), now);
      else this.#scheduleStallCheck(due > now ? due : now + watch.idleTimeoutMs);
    }
  }

  #scheduleStallCheck(at: Millis): void {
    this.#nextCheck = Math.min(this.#nextCheck, at);
  }

  #attach(watch: OpenWatch, link: NodeConnection, now: Millis): void {
    const id = this.#requestIds.take(link.watches);
    const { range, filter, previous, progressMs } = watch.terms;
    const creditBytes = watch.attach({ link, request: id, since: now });
    watch.avoid = null;
    this.#waiting.delete(watch);
    link.watches.set(id, watch);
    this.#scheduleStallCheck(now + watch.idleTimeoutMs);
    const terms = { range, from: watch.next, filter, previous, progressMs, creditBytes };
    this.#outbox.add(
      link.connection,
      { type: 'watch', id, ...terms },
      range.start.length + (range.end?.length ?? 0) + ATTACH_BYTES,
    );
  }

  #detach(watch: OpenWatch): void {
    const { attachment } = watch;
    if (attachment === null) return;
    const { link, request } = attachment;
    if (link.watches.delete(request)) this.#outbox.add(link.connection, { type: 'cancel', id: request });
    watch.detach();
  }

  #sendFlowControlCredit(watch: OpenWatch): void {
    const bytes = watch.creditDue();
    if (bytes === null || watch.attachment === null) return;
    const { link, request } = watch.attachment;
    this.#outbox.add(link.connection, { type: 'credit', id: request, bytes });
  }

  /** Fails the watches that no node has accepted before their deadline. */
  expire(now: Millis, why: () => QuorateError): void {
    for (const watch of this.#unaccepted) {
      if (watch.deadline <= now) this.#failWatch(watch, moreInformativeError(watch.bestError, why()));
    }
  }

  /** Fails all watches that are not attached to a node. */
  failWaiting(error: QuorateError): void {
    for (const watch of this.#waiting) this.#failWatch(watch, error);
  }

  closeAll(failure: QuorateError | null): void {
    for (const watch of this.#open.values()) {
      this.#failWatch(watch, clientClosedError('not-applied', failure));
    }
  }

  #failWatch(watch: OpenWatch, error: QuorateError): void {
    this.#remove(watch);
    this.#updates.push({ watch: watch.id, type: 'ended', error });
  }

  #remove(watch: OpenWatch): void {
    this.#detach(watch);
    this.#open.delete(watch.id);
    this.#waiting.delete(watch);
    this.#unaccepted.delete(watch);
  }

  /** Extends the watches' silence timeouts by `pausedMs`, the time for which this process was paused. */
  extendTimeouts(pausedMs: Millis): void {
    for (const { attachment } of this.#open.values()) {
      if (attachment !== null) attachment.lastEventAt += pausedMs;
    }
  }

  take(): readonly WatchUpdate[] {
    const news = this.#updates;
    this.#updates = [];
    return news;
  }

  /**
   * Returns when the next timeout, move or retry of a watch is due. Ignores retries that are already overdue.
   * Those watches are waiting for a usable node, so a connection event will wake them and they need no timer.
   */
  wakeAt(now: Millis): Millis {
    let wakeAt = this.#open.size === 0 ? Infinity : Math.min(this.#nextCheck, this.#nextMoveAt);
    for (const { retryAt } of this.#waiting) if (retryAt > now) wakeAt = Math.min(wakeAt, retryAt);
    for (const { deadline } of this.#unaccepted) wakeAt = Math.min(wakeAt, deadline);
    return wakeAt;
  }
}

/**
 * Moves the watches that `cache.waitFor` is waiting for after their next progress message, without the usual
 * delay. A node without a leader receives no changes, so the call would be blocked for that whole delay.
 */
function moveAwaitedWatches(link: NodeConnection): void {
  for (const { attachment } of link.watches.values()) {
    if (attachment?.awaitsProgress === true) attachment.isMoving = true;
  }
}

function hasMovableWatch(link: NodeConnection): boolean {
  for (const { terms } of link.watches.values()) if (!ignoresDistance(terms, link)) return true;
  return false;
}

/** Estimated size in bytes of the message that opens a watch, not counting its keys. */
const ATTACH_BYTES = 64;
