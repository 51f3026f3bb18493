/**
 * Handles requests that offer to switch to another protocol than WebSocket, as Java's HTTP client and `curl --http2` do
 * with their first request. A server that does not support it answers as if nothing had been offered (RFC 9110, section
 * 7.8). Node.js has already detached such a connection. So the request is written back to it without the offer, and the
 * server reads it again.
 */
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';

const OFFER = new Set(['upgrade', 'http2-settings']);

export function isForWebSocket({ headers }: IncomingMessage): boolean {
  return headers.upgrade?.toLowerCase() === 'websocket';
}

/**
 * Calls `goOn` once the previous response on this connection, `before`, has been sent. If the connection were handed
 * back earlier, the HTTP server would lose track of that response and wait forever.
 */
export function whenAnswered(socket: Duplex, before: ServerResponse | undefined, goOn: () => void): void {
  if (before === undefined) return goOn();
  // The HTTP server has detached the socket, so nothing else handles its errors during the wait.
  const failed = (): void => void socket.destroy();
  socket.on('error', failed);
  before.once('close', () => {
    if (socket.destroyed) return;
    socket.off('error', failed);
    goOn();
  });
}

/**
 * Hands the connection back to the HTTP server, which reads the request again without its upgrade headers. `head` holds
 * the bytes that were received after the headers.
 */
export function goOnInHttp(server: Server, request: IncomingMessage, socket: Duplex, head: Buffer): void {
  const lines = [`${request.method} ${request.url} HTTP/${request.httpVersion}`];
  const { rawHeaders } = request;
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const [name = '', value = ''] = rawHeaders.slice(at, at + 2);
    const kept = name.toLowerCase() === 'connection' ? withoutOffer(value) : value;
    if (!OFFER.has(name.toLowerCase())) lines.push(`${name}: ${kept}`);
  }
  socket.unshift(Buffer.concat([Buffer.from(`${lines.join('\r\n')}\r\n\r\n`, 'latin1'), head]));
  server.emit(socket instanceof TLSSocket ? 'secureConnection' : 'connection', socket);
}

function withoutOffer(connection: string): string {
  const options = connection.split(',').map((each) => each.trim());
  return options.filter((each) => !OFFER.has(each.toLowerCase())).join(', ');
}
