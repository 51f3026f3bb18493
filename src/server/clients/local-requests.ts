/**
 * Checks what the type system cannot check in a request that an adapter has built in this process. For a WebSocket
 * client, the frame decoder makes these checks. The node then checks sizes and rights for all clients alike.
 */
import type { ErrorCode } from '../../wire/errors.ts';
import type { InvalidRequest, ReceivedMessage } from '../../wire/messages/client-protocol.ts';

/** Returns the request, or an `InvalidRequest` in its place, which fails only that request. */
export function checkedLocally(request: ReceivedMessage, maxOperationBytes: number): ReceivedMessage {
  if (request.type !== 'read' && request.type !== 'write' && request.type !== 'watch') return request;
  const invalid = (code: ErrorCode, message: string): InvalidRequest => ({
    type: 'invalid',
    id: request.id,
    code,
    message,
  });
  // A larger write would not fit into a frame between nodes.
  if (request.type === 'write' && request.operation.length > maxOperationBytes) {
    const message = `a write of ${request.operation.length} bytes; the most is ${maxOperationBytes}`;
    return invalid('REQUEST_TOO_LARGE', message);
  }
  if (request.type === 'watch' && request.from < 1)
    return invalid('INVALID_ARGUMENT', `a watch begins at revision 1 or later, not at ${request.from}`);
  const number = invalidNumberIn(request);
  return number === null ? request : invalid('INVALID_ARGUMENT', `the number ${number} is out of range`);
}

/**
 * Returns a number in `value` that no request may have, or null if there is none. Every `number` of a request is a
 * count, a revision or a duration, and every `bigint` is a signed 64-bit integer.
 */
function invalidNumberIn(value: unknown): number | bigint | null {
  if (typeof value === 'number') return Number.isSafeInteger(value) && value >= 0 ? null : value;
  if (typeof value === 'bigint') return BigInt.asIntN(64, value) === value ? null : value;
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return null;
  for (const field of Object.values(value)) {
    const number = invalidNumberIn(field);
    if (number !== null) return number;
  }
  return null;
}
