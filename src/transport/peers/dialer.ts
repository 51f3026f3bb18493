/**
 * Connects to one node, and retries until a connection is accepted. If the node has several addresses, the
 * attempts rotate through them. An attempt that makes no progress is not aborted, because the round-trip time
 * is unknown and the attempt may just be slow. Instead another attempt starts in parallel, and the first to
 * succeed is used. This handles both causes of a slow attempt:
 *
 *   a lost SYN packet   the new attempt sends another SYN immediately, while TCP would wait a second to retransmit
 *   a long round trip   the first attempt keeps running and succeeds, and the later attempts are aborted
 */

import { exponentialBackoffMs, withEqualJitter } from '../../base/backoff.ts';
import type { Cancel, Clock } from '../../base/clock.ts';
import { errorFromTlsFailure } from '../../network/tls-failures.ts';
import type { ErrorCode } from '../../wire/errors.ts';
import type { Endpoint } from '../../wire/names/endpoints.ts';
import type { DialedSocket, DialPeer } from '../sockets/frame-socket.ts';
import type { LinkTuning } from './link-tuning.ts';

export interface DialerOptions {
  /** The id of the node to connect to. */
  readonly id: string;
  readonly maxFrameBytes: number;
  readonly tuning: LinkTuning;
  readonly clock: Clock;
  readonly random: () => number;
  readonly dial: DialPeer;
}

export interface DialerHandlers {
  /**
   * Called when the WebSocket is open. `roundTripMs` is how long the last handshake step took, about one
   * round trip.
   */
  onOpen(socket: DialedSocket, roundTripMs: number): void;
  /** Called when the server at `address` responds, but is not the expected node's peer port. */
  onWrongServer(address: Endpoint, reason: string, code: ErrorCode): void;
}

interface WrongServer {
  /** UNAUTHENTICATED if this node rejects the certificate of the server. */
  readonly code: ErrorCode;
  readonly message: string;
}

type DialerState =
  | { readonly name: 'stopped' }
  /** Not connected yet. `cancel` cancels the timer that starts the next attempt. */
  | { readonly name: 'trying'; readonly cancel: Cancel }
  /** The open socket was passed to `onOpen`. No further attempt is made until `redial` is called. */
  | { readonly name: 'connected'; readonly address: Endpoint };

export class Dialer {
  readonly #options: DialerOptions;
  readonly #handlers: DialerHandlers;
  #addresses: readonly Endpoint[];
  /** The sockets of the connection attempts in progress, oldest first. */
  readonly #pending = new Set<DialedSocket>();
  #state: DialerState = { name: 'stopped' };
  #failures = 0;
  #attempts = 0;

  constructor(options: DialerOptions, addresses: readonly Endpoint[], handlers: DialerHandlers) {
    this.#options = options;
    this.#addresses = addresses;
    this.#handlers = handlers;
  }

  get attempts(): number {
    return this.#attempts;
  }

  /** The address at which the node was reached; null while there is no open socket. */
  get dialedAddress(): Endpoint | null {
    return this.#state.name === 'connected' ? this.#state.address : null;
  }

  /** Replaces the node's addresses. The new addresses are used from the next connection attempt on. */
  set addresses(addresses: readonly Endpoint[]) {
    this.#addresses = addresses;
  }

  start(): void {
    if (this.#state.name === 'stopped') this.#dial();
  }

  stop(): void {
    this.#setState({ name: 'stopped' });
    this.#abortOldestAttempts(0);
  }

  /** Resets the backoff. Call this when the peer has accepted the connection. */
  resetBackoff(): void {
    this.#failures = 0;
  }

  /** Connects again after a backoff. Call this when the socket that was passed to `onOpen` has closed. */
  redial(): void {
    if (this.#state.name === 'connected') this.#backOff();
  }

  #dial(): void {
    const address = this.#addresses[this.#attempts % this.#addresses.length];
    // If the peer's address is unknown, retry later. The address becomes known when the peer reports it
    // (server/cluster/members/moved-members.ts).
    if (address === undefined) return this.#backOff();
    this.#attempts += 1;
    const { id, maxFrameBytes, tuning, clock } = this.#options;
    const socket = this.#options.dial(address, maxFrameBytes, id);
    let stepSince = clock.now();
    this.#pending.add(socket);
    this.#abortOldestAttempts(tuning.maxConcurrentDials);
    this.#restartDialTimeout();
    socket.on('connected', () => {
      stepSince = clock.now();
      if (this.#pending.has(socket)) this.#restartDialTimeout();
    });
    // An HTTP response instead of a WebSocket upgrade suggests that the wrong server is at this address. A
    // 5xx status is the exception, because a Quorate node returns 5xx when it is full or stopping.
    socket.on('unexpected-response', (_request, { statusCode = 0, statusMessage = '' }) =>
      this.#onAttemptFailed(
        socket,
        address,
        statusCode < 500
          ? { code: 'WRONG_NODE', message: `HTTP status ${statusCode}, ${statusMessage}` }
          : null,
      ),
    );
    socket.on('error', (error) => this.#onAttemptFailed(socket, address, describeWrongServer(error)));
    socket.on('close', () => this.#onAttemptFailed(socket, address, null));
    socket.on('open', () => {
      if (!this.#pending.delete(socket)) return;
      this.#setState({ name: 'connected', address });
      this.#abortOldestAttempts(0);
      this.#handlers.onOpen(socket, clock.now() - stepSince);
    });
  }

  #onAttemptFailed(socket: DialedSocket, address: Endpoint, wrongServer: WrongServer | null): void {
    const isNewest = [...this.#pending].at(-1) === socket;
    if (!this.#pending.delete(socket)) return;
    socket.terminate();
    if (wrongServer !== null) this.#handlers.onWrongServer(address, wrongServer.message, wrongServer.code);
    if (isNewest) this.#backOff();
  }

  /** Aborts the oldest connection attempts, until at most `keep` of them remain. */
  #abortOldestAttempts(keep: number): void {
    for (const socket of this.#pending) {
      if (this.#pending.size <= keep) return;
      this.#pending.delete(socket);
      socket.terminate();
    }
  }

  #restartDialTimeout(): void {
    this.#setRetryTimer(this.#options.tuning.dialTimeoutMs, () => this.#backOff());
  }

  #backOff(): void {
    const { minBackoffMs, maxBackoffMs } = this.#options.tuning;
    const pauseMs = exponentialBackoffMs(minBackoffMs, this.#failures, maxBackoffMs);
    this.#failures += 1;
    this.#setRetryTimer(withEqualJitter(pauseMs, this.#options.random()), () => this.#dial());
  }

  #setRetryTimer(delayMs: number, next: () => void): void {
    this.#setState({ name: 'trying', cancel: this.#options.clock.schedule(delayMs, next) });
  }

  #setState(state: DialerState): void {
    if (this.#state.name === 'trying') this.#state.cancel();
    this.#state = state;
  }
}

/**
 * Describes the error if it suggests that the wrong kind of server responded. That is true of TLS
 * failures, errors of the `ws` library (which have no code) and HTTP parser errors (HPE_…). Returns null for
 * system errors such as ECONNREFUSED, which only mean that the network or the node is down.
 */
function describeWrongServer(error: Error): WrongServer | null {
  const failure = errorFromTlsFailure(error);
  if (failure !== null) return failure;
  return 'code' in error && !String(error.code).startsWith('HPE_')
    ? null
    : { code: 'WRONG_NODE', message: error.message };
}
