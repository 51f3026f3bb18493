/** Runs the request engine, which does no I/O itself, by connecting it to promises, sockets and one timer. */
import { MAX_TIMER_MS } from '../../base/clock.ts';
import { isProxyError } from '../../network/proxy-failures.ts';
import { MAX_SERVER_FRAME_BYTES } from '../../wire/defaults.ts';
import { QuorateError } from '../../wire/errors.ts';
import { decodeServerFrame, encodeClientMessages } from '../../wire/messages/client-codec.ts';
import type { ClientLimits } from '../../wire/messages/client-protocol.ts';
import { Engine, type EngineOptions, type EngineResults, type EngineStatus } from '../engine/engine.ts';
import type { RequestPayload } from '../engine/rules/request-payload.ts';
import { CLEANUP_TIMEOUT_MS, PROCESS_PAUSE_THRESHOLD_MS } from '../engine/rules/timeouts-and-limits.ts';
import type { OutgoingFrame } from '../engine/state/frame-batcher.ts';
import type { ConnectionId, DialRequest } from '../engine/state/node-connection.ts';
import type { WatchId, WatchParams, WatchUpdate } from '../engine/state/open-watch.ts';
import { type PromiseCallbacks, type ResponseMessage, settleCallerPromise } from '../engine/state/request.ts';
import { alreadyAbortedError, clusterReplacedError, queueFullError } from '../engine/state/request-errors.ts';
import type { WatchStatus } from '../engine/watch-tracker.ts';
import {
  type CallDescription,
  type ClientCredentials,
  type ClientSocket,
  type ClockReading,
  dial,
  type Platform,
  type TransactScope,
} from './platform.ts';
import { type ServiceChange, ServiceListeners } from './service-listeners.ts';
import { rateLimitedWarnings } from './warnings.ts';

/**
 * Once this many reads are queued, they are sent without waiting for the end of the turn. The node can then
 * serve them while the application makes further calls. Writes do not count: they gain from sharing a frame,
 * because they then share a sync of the log.
 */
const READS_PER_SEND = 64;

/** What limits one request. */
export interface RequestLimits {
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  /** Whether this is the client's timeout, and not a deadline (engine/queues/queue-progress.ts). */
  readonly restartsOnProgress?: boolean;
  readonly isTraced?: boolean;
}

/** A pending request. `cancel` does nothing after the request has succeeded or failed. */
export interface CancellableCall {
  readonly response: Promise<ResponseMessage>;
  cancel(reason: unknown): void;
}

/** An open watch. */
export interface WatchStream {
  /**
   * Reports that the application has read this many bytes of changes, so that flow control lets the node send
   * more.
   */
  consumed(bytes: number): void;
  /** Asks the node for an extra progress report. */
  requestProgress(): void;
  /** Closes the watch. */
  close(): void;
  /** Returns the status of the watch; null once the watch has closed. */
  status(): WatchStatus | null;
}

export class EngineDriver {
  readonly #platform: Platform;
  readonly #credentials: ClientCredentials | null;
  readonly #engine: Engine;
  readonly #sockets = new Map<ConnectionId, ClientSocket>();
  readonly #streams = new Map<WatchId, (news: WatchUpdate) => void>();
  readonly #aborts = new AbortListeners();
  readonly #serviceListeners: ServiceListeners;
  /** Notifies the application of a problem that fails none of its calls, at a limited rate. */
  readonly warn: (warning: Error) => void;
  /**
   * Called, perhaps several times, after the client has closed itself or has switched to a recovered cluster.
   */
  onLeasesLost: (reason: QuorateError) => void = () => {};
  #clusterId: string | null = null;
  #flushPlanned = false;
  #readsSinceSend = 0;
  /** One rejected promise, shared by all calls that are rejected for overload in the same event-loop turn. */
  #rejection: Promise<never> | null = null;
  /** Watch notifications that have not been passed to their callbacks yet. */
  #updates: WatchUpdate[] = [];
  #cancelTimer: () => void = () => {};
  #timerAt = Infinity;
  /** The wall clock minus the monotonic clock, as last read. Infinity before the first reading. */
  #wallOffsetMs = Infinity;
  #closed: Promise<void> | null = null;
  #lastSocketClosed: (() => void) | null = null;

  constructor(platform: Platform, options: EngineOptions, credentials: ClientCredentials | null = null) {
    this.#platform = platform;
    this.#credentials = credentials;
    this.#engine = new Engine(options, platform.random);
    this.#serviceListeners = new ServiceListeners(platform);
    this.warn = rateLimitedWarnings(platform);
  }

  get isClosed(): boolean {
    return this.#closed !== null;
  }

  get limits(): ClientLimits | null {
    return this.#engine.limits;
  }

  get seenRevision(): number {
    return this.#engine.seenRevision;
  }

