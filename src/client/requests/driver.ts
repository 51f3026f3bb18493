/** Runs the request engine, which does no I/O itself, by connecting it to promises, sockets and one timer. */
import { decodeServerFrame, encodeClientMessages } from '../../wire/messages/client-codec.ts';
import type { ClientLimits } from '../../wire/messages/client-protocol.ts';
import { SERVER_FRAME_BYTES_MAX } from '../../wire/defaults.ts';
import { QuorateError } from '../../wire/errors.ts';
import { AbortWatch } from './abort-watch.ts';
import type { CallLimits } from '../arguments/checked-options.ts';
import type { Dial } from '../engine/connections.ts';
import { Engine, type EngineOptions, type EngineStatus } from '../engine/engine.ts';
import { abortedAtOnce, queueFull } from '../engine/state/failures.ts';
import type { ConnectionId } from '../engine/state/link.ts';
import type { WatchId, WatchNews, WatchTerms } from '../engine/state/open-watch.ts';
import type { Frame } from '../engine/state/outbox.ts';
import { type Answer, settle } from '../engine/state/request.ts';
import { FAREWELL_MS } from '../engine/rules/timing.ts';
import type { WatchStatus } from '../engine/watches.ts';
import { nameOfWork } from '../engine/rules/work.ts';
import type { Work } from '../engine/rules/work.ts';
import { dialled, type Instant, type Platform, type Credentials, type Socket } from './platform.ts';

/** The longest delay that `setTimeout` accepts, in milliseconds. */
const TIMER_MS_MAX = 2 ** 31 - 1;

const NOTHING_TO_RELEASE = (): void => {};

/** A pending request. `cancel` does nothing after the request has succeeded or failed. */
export interface Call {
  readonly answer: Promise<Answer>;
  cancel(reason: unknown): void;
}

/** An open watch. */
export interface Stream {
  /** Reports that the program has read this many bytes of changes, so that flow control lets the node send more. */
  consumed(bytes: number): void;
  /** Ends the watch. */
  close(): void;
  /** Returns the status of the watch; null once the watch has ended. */
  status(): WatchStatus | null;
}

export class Driver {
  readonly #platform: Platform;
  readonly #credentials: Credentials | null;
  readonly #engine: Engine;
  readonly #sockets = new Map<ConnectionId, Socket>();
  readonly #streams = new Map<WatchId, (news: WatchNews) => void>();
  readonly #aborts = new AbortWatch();
  /** Called, perhaps several times, after the client has closed itself because of `failure`. */
  onFailure: (failure: QuorateError) => void = () => {};
  #flushPlanned = false;
  /** One rejected promise, shared by all calls that are refused for overload in the same event-loop turn. */
  #refusal: Promise<never> | null = null;
  /** Watch notifications that have not been passed to their callbacks yet. */
  #news: WatchNews[] = [];
  #cancelTimer: () => void = () => {};
  #timerAt = Infinity;
  #closed: Promise<void> | null = null;
  #lastSocketClosed: (() => void) | null = null;

  /** `credentials` are the TLS certificates and the access token; null connects without TLS. */
  constructor(platform: Platform, options: EngineOptions, credentials: Credentials | null = null) {
    this.#platform = platform;
    this.#credentials = credentials;
    this.#engine = new Engine(options, platform.random);
  }

  get isClosed(): boolean {
    return this.#closed !== null;
  }

  get limits(): ClientLimits | null {
    return this.#engine.limits;
  }

  /** Returns the time of a monotonic clock, in milliseconds. */
  now(): number {
    return this.#platform.now();
  }

