/** Adapts a WebSocket of the `ws` package to the SDK's `ClientSocket`. */
import type { IncomingMessage } from 'node:http';
import type { Socket as TcpSocket } from 'node:net';
import { setImmediate, setTimeout } from 'node:timers';
import { type ClientOptions, WebSocket } from 'ws';

import { messageOf } from '../../base/thrown.ts';
import { errorFromTlsFailure } from '../../network/tls-failures.ts';
import { isBytes } from '../../wire/bytes/is-bytes.ts';
import { MAX_SERVER_FRAME_BYTES } from '../../wire/defaults.ts';
import type { ErrorCode } from '../../wire/errors.ts';
import { canonicalHost } from '../../wire/names/networks.ts';
import type { ClientSocket, SocketEvents } from '../requests/platform.ts';
import { lookup } from './dns-lookup.ts';
import { readRejection } from './handshake-rejection.ts';

/** `ws` passes these options on to `net.connect`, although its types do not list them. */
const TCP_OPTIONS = { lookup };

export function openWebSocket(
  url: string,
  subprotocols: string[],
  events: SocketEvents,
  tls: ClientOptions,
): ClientSocket {
  const host = new URL(url).hostname;
  const socket = new WebSocket(url, subprotocols, {
    // The default depends on NODE_TLS_REJECT_UNAUTHORIZED.
    rejectUnauthorized: true,
    // A TLS server name has no trailing dot (RFC 6066 §3), and proxies written in Go reject one.
    ...(host.endsWith('.') && { servername: canonicalHost(host) }),
    ...tls,
    ...TCP_OPTIONS,
    perMessageDeflate: false,
    maxPayload: MAX_SERVER_FRAME_BYTES,
    finishRequest: (request) => {
      request.once('socket', enforceConnectTimeout);
      request.end();
    },
    // WebSocket masking protects proxies from bytes chosen by untrusted web pages (RFC 6455 §10.3). A Node.js
    // application is not such a page, so it uses a mask of zeros, which saves the masking work.
    generateMask: (mask) => mask.fill(0),
  });
  const end = new CloseReason();
  // Listen only once `ws` does: an earlier listener would swallow a rejection that arrives together with the
  // upgrade. Go ahead of its listener, so that bytes are reported before the frame that they complete.
  socket.on('upgrade', ({ socket: tcp }) =>
    socket.once('open', () => tcp.prependListener('data', () => events.onBytes())),
  );
  const onRejected = async (response: IncomingMessage): Promise<void> => {
    end.record(...(await readRejection(response)));
    socket.terminate();
  };
  socket.on('unexpected-response', (_request, response) => void onRejected(response));
  socket.on('open', () => events.opened());
  socket.on('message', (data: unknown, isBinary: boolean) => {
    if (isBinary && isBytes(data)) events.frame(data);
    else events.malformed('unexpected text frame');
  });
  // Only record the error here. `ws` always emits `close` afterwards, and the `close` handler reports the
  // error.
  socket.on('error', (error) => {
    const failure = errorFromTlsFailure(error, tls.ca !== undefined);
    if (failure === null) end.record(describeSocketError(error));
    else end.record(failure.message, failure.code, error);
  });
  socket.on('close', () => events.closed(end.reason, end.code, end.cause));
  return new NodeSocket(socket);
}

/** Records why a connection was closed. If several reasons are reported, the first is kept. */
class CloseReason {
  reason = 'the connection was closed';
  code: ErrorCode = 'UNAVAILABLE';
  cause: Error | undefined;
  #isKnown = false;

  record(reason: string, code: ErrorCode = 'UNAVAILABLE', cause?: Error): void {
    if (this.#isKnown) return;
    this.#isKnown = true;
    this.reason = reason;
    this.code = code;
    this.cause = cause;
  }
}

/**
 * Timeout for the TCP handshake. After this time, a new attempt is faster than waiting for TCP to retransmit.
 */
const CONNECT_MS = 2_000;

function enforceConnectTimeout(socket: TcpSocket): void {
  // After the timeout, wait one more event-loop turn before destroying the socket. The connection may have
  // been established while this process was too busy to notice.
  const check = (): void =>
    void setImmediate(() => {
      if (socket.connecting) socket.destroy(new Error(`connection timed out after ${CONNECT_MS} ms`));
    });
  setTimeout(check, CONNECT_MS).unref();
}

/**
 * Timeout for the WebSocket closing handshake, which a hung node never completes. The socket is then
 * destroyed.
 */
const CLOSE_TIMEOUT_MS = 500;

class NodeSocket implements ClientSocket {
  readonly #socket: WebSocket;

  constructor(socket: WebSocket) {
    this.#socket = socket;
  }

  send(frame: Uint8Array): void {
    // Send errors need no handling here: they close the socket, and the `close` event reports them.
    if (this.#socket.readyState === WebSocket.OPEN) this.#socket.send(frame);
  }

  close(): void {
    if (this.#socket.readyState === WebSocket.CLOSED) return;
    this.#socket.close();
    setTimeout(() => this.#socket.terminate(), CLOSE_TIMEOUT_MS).unref();
  }
}

/**
 * Returns an error's message. If a host has several addresses, Node.js reports an AggregateError with no
 * message of its own, so the messages of its inner errors are joined.
 */
function describeSocketError(error: Error): string {
  return 'errors' in error && Array.isArray(error.errors)
    ? error.errors.map(messageOf).join(', ')
    : error.message;
}