  /** Returns the time of a monotonic clock, in milliseconds. */
  now(): number {
    return this.#platform.now();
  }

  /** Reads both clocks. */
  instant(): ClockReading {
    return [this.now(), this.#platform.wallNow()];
  }

  /** Returns a uniformly distributed random number in [0, 1). */
  random(): number {
    return this.#platform.random();
  }

  /** Starts a timer. The returned function cancels it. */
  schedule(delayMs: number, run: () => void): () => void {
    return this.#platform.schedule(Math.min(MAX_TIMER_MS, Math.ceil(delayMs)), run);
  }

  /** Starts the timeout of a wait that is not a request. The returned function gives the milliseconds left. */
  countDown(limits: RequestLimits): () => number {
    const { arrivals, progress } = this.#engine.queues;
    // No request is ahead of position 0, so nothing moves a deadline.
    const position = isDeadline(limits) ? 0 : arrivals;
    const startedAt = this.now();
    return () => progress.deadlineOf(position, startedAt, limits.timeoutMs) - this.now();
  }

  /** Sends what can be sent. The returned function tells whether any of the rest is still queued. */
  trackBacklog(): () => boolean {
    const { queues } = this.#engine;
    const { arrivals } = queues;
    if (queues.hasBacklog(arrivals)) this.flush();
    return () => queues.hasBacklog(arrivals);
  }

  get waitsForSpace(): boolean {
    return this.#engine.queues.waitsForSpace;
  }

  get transactScope(): TransactScope | undefined {
    return this.#platform.transactScope;
  }

  /** Resolves at the end of the current event-loop turn. */
  endOfTurn(): Promise<void> {
    return new Promise((resolve) => this.#platform.endOfTurn(resolve));
  }

  status(): EngineStatus {
    return this.#engine.status();
  }

  get hasService(): boolean {
    return this.#engine.service(this.now()) === 'available';
  }

  /**
   * Calls `listener` when the client loses or regains service. The returned function removes the listener.
   */
  onServiceChange(listener: (change: ServiceChange) => void): () => void {
    const remove = this.#serviceListeners.add(listener);
    this.#scheduleFlush();
    return remove;
  }

  /**
   * Returns a promise rejected with OVERLOADED if the client's queue is too full for another write;
   * otherwise null. All calls that are rejected in one event-loop turn share the promise, because creating an
   * error for each is slow.
   *
   * While tracing is on, this method always returns null. The engine then rejects each call separately, so
   * that each call appears in the trace.
   */
  rejection(limits: RequestLimits): Promise<never> | null {
    const isAdmitted = this.#engine.queues.admits('write', limits.timeoutMs, this.now(), isDeadline(limits));
    if (isAdmitted || this.#platform.trace?.isOn() === true) return null;
    this.#rejection ??= handledRejection(queueFullError());
    return this.#rejection;
  }

  /**
   * Sends a request and returns its response. Unlike `start`, it offers no `cancel`, and so allocates less.
   */
  call(work: RequestPayload, limits: RequestLimits): Promise<ResponseMessage> {
    if (limits.signal !== undefined || this.#platform.trace?.isOn() === true) {
      return this.start(work, limits).response;
    }
    return new Promise<ResponseMessage>((resolve, reject) => {
      this.#submit(work, limits, { resolve, reject });
    });
  }

  #submit(work: RequestPayload, limits: RequestLimits, receiver: PromiseCallbacks): number {
    const now = this.now();
    const id = this.#engine.submit(work, limits.timeoutMs, now, receiver, isDeadline(limits));
    this.#scheduleFlush();
    if (work.kind === 'read') this.#readsSinceSend += 1;
    if (this.#readsSinceSend === READS_PER_SEND) {
      this.#detectHostSleep(now);
      this.#send(this.#engine.takeFrames(now));
    }
    return id;
  }

  /** Must precede every send. While the host sleeps, only the wall clock advances. */
  #detectHostSleep(now: number): void {
    const wallOffsetMs = this.#platform.wallNow() - now;
    const sleptMs = wallOffsetMs - this.#wallOffsetMs;
    this.#wallOffsetMs = wallOffsetMs;
    if (sleptMs >= PROCESS_PAUSE_THRESHOLD_MS) this.#engine.onHostSlept(sleptMs, now);
  }

  start(work: RequestPayload, limits: RequestLimits): CancellableCall {
    const { trace } = this.#platform;
    if (trace?.isOn() !== true || limits.isTraced === false) return this.#begin(work, limits, null);
    return trace.request(work, (traced) => this.#begin(work, limits, traced));
  }

  /**
   * Reports `work` as one call. `waitQueue` is a key or the key prefix of the lock or queue that it uses, if
   * any.
   */
  trace<T>(
    operation: string,
    waitQueue: string | null,
    work: () => Promise<T>,
    job?: CallDescription['job'],
  ): Promise<T> {
    const { trace } = this.#platform;
    if (trace?.isOn() !== true) return work();
    return trace.call(operation, waitQueue, work, job);
  }

  #begin(work: RequestPayload, limits: RequestLimits, traced: CallDescription | null): CancellableCall {
    const { signal } = limits;
    if (signal?.aborted === true) {
      return { response: Promise.reject(alreadyAbortedError(signal)), cancel: () => {} };
    }
    let id = 0;
    const cancel = (reason: unknown): void => {
      this.#engine.abort(id, reason);
      this.#scheduleFlush();
    };
    const response = new Promise<ResponseMessage>((resolve, reject) => {
      const release = this.onAbort(signal, cancel);
      const receiver: PromiseCallbacks = {
        resolve: (value, node) => {
          release();
          if (traced !== null) traced.node = node;
          resolve(value);
        },
        reject: (error, node) => {
          release();
          if (traced !== null) traced.node = node;
          reject(error);
        },
      };
      id = this.#submit(work, limits, receiver);
    });
    return { response, cancel };
  }

  /** Calls `run` when the signal aborts. The returned function unregisters the callback. */
  onAbort(signal: AbortSignal | undefined, run: (reason: unknown) => void): () => void {
    return signal === undefined ? () => {} : this.#aborts.watch(signal, run);
  }

  /**
   * Delays all writes that start from now on, until the returned function is called. The writes keep their
   * order.
   */
  holdWrites(): () => void {
    const release = this.#engine.queues.holdWrites();
    return () => {
      release();
      this.#scheduleFlush();
    };
  }

  /**
   * Opens a watch. `onUpdate` is called with each batch of changes, each progress report, and the final
   * error, if any.
   */
  watch(terms: WatchParams, timeoutMs: number, onUpdate: (news: WatchUpdate) => void): WatchStream {
    const id = this.#engine.watch(terms, timeoutMs, this.now());
    this.#streams.set(id, onUpdate);
    this.#scheduleFlush();
    return {
      consumed: (bytes) => {
        this.#engine.watches.consumed(id, bytes);
        this.#scheduleFlush();
      },
      requestProgress: () => {
        this.#engine.watches.requestProgress(id);
        this.#scheduleFlush();
      },
      close: () => {
        this.#streams.delete(id);
        this.#engine.watches.close(id);
        this.#scheduleFlush();
      },
      status: () => this.#engine.watches.status(id, this.now()),
    };
  }

  /**
   * Fails all pending requests and watches with CLOSED, and closes the sockets. Resolves when they are
   * closed, or after `CLEANUP_TIMEOUT_MS` at the latest.
   */
  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async #close(): Promise<void> {
    this.#engine.close();
    this.flush();
    this.#notifyWatchers();
    if (this.#sockets.size === 0) return;
    await new Promise<void>((resolve) => {
      const cancel = this.#platform.schedule(CLEANUP_TIMEOUT_MS, resolve);
      this.#lastSocketClosed = () => {
        cancel();
        resolve();
      };
    });
  }