  /** Reads both clocks. */
  instant(): Instant {
    return [this.now(), this.#platform.wallNow()];
  }

  /** Returns a uniformly distributed random number in [0, 1). */
  random(): number {
    return this.#platform.random();
  }

  /** Starts a timer. The returned function cancels it. */
  schedule(delayMs: number, run: () => void): () => void {
    return this.#platform.schedule(Math.min(TIMER_MS_MAX, Math.ceil(delayMs)), run);
  }

  status(): EngineStatus {
    return this.#engine.status();
  }

  /**
   * Returns a promise rejected with OVERLOADED if the client's queue is too full for another request; otherwise null.
   * All calls that are refused in one event-loop turn share the promise, because creating an error for each is slow.
   *
   * While tracing is on, this method always returns null. The engine then refuses each call separately, so that each
   * call appears in the trace.
   */
  refusal({ timeoutMs }: CallLimits): Promise<never> | null {
    if (this.#engine.admits(timeoutMs, this.#platform.now()) || this.#platform.trace?.isOn() === true)
      return null;
    this.#refusal ??= rejected(queueFull());
    return this.#refusal;
  }

  /** Sends a request and returns its answer. Unlike `start`, it offers no `cancel`, and so allocates less. */
  call(work: Work, limits: CallLimits): Promise<Answer> {
    if (limits.signal !== undefined || this.#platform.trace?.isOn() === true)
      return this.start(work, limits).answer;
    this.#planFlush();
    return new Promise<Answer>((resolve, reject) => {
      this.#engine.submit(work, limits.timeoutMs, this.#platform.now(), { resolve, reject });
    });
  }

  start(work: Work, limits: CallLimits): Call {
    const { trace } = this.#platform;
    const call = this.#begin(work, limits);
    if (trace?.isOn() !== true) return call;
    return { ...call, answer: trace.run({ operation: nameOfWork(work) }, () => call.answer) };
  }

  #begin(work: Work, { timeoutMs, signal }: CallLimits): Call {
    if (signal?.aborted === true) return { answer: Promise.reject(abortedAtOnce(signal)), cancel: () => {} };
    let id = 0;
    const cancel = (reason: unknown): void => {
      this.#engine.abort(id, reason);
      this.#planFlush();
    };
    const answer = new Promise<Answer>((resolve, reject) => {
      const release = this.onAbort(signal, cancel);
      id = this.#engine.submit(work, timeoutMs, this.#platform.now(), {
        resolve: (value) => {
          release();
          resolve(value);
        },
        reject: (error) => {
          release();
          reject(error);
        },
      });
    });
    this.#planFlush();
    return { answer, cancel };
  }

  /** Calls `run` when the signal aborts. The returned function unregisters the callback. */
  onAbort(signal: AbortSignal | undefined, run: (reason: unknown) => void): () => void {
    return signal === undefined ? NOTHING_TO_RELEASE : this.#aborts.watch(signal, run);
  }

  /** Delays all writes that start from now on, until the returned function is called. The writes keep their order. */
  holdWrites(): () => void {
    const hold = this.#engine.holdWrites();
    return () => {
      this.#engine.letWritesGo(hold);
      this.#planFlush();
    };
  }

  /** Opens a watch. `hear` is called with each batch of changes, each progress report, and the final error, if any. */
  watch(terms: WatchTerms, timeoutMs: number, hear: (news: WatchNews) => void): Stream {
    const id = this.#engine.watch(terms, timeoutMs, this.#platform.now());
    this.#streams.set(id, hear);
    this.#planFlush();
    return {
      consumed: (bytes) => {
        this.#engine.watches.consumed(id, bytes);
        this.#planFlush();
      },
      close: () => {
        this.#streams.delete(id);
        this.#engine.watches.close(id);
        this.#planFlush();
      },
      status: () => this.#engine.watches.status(id, this.#platform.now()),
    };
  }

