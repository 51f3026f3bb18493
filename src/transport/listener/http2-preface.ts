/**
 * Detects HTTP/2 without negotiation (RFC 9113, section 3.4), as gRPC clients use it. Node's HTTP/1.1 server reports a
 * parse error at the client's preface. The connection is then detached from the server and read again as HTTP/2, so
 * HTTP/1.1 connections pay nothing for the detection.
 */
import type { Socket } from 'node:net';

const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');

/** The events that Node's HTTP server listens to, apart from `close`. */
const HTTP_EVENTS = ['data', 'end', 'drain', 'timeout', 'error', 'resume', 'pause'] as const;

/**
 * If the HTTP/1.1 parser failed on an HTTP/2 preface, returns the bytes received from the preface on. Otherwise null.
 */
export function sentAsHttp2(error: Error): Buffer | null {
  if (!('code' in error) || error.code !== 'HPE_PAUSED_H2_UPGRADE') return null;
  if (!('bytesParsed' in error) || !('rawPacket' in error)) return null;
  const { bytesParsed, rawPacket } = error;
  if (typeof bytesParsed !== 'number' || !Buffer.isBuffer(rawPacket)) return null;
  return Buffer.concat([PREFACE, rawPacket.subarray(bytesParsed)]);
}

/**
 * Takes the connection away from the HTTP server. The server then frees its parser as for a closed connection. The
 * bytes in `sent` are pushed back onto the socket, to be read again.
 */
export function detach(socket: Socket, sent: Buffer): void {
  // Adding a `data` listener makes Node's HTTP parser stop reading directly from the socket.
  socket.on('data', () => {});
  const closed = socket.listeners('close');
  socket.removeAllListeners('close');
  for (const each of closed) each.call(socket);
  for (const event of HTTP_EVENTS) socket.removeAllListeners(event);
  socket.pause();
  socket.setTimeout(0);
  // Node's HTTP server enables `allowHalfOpen`, which would keep the connection open after the client has closed it.
  socket.allowHalfOpen = false;
  socket.unshift(sent);
}

/**
 * Chooses HTTP/2 over TLS only for clients that offer nothing else, which are those of gRPC. Browsers and curl offer
 * both, and WebSocket needs HTTP/1.1.
 */
export function chooseProtocol({ protocols }: { readonly protocols: readonly string[] }): string | undefined {
  if (protocols.includes('http/1.1')) return 'http/1.1';
  return protocols.includes('h2') ? 'h2' : undefined;
}
