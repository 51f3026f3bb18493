/**
 * The format of an envelope, which is the data of one command entry in the log. It holds a batch of client requests and
 * one timestamp from the leader (cluster time). A request is identified by the index of its entry and its position in
 * the envelope. Each principal is stored once. Numbers are big-endian:
 *
 *   offset 0   format version   1 byte, now 3
 *          1   kind             1 byte, now 1 (requests)
 *          2   cluster time     8 bytes, milliseconds
 *         10   request count    4 bytes
 *         14   principal count  4 bytes
 *         18   each principal   2 bytes length, 2 bytes quota weight, the principal's name
 *              each request     8 bytes session, 8 bytes sequence number,
 *                               4 bytes index into the principals (the highest bit is `isConfined`),
 *                               4 bytes operation length, operation
 *
 * The client encodes an operation once. Every node stores those bytes unchanged, and decodes them when it applies the
 * entry. Operations are validated before they enter the log, so a malformed envelope is a bug, and the decoder throws.
 */
import type { Principal, PrincipalWeights } from '../../kv/contract/principal.ts';
import { decodeOperationWithAck } from '../operations/acknowledged-operation.ts';
import { allocate } from '../bytes/allocate.ts';
import { isPrincipal } from '../names/principals.ts';
import { getUint53, setUint53 } from '../bytes/uint53.ts';
import { readUtf8, writeUtf8 } from '../bytes/utf8.ts';
import type { CommittedRequest } from '../../kv/contract/request.ts';

export interface Envelope {
  readonly clusterTimeMs: number;
  readonly requests: readonly CommittedRequest[];
}

/**
 * A request whose operation is still in the client's encoding. Those bytes may begin with the client's acknowledgement
 * of earlier responses (acknowledged-operation.ts).
 */
export interface EncodedRequest {
  readonly session: bigint;
  readonly sequence: number;
  readonly principal: Principal;
  readonly isConfined: boolean;
  readonly operation: Uint8Array;
}

interface WeightedPrincipal {
  readonly principal: Principal;
  readonly weight: number;
}

export const ENVELOPE_FORMAT = 3;
const KIND_REQUESTS = 1;
const TIME_OFFSET = 2;
const REQUESTS_OFFSET = 10;
const PRINCIPALS_OFFSET = 14;
const HEADER_BYTES = 18;
const PRINCIPAL_HEADER_BYTES = 4;
const REQUEST_HEADER_BYTES = 8 + 8 + 4 + 4;
const CONFINED = 0x8000_0000;

/**
 * Limits that accept any size, for decoding log entries. An operation's sizes were checked before it entered the log,
 * and the configured limits may have changed since.
 */
export const ANY_SIZE = { maxKeyBytes: Number.MAX_SAFE_INTEGER, maxValueBytes: Number.MAX_SAFE_INTEGER };

/**
 * Returns an upper bound for the bytes that the request adds to a log entry. The result includes the client's name,
 * although the entry stores that name only once for all requests of the client.
 */
export function maxEncodedRequestBytes({ principal, operation }: EncodedRequest): number {
  return PRINCIPAL_HEADER_BYTES + principal.length + REQUEST_HEADER_BYTES + operation.length;
}

/**
 * Encodes requests as the data of one log entry. `weights` is the leader's setting for the clients' quota weights. The
 * weights are stored in the entry, so that every node enforces the same quotas regardless of its own settings.
 */
export function encodeEnvelope(
  clusterTimeMs: number,
  requests: readonly EncodedRequest[],
  weights?: PrincipalWeights,
): Uint8Array {
  const numbers = indexPrincipals(requests);
  const target = allocate(envelopeBytes(requests, numbers));
  const view = new DataView(target.buffer, target.byteOffset, target.byteLength);
  view.setUint8(0, ENVELOPE_FORMAT);
  view.setUint8(1, KIND_REQUESTS);
  setUint53(view, TIME_OFFSET, clusterTimeMs);
  view.setUint32(REQUESTS_OFFSET, requests.length);
  view.setUint32(PRINCIPALS_OFFSET, numbers.size);
  let at = HEADER_BYTES;
  for (const principal of numbers.keys()) {
    view.setUint16(at, principal.length);
    view.setUint16(at + 2, weights?.get(principal) ?? 1);
    at += PRINCIPAL_HEADER_BYTES;
    writeUtf8(target, at, principal, principal.length);
    at += principal.length;
  }
  for (const { session, sequence, principal, isConfined, operation } of requests) {
    view.setBigInt64(at, session);
    setUint53(view, at + 8, sequence);
    view.setUint32(at + 16, (numbers.get(principal) ?? 0) + (isConfined ? CONFINED : 0));
    view.setUint32(at + 20, operation.length);
    at += REQUEST_HEADER_BYTES;
    target.set(operation, at);
    at += operation.length;
  }
  return target;
}

