/** Builds and sends the error responses for rejected requests. */
import { type ServerResponse, STATUS_CODES } from 'node:http';

import type { FrameSocket } from '../sockets/frame-socket.ts';
import { CLOSE_UNAUTHORIZED, closeWith } from '../sockets/websocket-options.ts';
import type { HttpRejection } from './header-checks.ts';

export function sendRejection(response: ServerResponse, rejection: HttpRejection): void {
  const headers = { 'content-type': 'application/json', 'cache-control': 'no-store', connection: 'close' };
  if (rejection.status === 401) response.setHeader('www-authenticate', 'Bearer');
  response.writeHead(rejection.status, headers);
  response.end(rejectionBody(rejection));
}

/**
 * Returns a complete HTTP error response as text, for sockets without a response object (upgrades, and data
 * that is not HTTP). The reason is also in the status line, because WebSocket clients report that line and
 * rarely the body.
 */
export function formatRawRejection(rejection: HttpRejection): string {
  const body = rejectionBody(rejection);
  const head = [
    `HTTP/1.1 ${rejection.status} ${rejection.message}`,
    'content-type: application/json',
    `content-length: ${Buffer.byteLength(body)}`,
    'connection: close',
    ...(rejection.status === 401 ? ['www-authenticate: Bearer'] : []),
  ];
  return `${head.join('\r\n')}\r\n\r\n${body}`;
}

/**
 * Closes an open WebSocket with the close code "Unauthorized", and sends the rejection as the close reason.
 */
export function sendUnauthorizedClose(socket: FrameSocket, { code, message }: HttpRejection): void {
  socket.on('error', () => {});
  closeWith(socket, CLOSE_UNAUTHORIZED, `${code}: ${message}`);
}

function rejectionBody({ code, message, body = { code, message } }: HttpRejection): string {
  return `${JSON.stringify(body)}\n`;
}

export const UNKNOWN_EXPECTATION: HttpRejection = {
  status: 417,
  code: 'INVALID_ARGUMENT',
  message: 'unsupported Expect header: only 100-continue is allowed',
};

const PARSER_STATUS: Readonly<Record<string, number>> = {
  HPE_HEADER_OVERFLOW: 431,
  ERR_HTTP_REQUEST_TIMEOUT: 408,
};

/** Returns the response to a request that the HTTP parser of Node.js has rejected. */
export function parserRejection(error: Error): HttpRejection {
  const status = 'code' in error ? (PARSER_STATUS[String(error.code)] ?? 400) : 400;
  const message = STATUS_CODES[status] ?? 'Bad Request';
  return { status, code: status === 408 ? 'TIMEOUT' : 'FRAME_INVALID', message };
}
