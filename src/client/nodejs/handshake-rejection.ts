/** Explains an HTTP response with which a node or a proxy has rejected a WebSocket handshake. */
import type { IncomingMessage } from 'node:http';

import { errorFromProxyResponse } from '../../network/proxy-failures.ts';
import { type ErrorCode, isErrorCode } from '../../wire/errors.ts';
import type { SocketEvents } from '../requests/platform.ts';

/** Maps the HTTP statuses with which a node rejects a connection to error codes. */
const REJECTIONS: Readonly<Record<number, ErrorCode>> = {
  401: 'UNAUTHENTICATED',
  // The node does not accept the host name in the URL as one of its own names.
  403: 'INVALID_ARGUMENT',
  404: 'INVALID_ARGUMENT',
  426: 'PROTOCOL_MISMATCH',
};

/** Enough for the error of a node, and for the title of a proxy's error page. */
const MAX_REJECTION_CHARACTERS = 4_096;

/**
 * Returns why the handshake was rejected, and never rejects. It reads the body, because many proxies replace
 * the text of the status line. The timeout of the handshake limits the wait.
 */
export async function readRejection(response: IncomingMessage): Promise<Parameters<SocketEvents['closed']>> {
  const { statusCode = 0, headers } = response;
  let body = '';
  try {
    for await (const piece of response) {
      body += String(piece);
      if (body.length > MAX_REJECTION_CHARACTERS) break;
    }
    const { code, message }: { readonly code?: unknown; readonly message?: unknown } = JSON.parse(body);
    if (typeof code === 'string' && isErrorCode(code) && typeof message === 'string') {
      return [message, REJECTIONS[statusCode]];
    }
  } catch {
    // The body is incomplete or not JSON, so only the status and the text so far can explain the rejection.
  }
  const error = errorFromProxyResponse(statusCode, body, headers.location);
  return [error.message, error.code, error];
}
