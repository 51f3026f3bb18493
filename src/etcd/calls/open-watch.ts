import type { KeyRange } from '../../kv/contract/operation.ts';
import { QuorateError } from '../../wire/errors.ts';
import { fromFailedMessage } from '../../wire/failures.ts';
import type { WatchEvent } from '../../wire/messages/watch-events.ts';
import type { WatchFilter } from '../../wire/messages/client-protocol.ts';
import type { Draft, MessageOf } from '../protobuf/message.ts';
import type { Event } from '../schema/kv.ts';
import type { WatchCreateRequest, WatchResponse } from '../schema/watch.ts';
import type { WatchEvents, WatchNews } from '../link/node-link.ts';
import type { Call } from '../contract/call.ts';
import { fromQuorate, GRPC } from '../contract/status.ts';
import type { Failure } from './failure.ts';
import { keyValue, RECORD_BYTES } from './kv/ranges.ts';

/** What the node may send before the client has taken it. */
const WINDOW_BYTES = 512 * 1024;
/** As in etcd. */
const PROGRESS_MS = 600_000;
/** In place of the number of a watch: there is none, or it is for all of the stream. */
export const NO_WATCH = -1;

/** The stream of a watch. */
export interface WatchStream {
  readonly call: Call;
  /** Resolves when the client has taken the response. Never rejects. */
  send(revision: number, response: Draft<WatchResponse>): Promise<void>;
  /** Ends the stream. The client then creates its watches again, at the next node. */
  readonly failure: Failure;
  /** The node has ended the watch. */
  ended(watch: OpenWatch): void;
}

/**
 * One watch of a stream. A client that loses its connection continues after the revision in the header of the last
 * response. So this is never higher than what the client was sent.
 */
export class OpenWatch {
  readonly id: number;
  readonly #request: WatchCreateRequest;
  readonly #stream: WatchStream;
  /** The number of the watch in the link. */
  #number = 0;
  #created: (() => void) | null = null;
  #revision = 0;
  #eventRevision = 0;
  /** Called when the client has got all events so far, or the watch has ended. */
  #asking: (() => void)[] = [];
  /** What the client has taken since the last credit. */
  #takenBytes = 0;
  /** The parts of a revision that is not complete. */
  #parts: Draft<MessageOf<typeof Event>>[] = [];
  #release: (() => void)[] = [];

  constructor(id: number, request: WatchCreateRequest, stream: WatchStream) {
    this.id = id;
    this.#request = request;
    this.#stream = stream;
  }

  /** All events up to this revision were sent. */
  get revision(): number {
    return this.#revision;
  }

  /** The revision of the last events. */
  get eventRevision(): number {
    return this.#eventRevision;
  }

  get isCreated(): boolean {
    return this.#created === null;
  }

  /** Resolves when the client was sent all events so far. */
  async caughtUp(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#asking.push(resolve);
      this.#stream.call.link.askProgress(this.#number);
    });
  }

  #answerAsking(): boolean {
    const asking = this.#asking;
    this.#asking = [];
    for (const each of asking) each();
    return asking.length > 0;
  }

  /** Resolves when the client has its answer. */
  async open(range: KeyRange, from: number): Promise<void> {
    const { filters, prev_kv: previous, progress_notify: wantsProgress } = this.#request;
    await new Promise<void>((resolve) => {
      this.#created = resolve;
      this.#number = this.#stream.call.link.watch(
        {
          type: 'watch',
          range,
          from,
          filter: filterOf(filters),
          previous,
          progressMs: wantsProgress ? PROGRESS_MS : 0,
          creditBytes: WINDOW_BYTES,
        },
        (news) => this.#heard(news),
      );
    });
  }

  close(): void {
    this.#stream.call.link.cancel(this.#number);
    this.#forgetParts();
    this.#answerAsking();
  }

  #heard(news: WatchNews): void {
    switch (news.type) {
      case 'progress':
        return this.#progressed(news.revision);
      case 'events':
        return this.#changed(news);
      case 'failed':
        return this.#failed(fromFailedMessage(news));
    }
  }

  /** The first progress says that the watch exists. */
  #progressed(revision: number): void {
    this.#revision = revision;
    if (this.#created !== null) this.#answer(revision, { watch_id: this.id, created: true });
    else if (!this.#answerAsking()) void this.#stream.send(revision, { watch_id: this.id });
  }

  #answer(revision: number, response: Draft<WatchResponse>): void {
    void this.#stream.send(revision, response);
    this.#created?.();
    this.#created = null;
  }

  #changed({ revision, more, events: received, bytes }: WatchEvents): void {
    if (more && !this.#request.fragment) return this.#keepPart(received, bytes);
    const events = this.#parts.concat(received.map(eventOf));
    this.#forgetParts();
    if (!more) this.#revision = revision;
    this.#eventRevision = revision;
    if (this.#request.filters.length > 1) return this.#taken(bytes);
    const response = { watch_id: this.id, fragment: more, events };
    void this.#stream.send(revision, response).then(() => this.#taken(bytes));
  }

  /** Buffers a part of a revision. Its credit is returned at once, or the node would never send the rest. */
  #keepPart(events: readonly WatchEvent[], bytes: number): void {
    for (const event of events) this.#parts.push(eventOf(event));
    this.#release.push(this.#stream.call.link.socket.gather(bytes + RECORD_BYTES * events.length));
    this.#taken(bytes);
  }

  #forgetParts(): void {
    for (const release of this.#release) release();
    this.#release = [];
    this.#parts = [];
  }

  /** Gives the credit back in larger amounts, because most events are small. */
  #taken(bytes: number): void {
    this.#takenBytes += bytes;
    if (this.#takenBytes < WINDOW_BYTES / 2) return;
    this.#stream.call.link.credit(this.#number, this.#takenBytes);
    this.#takenBytes = 0;
  }

  #failed(error: QuorateError): void {
    this.#forgetParts();
    this.#answerAsking();
    const { code, message: text } = fromQuorate(error);
    if (code === GRPC.UNAVAILABLE) return this.#stream.failure.with(error);
    this.#stream.ended(this);
    // Clients recognize the text that Go's library writes.
    const message =
      code === GRPC.PERMISSION_DENIED ? `rpc error: code = PermissionDenied desc = ${text}` : text;
    const { floor } = error.details;
    if (error.code === 'COMPACTED' && floor !== undefined) {
      if (this.#created !== null) this.#answer(floor, { watch_id: this.id, created: true });
      const end = { watch_id: this.id, canceled: true, compact_revision: floor, cancel_reason: message };
      void this.#stream.send(floor, end);
    } else if (this.#created === null) {
      void this.#stream.send(this.#revision, { watch_id: this.id, canceled: true, cancel_reason: message });
    } else {
      this.#answer(this.#revision, refusal(message));
    }
  }
}

/** Returns the response that refuses to create a watch. */
export function refusal(reason: string): Draft<WatchResponse> {
  return { watch_id: NO_WATCH, created: true, canceled: true, cancel_reason: reason };
}

/** With both filters there are no events at all. */
function filterOf([first]: WatchCreateRequest['filters']): WatchFilter {
  if (first === undefined) return 'all';
  return first === 'NOPUT' ? 'deletes' : 'puts';
}

function eventOf(event: WatchEvent): Draft<MessageOf<typeof Event>> {
  const previous = event.previous === null ? {} : { prev_kv: keyValue(event.previous) };
  if (event.type === 'put') return { type: 'PUT', kv: keyValue(event.record), ...previous };
  return { type: 'DELETE', kv: { key: event.key, mod_revision: event.revision }, ...previous };
}
