import type { OperationResponse } from './index.ts';
import type { Bytes } from './records.ts';
import { isBytes, isRecord } from './response-size.ts';

/**
 * Copies a response so that a session can store it. The keys and values in the original response are slices
 * of large shared buffers. Storing those slices would retain a thousand times more memory than the response
 * needs.
 *
 * All bytes go into one buffer, because they are freed together. For many small records that is four times as
 * fast.
 */
export function copyResponse(response: OperationResponse): OperationResponse {
  const length = totalLength(response);
  if (length === 0) return response;
  const buffer = new Uint8Array(length);
  let at = 0;
  return mapBytes(response, (bytes) => {
    buffer.set(bytes, at);
    at += bytes.length;
    return buffer.subarray(at - bytes.length, at);
  });
}

function totalLength(part: unknown): number {
  if (typeof part !== 'object' || part === null) return 0;
  if (isBytes(part)) return part.length;
  if (isRecord(part)) return part.key.length + part.value.length;
  let length = 0;
  for (const member of Object.values(part)) length += totalLength(member);
  return length;
}

/** Returns a deep copy of `part`, in which `replace` has replaced every array of bytes. */
function mapBytes<T>(part: T, replace: (bytes: Bytes) => Bytes): T;
function mapBytes(part: unknown, replace: (bytes: Bytes) => Bytes): unknown {
  if (typeof part !== 'object' || part === null) return part;
  if (isBytes(part)) return replace(part);
  if (isRecord(part)) return { ...part, key: replace(part.key), value: replace(part.value) };
  if (Array.isArray(part)) return part.map((member: unknown) => mapBytes(member, replace));
  const copy: Record<string, unknown> = { ...part };
  for (const name in copy) copy[name] = mapBytes(copy[name], replace);
  return copy;
}