  #scheduleFlush(): void {
    if (this.#flushPlanned) return;
    this.#flushPlanned = true;
    this.#platform.endOfTurn(() => {
      this.#flushPlanned = false;
      this.flush();
      this.#notifyWatchers();
    });
  }

  /** Carries out the engine's output now, instead of at the end of the turn. This sends the new requests. */
  flush(): void {
    this.#rejection = null;
    const now = this.now();
    this.#detectHostSleep(now);
    const output = this.#engine.drain(now);
    const { dials, frames, closes, warning, wakeAt } = output;
    this.#send(frames);
    for (const connection of closes) this.#sockets.get(connection)?.close();
    for (const request of dials) this.#dial(request);
    this.#setWakeTimer(wakeAt);
    if (warning !== null) this.warn(warning);
    const { failure, clusterId } = this.#engine;
    if (failure !== null) this.onLeasesLost(failure);
    // A recovered cluster rejects the leases and fencing tokens of the original cluster. Report the leases as
    // lost before any response of the new cluster is delivered.
    if (clusterId !== this.#clusterId) {
      this.#clusterId = clusterId;
      this.onLeasesLost(clusterReplacedError('LEASE_NOT_FOUND'));
    }
    this.#serviceListeners.update(this.#engine);
    // Settle the callers' promises only after the I/O above, because callers may react by starting new
    // requests.
    this.#deliverResults(output);
  }

  #deliverResults({ settled, news }: EngineResults): void {
    for (const settlement of settled) settleCallerPromise(settlement);
    if (news.length === 0) return;
    // If some calls have just completed, notify the watchers only at the end of the event-loop turn. The
    // callers can then send their next requests first. Notifying a hundred watchers takes about a
    // millisecond.
    const callersContinue = settled.length > 0 || this.#updates.length > 0;
    for (const each of news) this.#updates.push(each);
    if (callersContinue) this.#scheduleFlush();
    else this.#notifyWatchers();
  }

  #send(frames: readonly OutgoingFrame[]): void {
    this.#readsSinceSend = 0;
    for (const { connection, messages } of frames) {
      this.#sockets.get(connection)?.send(encodeClientMessages(messages));
    }
  }

  #notifyWatchers(): void {
    const updates = this.#updates;
    this.#updates = [];
    for (const news of updates) {
      this.#streams.get(news.watch)?.(news);
      if (news.type === 'ended') this.#streams.delete(news.watch);
    }
  }

  #dial({ connection, address }: DialRequest): void {
    const socket = dial(this.#platform, this.#credentials, address, {
      opened: () => {
        this.#engine.opened(connection, this.now());
        this.flush();
      },
      onBytes: () => this.#engine.onBytes(connection, this.now()),
      frame: (bytes) => this.#onFrameReceived(connection, bytes),
      malformed: (reason) => this.#dropMalformedConnection(connection, reason),
      closed: (reason, code = 'UNAVAILABLE', cause) => {
        this.#sockets.delete(connection);
        const failure = isProxyError(cause) ? cause : new QuorateError(code, reason, { cause });
        this.#engine.lost(connection, failure, this.now());
        this.flush();
        if (this.#sockets.size === 0) this.#lastSocketClosed?.();
      },
    });
    this.#sockets.set(connection, socket);
  }

  #onFrameReceived(connection: ConnectionId, bytes: Uint8Array): void {
    const decoded = decodeServerFrame(bytes, { maxFrameBytes: MAX_SERVER_FRAME_BYTES });
    if (!decoded.ok) return this.#dropMalformedConnection(connection, decoded.reason);
    this.#engine.received(connection, decoded.value, this.now());
    const results = this.#engine.takeResults();
    if (results === null) return this.flush();
    // A caller that gets its response usually sends the next request. One flush at the end of the turn serves
    // both.
    this.#deliverResults(results);
    this.#scheduleFlush();
  }

  #dropMalformedConnection(connection: ConnectionId, reason: string): void {
    this.#engine.drop(connection, new QuorateError('FRAME_INVALID', reason), this.now());
    this.flush();
  }

  /**
   * Sets the timer that wakes the engine. If the timer is already set for an earlier time, it is left alone,
   * because one needless wake-up is cheaper than resetting the timer.
   */
  #setWakeTimer(wakeAt: number): void {
    if (wakeAt >= this.#timerAt && wakeAt !== Infinity) return;
    this.#cancelTimer();
    this.#timerAt = wakeAt;
    if (wakeAt === Infinity) return;
    this.#cancelTimer = this.schedule(Math.max(0, wakeAt - this.now()), () => {
      this.#timerAt = Infinity;
      this.flush();
    });
  }
}

