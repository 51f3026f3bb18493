/** Tracks all open watches. Each watch is served by one node, and moves to another node if that node fails. */
import type { RequestId, ServerMessage } from '../../wire/messages/client-protocol.ts';
import { SERVER_FRAME_BYTES_MAX } from '../../wire/defaults.ts';
import type { QuorateError } from '../../wire/errors.ts';
import { fromFailedMessage } from '../../wire/failures.ts';
import type { Result } from '../../wire/frames/frame.ts';
import { decodeWatchEvents } from '../../wire/messages/watch-events.ts';
import { betterError, clientClosed, forgottenHistory, forgottenWatch } from './state/failures.ts';
import type { Link } from './state/link.ts';
import { OpenWatch, type WatchId, type WatchNews, type WatchTerms } from './state/open-watch.ts';
import type { Outbox } from './state/outbox.ts';
import { ID_RANGES, RequestIds } from './rules/request-ids.ts';
import { type Random, retryDelayMs } from './rules/retry-policy.ts';
import { hasAlternative, type Routes, routeWatch } from './state/routing.ts';
import type { SeenHistory } from './state/seen-history.ts';
import { type Millis, SETTLED_CONNECTION_MS } from './rules/timing.ts';

type WatchMessage = Extract<ServerMessage, { type: 'progress' | 'events' }>;
type Failed = Extract<ServerMessage, { type: 'failed' }>;

export interface WatchStatus {
  /** The node that serves the watch; null if there is none. */
  readonly node: string | null;
  /** How long the current node has served the watch, in milliseconds; 0 if no node serves it. */
  readonly attachedMs: Millis;
  /** All changes up to this revision were reported. */
  readonly revision: number;
}

export class Watches {
  readonly #outbox: Outbox;
  readonly #random: Random;
  readonly #retry: boolean;
  readonly #seen: SeenHistory;
  readonly #requestIds = new RequestIds(ID_RANGES.watches);
  readonly #open = new Map<WatchId, OpenWatch>();
  /** Watches that are waiting to be attached to a node. */
  readonly #waiting = new Set<OpenWatch>();
  /** New watches that no node has accepted yet. A watch can time out only while it is in this set. */
  readonly #untaken = new Set<OpenWatch>();
  #news: WatchNews[] = [];
  #lastId: WatchId = 0;
  /** When to check next for watches whose node has stopped sending events and progress. */
  #nextCheck: Millis = Infinity;

  constructor(outbox: Outbox, random: Random, seen: SeenHistory, { retry }: { readonly retry: boolean }) {
    this.#seen = seen;
    this.#outbox = outbox;
    this.#random = random;
    this.#retry = retry;
  }

  /** Opens a watch. It fails unless a node accepts it within `timeoutMs`. */
  open(terms: WatchTerms, timeoutMs: Millis, now: Millis): WatchId {
    this.#lastId += 1;
    const watch = new OpenWatch(this.#lastId, terms, now + timeoutMs);
    this.#open.set(watch.id, watch);
    this.#untaken.add(watch);
    this.#waiting.add(watch);
    return watch.id;
  }

  /** Closes a watch. Its owner receives no further notifications. */
  close(id: WatchId): void {
    const watch = this.#open.get(id);
    if (watch !== undefined) this.#leave(watch);
  }

  consumed(id: WatchId, bytes: number): void {
    const watch = this.#open.get(id);
    watch?.consumed(bytes);
    if (watch !== undefined) this.#giveCredit(watch);
  }

  status(id: WatchId, now: Millis): WatchStatus | null {
    const watch = this.#open.get(id);
    if (watch === undefined) return null;
    const { attachment, next } = watch;
    const attachedMs = attachment === null ? 0 : now - attachment.since;
    return { node: attachment?.link.nodeId ?? null, attachedMs, revision: next - 1 };
  }

  /**
   * Handles an events or progress message from a node. Returns null if the message is valid. Otherwise returns a
   * description of the protocol violation, and the caller must close the connection.
   */
  heard(link: Link, message: WatchMessage, now: Millis): string | null {
    if (message.type === 'progress')
      return this.#told(link, message.id, now, (watch) => watch.progress(message));
    // If more events of this revision will follow, these events must be buffered. Copy their bytes in that case,
    // because `message.events` points into the received frame and would keep all of it in memory.
    const encoded = message.more ? new Uint8Array(message.events) : message.events;
    const events = decodeWatchEvents(encoded, { frameBytesMax: SERVER_FRAME_BYTES_MAX });
    if (!events.ok) return events.reason;
    for (const id of message.ids) {
      const flaw = this.#told(link, id, now, (watch) => watch.events(message, events.value));
      if (flaw !== null) return flaw;
    }
    return null;
  }

  #told(
    link: Link,
    id: RequestId,
    now: Millis,
    tell: (watch: OpenWatch) => Result<WatchNews | null>,
  ): string | null {
    const watch = link.watches.get(id);
    // Ignore a late message for a watch that was closed or has moved to another node.
    if (watch?.attachment === undefined || watch.attachment === null) return null;
    watch.attachment.heardAt = now;
    this.#untaken.delete(watch);
    const { next } = watch;
    const told = tell(watch);
    if (!told.ok) return told.reason;
    // A watch may begin in the future. Only a revision to which it has advanced is known to exist.
    if (watch.next > next) this.#seen.saw(watch.next - 1);
    if (told.value !== null) this.#news.push(told.value);
    this.#giveCredit(watch);
    return null;
  }

