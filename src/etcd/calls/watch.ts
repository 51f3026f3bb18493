/** Implements etcd's method `Watch.Watch`, which multiplexes any number of watches over one stream. */
import { setImmediate } from 'node:timers/promises';

import { QuorateError } from '../../wire/errors.ts';
import { type CallContext, responseHeader } from '../contract/call-context.ts';
import { ETCD_ERRORS, etcdError, toEtcdError } from '../contract/etcd-errors.ts';
import { PENDING_MESSAGE_OVERHEAD_BYTES } from '../link/node-link.ts';
import type { PartialMessage } from '../protobuf/message.ts';
import type { WatchCreateRequest, WatchRequest, WatchResponse } from '../schema/watch.ts';
import { ActiveWatch, NO_WATCH, type WatchResponseStream, watchRejection } from './active-watch.ts';
import { isReversedRange, toKeyRangeOrEmpty } from './kv/key-ranges.ts';
import { currentRevision, localRevision } from './revision.ts';
import { StreamFailure } from './stream-failure.ts';

type SendResponse = (response: PartialMessage<WatchResponse>) => Promise<void>;

/** Serves the stream until the client cancels the call, or the node cannot continue. */
export async function watch(
  requests: AsyncIterable<WatchRequest>,
  send: SendResponse,
  call: CallContext,
): Promise<void> {
  const watches = new WatchMultiplexer(send, call);
  try {
    await Promise.race([watches.processRequests(requests), watches.failure.promise]);
    // The client has closed its side of the stream. Keep sending events until it cancels the call.
    await Promise.race([waitForAbort(call.signal), watches.failure.promise]);
  } catch (error) {
    // etcd's Go client cancels its watches for good after `no leader`. After `server stopped` it resumes
    // them.
    const isNoLeader = toEtcdError(error).message === ETCD_ERRORS.noLeader[1];
    throw isNoLeader && !call.requiresLeader ? etcdError('stopped') : error;
  } finally {
    void watches.close();
  }
}

/**
 * Returns the current revision. If no leader confirms it, returns that of this node, as etcd always does. The
 * watch may then report changes from before its creation, but misses none.
 */
async function revisionForNewWatch(call: CallContext): Promise<number> {
  try {
    return await currentRevision(call);
  } catch (error) {
    const isUnconfirmed = QuorateError.is(error) && (error.code === 'NO_QUORUM' || error.code === 'TIMEOUT');
    if (call.requiresLeader || !isUnconfirmed) throw error;
    return await localRevision(call);
  }
}

async function waitForAbort(signal: AbortSignal): Promise<void> {
  if (signal.aborted) return;
  await new Promise((resolve) => {
    signal.addEventListener('abort', resolve, { once: true });
  });
}

/** Maximum number of requests in one stream that have been read but not yet processed. */
const MAX_WAITING = 64;
/** Ending this many watches, or asking for their progress, takes about 20 ms. */
const WATCHES_PER_STEP = 2_048;
/** The smallest possible key. It replaces an empty start key in a watch request. */
const FIRST_KEY = Uint8Array.of(0);

/**
 * Copies the keys of a request. They are views of the whole message, which a watch would otherwise keep in
 * memory.
 */
function copyRequestKeys(request: WatchRequest): WatchRequest {
  const { create_request: create } = request;
  if (create === undefined) return request;
  const keys = { key: new Uint8Array(create.key), range_end: new Uint8Array(create.range_end) };
  return { ...request, create_request: { ...create, ...keys, filters: [...new Set(create.filters)] } };
}

function keyBytesOf({ create_request: create }: WatchRequest): number {
  return create === undefined ? 0 : create.key.length + create.range_end.length;
}

/** The watches of one stream. */
class WatchMultiplexer implements WatchResponseStream {
  readonly call: CallContext;
  readonly #send: SendResponse;
  /** The watches by `watchMapKey` their id. */
  readonly #open = new Map<string, ActiveWatch>();
  #nextId = 0n;
  #isClosed = false;
  /** Resolves when all create requests so far have been served. */
  #createsDone: Promise<unknown> = Promise.resolve();
  /** Fails the whole stream when this node can no longer serve it. */
  readonly failure = new StreamFailure();
  /** The number of progress requests that await their response. */
  #progressRequests = 0;
  /** The highest revision that the stream has sent in an event or in the response to a progress request. */
  #progress = 0;

  constructor(send: SendResponse, call: CallContext) {
    this.#send = send;
    this.call = call;
  }

  async processRequests(requests: AsyncIterable<WatchRequest>): Promise<void> {
    let last = Promise.resolve();
    let waiting = 0;
    for await (const received of requests) {
      const request = copyRequestKeys(received);
      // A watch without a start revision begins after the current revision. Requests are served one at a
      // time, so start reading that revision now. The reads for many requests then run concurrently.
      const now = request.create_request === undefined ? null : revisionForNewWatch(this.call);
      now?.catch(() => {});
      waiting += 1;
      const release = this.call.link.reserveRequestBytes(
        PENDING_MESSAGE_OVERHEAD_BYTES + keyBytesOf(request),
      );
      const previous = last;
      last = (async () => {
        await previous;
        await this.#handleRequest(request, now);
        waiting -= 1;
      })().finally(release);
      last.catch((error: unknown) => this.failure.fail(error));
      if (waiting >= MAX_WAITING) await last;
    }
    await last;
  }

