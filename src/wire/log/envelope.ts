/**
 * The format of an envelope, which is the data of one command entry in the log. It holds a batch of client requests and
 * one timestamp from the leader (cluster time). A request is identified by the index of its entry and its position in
 * the envelope. Each caller (client identity) is stored once. Numbers are big-endian:
 *
 *   offset 0   format version   1 byte, now 3
 *          1   kind             1 byte, now 1 (requests)
 *          2   cluster time     8 bytes, milliseconds
 *         10   request count    4 bytes
 *         14   caller count     4 bytes
 *         18   each caller      2 bytes length, 2 bytes quota weight, the caller's name
 *              each request     8 bytes session, 8 bytes sequence number,
 *                               4 bytes index into the callers (the highest bit is `isConfined`),
 *                               4 bytes operation length, operation
 *
 * The client encodes an operation once. Every node stores those bytes unchanged, and decodes them when it applies the
 * entry. Operations are validated before they enter the log, so a malformed envelope is a bug, and the decoder throws.
 */
import type { Caller, CallerWeights } from '../../kv/contract/caller.ts';
import { decodeAcknowledged } from '../operations/acknowledged-operation.ts';
import { allocate } from '../bytes/allocate.ts';
import { isCaller } from '../names/callers.ts';
import { getUint53, setUint53 } from '../bytes/uint53.ts';
import { readUtf8, writeUtf8 } from '../bytes/utf8.ts';
import type { Request } from '../../kv/contract/request.ts';

export interface Envelope {
  readonly clusterTimeMs: number;
  readonly requests: readonly Request[];
}

/**
 * A request whose operation is still in the client's encoding. Those bytes may begin with the client's acknowledgement
 * of earlier replies (acknowledged-operation.ts).
 */
export interface EncodedRequest {
  readonly session: bigint;
  readonly sequence: number;
  readonly caller: Caller;
  readonly isConfined: boolean;
  readonly operation: Uint8Array;
}

interface Sender {
  readonly caller: Caller;
  readonly weight: number;
}

export const ENVELOPE_FORMAT = 3;
const KIND_REQUESTS = 1;
const TIME_OFFSET = 2;
const REQUESTS_OFFSET = 10;
const CALLERS_OFFSET = 14;
const HEADER_BYTES = 18;
const CALLER_HEADER_BYTES = 4;
const REQUEST_HEADER_BYTES = 8 + 8 + 4 + 4;
const CONFINED = 0x8000_0000;

/**
 * Limits that accept any size, for decoding log entries. An operation's sizes were checked before it entered the log,
 * and the configured limits may have changed since.
 */
export const ANY_SIZE = { keyBytesMax: Number.MAX_SAFE_INTEGER, valueBytesMax: Number.MAX_SAFE_INTEGER };

/**
 * Returns an upper bound for the bytes that the request adds to a log entry. The result includes the client's name,
 * although the entry stores that name only once for all requests of the client.
 */
export function requestBytes({ caller, operation }: EncodedRequest): number {
  return CALLER_HEADER_BYTES + caller.length + REQUEST_HEADER_BYTES + operation.length;
}

/**
 * Encodes requests as the data of one log entry. `weights` is the leader's setting for the clients' quota weights. The
 * weights are stored in the entry, so that every node enforces the same quotas regardless of its own settings.
 */
export function encodeEnvelope(
  clusterTimeMs: number,
  requests: readonly EncodedRequest[],
  weights?: CallerWeights,
): Uint8Array {
  const numbers = numberCallers(requests);
  const target = allocate(envelopeBytes(requests, numbers));
  const view = new DataView(target.buffer, target.byteOffset, target.byteLength);
  view.setUint8(0, ENVELOPE_FORMAT);
  view.setUint8(1, KIND_REQUESTS);
  setUint53(view, TIME_OFFSET, clusterTimeMs);
  view.setUint32(REQUESTS_OFFSET, requests.length);
  view.setUint32(CALLERS_OFFSET, numbers.size);
  let at = HEADER_BYTES;
  for (const caller of numbers.keys()) {
    view.setUint16(at, caller.length);
    view.setUint16(at + 2, weights?.get(caller) ?? 1);
    at += CALLER_HEADER_BYTES;
    writeUtf8(target, at, caller, caller.length);
    at += caller.length;
  }
  for (const { session, sequence, caller, isConfined, operation } of requests) {
    view.setBigInt64(at, session);
    setUint53(view, at + 8, sequence);
    view.setUint32(at + 16, (numbers.get(caller) ?? 0) + (isConfined ? CONFINED : 0));
    view.setUint32(at + 20, operation.length);
    at += REQUEST_HEADER_BYTES;
    target.set(operation, at);
    at += operation.length;
  }
  return target;
}

