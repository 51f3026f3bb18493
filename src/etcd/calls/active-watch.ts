import type { DecodedWatchEvents } from '../../api/connection.ts';
import type { LocalWatchMessage } from '../../api/local-client.ts';
import type { KeyRange } from '../../kv/contract/operation-and-query-types.ts';
import type { QuorateError } from '../../wire/errors.ts';
import type { WatchFilter } from '../../wire/messages/client-protocol.ts';
import { errorFromFailedMessage } from '../../wire/messages/failure-to-error.ts';
import type { WireWatchEvent } from '../../wire/messages/watch-events.ts';
import type { CallContext } from '../contract/call-context.ts';
import { GRPC, toEtcdError } from '../contract/etcd-errors.ts';
import type { MessageOf, PartialMessage } from '../protobuf/message.ts';
import type { Event } from '../schema/kv.ts';
import type { WatchCreateRequest, WatchResponse } from '../schema/watch.ts';
import { RECORD_OVERHEAD_BYTES, toKeyValue } from './kv/key-ranges.ts';
import type { StreamFailure } from './stream-failure.ts';

/**
 * The flow-control window of a watch: how many bytes of events the node may send that the client has not read
 * yet.
 */
const WINDOW_BYTES = 512 * 1024;
/** The most past revisions in one response, as in etcd. */
const MAX_BATCH_REVISIONS = 1_000;
/**
 * Past events are collected only while all calls of the client hold less memory than this, which is also the
 * size above which etcd divides a response into fragments.
 */
const MAX_BATCH_BYTES = 1_536 * 1024;
/**
 * The `watch_id` of a response that rejects a new watch, or that reports progress for all watches of a
 * stream.
 */
export const NO_WATCH = -1n;

/** The interface through which a watch uses its gRPC stream, which it may share with other watches. */
export interface WatchResponseStream {
  readonly call: CallContext;
  /**
   * Sends a response with `revision` in its header. Resolves when it has been written to the client. Never
   * rejects.
   */
  send(revision: number, response: PartialMessage<WatchResponse>): Promise<void>;
  /** Fails the whole stream. The client then creates its watches again on another node. */
  readonly failure: StreamFailure;
  /** Removes a watch from the stream. Called when the node has canceled the watch with an error. */
  removeWatch(watch: ActiveWatch): void;
}

/**
 * One watch in a `Watch.Watch` stream. After a reconnect, a client resumes from the revision in the last
 * response header that it received. A header's revision must therefore never be ahead of the events that were
 * sent.
 *
 * A watch from a past revision gets its events in batches until it has caught up, and then one response for
 * each revision.
 */
export class ActiveWatch {
  readonly id: bigint;
  readonly #request: WatchCreateRequest;
  readonly #stream: WatchResponseStream;
  /**
   * The id of this watch on the connection to the node. It is separate from `id`, which the etcd client sees.
   */
  #nodeWatchId = 0;
  #onCreated: (() => void) | null = null;
  #revision = 0;
  #eventRevision = 0;
  /** The store's revision when the watch was requested. */
  #requestedAt = 0;
  /** The number of whole revisions in `#parts`; null once the watch has caught up. */
  #batchedRevisions: number | null = null;
  /**
   * Callbacks that resolve the pending `waitUntilCaughtUp` calls. They run when the node reports progress or
   * the watch ends.
   */
  #progressWaiters: (() => void)[] = [];
  /**
   * Bytes of consumed events that have not been reported to the node yet. A report lets the node send that
   * much more.
   */
  #consumedBytes = 0;
  /** The events for the next response: a batch of past revisions, or the first events of a large revision. */
  #parts: (readonly PartialMessage<MessageOf<typeof Event>>[])[] = [];
  #release: (() => void)[] = [];

  constructor(id: bigint, request: WatchCreateRequest, stream: WatchResponseStream) {
    this.id = id;
    this.#request = request;
    this.#stream = stream;
  }

  /** The revision up to which the node has reported all events. */
  get revision(): number {
    return this.#revision;
  }