function isDeadline(limits: RequestLimits): boolean {
  return limits.restartsOnProgress !== true;
}

/**
 * Returns a rejected promise that is marked as handled, so that Node.js reports no unhandled rejection for
 * it.
 */
function handledRejection(rejection: QuorateError): Promise<never> {
  const promise = Promise.reject(rejection);
  promise.catch(() => {});
  return promise;
}

type OnAbort = (reason: unknown) => void;

interface SharedAbortListener {
  readonly calls: Set<OnAbort>;
  readonly listener: () => void;
}

/**
 * Shares one listener per AbortSignal among all calls that use the signal, because Node.js warns of a leak
 * when a signal has more than ten listeners. The listener is removed when the last of these calls has
 * completed.
 */
class AbortListeners {
  readonly #watched = new Map<AbortSignal, SharedAbortListener>();

  /** Calls `onAbort` when the signal aborts. The returned function unregisters the callback. */
  watch(signal: AbortSignal, onAbort: OnAbort): () => void {
    const { calls } = this.#watched.get(signal) ?? this.#begin(signal);
    calls.add(onAbort);
    return () => {
      calls.delete(onAbort);
      if (calls.size === 0) this.#removeAbortListener(signal);
    };
  }

  #begin(signal: AbortSignal): SharedAbortListener {
    const calls = new Set<OnAbort>();
    const listener = (): void => {
      for (const onAbort of calls) onAbort(signal.reason);
    };
    const watched = { calls, listener };
    signal.addEventListener('abort', listener, { once: true });
    this.#watched.set(signal, watched);
    return watched;
  }

  #removeAbortListener(signal: AbortSignal): void {
    const watched = this.#watched.get(signal);
    if (watched === undefined) return;
    this.#watched.delete(signal);
    signal.removeEventListener('abort', watched.listener);
  }
}