/** Assigns an index, from 0, to each distinct client identity, in the order of its first request. */
function numberCallers(requests: readonly { readonly caller: Caller }[]): ReadonlyMap<Caller, number> {
  const numbers = new Map<Caller, number>();
  let last: Caller | null = null;
  for (const { caller } of requests) {
    if (caller !== last && !numbers.has(caller)) numbers.set(caller, numbers.size);
    last = caller;
  }
  return numbers;
}

function envelopeBytes(requests: readonly EncodedRequest[], callers: ReadonlyMap<Caller, number>): number {
  let bytes = HEADER_BYTES;
  for (const caller of callers.keys()) bytes += CALLER_HEADER_BYTES + caller.length;
  for (const { operation } of requests) bytes += REQUEST_HEADER_BYTES + operation.length;
  return bytes;
}

/** Decodes the data of a command entry. Throws if it is malformed. Keys and values are views of `data`. */
export function decodeEnvelope(data: Uint8Array): Envelope {
  const view = checkedView(data);
  const count = view.getUint32(REQUESTS_OFFSET);
  const { callers, end: start } = decodeCallers(data, view);
  const requests: Request[] = [];
  let at = start;
  for (let ordinal = 0; ordinal < count; ordinal += 1) {
    const number = view.getUint32(at + 16);
    const isConfined = number >= CONFINED;
    const sender = callers[isConfined ? number - CONFINED : number];
    if (sender === undefined) throw new Error(`request ${ordinal} of an envelope has no caller`);
    const operationAt = at + REQUEST_HEADER_BYTES;
    const end = operationAt + view.getUint32(at + 20);
    if (end > data.length) throw new Error(`request ${ordinal} of an envelope is cut short`);
    const decoded = decodeAcknowledged(data, ANY_SIZE, operationAt, end);
    if (!decoded.ok) throw new Error(`request ${ordinal} of an envelope: ${decoded.message}`);
    const { back, operation } = decoded.value;
    const sequence = checkedUint53(view, at + 8);
    requests.push({
      session: view.getBigInt64(at),
      sequence,
      acknowledgedThrough: back === null ? 0 : Math.max(0, sequence - back),
      caller: sender.caller,
      weight: sender.weight,
      isConfined,
      operation,
    });
    at = end;
  }
  if (at !== data.length) throw new Error('something follows the last request of an envelope');
  return { clusterTimeMs: checkedUint53(view, TIME_OFFSET), requests };
}

function decodeCallers(
  data: Uint8Array,
  view: DataView,
): { readonly callers: readonly Sender[]; readonly end: number } {
  const count = view.getUint32(CALLERS_OFFSET);
  const callers: Sender[] = [];
  let at = HEADER_BYTES;
  while (callers.length < count) {
    const from = at + CALLER_HEADER_BYTES;
    const weight = view.getUint16(at + 2);
    at = from + view.getUint16(at);
    const caller = readUtf8(data, from, at);
    if (!isCaller(caller)) throw new Error(`caller ${callers.length} of an envelope is none`);
    callers.push({ caller, weight });
  }
  return { callers, end: at };
}

/** Returns the leader's timestamp in a command entry, without decoding the entry's requests. */
export function peekClusterTime(data: Uint8Array): number {
  return checkedUint53(checkedView(data), TIME_OFFSET);
}

function checkedUint53(view: DataView, at: number): number {
  const value = getUint53(view, at);
  if (value < 0) throw new Error(`no safe integer at offset ${at} of an envelope`);
  return value;
}

function checkedView(data: Uint8Array): DataView {
  if (data.length < HEADER_BYTES) throw new Error(`an envelope of ${data.length} bytes`);
  const view = new DataView(data.buffer, data.byteOffset, data.byteLength);
  const format = view.getUint8(0);
  if (format !== ENVELOPE_FORMAT) throw new Error(`envelope format ${format} is not known here`);
  const kind = view.getUint8(1);
  if (kind !== KIND_REQUESTS) throw new Error(`envelope kind ${kind} is not known here`);
  return view;
}
