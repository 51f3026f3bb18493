/**
 * The platform functions that the SDK needs: sockets, timers, a clock and random numbers.
 * `nodejs/platform.ts` supplies them for Node.js and `browser-platform.ts` for browsers. Tests can supply their
 * own.
 */

import { isErrorLike, messageOf } from '../../base/thrown.ts';
import type { ErrorCode } from '../../wire/errors.ts';
import { CLIENT_SUBPROTOCOL, TLS_PROBE_TARGET, TOKEN_SUBPROTOCOL } from '../../wire/http/handshake.ts';
import type { TlsOptions } from '../arguments/options.ts';
import type { RequestPayload } from '../engine/rules/request-payload.ts';
import type { ResponseMessage } from '../engine/state/request.ts';

export interface Platform {
  readonly openSocket: OpenSocket;
  /** Calls `run` at the end of the current event-loop turn. */
  readonly endOfTurn: (run: () => void) => void;
  /** Returns the time of a monotonic clock, in milliseconds. */
  readonly now: () => number;
  /**
   * Returns the time of day, in milliseconds. It can jump, but unlike `now` it advances while the machine
   * sleeps.
   */
  readonly wallNow: () => number;
  /** Calls `run` once, after about `delayMs` (at most 2^31 - 1). The returned function cancels the timer. */
  readonly schedule: (delayMs: number, run: () => void) => () => void;
  /** Returns a uniformly distributed random number in [0, 1). */
  readonly random: () => number;
  /** Returns the default text that identifies this application as the holder of a lock; may be empty. */
  readonly label: () => string;
  /** Notifies the application of a problem that fails none of its calls. */
  readonly warn?: (warning: Error) => void;
  /** Reports SDK calls to tracing subscribers. Not available in browsers. */
  readonly trace?: CallTrace;
  /** Not available in browsers. */
  readonly transactScope?: TransactScope;
}

/** Follows the function of a `transact` through its asynchronous calls. */
export interface TransactScope {
  /** Runs the function. `client` is any object that identifies the client of the transaction. */
  run<T>(client: object, body: () => T | Promise<T>): Promise<T>;
  /** Throws if the caller runs inside such a function of `client`. The error recommends `replacement`. */
  checkOutside(client: object, method: string, replacement: string): void;
  /** Calls `work` outside the scopes of all clients. */
  exit<T>(work: () => T): T;
}

/**
 * A reading of both clocks. The monotonic one stands still while the machine sleeps, and the other can be set
 * back.
 */
export type ClockReading = readonly [monotonicMs: number, wallMs: number];

export interface CallTrace {
  /** Whether any subscriber is listening. While it returns false, calls are not traced. */
  readonly isOn: () => boolean;
  /** Calls `work` immediately, and reports its start and its result or error to the subscribers. */
  call<T>(
    operation: string,
    waitQueue: string | null,
    work: () => Promise<T>,
    job: CallDescription['job'],
  ): Promise<T>;
  /** Does the same for a single request. `begin` sends it, and records the node that responds. */
  request<Call extends { readonly response: Promise<ResponseMessage> }>(
    request: RequestPayload,
    begin: (traced: CallDescription) => Call,
  ): Call;
}

export interface CallDescription {
  /** The kind of call, such as `put`, `transact`, `lock` or `queue.push`. A job attempt is `queue.job`. */
  readonly operation: string;
  /** The name of the lock, election, semaphore or queue, including its namespace. */
  readonly name?: string | undefined;
  /** The job, if the call is a job attempt. */
  readonly job?:
    | {
        /** The job ID. */
        readonly id: string;
        /** The `type` that was passed to `push`. */
        readonly type: string | undefined;
        /** The attempt number, starting at 1. */
        readonly attempt: number;
      }
    | undefined;
  /** Set when a single request completes: the ID of the node to which it was last sent, if any. */
  node?: string | undefined;
}

/**
 * The message on the `quorate.call` tracing channel of `node:diagnostics_channel`. All events of one call
 * receive the same object. Background requests, such as lease renewals, are not traced. What a call covers
 * depends on its `operation`:
 *
 * - `put`, `get`, `txn` and other requests cover one request with its retries. A scan reports each page.
 * - `transact` covers all attempts, whose reads and commits are nested calls.
 * - `lock`, `tryLock`, `campaign`, `acquire` and `queue.take` cover the wait.
 * - `withLock` covers the nested `lock`, the callback and the `release`.
 * - `queue.job` covers one job attempt, until its outcome is recorded.
 */
export interface TracedCall extends CallDescription {
  /**
   * Set when the call fails: a `QuorateError`, or what the application's callback threw. Its message may
   * contain keys.
   */
  readonly error?: unknown;
  /**
   * Returns the full keys of a single request, and the start of each range. Empty for other calls.
   *
   * Keys can contain personal data, so check them before you export them.
   */
  keys(): string[];
  /**
   * A `start` subscriber may set this to run the call in an asynchronous context, so that spans in the
   * application's callback become children of the call's span. It must call `run` once and return its result.
   */
  runInContext?: (run: () => Promise<void>) => Promise<void>;
}

