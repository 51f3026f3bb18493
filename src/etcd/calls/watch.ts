/** Implements etcd's method `Watch.Watch`, which multiplexes any number of watches over one stream. */
import { setTimeout } from 'node:timers/promises';
import { QuorateError } from '../../wire/errors.ts';
import type { Draft } from '../protobuf/message.ts';
import type { WatchCreateRequest, WatchRequest, WatchResponse } from '../schema/watch.ts';
import { etcdError } from '../contract/status.ts';
import { type Call, headerOf } from '../contract/call.ts';
import { isReversed, rangeOrNothing } from './kv/ranges.ts';
import { PENDING_BYTES } from '../link/node-link.ts';
import { currentRevision, localRevision } from './revision.ts';
import { Failure } from './failure.ts';
import { NO_WATCH, OpenWatch, refusal, type WatchStream } from './open-watch.ts';

type Send = (response: Draft<WatchResponse>) => Promise<void>;

/** The delay before a stream fails for lack of a leader. Without it, clients would retry in a tight loop. */
const LEADERLESS_MS = 1_000;

/** Serves the stream until the client cancels the call, or the node cannot continue. */
export async function watch(requests: AsyncIterable<WatchRequest>, send: Send, call: Call): Promise<void> {
  const watches = new Watches(send, call);
  try {
    await Promise.race([watches.receive(requests), watches.failure.promise]);
    // The client has closed its side of the stream. Keep sending events until it cancels the call.
    await Promise.race([aborted(call.signal), watches.failure.promise]);
  } catch (error) {
    if (call.requiresLeader || !QuorateError.is(error) || error.code !== 'NO_QUORUM') throw error;
    await setTimeout(LEADERLESS_MS, undefined, { signal: call.signal });
    throw etcdError('leaderChanged');
  } finally {
    watches.close();
  }
}

async function aborted(signal: AbortSignal): Promise<void> {
  if (signal.aborted) return;
  await new Promise((resolve) => {
    signal.addEventListener('abort', resolve, { once: true });
  });
}

/** Maximum number of requests in one stream that have been read but not yet processed. */
const WAITING_MAX = 64;
/** The smallest possible key. It replaces an empty start key in a watch request. */
const FIRST_KEY = Uint8Array.of(0);

/** Copies the keys of a request. They are views of the whole message, which a watch would otherwise keep in memory. */
function detached(request: WatchRequest): WatchRequest {
  const { create_request: create } = request;
  if (create === undefined) return request;
  const keys = { key: new Uint8Array(create.key), range_end: new Uint8Array(create.range_end) };
  return { ...request, create_request: { ...create, ...keys, filters: [...new Set(create.filters)] } };
}

function keyBytesOf({ create_request: create }: WatchRequest): number {
  return create === undefined ? 0 : create.key.length + create.range_end.length;
}

/** The watches of one stream. */
class Watches implements WatchStream {
  readonly call: Call;
  readonly #send: Send;
  /** The watches by `nameOf` their id. */
  readonly #open = new Map<string, OpenWatch>();
  #nextId = 0n;
  #isClosed = false;
  /** Resolves when all create requests so far have been answered. */
  #answered: Promise<unknown> = Promise.resolve();
  /** Fails the whole stream when this node can no longer serve it. */
  readonly failure = new Failure();
  /** True while a progress request from the client is waiting for its response. */
  #isAsked = false;
  #progress = 0;

  constructor(send: Send, call: Call) {
    this.#send = send;
    this.call = call;
  }

  async receive(requests: AsyncIterable<WatchRequest>): Promise<void> {
    let last = Promise.resolve();
    let waiting = 0;
    for await (const received of requests) {
      const request = detached(received);
      // A watch without a start revision begins after the current revision. Requests are served one at a time, so start
      // reading that revision now. The reads for many requests then run concurrently.
      const now = request.create_request === undefined ? null : currentRevision(this.call);
      now?.catch(() => {});
      waiting += 1;
      const release = this.call.link.gather(PENDING_BYTES + keyBytesOf(request));
      const previous = last;
      last = (async () => {
        await previous;
        await this.#serve(request, now);
        waiting -= 1;
      })().finally(release);
      last.catch((error: unknown) => this.failure.with(error));
      if (waiting >= WAITING_MAX) await last;
    }
    await last;
  }