  /** Handles a `failed` message for a watch. Returns false if no watch on this connection has the message's id. */
  failed(link: Link, failed: Failed, now: Millis): boolean {
    const watch = link.watches.get(failed.id);
    if (watch === undefined) return false;
    const error = fromFailedMessage(failed);
    link.watches.delete(failed.id);
    if (error.code === 'COMPACTED') this.#end(watch, forgottenHistory(watch.next, error));
    else if (!error.retryable) this.#end(watch, error);
    else this.#wait(watch, error, now);
    return true;
  }

  linkLost(link: Link, failure: QuorateError, now: Millis): void {
    const watches = [...link.watches.values()];
    link.watches.clear();
    for (const watch of watches) this.#wait(watch, failure, now);
  }

  /** Detaches the watch from a node that cannot serve it and schedules a retry. Ends the watch if retries are off. */
  #wait(watch: OpenWatch, error: QuorateError, now: Millis): void {
    const { attachment } = watch;
    if (!this.#retry) return this.#end(watch, error);
    const settled = attachment !== null && now - attachment.since >= SETTLED_CONNECTION_MS;
    watch.failures = settled ? 1 : watch.failures + 1;
    const delayMs = watch.failures === 1 ? 0 : retryDelayMs(watch.failures, this.#random);
    watch.retryAt = now + Math.max(delayMs, error.details.retryAfterMs ?? 0);
    watch.avoid = attachment?.link ?? null;
    watch.bestError = betterError(watch.bestError, error);
    this.#detach(watch);
    this.#waiting.add(watch);
  }

  /** Moves watches away from nodes that are silent or shutting down, and attaches each waiting watch to a node. */
  dispatch(links: Iterable<Link>, routes: Routes, now: Millis): void {
    for (const link of links) {
      const isGoingAway = link.watches.size > 0 && !routes.links.includes(link);
      if (isGoingAway && hasAlternative(link, routes)) this.#moveAll(link);
    }
    if (now >= this.#nextCheck) this.#moveForgotten(now);
    for (const watch of this.#waiting) {
      if (watch.retryAt > now) continue;
      const link = routeWatch(watch, routes, this.#random);
      if (link === null) return;
      this.#attach(watch, link, now);
    }
  }

  #moveAll(link: Link): void {
    for (const watch of link.watches.values()) {
      this.#detach(watch);
      this.#waiting.add(watch);
    }
  }

  #moveForgotten(now: Millis): void {
    this.#nextCheck = Infinity;
    for (const watch of this.#open.values()) {
      const { attachment } = watch;
      if (attachment === null) continue;
      const due = attachment.heardAt + watch.patienceMs;
      if (watch.isForgotten(now)) this.#wait(watch, forgottenWatch(attachment.link), now);
      else this.#checkBy(due > now ? due : now + watch.patienceMs);
    }
  }

  #checkBy(at: Millis): void {
    this.#nextCheck = Math.min(this.#nextCheck, at);
  }

  #attach(watch: OpenWatch, link: Link, now: Millis): void {
    const id = this.#requestIds.take(link.watches);
    const { range, filter, previous, progressMs } = watch.terms;
    const creditBytes = watch.attached({ link, request: id, since: now });
    this.#waiting.delete(watch);
    link.watches.set(id, watch);
    this.#checkBy(now + watch.patienceMs);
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
    watch.detached();
  }

  #giveCredit(watch: OpenWatch): void {
    const bytes = watch.creditDue();
    if (bytes === null || watch.attachment === null) return;
    const { link, request } = watch.attachment;
    this.#outbox.add(link.connection, { type: 'credit', id: request, bytes });
  }

  /** Fails the watches that no node has accepted before their deadline. */
  expire(now: Millis, why: () => QuorateError): void {
    for (const watch of this.#untaken) {
      if (watch.deadline <= now) this.#end(watch, betterError(watch.bestError, why()));
    }
  }

  /** Fails all watches that are not attached to a node. */
  failWaiting(error: QuorateError): void {
    for (const watch of this.#waiting) this.#end(watch, error);
  }

  closeAll(failure: QuorateError | null): void {
    for (const watch of this.#open.values()) this.#end(watch, clientClosed('not-applied', failure));
  }

  #end(watch: OpenWatch, error: QuorateError): void {
    this.#leave(watch);
    this.#news.push({ watch: watch.id, type: 'ended', error });
  }

  #leave(watch: OpenWatch): void {
    this.#detach(watch);
    this.#open.delete(watch.id);
    this.#waiting.delete(watch);
    this.#untaken.delete(watch);
  }

  /** Extends the watches' silence timeouts by `pausedMs`, the time for which this process was paused. */
  forgive(pausedMs: Millis): void {
    for (const { attachment } of this.#open.values()) if (attachment !== null) attachment.heardAt += pausedMs;
  }

  take(): readonly WatchNews[] {
    const news = this.#news;
    this.#news = [];
    return news;
  }

  /**
   * Returns when the next timeout or retry of a watch is due. Ignores retries that are already overdue. Those watches
   * are waiting for a usable node, so a connection event will wake them and they need no timer.
   */
  wakeAt(now: Millis): Millis {
    let wakeAt = this.#open.size === 0 ? Infinity : this.#nextCheck;
    for (const { retryAt } of this.#waiting) if (retryAt > now) wakeAt = Math.min(wakeAt, retryAt);
    for (const { deadline } of this.#untaken) wakeAt = Math.min(wakeAt, deadline);
    return wakeAt;
  }
}

/** Estimated size in bytes of the message that opens a watch, not counting its keys. */
const ATTACH_BYTES = 64;
