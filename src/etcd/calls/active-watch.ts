import type { DecodedWatchEvents } from '../../api/connection.ts';
import type { LocalWatchMessage } from '../../api/local-client.ts';
import type { KeyRange } from '../../kv/contract/operation-and-query-types.ts';
import { QuorateError } from '../../wire/errors.ts';
import { errorFromFailedMessage } from '../../wire/failure-to-error.ts';
import type { WireWatchEvent } from '../../wire/messages/watch-events.ts';
import type { WatchFilter } from '../../wire/messages/client-protocol.ts';
import type { PartialMessage, MessageOf } from '../protobuf/message.ts';
import type { Event } from '../schema/kv.ts';
import type { WatchCreateRequest, WatchResponse } from '../schema/watch.ts';
import type { CallContext } from '../contract/call-context.ts';
import { toEtcdError, GRPC } from '../contract/etcd-errors.ts';
import type { StreamFailure } from './stream-failure.ts';
import { toKeyValue, RECORD_BYTES } from './kv/key-ranges.ts';

/** The flow-control window of a watch: how many bytes of events the node may send that the client has not read yet. */
const WINDOW_BYTES = 512 * 1024;
/** Interval between progress notifications for a watch that requests them: 10 minutes, as in etcd. */
const PROGRESS_MS = 600_000;
/**
 * The `watch_id` of a response that refuses to create a watch, or that reports progress for all watches of a stream.
 */
export const NO_WATCH = -1n;

/** The interface through which a watch uses its gRPC stream, which it may share with other watches. */
export interface WatchResponseStream {
  readonly call: CallContext;
  /** Sends a response with `revision` in its header. Resolves when it has been written to the client. Never rejects. */
  send(revision: number, response: PartialMessage<WatchResponse>): Promise<void>;
  /** Fails the whole stream. The client then creates its watches again on another node. */
  readonly failure: StreamFailure;
  /** Removes a watch from the stream. Called when the node has cancelled the watch with an error. */
  removeWatch(watch: ActiveWatch): void;
}

/**
 * One watch in a `Watch.Watch` stream. After a reconnect, a client resumes from the revision in the last response
 * header that it received. A header's revision must therefore never be ahead of the events that were sent.
 */
export class ActiveWatch {
  readonly id: bigint;
  readonly #request: WatchCreateRequest;
  readonly #stream: WatchResponseStream;
  /** The id of this watch on the connection to the node. It is separate from `id`, which the etcd client sees. */
  #nodeWatchId = 0;
  #onCreated: (() => void) | null = null;
  #revision = 0;
  #eventRevision = 0;
  /** The store's revision when the watch was requested. */
  #requestedAt = 0;
  /**
   * Callbacks that resolve the pending `waitUntilCaughtUp` calls. They run when the node reports progress or the watch
   * ends.
   */
  #progressWaiters: (() => void)[] = [];
  /**
   * Bytes of consumed events that have not been reported to the node yet. A report lets the node send that much more.
   */
  #consumedBytes = 0;
  /** Events that are buffered until the node has sent the remaining events of the same revision. */
  #bufferedEvents: PartialMessage<MessageOf<typeof Event>>[] = [];
  #release: (() => void)[] = [];

  constructor(id: bigint, request: WatchCreateRequest, stream: WatchResponseStream) {
    this.id = id;
    this.#request = request;
    this.#stream = stream;
  }

  /** The revision up to which all events have been sent to the client. */
  get revision(): number {
    return this.#revision;
  }

  /**
   * The revision for the header of a response without events. Until a watch of the future has reached its start, the
   * node reports the revision before that start, which the store may not have yet.
   */
  get headerRevision(): number {
    return this.#hasReachedStartRevision ? this.#revision : this.#requestedAt;
  }

