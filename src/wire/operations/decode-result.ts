/**
 * The result type for decoding an operation, and the size checks for keys and values that all operations
 * share.
 */
import type { Bytes } from '../../kv/contract/operation-and-query-types.ts';
import type { OperationLimits } from '../../ops/spec.ts';
import type { ErrorCode } from '../errors.ts';

export type DecodeOutcome<T> = { readonly ok: true; readonly value: T } | DecodeFailure;

export interface DecodeFailure {
  readonly ok: false;
  readonly code: ErrorCode;
  readonly message: string;
}

export type { OperationLimits };

export function decodeFailure(code: ErrorCode, message: string): DecodeFailure {
  return { ok: false, code, message };
}

/**
 * Checks a key's length and returns a rejection, or null if the key is valid. An empty key is valid only with
 * `emptyAllowed`. `appendedBytes` is the number of bytes that the state machine will append to the key.
 */
export function checkKeyLength(
  key: Bytes,
  limits: OperationLimits,
  emptyAllowed: boolean,
  appendedBytes = 0,
): DecodeFailure | null {
  if (key.length === 0 && !emptyAllowed) return decodeFailure('INVALID_ARGUMENT', 'a key cannot be empty');
  const length = key.length + appendedBytes;
  return length > limits.maxKeyBytes ? tooLargeFailure('KEY', length, limits.maxKeyBytes) : null;
}

export function checkValueSize(value: Bytes, limits: OperationLimits): DecodeFailure | null {
  return value.length > limits.maxValueBytes
    ? tooLargeFailure('VALUE', value.length, limits.maxValueBytes)
    : null;
}

function tooLargeFailure(what: 'KEY' | 'VALUE', bytes: number, maxBytes: number): DecodeFailure {
  return decodeFailure(
    `${what}_TOO_LARGE`,
    `${what.toLowerCase()} is too large: ${bytes} bytes; the limit is ${maxBytes}`,
  );
}
