/** The result type for decoding an operation, and the size checks for keys and values that all operations share. */
import type { Bytes } from '../../kv/contract/operation.ts';
import type { OperationLimits } from '../../ops/spec.ts';
import type { ErrorCode } from '../errors.ts';

export type Decoded<T> = { readonly ok: true; readonly value: T } | Refused;

export interface Refused {
  readonly ok: false;
  readonly code: ErrorCode;
  readonly message: string;
}

export type { OperationLimits };

export function refuse(code: ErrorCode, message: string): Refused {
  return { ok: false, code, message };
}

/**
 * Checks a key's length and returns a refusal, or null if the key is valid. An empty key is valid only with
 * `emptyAllowed`. `more` is the number of bytes that the state machine will append to the key.
 */
export function checkKey(
  key: Bytes,
  limits: OperationLimits,
  emptyAllowed: boolean,
  more = 0,
): Refused | null {
  if (key.length === 0 && !emptyAllowed) return refuse('INVALID_ARGUMENT', 'a key cannot be empty');
  const length = key.length + more;
  return length > limits.keyBytesMax ? tooLarge('KEY', length, limits.keyBytesMax) : null;
}

export function checkValue(value: Bytes, limits: OperationLimits): Refused | null {
  return value.length > limits.valueBytesMax ? tooLarge('VALUE', value.length, limits.valueBytesMax) : null;
}

function tooLarge(what: 'KEY' | 'VALUE', bytes: number, bytesMax: number): Refused {
  return refuse(`${what}_TOO_LARGE`, `a ${what.toLowerCase()} of ${bytes} bytes; the most is ${bytesMax}`);
}