/** How a connection is encrypted, and how it logs in. */
export interface ClientCredentials {
  /** The path of a certificate directory, or the certificates themselves; null connects without TLS. */
  readonly tls: string | TlsOptions | null;
  readonly token: string | null;
}

/**
 * Opens a WebSocket for binary frames. It must not call `events` before it has returned.
 */
export type OpenSocket = (
  url: string,
  subprotocol: string,
  events: SocketEvents,
  credentials?: ClientCredentials | null,
) => ClientSocket;

export interface ClientSocket {
  /**
   * Sends a frame. Allowed only between `opened` and `closed`. The caller never modifies `frame` afterwards.
   */
  send(frame: Uint8Array): void;
  /** Closes the socket, in any state. It must not wait long for the peer to confirm. */
  close(): void;
}

export interface SocketEvents {
  opened(): void;
  /**
   * Called when any bytes have arrived, before `frame` if they complete one. Never called in browsers, which
   * cannot detect this.
   */
  onBytes(): void;
  /** Called with each complete binary frame. The socket must not reuse or modify `bytes` afterwards. */
  frame(bytes: Uint8Array): void;
  /** Called when the node has sent something other than a binary frame. */
  malformed(reason: string): void;
  /**
   * Called exactly once when the socket has closed or has failed to open. `code` classifies the cause, such
   * as UNAUTHENTICATED, and defaults to UNAVAILABLE.
   */
  closed(reason: string, code?: ErrorCode, cause?: Error): void;
}

/**
 * Opens a socket. Without TLS, a password is sent only after the node has responded to a probe without TLS.
 */
export function dial(
  platform: Platform,
  credentials: ClientCredentials | null,
  address: string,
  events: SocketEvents,
): ClientSocket {
  // A proxy that serves `/kv/` redirects `/kv`.
  const target = address.includes('/') ? `${address}/` : address;
  if (credentials?.tls !== null || credentials.token === null) {
    return open(platform, credentials, target, events);
  }
  let isWanted = true;
  // A browser's probe opens, and the node then closes it with the rejection.
  let socket = open(platform, null, address + TLS_PROBE_TARGET, {
    opened: ignore,
    onBytes: ignore,
    frame: ignore,
    malformed: ignore,
    closed: (reason, code, cause) => {
      if (code !== 'UNAUTHENTICATED') events.closed(reason, code, cause);
      else if (isWanted) socket = open(platform, credentials, target, events);
      else events.closed(reason);
    },
  });
  return {
    send: (frame) => socket.send(frame),
    close: () => {
      isWanted = false;
      socket.close();
    },
  };
}

function ignore(): void {}

/**
 * Opens a socket. If opening throws, as it does for an invalid address, that is reported as a `closed` event.
 */
function open(
  platform: Platform,
  credentials: ClientCredentials | null,
  address: string,
  events: SocketEvents,
): ClientSocket {
  try {
    const scheme = (credentials?.tls ?? null) !== null ? 'wss' : 'ws';
    return platform.openSocket(`${scheme}://${address}`, CLIENT_SUBPROTOCOL, events, credentials);
  } catch (error) {
    // The client keeps trying, because certificates can be invalid for a moment while they are renewed.
    const reason = `cannot open a WebSocket: ${messageOf(error)}`;
    platform.schedule(0, () => events.closed(reason, 'UNAVAILABLE', isErrorLike(error) ? error : undefined));
    return { send: ignore, close: ignore };
  }
}

/**
 * Returns the WebSocket subprotocols to offer: the client protocol, and one that carries the access token, if
 * any.
 */
export function offeredSubprotocols(subprotocol: string, credentials: ClientCredentials | null): string[] {
  const token = credentials?.token ?? null;
  return token === null ? [subprotocol] : [subprotocol, `${TOKEN_SUBPROTOCOL}${token}`];
}

/** Clock and timers of the platform. */
export interface PlatformTimers<Timer> {
  readonly performance: { now(): number };
  readonly setTimeout: (run: () => void, delayMs: number) => Timer;
  readonly clearTimeout: (timer: Timer) => void;
}

/**
 * Builds the clock, timer and random functions of a platform. The timers are captured when the SDK is loaded,
 * so that fake timers in an application's tests do not stall its connections.
 */
export function createBasePlatform<Timer>({
  performance,
  setTimeout,
  clearTimeout,
}: PlatformTimers<Timer>): Pick<Platform, 'now' | 'wallNow' | 'random' | 'schedule' | 'label'> {
  return {
    now: () => performance.now(),
    wallNow: Date.now,
    // Use a cryptographically secure source, because session ids derive from these numbers and must not be
    // guessable.
    random: () => (crypto.getRandomValues(new Uint32Array(1))[0] ?? 0) / 2 ** 32,
    schedule: (delayMs, run) => {
      const timer = setTimeout(run, delayMs);
      return () => clearTimeout(timer);
    },
    label: () => '',
  };
}
