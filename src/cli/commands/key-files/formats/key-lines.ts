/**
 * The format of a file of keys: one JSON object on each line.
 *
 *   {"format":"quorate-keys-1","revision":57,"prefix":"","clusterId":"6c32…","time":"2027-01-10T09:30:00.000Z"}
 *   {"key":"config/color","value":"blue"}
 *   {"key":"sessions/42","value":{"b64":"/w=="},"remainingMs":1800000}
 *   {"end":true}
 *
 * The last line shows that the export has finished, and is required after the first. A file that is written
 * by hand or by `scan -o json` has neither. A file may contain several exports. Every version ignores the
 * fields of a header that it does not know.
 */
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';

import { rejectWrongFileKind } from '../../../../input/file-kinds.ts';
import { JsonError, parseJsonKeepingNumbers } from '../../../../input/strict-json.ts';
import { decodeTextFile, encodingOf, type TextEncoding } from '../../../../input/text-file.ts';
import { bytesToJson, fromBase64Json } from '../../../../wire/bytes/json-bytes.ts';
import { MAX_TTL_MS } from '../../../../wire/defaults.ts';
import { errorWithHint, invalidArgumentError, QuorateError, wrapError } from '../../../../wire/errors.ts';
import { parseWaitQueue } from '../../../../wire/keys/wait-queue-keys.ts';
import { toPrintableJson } from '../../../terminal/bytes-to-text.ts';
import { fileError, readFileHeader } from '../../../terminal/files.ts';
import { ENCODING_HINT } from '../../../terminal/text-input.ts';
import type { ExportHeader, FileEntry, KeyFile } from './key-file.ts';
import { type Fields, isFields, toValueText } from './tree.ts';

interface KeyLine {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly remainingMs: number | undefined;
}

const FORMAT = 'quorate-keys-1';
export const FOOTER_LINE = '{"end":true}\n';
/** The largest request has 16 MiB, and JSON needs up to six characters for a byte. */
const MAX_LINE_BYTES = 100 * 1024 * 1024;
const LINE_BREAKS: Readonly<Record<TextEncoding, Uint8Array>> = {
  'utf-8': Uint8Array.of(0x0a),
  'utf-16le': Uint8Array.of(0x0a, 0),
  'utf-16be': Uint8Array.of(0, 0x0a),
};
const ISO_TIME = /^\d{4}-\d\d-\d\dT[\d:.]+(?:Z|[+-]\d\d:\d\d)$/u;
const FORMAT_HINT =
  'each line must be an object {"key": K, "value": V}, as written by jq -c. For another format, add --format json, ' +
  'yaml, env, csv, consul or etcd. To migrate from etcd, use quorate import etcd; ' +
  'to store a whole file as one value, use quorate put KEY - <FILE';
const KEY_FIELDS = new Set([
  'key',
  'value',
  'remainingMs',
  'lease',
  'createRevision',
  'modRevision',
  'version',
]);

export function formatHeaderLine(
  revision: number,
  prefix: string,
  clusterId: string | null,
  time: Date,
): string {
  return `${toPrintableJson({ format: FORMAT, revision, prefix, clusterId, time: time.toISOString() })}\n`;
}

/** Whether a key belongs to a lock or a queue. Its revisions and times are valid only where it was written. */
export function isCoordinationKey(key: string | Uint8Array): boolean {
  return parseWaitQueue(typeof key === 'string' ? key : Buffer.from(key).toString()) !== null;
}

export function formatKeyLine({ key, value, remainingMs }: KeyLine): string {
  return `${toPrintableJson({ key: bytesToJson(key), value: bytesToJson(value), remainingMs })}\n`;
}

/** Tells by its beginning whether a file is an export, also after an editor has saved it. */
export async function classifyExport(file: string): Promise<'has-keys' | 'no-keys' | 'no-export'> {
  const head = await readFileHeader(file);
  const text = new TextDecoder(encodingOf(head)).decode(head).replaceAll(/\s/gu, '');
  if (!text.startsWith(`{"format":"${FORMAT}",`)) return 'no-export';
  const afterHeader = text.replace(/^\{(?:"(?:[^"\\]|\\.)*"|[^"}])*\}/u, '');
  return afterHeader === FOOTER_LINE.trim() ? 'no-keys' : 'has-keys';
}

