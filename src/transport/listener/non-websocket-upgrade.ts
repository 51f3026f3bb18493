/**
 * Handles requests that offer an upgrade to a protocol other than WebSocket, as the first request of Java's
 * HTTP client and of `curl --http2` does. A server may ignore such an offer and respond normally (RFC 9110,
 * section 7.8). But Node.js has already detached the connection from its HTTP server. So this module pushes
 * the request back onto the socket without the upgrade headers, and lets the HTTP server read it again.
 */
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';

const UPGRADE_HEADERS = new Set(['upgrade', 'http2-settings']);

export function isWebSocketUpgrade({ headers }: IncomingMessage): boolean {
  return headers.upgrade?.toLowerCase() === 'websocket';
}

/**
 * Calls `next` once `before`, the previous response on this connection, has been sent. Returning the
 * connection to the HTTP server any earlier would make the server lose track of that response and wait
 * forever.
 */
export function afterResponse(socket: Duplex, before: ServerResponse | undefined, next: () => void): void {
  if (before === undefined) return next();
  // Handle socket errors while waiting, because the HTTP server may have removed its own error listener.
  const failed = (): void => void socket.destroy();
  socket.on('error', failed);
  before.once('close', () => {
    if (socket.destroyed) return;
    socket.off('error', failed);
    next();
  });
}

/**
 * Hands the connection back to the HTTP server, which reads the request again without its upgrade headers.
 * `head` holds the bytes that were received after the headers.
 */
export function resumeAsPlainHttp(
  server: Server,
  request: IncomingMessage,
  socket: Duplex,
  head: Buffer,
): void {
  const lines = [`${request.method} ${request.url} HTTP/${request.httpVersion}`];
  const { rawHeaders } = request;
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const [name = '', value = ''] = rawHeaders.slice(at, at + 2);
    const kept = name.toLowerCase() === 'connection' ? stripUpgradeOptions(value) : value;
    if (!UPGRADE_HEADERS.has(name.toLowerCase())) lines.push(`${name}: ${kept}`);
  }
  socket.unshift(Buffer.concat([Buffer.from(`${lines.join('\r\n')}\r\n\r\n`, 'latin1'), head]));
  server.emit(socket instanceof TLSSocket ? 'secureConnection' : 'connection', socket);
}

function stripUpgradeOptions(connection: string): string {
  const options = connection.split(',').map((each) => each.trim());
  return options.filter((each) => !UPGRADE_HEADERS.has(each.toLowerCase())).join(', ');
}