  /**
   * Fails all pending requests and watches with CLOSED, and closes the sockets. Resolves when they are closed, or after
   * `FAREWELL_MS` at the latest.
   */
  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async #close(): Promise<void> {
    this.#engine.close();
    this.#flush();
    this.#tellWatchers();
    if (this.#sockets.size === 0) return;
    await new Promise<void>((resolve) => {
      const cancel = this.#platform.schedule(FAREWELL_MS, resolve);
      this.#lastSocketClosed = () => {
        cancel();
        resolve();
      };
    });
  }

  /** Records that `db.resolve` has found the outcome of a write, so the cluster may drop the write's stored reply. */
  resolved(session: bigint, sequence: number): void {
    this.#engine.resolved(session, sequence);
  }

  #planFlush(): void {
    if (this.#flushPlanned) return;
    this.#flushPlanned = true;
    this.#platform.endOfTurn(() => {
      this.#flushPlanned = false;
      this.#flush();
      this.#tellWatchers();
    });
  }

  #flush(): void {
    this.#refusal = null;
    const { dials, frames, hangUps, settled, news, warning, wakeAt } = this.#engine.drain(
      this.#platform.now(),
    );
    for (const frame of frames) this.#send(frame);
    for (const connection of hangUps) this.#sockets.get(connection)?.close();
    for (const dial of dials) this.#dial(dial);
    this.#wakeAt(wakeAt);
    if (warning !== null) this.#platform.warn?.(warning);
    if (this.#engine.failure !== null) this.onFailure(this.#engine.failure);
    // Settle the callers' promises only after the I/O above, because callers may react by starting new requests.
    for (const settlement of settled) settle(settlement);
    if (news.length === 0) return;
    // If some calls have just completed, notify the watchers only at the end of the event-loop turn. The callers can
    // then send their next requests first. Notifying a hundred watchers takes about a millisecond.
    const callersGoOn = settled.length > 0 || this.#news.length > 0;
    for (const each of news) this.#news.push(each);
    if (callersGoOn) this.#planFlush();
    else this.#tellWatchers();
  }

  #send({ connection, messages }: Frame): void {
    this.#sockets.get(connection)?.send(encodeClientMessages(messages));
  }

  #tellWatchers(): void {
    const told = this.#news;
    this.#news = [];
    for (const news of told) {
      this.#streams.get(news.watch)?.(news);
      if (news.type === 'ended') this.#streams.delete(news.watch);
    }
  }

  #dial({ connection, address }: Dial): void {
    const socket = dialled(this.#platform, this.#credentials, address, {
      opened: () => {
        this.#engine.opened(connection);
        this.#flush();
      },
      stirred: () => this.#engine.stirred(connection, this.#platform.now()),
      frame: (bytes) => this.#received(connection, bytes),
      malformed: (reason) => this.#malformed(connection, reason),
      closed: (reason, code = 'UNAVAILABLE') => {
        this.#sockets.delete(connection);
        this.#engine.lost(connection, new QuorateError(code, reason), this.#platform.now());
        this.#flush();
        if (this.#sockets.size === 0) this.#lastSocketClosed?.();
      },
    });
    this.#sockets.set(connection, socket);
  }

  #received(connection: ConnectionId, bytes: Uint8Array): void {
    const decoded = decodeServerFrame(bytes, { frameBytesMax: SERVER_FRAME_BYTES_MAX });
    if (!decoded.ok) return this.#malformed(connection, decoded.reason);
    this.#engine.received(connection, decoded.value, this.#platform.now());
    this.#flush();
  }

  #malformed(connection: ConnectionId, reason: string): void {
    this.#engine.drop(connection, new QuorateError('FRAME_INVALID', reason), this.#platform.now());
    this.#flush();
  }

  /**
   * Sets the timer that wakes the engine. If the timer is already set for an earlier time, it is left alone, because
   * one needless wake-up is cheaper than resetting the timer.
   */
  #wakeAt(wakeAt: number): void {
    if (wakeAt >= this.#timerAt && wakeAt !== Infinity) return;
    this.#cancelTimer();
    this.#timerAt = wakeAt;
    if (wakeAt === Infinity) return;
    const delayMs = Math.min(TIMER_MS_MAX, Math.max(0, Math.ceil(wakeAt - this.#platform.now())));
    this.#cancelTimer = this.#platform.schedule(delayMs, () => {
      this.#timerAt = Infinity;
      this.#flush();
    });
  }
}

/** Returns a rejected promise that is marked as handled, so that Node.js reports no unhandled rejection for it. */
function rejected(refusal: QuorateError): Promise<never> {
  const promise = Promise.reject(refusal);
  promise.catch(() => {});
  return promise;
}