/** Returns the keys of a file, which is read a line at a time, and so may be larger than the memory. */
export function openKeyLines(file: string, name: string): KeyFile {
  const scope = { prefixes: new Set<string>(), headers: new Array<ExportHeader>(), isPartial: false };
  const onHeader = (header: ExportHeader): void => {
    scope.headers.push(header);
    if (header.prefix !== undefined) scope.prefixes.add(header.prefix);
  };
  const entries = (): AsyncIterable<FileEntry> => {
    scope.headers = [];
    return readKeyLines(file, name, onHeader);
  };
  return { entries, notices: [], export: scope };
}

/**
 * Yields the keys of a file. Throws FORMAT_UNSUPPORTED, or INVALID_ARGUMENT with the number of a line that is
 * invalid.
 */
export async function* readKeyLines(
  file: string,
  name: string,
  onHeader?: (header: ExportHeader) => void,
): AsyncGenerator<FileEntry> {
  const head = await readFileHeader(file);
  const encoding = encodingOf(head);
  // The lines of `scan -o json` have no header, so the time of their file tells their age.
  const scanned = { prefix: undefined, clusterId: undefined, timeMs: Math.floor((await stat(file)).mtimeMs) };
  let isEmpty = true;
  /** Set from a header to its end marker. */
  let header: ExportHeader | undefined;
  let number = 0;
  for await (const bytes of splitLines(file, LINE_BREAKS[encoding])) {
    number += 1;
    try {
      if (bytes.length > MAX_LINE_BYTES) throw new Error(`length exceeds ${MAX_LINE_BYTES} bytes`);
      const fields = parseObject(bytes, encoding);
      if (fields === null) continue;
      if ('format' in fields) {
        assertFormat(fields['format'], name);
        if (header !== undefined) throw new Error('the preceding export is truncated');
        isEmpty = false;
        header = toHeader(fields);
        onHeader?.(header);
      } else if (fields['end'] === true && !('key' in fields)) {
        if (header === undefined) throw new Error('end marker without an export header');
        header = undefined;
      } else {
        const entry = toEntry(fields, number, header ?? ('createRevision' in fields ? scanned : undefined));
        isEmpty = false;
        yield entry;
      }
    } catch (cause) {
      if (QuorateError.is(cause) && cause.code === 'FORMAT_UNSUPPORTED') throw cause;
      if (isEmpty) rejectWrongFileKind(head, name, { kind: 'keys', code: 'INVALID_ARGUMENT' });
      const details = isEmpty ? { hint: FORMAT_HINT } : {};
      if (cause instanceof JsonError) {
        const message = `line ${number}, column ${cause.column}: ${cause.problem}`;
        throw new QuorateError('INVALID_ARGUMENT', message, { details });
      }
      throw wrapError('INVALID_ARGUMENT', `line ${number}`, cause, { details });
    }
  }
  if (isEmpty) throw invalidArgumentError('the input is empty');
  if (header !== undefined) {
    throw invalidArgumentError(`the export is truncated after line ${number}: missing end marker`);
  }
}

function assertFormat(format: unknown, name: string): void {
  if (format === FORMAT) return;
  if (typeof format !== 'string' || !/^quorate-keys-\d{1,9}$/u.test(format)) {
    throw new Error(`expected format ${FORMAT}`);
  }
  const message = `${name} has the format ${format}; this version of Quorate reads ${FORMAT}`;
  const hint = 'import it with the version of Quorate that exported it';
  throw errorWithHint('FORMAT_UNSUPPORTED', message, hint);
}