  async #handleRequest(request: WatchRequest, now: Promise<number> | null): Promise<void> {
    if (request.create_request !== undefined && now !== null) {
      await this.#createWatch(request.create_request, await now);
    }
    if (request.cancel_request !== undefined) await this.#cancelWatch(request.cancel_request.watch_id);
    if (request.progress_request !== undefined) await this.#onProgressRequest();
  }

  async send(revision: number, response: PartialMessage<WatchResponse>): Promise<void> {
    if (this.#isClosed) return;
    const header = responseHeader(this.call, { revision, term: this.call.node.term() });
    try {
      await this.#send({ header, ...response });
    } catch (error) {
      this.failure.fail(error);
    }
  }

  removeWatch({ id }: ActiveWatch): void {
    this.#open.delete(watchMapKey(id));
  }

  /** Sends nothing more from now on, and cancels the watches. Never rejects. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#inSteps((slice) => {
      for (const each of slice) {
        each.close();
        this.removeWatch(each);
      }
    });
  }

  /** Calls `step` with slices of the watches that are still open, and lets other work run in between. */
  async #inSteps(step: (slice: readonly ActiveWatch[]) => unknown): Promise<void> {
    const all = [...this.#open.values()];
    for (let start = 0; start < all.length; start += WATCHES_PER_STEP) {
      // The node does its part of the work at the end of the turn, where the adapter's budget does not count
      // it.
      if (start > 0) await setImmediate().then(this.call.link.turn);
      const slice = all.slice(start, start + WATCHES_PER_STEP);
      await step(slice.filter((each) => this.#open.get(watchMapKey(each.id)) === each));
    }
  }

  /**
   * Creates a watch without waiting for the node's response. etcd clients expect the `created` responses in
   * the order of their requests. The responses keep that order, because the node responds to watch requests
   * in the order of arrival.
   */
  async #createWatch(request: WatchCreateRequest, now: number): Promise<void> {
    const { range_end: end, start_revision: start, watch_id: wantedId } = request;
    const key = request.key.length === 0 ? FIRST_KEY : request.key;
    if (start < 0) return await this.#rejectCreateRequest(now, etcdError('compacted').message);
    if (isReversedRange(key, end)) {
      return await this.#rejectCreateRequest(now, 'mvcc: watcher range is empty');
    }
    if (wantedId !== 0n && this.#open.has(watchMapKey(wantedId))) {
      return await this.#rejectCreateRequest(now, 'mvcc: duplicate watch ID provided on the WatchStream');
    }
    // Do not create the watch if the stream has closed meanwhile, because nothing would cancel it.
    if (this.#isClosed) return;
    const created = new ActiveWatch(wantedId === 0n ? this.#allocateId() : wantedId, request, this);
    this.#open.set(watchMapKey(created.id), created);
    this.#createsDone = Promise.all([this.#createsDone, created.open(toKeyRangeOrEmpty(key, end), now)]);
  }

  /** Handles a progress request. As in etcd, each gets its own response. */
  async #onProgressRequest(): Promise<void> {
    await this.#createsDone;
    this.#progressRequests += 1;
    if (this.#progressRequests > 1) return;
    this.#respondToProgressRequests().catch((error: unknown) => this.failure.fail(error));
  }

  async #respondToProgressRequests(): Promise<void> {
    for (; this.#progressRequests > 0 && this.#open.size > 0; this.#progressRequests -= 1) {
      // As in etcd, requests that cannot be served now are dropped, and the watches continue.
      const current = await currentRevision(this.call).catch(() => null);
      if (current === null) break;
      await this.#sendProgress(current);
    }
    this.#progressRequests = 0;
  }

  /**
   * Tells the client that every watch in the stream has received all events up to a revision. That revision
   * is at least `current`, so it includes every write that was acknowledged before the request, on whichever
   * node. The client must never see revisions go backwards, so this method polls the watches until all of
   * them have also reached `#progress`. As in etcd, there is no response while a watch waits for its start
   * revision.
   */
  async #sendProgress(current: number): Promise<void> {
    while (!this.#isClosed) {
      await this.#inSteps(
        async (slice) => await Promise.all(slice.map(async (each) => await each.waitUntilCaughtUp())),
      );
      const created = [...this.#open.values()].filter(({ isCreated }) => isCreated);
      const revision = created.reduce((lowest, each) => Math.min(lowest, each.revision), Infinity);
      if (created.length === 0 || created.some((each) => each.startsAfter(revision))) return;
      for (const { eventRevision } of created) this.#progress = Math.max(this.#progress, eventRevision);
      if (revision < Math.max(this.#progress, current)) continue;
      this.#progress = revision;
      return void this.send(revision, { watch_id: NO_WATCH });
    }
  }

  async #rejectCreateRequest(revision: number, reason: string): Promise<void> {
    await this.#createsDone;
    void this.send(revision, watchRejection(reason));
  }

  #allocateId(): bigint {
    while (this.#open.has(watchMapKey(this.#nextId))) this.#nextId += 1n;
    this.#nextId += 1n;
    return this.#nextId - 1n;
  }

  /** Cancels a watch. If no watch has this id, no response is sent. */
  async #cancelWatch(id: bigint): Promise<void> {
    await this.#createsDone;
    const found = this.#open.get(watchMapKey(id));
    if (found === undefined) return;
    found.close();
    this.removeWatch(found);
    void this.send(this.call.node.revision(), { watch_id: id, canceled: true });
  }
}

/**
 * Returns the map key of a watch. Clients choose the ids, and V8 seeds only the hash of strings (see
 * `IdMap`).
 */
function watchMapKey(id: bigint): string {
  return `#${id}`;
}
