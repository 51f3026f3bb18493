/**
 * An HTTP server with TLS. Node.js emits two events for each connection, with different socket objects: one
 * when TCP connects and one when TLS is established. This module matches the two sockets by their remote
 * address and port.
 */
import { createServer, type Server, type ServerOptions } from 'node:https';
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';

import type { Cancel, Clock } from '../../base/clock.ts';
import { TLS_REQUIRED } from '../../network/tls-failures.ts';
import { formatRawRejection } from './rejections.ts';

interface PendingTlsHandshake {
  readonly socket: Socket;
  readonly cancel: Cancel;
}

export interface SecureServerEvents {
  /**
   * Called after the TLS handshake. `before` is the underlying TCP socket from the server's `connection`
   * event.
   */
  onSecured(socket: TLSSocket, before: Socket): void;
  /** Called after `onSecured` if the client has negotiated HTTP/2 (ALPN). */
  onHttp2(socket: TLSSocket): void;
  /** Called when a TLS handshake has failed. The connection is closed or about to be. */
  onHandshakeError(error: Error): void;
}

/**
 * Creates an HTTPS server that asks every client for a certificate, but without `rejectUnauthorized` also
 * accepts clients without a valid one. Use `certificateOf` to see what a client presented.
 */
export function createSecureServer(
  options: ServerOptions,
  { clock, handshakeTimeoutMs }: { readonly clock: Clock; readonly handshakeTimeoutMs: number },
  events: SecureServerEvents,
): Server {
  const handshakes = new Map<string, PendingTlsHandshake>();
  const server = createServer({ rejectUnauthorized: false, ...options, requestCert: true });
  const speakHttp = server.listeners('secureConnection');
  server.removeAllListeners('secureConnection');
  const ended = (socket: Socket): Socket | null => {
    const handshake = handshakes.get(remoteEndpointKey(socket));
    handshake?.cancel();
    handshakes.delete(remoteEndpointKey(socket));
    return handshake?.socket ?? null;
  };
  server.on('connection', (socket: Socket) => {
    const origin = remoteEndpointKey(socket);
    // The handshake timeout runs from the start of the connection, and is not extended when data arrives.
    const cancel = clock.schedule(handshakeTimeoutMs, () => socket.destroy());
    handshakes.set(origin, { socket, cancel });
    // Ignore errors on the TCP socket, because the TLS layer reports them too.
    socket.on('error', () => {});
    socket.once('close', () => {
      cancel();
      if (handshakes.get(origin)?.socket === socket) handshakes.delete(origin);
    });
  });
  server.on('secureConnection', (socket) => {
    // Keep HTTP/2 connections away from Node's HTTP/1.1 server, which would consume their data.
    if (socket.alpnProtocol !== 'h2') for (const speak of speakHttp) speak.call(server, socket);
    const before = ended(socket);
    if (before !== null) events.onSecured(socket, before);
    if (socket.alpnProtocol === 'h2') events.onHttp2(socket);
  });
  server.on('tlsClientError', (error, socket) => {
    const before = ended(socket);
    if ('code' in error && error.code === 'ERR_SSL_HTTP_REQUEST') before?.end(TLS_REQUIRED_RESPONSE);
    events.onHandshakeError(error);
  });
  return server;
}

function remoteEndpointKey({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress} ${remotePort}`;
}

/**
 * The plain-text response for a client that sends HTTP without TLS. It explains the failure (RFC 2817,
 * section 4.2).
 */
const TLS_REQUIRED_RESPONSE = formatRawRejection({
  status: 426,
  code: 'PROTOCOL_MISMATCH',
  message: TLS_REQUIRED,
});