/** Ends with the beginning of a line that is too long. */
async function* splitLines(file: string, lineBreak: Uint8Array): AsyncGenerator<Uint8Array> {
  let parts: Buffer[] = [];
  let bytes = 0;
  const chunks: AsyncIterable<Buffer> = createReadStream(file);
  try {
    for await (let chunk of chunks) {
      for (let end = indexOfUnit(chunk, lineBreak); end !== -1; end = indexOfUnit(chunk, lineBreak)) {
        yield Buffer.concat([...parts, chunk.subarray(0, end)]);
        parts = [];
        bytes = 0;
        chunk = chunk.subarray(end + lineBreak.length);
      }
      parts.push(chunk);
      bytes += chunk.length;
      if (bytes > MAX_LINE_BYTES) break;
    }
  } catch (cause) {
    throw fileError('INVALID_ARGUMENT', 'failed to read the input', cause);
  }
  if (bytes > 0) yield Buffer.concat(parts);
}

/** Finds a code unit. In UTF-16, its bytes may also be the halves of two other units. */
function indexOfUnit(chunk: Buffer, unit: Uint8Array): number {
  let at = chunk.indexOf(unit);
  while (at !== -1 && at % unit.length !== 0) at = chunk.indexOf(unit, at + 1);
  return at;
}

/** Returns null for a blank line. */
function parseObject(bytes: Uint8Array, encoding: TextEncoding): Readonly<Record<string, unknown>> | null {
  const text = decodeTextFile(bytes, encoding)?.trim();
  if (text === undefined) throw new Error(`invalid ${encoding.toUpperCase()}; ${ENCODING_HINT}`);
  if (text === '') return null;
  if (!text.startsWith('{')) throw new Error('expected a JSON object such as {"key": "a", "value": "b"}');
  return Object(parseJsonKeepingNumbers(text));
}

function toHeader({ prefix, clusterId, time }: Fields): ExportHeader {
  return {
    prefix: typeof prefix === 'string' ? prefix : undefined,
    clusterId: typeof clusterId === 'string' ? clusterId : undefined,
    timeMs: time === undefined ? undefined : toTimeMs(time),
  };
}

function toTimeMs(json: unknown): number {
  // Without an offset, the time would depend on the time zone of the host.
  const timeMs = typeof json === 'string' && ISO_TIME.test(json) ? Date.parse(json) : Number.NaN;
  if (!Number.isNaN(timeMs)) return timeMs;
  throw new Error('time must be a date and time with an offset, such as 2027-01-10T09:30:00Z');
}

function toEntry(fields: Fields, line: number, header: ExportHeader | undefined): FileEntry {
  const unknown = Object.keys(fields).find((name) => !KEY_FIELDS.has(name));
  if (unknown !== undefined) {
    throw new Error(`unknown field "${unknown}"; expected key, value or remainingMs`);
  }
  // A record of etcd from grpcurl has the same names, but its key and value are base64.
  if (typeof fields['createRevision'] === 'string') throw new Error('createRevision must be a number');
  const { remainingMs, lease = '0' } = fields;
  const key = toBytes('key', fields['key']);
  // The import skips the key of a lock, so its lease does not matter.
  if (lease !== '0' && !isCoordinationKey(key)) {
    throw new Error('a lease cannot be imported; quorate export converts leases to TTLs');
  }
  if (key.length === 0) throw new Error('a key cannot be empty');
  return {
    key,
    value: toValue(fields['value']),
    ttlMs: remainingMs === undefined ? undefined : toTtlMs(remainingMs),
    line,
    header,
  };
}

function toValue(json: unknown): string | Uint8Array {
  // `jq` writes null for a field that does not exist.
  if (json === undefined || json === null) throw new Error('value is missing or null');
  return isFields(json) && 'b64' in json ? toBytes('value', json) : toValueText(json);
}

function toTtlMs(json: unknown): number {
  const remainingMs = JSON.isRawJSON(json) ? Number(json.rawJSON) : Number.NaN;
  if (Number.isInteger(remainingMs) && remainingMs >= 0 && remainingMs <= MAX_TTL_MS) return remainingMs;
  throw new Error(`remainingMs must be an integer from 0 to ${MAX_TTL_MS}`);
}

function toBytes(field: string, json: unknown): string | Uint8Array {
  const bytes = typeof json === 'string' ? json : fromBase64Json(json);
  if (bytes !== null) return bytes;
  throw new Error(`${field} must be a string, or {"b64": "…"} with valid base64`);
}
