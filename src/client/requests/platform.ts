/**
 * The functions of the platform that the SDK needs. `index.ts` and `index.browser.ts` pass them in; tests may pass
 * others.
 */
import type { ErrorCode } from '../../wire/errors.ts';
import { CLIENT_SUBPROTOCOL, TOKEN_SUBPROTOCOL } from '../../wire/versions.ts';
import type { TlsOptions } from '../arguments/options.ts';

export interface Platform {
  readonly openSocket: OpenSocket;
  /** Runs at the end of this turn of the event loop. */
  readonly endOfTurn: (run: () => void) => void;
  /** Milliseconds of a monotonic clock. */
  readonly now: () => number;
  /** Runs once, after about `delayMs` (at most 2^31 - 1). The returned function cancels it. */
  readonly schedule: (delayMs: number, run: () => void) => () => void;
  /** Returns a uniformly distributed random number in [0, 1). */
  readonly random: () => number;
  /** Returns the default text that identifies this program as the holder of a lock; may be empty. */
  readonly who: () => string;
  /** Reports calls to monitoring. Missing in browsers. */
  readonly trace?: CallTrace;
}

export interface CallTrace {
  /** Whether any subscriber is listening. While it returns false, calls are not traced. */
  readonly isOn: () => boolean;
  /** Calls `begin` at once, and reports the start of the call and its result or error to the subscribers. */
  readonly run: <T>(call: TracedCall, begin: () => Promise<T>) => Promise<T>;
}

export interface TracedCall {
  /** For example `put` or `scan`. */
  readonly operation: string;
}

/** Credentials for a connection with TLS. */
export interface Credentials {
  /** The folder of the certificates, or their content. */
  readonly tls: string | TlsOptions;
  readonly token: string | null;
}

/** Opens a WebSocket for binary frames. No event fires before it returns. `credentials` are for `wss:`. */
export type OpenSocket = (
  url: string,
  subprotocol: string,
  events: SocketEvents,
  credentials?: Credentials | null,
) => Socket;

export interface Socket {
  /** Sends a frame. Allowed only between `opened` and `closed`. The caller never modifies `frame` afterwards. */
  send(frame: Uint8Array): void;
  /** Closes the socket in any state, and does not wait long for the other side. */
  close(): void;
}

export interface SocketEvents {
  opened(): void;
  /** Some bytes have arrived, perhaps a part of a frame. Browsers cannot report this. */
  stirred(): void;
  /** Called with each complete binary frame. The socket must not reuse or modify `bytes` afterwards. */
  frame(bytes: Uint8Array): void;
  /** Called when the node has sent something other than a binary frame. */
  malformed(reason: string): void;
  /**
   * Called exactly once, also for a socket that never opened. `code` classifies the cause, such as UNAUTHENTICATED; it
   * defaults to UNAVAILABLE.
   */
  closed(reason: string, code?: ErrorCode): void;
}

/** Opens a socket. If opening throws, as it does for an invalid address, that is reported as a `closed` event. */
export function dialled(
  platform: Platform,
  credentials: Credentials | null,
  address: string,
  events: SocketEvents,
): Socket {
  try {
    const scheme = credentials === null ? 'ws' : 'wss';
    return platform.openSocket(`${scheme}://${address}`, CLIENT_SUBPROTOCOL, events, credentials);
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error);
    platform.schedule(0, () => events.closed(`cannot open a WebSocket: ${why}`));
    return { send: () => {}, close: () => {} };
  }
}

/** Returns the WebSocket subprotocols to offer: the client protocol, and one that carries the access token, if any. */
export function offered(subprotocol: string, credentials: Credentials | null): string[] {
  const token = credentials?.token ?? null;
  return token === null ? [subprotocol] : [subprotocol, `${TOKEN_SUBPROTOCOL}${token}`];
}

/** Clock and timers of the platform. */
export interface Timers<Timer> {
  readonly performance: { now(): number };
  readonly setTimeout: (run: () => void, delayMs: number) => Timer;
  readonly clearTimeout: (timer: Timer) => void;
}

/**
 * Builds the clock, timer and random functions of a platform. The timers are captured when the SDK is loaded, so that
 * fake timers in a program's tests do not stall its connections.
 */
export function platformWith<Timer>({
  performance,
  setTimeout,
  clearTimeout,
}: Timers<Timer>): Pick<Platform, 'now' | 'random' | 'schedule' | 'who'> {
  return {
    now: () => performance.now(),
    // Cryptographically secure, because session ids are derived from these numbers and must not be guessable.
    random: () => (crypto.getRandomValues(new Uint32Array(1))[0] ?? 0) / 2 ** 32,
    schedule: (delayMs, run) => {
      const timer = setTimeout(run, delayMs);
      return () => clearTimeout(timer);
    },
    who: () => '',
  };
}
