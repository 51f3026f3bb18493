/** Builds and sends the error responses for refused requests. */
import type { ServerResponse } from 'node:http';
import type { HttpRefusal } from './admission.ts';
import type { FrameSocket } from '../sockets/frame-socket.ts';
import { CLOSE_UNAUTHORIZED, closeWith } from '../sockets/socket-options.ts';

export function sendRefusal(response: ServerResponse, refusal: HttpRefusal): void {
  const headers = { 'content-type': 'application/json', 'cache-control': 'no-store', connection: 'close' };
  if (refusal.status === 401) response.setHeader('www-authenticate', 'Bearer');
  response.writeHead(refusal.status, headers);
  response.end(bodyOf(refusal));
}

/**
 * Returns a complete HTTP error response as text, for sockets without a response object (upgrades, and data that is not
 * HTTP). The reason is also in the status line, because WebSocket clients report that line and rarely the body.
 */
export function rawRefusal(refusal: HttpRefusal): string {
  const body = bodyOf(refusal);
  const head = [
    `HTTP/1.1 ${refusal.status} ${refusal.message}`,
    'content-type: application/json',
    `content-length: ${Buffer.byteLength(body)}`,
    'connection: close',
    ...(refusal.status === 401 ? ['www-authenticate: Bearer'] : []),
  ];
  return `${head.join('\r\n')}\r\n\r\n${body}`;
}

/** Closes an open WebSocket with the close code "Unauthorized", and sends the refusal as the close reason. */
export function turnOut(socket: FrameSocket, { code, message }: HttpRefusal): void {
  socket.on('error', () => {});
  closeWith(socket, CLOSE_UNAUTHORIZED, `${code}: ${message}`);
}

function bodyOf({ code, message }: HttpRefusal): string {
  return `${JSON.stringify({ code, message })}\n`;
}