/** Assigns an index, from 0, to each distinct client identity, in the order of its first request. */
function indexPrincipals(
  requests: readonly { readonly principal: Principal }[],
): ReadonlyMap<Principal, number> {
  const numbers = new Map<Principal, number>();
  let last: Principal | null = null;
  for (const { principal } of requests) {
    if (principal !== last && !numbers.has(principal)) numbers.set(principal, numbers.size);
    last = principal;
  }
  return numbers;
}

function envelopeBytes(
  requests: readonly EncodedRequest[],
  principals: ReadonlyMap<Principal, number>,
): number {
  let bytes = HEADER_BYTES;
  for (const principal of principals.keys()) bytes += PRINCIPAL_HEADER_BYTES + principal.length;
  for (const { operation } of requests) bytes += REQUEST_HEADER_BYTES + operation.length;
  return bytes;
}

/** Decodes the data of a command entry. Throws if it is malformed. Keys and values are views of `data`. */
export function decodeEnvelope(data: Uint8Array): Envelope {
  const view = validateHeaderAndGetView(data);
  const count = view.getUint32(REQUESTS_OFFSET);
  const { principals, end: start } = decodePrincipals(data, view);
  const requests: CommittedRequest[] = [];
  let at = start;
  for (let ordinal = 0; ordinal < count; ordinal += 1) {
    const number = view.getUint32(at + 16);
    const isConfined = number >= CONFINED;
    const sender = principals[isConfined ? number - CONFINED : number];
    if (sender === undefined) throw new Error(`request ${ordinal} of an envelope has no principal`);
    const operationAt = at + REQUEST_HEADER_BYTES;
    const end = operationAt + view.getUint32(at + 20);
    if (end > data.length) throw new Error(`request ${ordinal} of an envelope is truncated`);
    const decoded = decodeOperationWithAck(data, ANY_SIZE, operationAt, end);
    if (!decoded.ok) throw new Error(`request ${ordinal} of an envelope: ${decoded.message}`);
    const { ackDistance, operation } = decoded.value;
    const sequence = readUint53OrThrow(view, at + 8);
    requests.push({
      session: view.getBigInt64(at),
      sequence,
      acknowledgedThrough: ackDistance === null ? 0 : Math.max(0, sequence - ackDistance),
      principal: sender.principal,
      weight: sender.weight,
      isConfined,
      operation,
    });
    at = end;
  }
  if (at !== data.length) throw new Error('unexpected bytes after the last request of an envelope');
  return { clusterTimeMs: readUint53OrThrow(view, TIME_OFFSET), requests };
}

function decodePrincipals(
  data: Uint8Array,
  view: DataView,
): { readonly principals: readonly WeightedPrincipal[]; readonly end: number } {
  const count = view.getUint32(PRINCIPALS_OFFSET);
  const principals: WeightedPrincipal[] = [];
  let at = HEADER_BYTES;
  while (principals.length < count) {
    const from = at + PRINCIPAL_HEADER_BYTES;
    const weight = view.getUint16(at + 2);
    at = from + view.getUint16(at);
    const principal = readUtf8(data, from, at);
    if (!isPrincipal(principal)) throw new Error(`principal ${principals.length} of an envelope is invalid`);
    principals.push({ principal, weight });
  }
  return { principals, end: at };
}

/** Returns the leader's timestamp in a command entry, without decoding the entry's requests. */
export function peekClusterTime(data: Uint8Array): number {
  return readUint53OrThrow(validateHeaderAndGetView(data), TIME_OFFSET);
}

function readUint53OrThrow(view: DataView, at: number): number {
  const value = getUint53(view, at);
  if (value < 0) throw new Error(`the number at offset ${at} of an envelope is 2^53 or larger`);
  return value;
}

function validateHeaderAndGetView(data: Uint8Array): DataView {
  if (data.length < HEADER_BYTES)
    throw new Error(`an envelope of ${data.length} bytes is shorter than its header`);
  const view = new DataView(data.buffer, data.byteOffset, data.byteLength);
  const format = view.getUint8(0);
  if (format !== ENVELOPE_FORMAT) throw new Error(`unknown envelope format ${format}`);
  const kind = view.getUint8(1);
  if (kind !== KIND_REQUESTS) throw new Error(`unknown envelope kind ${kind}`);
  return view;
}
