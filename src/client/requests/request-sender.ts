/** Sends the requests of all SDK methods, with their deadlines. */
import { MAX_TIMER_MS } from '../../base/clock.ts';
import { timeoutWithoutEffect } from '../../wire/errors.ts';
import type { AnyQuery, Operation, Query } from '../../wire/messages/client-protocol.ts';
import {
  checkReadOptions,
  checkTimeout,
  RESTARTS_ON_PROGRESS,
  type TimeoutAndSignal,
  toTimeoutAndSignal,
} from '../arguments/checked-options.ts';
import type { CallOptions, ReadOptions } from '../arguments/options.ts';
import { type RequestPayload, writePayload } from '../engine/rules/request-payload.ts';
import { CLEANUP_TIMEOUT_MS } from '../engine/rules/timeouts-and-limits.ts';
import type { ResponseMessage } from '../engine/state/request.ts';
import type { CancellableCall, EngineDriver } from './driver.ts';
import { RegisteredKeys } from './registered-keys.ts';
import { asReadResponse } from './responses.ts';
import { IS_UNTRACED, untraced } from './untraced.ts';

/** The smallest valid key: a single zero byte. */
const FIRST_KEY = Uint8Array.of(0);

/**
 * The timeout and signal for cleanup requests, such as revoking a lease. They are independent of the caller's
 * deadline and signal, so that cleanup still runs after a timeout or an abort.
 */
export const CLEANUP_LIMITS: TimeoutAndSignal = { timeoutMs: CLEANUP_TIMEOUT_MS, signal: undefined };

export class RequestSender {
  readonly driver: EngineDriver;
  /**
   * The sender with the client's own timeout, from which `withTimeout` has derived this one. Background
   * requests use it, and it identifies the client in all of its views.
   */
  readonly base: RequestSender;
  readonly registeredKeys: RegisteredKeys;
  /** The timeout of calls that do not set one. */
  readonly #inherited: TimeoutAndSignal;

  /** Without `base`, `timeoutMs` is the option of `connect`. With it, `timeoutMs` is a deadline. */
  constructor(driver: EngineDriver, timeoutMs: number, base?: RequestSender) {
    this.driver = driver;
    this.base = base ?? this;
    this.registeredKeys = base?.registeredKeys ?? new RegisteredKeys();
    const limits = { timeoutMs, signal: undefined };
    this.#inherited = base === undefined ? { ...limits, [RESTARTS_ON_PROGRESS]: true } : limits;
  }

  /** Returns a sender of the same client, for which `timeoutMs` is the deadline of calls that set none. */
  withTimeout(timeoutMs: number): RequestSender {
    return new RequestSender(this.driver, checkTimeout(timeoutMs), this.base);
  }

  /**
   * Throws if the caller runs inside the function of a `transact` of the same client. `replacement` is what
   * the application should use instead of `method`.
   */
  checkOutsideTransact(method: string, replacement = ''): void {
    this.driver.transactScope?.checkOutside(this.base, method, replacement);
  }

  /**
   * Runs `work` without that check. Background tasks need this, because they inherit the context that started
   * them.
   */
  outsideTransact<T>(work: () => T): T {
    const scope = this.driver.transactScope;
    return scope === undefined ? work() : scope.exit(work);
  }