  async #serve(request: WatchRequest, now: Promise<number> | null): Promise<void> {
    if (request.create_request !== undefined && now !== null)
      await this.#create(request.create_request, await now);
    if (request.cancel_request !== undefined) await this.#cancel(request.cancel_request.watch_id);
    if (request.progress_request !== undefined) await this.#askProgress();
  }

  async send(revision: number, response: Draft<WatchResponse>): Promise<void> {
    const header = headerOf(this.call, { revision, term: this.call.node.term() });
    try {
      await this.#send({ header, ...response });
    } catch (error) {
      this.failure.with(error);
    }
  }

  ended({ id }: OpenWatch): void {
    this.#open.delete(nameOf(id));
  }

  close(): void {
    this.#isClosed = true;
    for (const each of this.#open.values()) each.close();
    this.#open.clear();
  }

  /**
   * Creates a watch without waiting for the node's answer. etcd clients expect the `created` responses in the order of
   * their requests. The responses keep that order, because the node answers watch requests in the order of arrival.
   */
  async #create(request: WatchCreateRequest, now: number): Promise<void> {
    const { range_end: end, start_revision: start, watch_id: wantedId } = request;
    const key = request.key.length === 0 ? FIRST_KEY : request.key;
    if (isReversed(key, end)) return await this.#refuse(now, 'mvcc: watcher range is empty');
    if (start < 0) return await this.#refuse(now, etcdError('compacted').message);
    if (wantedId !== 0n && this.#open.has(nameOf(wantedId)))
      return await this.#refuse(now, 'mvcc: duplicate watch ID provided on the WatchStream');
    // Do not create the watch if the stream has closed meanwhile, because nothing would cancel it.
    if (this.#isClosed) return;
    const created = new OpenWatch(wantedId === 0n ? this.#freeId() : wantedId, request, this);
    this.#open.set(nameOf(created.id), created);
    this.#answered = Promise.all([this.#answered, created.open(rangeOrNothing(key, end), now)]);
  }

  /** Handles a progress request. Requests that arrive while another is pending share a single response. */
  async #askProgress(): Promise<void> {
    await this.#answered;
    if (this.#isAsked) return;
    this.#isAsked = true;
    void this.#tellProgress()
      .catch((error: unknown) => this.failure.with(error))
      .finally(() => {
        this.#isAsked = false;
      });
  }

  /**
   * Sends a progress response. It tells the client that every watch in the stream has received all events up to the
   * response's revision. The client must never see revisions go backwards. This method therefore polls the watches
   * until all of them have reached the highest revision that the stream has sent in an event or progress response.
   */
  async #tellProgress(): Promise<void> {
    while (!this.call.signal.aborted) {
      const asked = [...this.#open.values()].map(async (each) => await each.caughtUp());
      const [current] = await Promise.all([localRevision(this.call), ...asked]);
      const created = [...this.#open.values()].filter(({ isCreated }) => isCreated);
      const revision = Math.min(current, ...created.map((each) => each.revision));
      this.#progress = Math.max(this.#progress, ...created.map(({ eventRevision }) => eventRevision));
      if (revision < this.#progress) continue;
      this.#progress = revision;
      return void this.send(revision, { watch_id: NO_WATCH });
    }
  }

  async #refuse(revision: number, reason: string): Promise<void> {
    await this.#answered;
    void this.send(revision, refusal(reason));
  }

  #freeId(): bigint {
    while (this.#open.has(nameOf(this.#nextId))) this.#nextId += 1n;
    this.#nextId += 1n;
    return this.#nextId - 1n;
  }

  /** Cancels a watch. If no watch has this id, no response is sent. */
  async #cancel(id: bigint): Promise<void> {
    await this.#answered;
    const found = this.#open.get(nameOf(id));
    if (found === undefined) return;
    found.close();
    this.ended(found);
    void this.send(found.headerRevision, { watch_id: id, canceled: true });
  }
}

/** Returns the map key of a watch. Clients choose the ids, and V8 seeds only the hash of strings (see `IdMap`). */
function nameOf(id: bigint): string {
  return `#${id}`;
}
