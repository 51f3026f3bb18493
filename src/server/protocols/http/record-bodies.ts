/** Converts records to JSON in pieces, because escaping can turn a value of 1 MiB into 6 MiB of JSON. */
import { isUtf8 } from 'node:buffer';

import type { Bytes, KvRecord } from '../../../kv/contract/operation-and-query-types.ts';
import { type Base64Json, toBase64Json } from '../../../wire/bytes/json-bytes.ts';
import type { ResponseBody } from './bodies.ts';

/**
 * How many bytes of a value are encoded as JSON at a time. The number is small because a control character
 * becomes six bytes. It is a multiple of 3 so that base64 parts can be concatenated.
 */
const PART_BYTES = 12 * 1024;
/** The size of each piece when a value is sent as raw bytes. */
const VALUE_PART_BYTES = 256 * 1024;
/** The estimated size of a record without its key and value. */
const RECORD_BYTES = 128;

/** Returns the body of a JSON object with the fields of `head` and an array `records`. */
export function recordsBody(
  head: Readonly<Record<string, unknown>>,
  records: readonly KvRecord[],
): ResponseBody {
  const bytes = records.reduce((sum, { key, value }) => sum + RECORD_BYTES + key.length + value.length, 0);
  return { bytes, pieces: joinIntoPieces(recordsJson(head, records)) };
}

export function valueBody(value: Bytes): ResponseBody {
  return { bytes: value.length, pieces: splitValue(value) };
}

function* splitValue(value: Bytes): Generator<Uint8Array> {
  for (let at = 0; at < value.length; at += VALUE_PART_BYTES) yield value.subarray(at, at + VALUE_PART_BYTES);
}

/** Like `bytesToJson`, but without an exception for each binary value, which would take 4 µs. */
export function bytesJson(bytes: Bytes): string | Base64Json {
  return isUtf8(bytes) ? asBuffer(bytes).toString('utf8') : toBase64Json(bytes);
}

/** Joins strings into buffers of at least `PART_BYTES`; only the last buffer may be shorter. */
function* joinIntoPieces(parts: Iterable<string>): Generator<Uint8Array> {
  let text = '';
  for (const part of parts) {
    text += part;
    if (text.length < PART_BYTES) continue;
    yield Buffer.from(text);
    text = '';
  }
  yield Buffer.from(text);
}

function* recordsJson(
  head: Readonly<Record<string, unknown>>,
  records: readonly KvRecord[],
): Generator<string> {
  yield `${JSON.stringify(head).slice(0, -1)},"records":[`;
  let isFirst = true;
  for (const { key, value, createRevision, modRevision, version, lease, remainingMs } of records) {
    const facts = JSON.stringify({
      createRevision,
      modRevision,
      version,
      lease: lease.toString(),
      remainingMs,
    });
    yield `${isFirst ? '' : ','}{"key":${JSON.stringify(bytesJson(key))},"value":`;
    yield* valueJson(value);
    yield `,${facts.slice(1)}`;
    isFirst = false;
  }
  yield ']}\n';
}

function* valueJson(value: Bytes): Generator<string> {
  if (value.length <= PART_BYTES) return yield JSON.stringify(bytesJson(value));
  const buffer = asBuffer(value);
  const isText = isUtf8(buffer);
  yield isText ? '"' : '{"b64":"';
  for (let at = 0; at < buffer.length;) {
    const end = isText ? characterStart(buffer, at + PART_BYTES) : at + PART_BYTES;
    const part = buffer.subarray(at, end);
    yield isText ? JSON.stringify(part.toString('utf8')).slice(1, -1) : part.toString('base64');
    at = end;
  }
  yield isText ? '"' : '"}';
}

/** Returns the start of the character that contains the byte at `at`. */
function characterStart(text: Uint8Array, at: number): number {
  let start = at;
  while (((text[start] ?? 0) & 0xc0) === 0x80) start -= 1;
  return start;
}

function asBuffer({ buffer, byteOffset, length }: Bytes): Buffer {
  return Buffer.from(buffer, byteOffset, length);
}