  /**
   * Sends a write that the client may reject when it is overloaded, such as a put
   * (wire/operations/write-priority.ts). `make` builds the operation, and is not called if the write is
   * rejected.
   */
  writeDeferrable(options: CallOptions, make: () => Operation): Promise<ResponseMessage> {
    return this.#runRejectingOnThrow(
      options,
      (limits) => this.driver.rejection(limits) ?? this.#write(make(), limits),
    );
  }

  write(options: CallOptions, operation: Operation): Promise<ResponseMessage> {
    return this.#runRejectingOnThrow(options, (limits) => this.#write(operation, limits));
  }

  /** Sends a read. `make` builds the query. If it throws, the returned promise rejects. */
  read(options: ReadOptions, make: () => AnyQuery): Promise<ResponseMessage> {
    return this.#runRejectingOnThrow(options, (limits) =>
      this.driver.call(toReadPayload(options, make()), limits),
    );
  }

  /**
   * Calls `begin` and turns an exception into a rejected promise. This is not an async function, because an
   * async function would keep its variables in memory until the response arrives.
   */
  #runRejectingOnThrow(
    options: CallOptions,
    begin: (limits: TimeoutAndSignal) => Promise<ResponseMessage>,
  ): Promise<ResponseMessage> {
    try {
      return begin(this.limits(options));
    } catch (error) {
      return Promise.reject(error);
    }
  }

  #write(operation: Operation, limits: TimeoutAndSignal): Promise<ResponseMessage> {
    return this.registeredKeys.write(operation, (prepared) =>
      this.driver.call(writePayload(prepared), limits),
    );
  }

  /** Returns the store's current revision, by a linearizable read of `key`. */
  async readRevision(key: Uint8Array, limits: TimeoutAndSignal): Promise<number> {
    const query = { type: 'get', keys: [key.length === 0 ? FIRST_KEY : key] } as const;
    return asReadResponse(await this.startRead({}, query, limits).response).revision;
  }

  /**
   * Returns the store's current revision, and delays this client's new writes until the response arrives.
   * These writes therefore get higher revisions than the result. Otherwise an application could start a
   * watch, write a key, and never see that write in the watch.
   */
  async readRevisionBeforeWrites(key: Uint8Array, limits: TimeoutAndSignal): Promise<number> {
    const release = this.driver.holdWrites();
    try {
      return await this.readRevision(key, limits);
    } finally {
      release();
    }
  }

  startRead(options: ReadOptions, query: Query, limits: TimeoutAndSignal): CancellableCall {
    return this.driver.start(toReadPayload(options, query), limits);
  }

  /** Waits until `work` settles, the timeout passes or the signal aborts. Rejects only if `work` rejects. */
  async waitAtMost(work: Promise<unknown>, { timeoutMs, signal }: TimeoutAndSignal): Promise<void> {
    if (signal?.aborted === true) return;
    const undo: (() => void)[] = [];
    try {
      await new Promise<void>((resolve, reject) => {
        const goOn = (): void => resolve();
        undo.push(this.driver.schedule(timeoutMs, goOn), this.driver.onAbort(signal, goOn));
        work.then(goOn, reject);
      });
    } finally {
      for (const each of undo) each();
    }
  }

  /** Sleeps for `pauseMs`, or until the timeout passes or the signal aborts if that happens sooner. */
  async pause(pauseMs: number, limits: TimeoutAndSignal): Promise<void> {
    await this.waitAtMost(new Promise(() => {}), {
      ...limits,
      timeoutMs: Math.min(pauseMs, limits.timeoutMs),
    });
  }

  limits(options: CallOptions): TimeoutAndSignal {
    const limits = toTimeoutAndSignal(options, this.#inherited);
    return IS_UNTRACED in options ? untraced(limits) : limits;
  }

  /** Returns `options` with this sender's timeout filled in, for a request that another sender makes. */
  withLimits<Options extends CallOptions>(options: Options): Options & TimeoutAndSignal {
    return { ...options, ...this.limits(options) };
  }

  /** Returns the limits for the start of a watch or cache, which inherits no timeout. */
  startLimits({ timeoutMs = Infinity, ...options }: CallOptions): TimeoutAndSignal {
    return this.limits({ ...options, timeoutMs: timeoutMs === Infinity ? MAX_TIMER_MS : timeoutMs });
  }

  /**
   * Returns a function that gives the limits for each request of a call that makes several. The requests
   * share the call's own deadline. Without one, each gets the client's timeout.
   */
  deadline(options: CallOptions): () => TimeoutAndSignal {
    const limits = this.limits(options);
    return RESTARTS_ON_PROGRESS in limits ? () => limits : this.startTimeout(limits);
  }

  /** Returns a function that gives what is left of `limits`, and throws TIMEOUT once nothing is. */
  startTimeout(limits: TimeoutAndSignal): () => TimeoutAndSignal {
    const leftMs = this.driver.countDown(limits);
    return () => {
      const timeoutMs = leftMs();
      if (timeoutMs > 0) return { ...limits, timeoutMs };
      const message = `the call did not finish within ${limits.timeoutMs} ms`;
      throw timeoutWithoutEffect(message);
    };
  }
}

function toReadPayload(options: ReadOptions, query: AnyQuery): RequestPayload {
  const { level, minRevision } = checkReadOptions(options);
  return { kind: 'read', level, minRevision, query };
}