  /**
   * Whether the watch starts after this revision. It must not be told of progress up to that revision,
   * because its client would resume from there and get events from before the start.
   */
  startsAfter(revision: number): boolean {
    return this.#request.start_revision > revision;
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
   * Creates the watch on the node. `now` is the store's current revision. Resolves when the `created`
   * response, or a rejection, is queued for the client.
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
    if (from <= now) this.#batchedRevisions = 0;
    await new Promise<void>((resolve) => {
      this.#onCreated = resolve;
      this.#nodeWatchId = this.#stream.call.link.watch(
        {
          range,
          from,
          filter: toWatchFilter(filters),
          previous,
          progressMs: wantsProgress ? this.#stream.call.node.watchProgressMs : 0,
          creditBytes: WINDOW_BYTES,
        },
        (message) => this.#onMessage(message),
      );
    });
  }

  close(): void {
    this.#stream.call.link.cancel(this.#nodeWatchId);
    this.#releaseParts();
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
    if (this.#onCreated !== null) {
      this.#sendCreateResponse(Math.min(revision, this.#requestedAt), { watch_id: this.id, created: true });
      // The node responds to this when the watch has caught up, which ends the last batch.
      if (this.#batchedRevisions !== null) this.#stream.call.link.requestProgress(this.#nodeWatchId);
      return;
    }
    const endsBatch = this.#batchedRevisions !== null;
    if (endsBatch) this.#sendBatch();
    this.#batchedRevisions = null;
    const wasRequested = this.#resolveProgressWaiters() || endsBatch;
    if (!wasRequested && this.#request.progress_notify && !this.startsAfter(revision)) {
      void this.#stream.send(revision, { watch_id: this.id });
    }
  }

  #sendCreateResponse(revision: number, response: PartialMessage<WatchResponse>): void {
    void this.#stream.send(revision, response);
    this.#onCreated?.();
    this.#onCreated = null;
  }

  #onChanges({ revision, more, events, bytes }: DecodedWatchEvents): void {
    const { filters } = this.#request;
    const { link } = this.#stream.call;
    if (filters.includes('NOPUT') && filters.includes('NODELETE')) return this.#recordConsumedBytes(bytes);
    const heldBytes = bytes + RECORD_OVERHEAD_BYTES * events.length;
    const fitsBatch = !more && link.requestBytes + heldBytes <= MAX_BATCH_BYTES;
    if (!fitsBatch || this.#batchedRevisions === MAX_BATCH_REVISIONS) this.#sendBatch();
    this.#parts.push(events.map(toEtcdEvent));
    this.#eventRevision = revision;
    if (!more) {
      this.#revision = revision;
      if (!fitsBatch || this.#batchedRevisions === null) {
        return void this.#sendParts(this.#request.fragment ? 'fragments' : 'one response').then(() =>
          this.#recordConsumedBytes(bytes),
        );
      }
      this.#batchedRevisions += 1;
    }
    // Events that are kept count as consumed immediately. Otherwise the flow-control window could fill up,
    // and the node would never send the rest.
    this.#release.push(link.reserveRequestBytes(heldBytes));
    this.#recordConsumedBytes(bytes);
  }

  /** Sends the past revisions that were collected, if there are any. */
  #sendBatch(): void {
    if (this.#batchedRevisions === null || this.#batchedRevisions === 0) return;
    this.#batchedRevisions = 0;
    void this.#sendParts('one response');
  }

  /**
   * Sends the collected events, which end with a whole revision. Fragments are queued together, because
   * etcd's Go client drops a response for another watch that arrives between them.
   */
  async #sendParts(as: 'fragments' | 'one response'): Promise<void> {
    const parts = as === 'fragments' || this.#parts.length === 1 ? this.#parts : [this.#parts.flat()];
    this.#releaseParts();
    const sent = parts.map((events, at) =>
      this.#stream.send(this.#revision, { watch_id: this.id, fragment: at < parts.length - 1, events }),
    );
    await sent.at(-1);
  }

  #releaseParts(): void {
    for (const release of this.#release) release();
    this.#release = [];
    this.#parts = [];
  }

  /**
   * Records that `bytes` of events were consumed. Once half of the flow-control window is consumed, tells the
   * node that it may send that much more. Most events are small, so a message for each event would be
   * wasteful.
   */
  #recordConsumedBytes(bytes: number): void {
    this.#consumedBytes += bytes;
    if (this.#consumedBytes < WINDOW_BYTES / 2) return;
    this.#stream.call.link.grantWatchCredit(this.#nodeWatchId, this.#consumedBytes);
    this.#consumedBytes = 0;
  }

  #onFailure(error: QuorateError): void {
    this.#sendBatch();
    this.#releaseParts();
    this.#resolveProgressWaiters();
    const { code, message: text } = toEtcdError(error);
    // A login belongs to the stream. The clients for Go and Python would not report why a running watch was
    // canceled.
    if (code === GRPC.UNAVAILABLE || code === GRPC.UNAUTHENTICATED) return this.#stream.failure.fail(error);
    this.#stream.removeWatch(this);
    // Format a permission error as Go's gRPC library does, because clients match on that exact text.
    const message =
      code === GRPC.PERMISSION_DENIED ? `rpc error: code = PermissionDenied desc = ${text}` : text;
    const { compactRevision } = error.details;
    if (error.code === 'COMPACTED' && compactRevision !== undefined) {
      if (this.#onCreated !== null) {
        this.#sendCreateResponse(this.#request.start_revision - 1, { watch_id: this.id, created: true });
      }
      // As in etcd, this response has no revision and no reason.
      void this.#stream.send(0, { watch_id: this.id, canceled: true, compact_revision: compactRevision });
    } else if (this.#onCreated === null) {
      void this.#stream.send(Math.min(this.#revision, this.#stream.call.node.revision()), {
        watch_id: this.id,
        canceled: true,
        cancel_reason: message,
      });
    } else {
      this.#sendCreateResponse(this.#requestedAt, watchRejection(message));
    }
  }
}

/** Returns the response that rejects a new watch. */
export function watchRejection(reason: string): PartialMessage<WatchResponse> {
  return { watch_id: NO_WATCH, created: true, canceled: true, cancel_reason: reason };
}

/**
 * Converts etcd's event filters to Quorate's. As in etcd, unknown filters are ignored. If a request has both
 * NOPUT and NODELETE, `ActiveWatch` drops all events itself.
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