  get #hasReachedStartRevision(): boolean {
    return this.#revision <= this.#requestedAt || this.#revision >= this.#request.start_revision;
  }

  /** The revision of the most recent events that this watch has delivered. */
  get eventRevision(): number {
    return this.#eventRevision;
  }

  get isCreated(): boolean {
    return this.#onCreated === null;
  }

  /** Asks the node for the watch's progress. Resolves when all events so far have been sent to the client. */
  async waitUntilCaughtUp(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#progressWaiters.push(resolve);
      this.#stream.call.link.requestProgress(this.#nodeWatchId);
    });
  }

  #resolveProgressWaiters(): boolean {
    const waiters = this.#progressWaiters;
    this.#progressWaiters = [];
    for (const each of waiters) each();
    return waiters.length > 0;
  }

  /**
   * Creates the watch on the node. `now` is the store's current revision. Resolves when the `created` response, or a
   * rejection, is queued for the client.
   */
  async open(range: KeyRange, now: number): Promise<void> {
    const {
      filters,
      prev_kv: previous,
      progress_notify: wantsProgress,
      start_revision: start,
    } = this.#request;
    const from = start === 0 ? now + 1 : start;
    this.#requestedAt = now;
    await new Promise<void>((resolve) => {
      this.#onCreated = resolve;
      this.#nodeWatchId = this.#stream.call.link.watch(
        {
          range,
          from,
          filter: toWatchFilter(filters),
          previous,
          progressMs: wantsProgress ? PROGRESS_MS : 0,
          creditBytes: WINDOW_BYTES,
        },
        (message) => this.#onMessage(message),
      );
    });
  }

  close(): void {
    this.#stream.call.link.cancel(this.#nodeWatchId);
    this.#releaseBufferedEvents();
    this.#resolveProgressWaiters();
  }

  #onMessage(message: LocalWatchMessage): void {
    switch (message.type) {
      case 'progress':
        return this.#onProgress(message.revision);
      case 'changes':
        return this.#onChanges(message);
      case 'failed':
        return this.#onFailure(errorFromFailedMessage(message));
    }
  }

  /** Handles a progress message from the node. The first such message confirms that the watch was created. */
  #onProgress(revision: number): void {
    this.#revision = revision;
    if (this.#onCreated !== null)
      this.#sendCreateResponse(this.headerRevision, { watch_id: this.id, created: true });
    else if (!this.#resolveProgressWaiters() && this.#hasReachedStartRevision)
      void this.#stream.send(revision, { watch_id: this.id });
  }

  #sendCreateResponse(revision: number, response: PartialMessage<WatchResponse>): void {
    void this.#stream.send(revision, response);
    this.#onCreated?.();
    this.#onCreated = null;
  }

  #onChanges({ revision, more, events: received, bytes }: DecodedWatchEvents): void {
    if (more && !this.#request.fragment) return this.#bufferEvents(received, bytes);
    const events = this.#bufferedEvents.concat(received.map(toEtcdEvent));
    this.#releaseBufferedEvents();
    if (!more) this.#revision = revision;
    this.#eventRevision = revision;
    const { filters } = this.#request;
    if (filters.includes('NOPUT') && filters.includes('NODELETE')) return this.#recordConsumedBytes(bytes);
    const response = { watch_id: this.id, fragment: more, events };
    void this.#stream.send(revision, response).then(() => this.#recordConsumedBytes(bytes));
  }

  /**
   * Buffers some of a revision's events until the remaining events arrive. The buffered bytes count as consumed for
   * flow control right away. Otherwise the flow-control window could fill up, and the node would never send the rest.
   */
  #bufferEvents(events: readonly WireWatchEvent[], bytes: number): void {
    for (const event of events) this.#bufferedEvents.push(toEtcdEvent(event));
    this.#release.push(this.#stream.call.link.reserveRequestBytes(bytes + RECORD_BYTES * events.length));
    this.#recordConsumedBytes(bytes);
  }

  #releaseBufferedEvents(): void {
    for (const release of this.#release) release();
    this.#release = [];
    this.#bufferedEvents = [];
  }

  /**
   * Records that `bytes` of events were consumed. Once half of the flow-control window is consumed, tells the node that
   * it may send that much more. Most events are small, so a message for each event would be wasteful.
   */
  #recordConsumedBytes(bytes: number): void {
    this.#consumedBytes += bytes;
    if (this.#consumedBytes < WINDOW_BYTES / 2) return;
    this.#stream.call.link.grantWatchCredit(this.#nodeWatchId, this.#consumedBytes);
    this.#consumedBytes = 0;
  }

  #onFailure(error: QuorateError): void {
    this.#releaseBufferedEvents();
    this.#resolveProgressWaiters();
    const { code, message: text } = toEtcdError(error);
    if (code === GRPC.UNAVAILABLE) return this.#stream.failure.fail(error);
    this.#stream.removeWatch(this);
    // Format a permission error as Go's gRPC library does, because clients match on that exact text.
    const message =
      code === GRPC.PERMISSION_DENIED ? `rpc error: code = PermissionDenied desc = ${text}` : text;
    const { compactRevision } = error.details;
    if (error.code === 'COMPACTED' && compactRevision !== undefined) {
      if (this.#onCreated !== null)
        this.#sendCreateResponse(compactRevision, { watch_id: this.id, created: true });
      const end = {
        watch_id: this.id,
        canceled: true,
        compact_revision: compactRevision,
        cancel_reason: message,
      };
      void this.#stream.send(compactRevision, end);
    } else if (this.#onCreated === null) {
      void this.#stream.send(this.headerRevision, {
        watch_id: this.id,
        canceled: true,
        cancel_reason: message,
      });
    } else {
      this.#sendCreateResponse(this.#requestedAt, watchRejection(message));
    }
  }
}

/** Returns the response that refuses to create a watch. */
export function watchRejection(reason: string): PartialMessage<WatchResponse> {
  return { watch_id: NO_WATCH, created: true, canceled: true, cancel_reason: reason };
}

/**
 * Converts etcd's event filters to Quorate's. As in etcd, unknown filters are ignored. If a request has both NOPUT
 * and NODELETE, `ActiveWatch` drops all events itself.
 */
function toWatchFilter(filters: WatchCreateRequest['filters']): WatchFilter {
  if (filters.includes('NOPUT')) return 'deletes';
  return filters.includes('NODELETE') ? 'puts' : 'all';
}

function toEtcdEvent(event: WireWatchEvent): PartialMessage<MessageOf<typeof Event>> {
  const previous = event.previous === null ? {} : { prev_kv: toKeyValue(event.previous) };
  if (event.type === 'put') return { type: 'PUT', kv: toKeyValue(event.record), ...previous };
  return { type: 'DELETE', kv: { key: event.key, mod_revision: event.revision }, ...previous };
}
