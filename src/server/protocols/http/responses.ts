import type { OutgoingHttpHeaders, ServerResponse } from 'node:http';

import type { Principal } from '../../../kv/contract/principal.ts';
import type { ErrorCode, QuorateError } from '../../../wire/errors.ts';
import { ADMIN_REQUEST_HEADER } from '../../../wire/http/headers.ts';
import type { HttpBodies, ResponseBody } from './bodies.ts';

/** Bodies up to this size are sent in one piece. */
const SMALL_BYTES = 16 * 1024;
const PLAIN_TEXT = 'text/plain; charset=utf-8';

export function sendJson(response: ServerResponse, status: number, value: unknown): void {
  sendResponse(response, status, `${JSON.stringify(value)}\n`, 'application/json');
}

export function sendError(response: ServerResponse, error: QuorateError): void {
  const { code, details } = error;
  if (details.retryAfterMs !== undefined) {
    response.setHeader('retry-after', Math.ceil(details.retryAfterMs / 1000));
  }
  sendJson(response, HTTP_STATUS[code] ?? 500, error);
}

/** Sends a small body immediately, and a large one in pieces. */
export function sendBody(
  response: ServerResponse,
  type: string,
  body: ResponseBody,
  { bodies, principal }: { readonly bodies: HttpBodies; readonly principal: Principal },
): void {
  if (body.bytes <= SMALL_BYTES) return sendResponse(response, 200, Buffer.concat([...body.pieces]), type);
  if (response.headersSent || response.destroyed) return;
  response.writeHead(200, headersOf(type));
  if (response.req.method === 'HEAD') response.end();
  else bodies.send(response, body, principal);
}

/**
 * Responds to a browser's CORS preflight request. Allows the page to send GET requests with an
 * `authorization` header.
 */
export function sendPreflightResponse(response: ServerResponse, page: 'console' | 'other'): void {
  response.writeHead(204, {
    'access-control-allow-methods': 'GET',
    'access-control-allow-headers':
      page === 'console' ? `authorization, ${ADMIN_REQUEST_HEADER}` : 'authorization',
    'access-control-max-age': '600',
  });
  response.end();
}

export function sendNotAllowed(response: ServerResponse, allowed: string): void {
  response.setHeader('allow', allowed);
  sendResponse(response, 405, `method not allowed; use ${allowed}\n`);
}

/** Sends a complete response in one piece. */
export function sendResponse(
  response: ServerResponse,
  status: number,
  body: string | Uint8Array,
  type = PLAIN_TEXT,
): void {
  if (response.headersSent || response.destroyed) return;
  response.writeHead(status, {
    ...headersOf(type),
    'content-length': Buffer.byteLength(body),
  });
  response.end(body);
}

function headersOf(type: string): OutgoingHttpHeaders {
  return { 'content-type': type, 'cache-control': 'no-store', 'x-content-type-options': 'nosniff' };
}

/** The HTTP status for each error code. Codes that are not listed have the status 500. */
export const HTTP_STATUS: Partial<Record<ErrorCode, number>> = {
  INVALID_ARGUMENT: 400,
  CONFIG_INVALID: 400,
  UNAUTHENTICATED: 401,
  PERMISSION_DENIED: 403,
  ACCESS_CHANGE_REJECTED: 409,
  IMPORT_REJECTED: 409,
  IMPORTING: 503,
  KEY_TOO_LARGE: 413,
  VALUE_TOO_LARGE: 413,
  REQUEST_TOO_LARGE: 413,
  RESULT_TOO_LARGE: 413,
  NOT_A_COUNTER: 409,
  COUNTER_OVERFLOW: 409,
  CONFLICT: 412,
  DRILL_REJECTED: 409,
  INIT_REJECTED: 409,
  RECOVERY_REJECTED: 409,
  NOT_BOOTSTRAPPED: 503,
  TRANSFER_REJECTED: 409,
  FENCED: 412,
  LEASE_NOT_FOUND: 404,
  NOT_FOUND: 404,
  COMPACTED: 410,
  FUTURE_REVISION: 400,
  DUPLICATE_KEY: 400,
  TOO_MANY_OPERATIONS: 413,
  OVERLOADED: 429,
  NO_SPACE: 507,
  NO_QUORUM: 503,
  TOO_STALE: 503,
  UNAVAILABLE: 503,
  REPAIRING: 503,
  SHUTTING_DOWN: 503,
  TIMEOUT: 504,
};
