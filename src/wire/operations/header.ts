/**
 * The header that every encoded operation begins with (operation-codec.ts), and what it tells without
 * decoding. A node reads it to shed load before it spends time on a request. The SDK reads it because it has
 * no decoder.
 */

import { OPS, type OpName, SPECS } from '../../ops/index.ts';
import type { OpSpec } from '../../ops/spec.ts';
import {
  ACKNOWLEDGEMENT_BYTES,
  ACKNOWLEDGEMENT_FORMAT,
  FLAG_PREVIOUS,
  FLAGS_OFFSET,
  HEADER_BYTES,
  ORDER_FORMAT,
  ORDER_HEADER_BYTES,
} from './header-layout.ts';

const TYPE_OF_TAG: (OpName | undefined)[] = [];
for (const type of Object.keys(OPS).filter((name): name is OpName => name in OPS)) {
  TYPE_OF_TAG[OPS[type].tag] = type;
}

export function operationTypeFromTag(tag: number): OpName | undefined {
  return TYPE_OF_TAG[tag];
}

/** Returns the type of an encoded operation, such as `put`; undefined if it is unknown. */
export function peekOperationType(bytes: Uint8Array): OpName | undefined {
  return TYPE_OF_TAG[bytes[headerOffset(bytes) + 1] ?? 0];
}

export function peekOperationSpec(bytes: Uint8Array): OpSpec | undefined {
  const type = peekOperationType(bytes);
  return type === undefined ? undefined : SPECS[type];
}

/** Returns the type of an encoded operation for messages and audit records; `write` if it is unknown. */
export function nameOfOperation(bytes: Uint8Array): string {
  return peekOperationType(bytes) ?? 'write';
}

export function peekOperationFlag(bytes: Uint8Array, flag: number): boolean {
  return ((bytes[headerOffset(bytes) + FLAGS_OFFSET] ?? 0) & flag) !== 0;
}

/**
 * Whether the operation is a put that cannot return the stored record: it has no conditions and no
 * `returnPrevious`.
 */
export function isBlindPut(bytes: Uint8Array): boolean {
  const conditionCount = bytes[headerOffset(bytes) + HEADER_BYTES - 1];
  return (
    peekOperationType(bytes) === 'put' && conditionCount === 0 && !peekOperationFlag(bytes, FLAG_PREVIOUS)
  );
}

/** Returns where the header begins, after the session prefix at `from`. Does not check for truncation. */
export function headerOffset(bytes: Uint8Array, from = 0): number {
  const at = bytes[from] === ACKNOWLEDGEMENT_FORMAT ? from + ACKNOWLEDGEMENT_BYTES : from;
  if (bytes[at] !== ORDER_FORMAT) return at;
  return at + ORDER_HEADER_BYTES + 2 * (readUint16(bytes, at + 1) + readUint16(bytes, at + 3));
}

export function readUint16(bytes: Uint8Array, at: number): number {
  return 256 * (bytes[at] ?? 0) + (bytes[at + 1] ?? 0);
}
