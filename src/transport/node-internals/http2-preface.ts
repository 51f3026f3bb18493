/**
 * Detects clients that start with HTTP/2 without negotiating it (RFC 9113, section 3.4), as gRPC clients do.
 * Node's HTTP/1.1 server reports a parse error when it reads the HTTP/2 preface. The connection is then
 * detached from that server and read again as HTTP/2. This way, the detection adds no cost to HTTP/1.1
 * connections.
 */
import type { Socket } from 'node:net';

export const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');

/** The events that Node's HTTP server listens to, apart from `close`. */
const HTTP_EVENTS = ['data', 'end', 'drain', 'timeout', 'error', 'resume', 'pause'] as const;

/**
 * If `error` means that the HTTP/1.1 parser met an HTTP/2 preface, returns the received bytes, starting with
 * the preface. Returns null for any other error.
 */
export function extractHttp2Preface(error: Error): Buffer | null {
  if (!('code' in error) || error.code !== 'HPE_PAUSED_H2_UPGRADE') return null;
  if (!('bytesParsed' in error) || !('rawPacket' in error)) return null;
  const { bytesParsed, rawPacket } = error;
  if (typeof bytesParsed !== 'number' || !Buffer.isBuffer(rawPacket)) return null;
  return Buffer.concat([PREFACE, rawPacket.subarray(bytesParsed)]);
}

/**
 * Detaches the connection from Node's HTTP server, which frees its parser as if the connection had closed.
 * Pushes the bytes in `sent` back onto the socket, so that they can be read again. Not for TLS sockets: it
 * calls all listeners for `close`, and further data on such a socket would then end the process.
 */
export function detachFromHttpServer(socket: Socket, sent: Buffer): void {
  // Adding a `data` listener makes Node's HTTP parser stop reading directly from the socket.
  socket.on('data', () => {});
  const closed = socket.listeners('close');
  socket.removeAllListeners('close');
  for (const each of closed) each.call(socket, false);
  for (const event of HTTP_EVENTS) socket.removeAllListeners(event);
  socket.pause();
  socket.setTimeout(0);
  // Node's HTTP server enables `allowHalfOpen`, which would keep the connection open after the client has
  // closed it.
  socket.allowHalfOpen = false;
  socket.unshift(sent);
}

/**
 * Selects the protocol during the TLS handshake (ALPN). Prefers HTTP/1.1, because WebSocket needs it. So
 * HTTP/2 is selected only for clients that do not offer HTTP/1.1, such as gRPC clients.
 */
export function selectAlpnProtocol({
  protocols,
}: {
  readonly protocols: readonly string[];
}): string | undefined {
  if (protocols.includes('http/1.1')) return 'http/1.1';
  return protocols.includes('h2') ? 'h2' : undefined;
}
