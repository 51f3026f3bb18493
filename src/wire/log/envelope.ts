/**
 * The format of an envelope, which is the data of one command entry in the log. It holds a batch of client
 * requests and one timestamp from the leader (cluster time). A request is identified by the index of its
 * entry and its position in the envelope. Each sender is stored once. Numbers are big-endian:
 *
 *   offset 0   format version   1 byte, now 3
 *          1   kind             1 byte, now 1 (requests)
 *          2   cluster time     8 bytes, milliseconds
 *         10   request count    4 bytes
 *         14   sender count     4 bytes
 *         18   each sender      2 bytes length, 2 bytes quota weight, the principal, and after a space its credential
 *              each request     8 bytes session, 8 bytes sequence number,
 *                               4 bytes index into the senders,
 *                               4 bytes operation length, operation
 *
 * The client encodes an operation once. Every node stores those bytes unchanged, and decodes them when it
 * applies the entry. Operations are validated before they enter the log, so a malformed envelope is a bug,
 * and the decoder throws.
 */
import type { Principal, PrincipalWeights } from '../../kv/contract/principal.ts';
import type { CommittedRequest } from '../../kv/contract/request.ts';
import { getUint53, setUint53 } from '../bytes/uint53.ts';
import { readUtf8, writeAscii } from '../bytes/utf8.ts';
import { isPrincipal } from '../names/principals.ts';
import { decodePrefixedOperation } from '../operations/session-prefix.ts';

export interface Envelope {
  readonly clusterTimeMs: number;
  readonly requests: readonly CommittedRequest[];
}

/**
 * A request whose operation is still in the client's encoding. Those bytes may begin with a session prefix
 * (session-prefix.ts).
 */
export interface EncodedRequest {
  readonly session: bigint;
  readonly sequence: number;
  readonly principal: Principal;
  /** See kv/access/credentials.ts; '' if the request has none. */
  readonly credential: string;
  readonly operation: Uint8Array;
}

type Sender = Pick<EncodedRequest, 'principal' | 'credential'>;

interface WeightedSender extends Sender {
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

/**
 * Limits that accept any size, for decoding log entries. An operation's sizes were checked before it entered
 * the log, and the configured limits may have changed since.
 */
export const NO_SIZE_LIMITS = {
  maxKeyBytes: Number.MAX_SAFE_INTEGER,
  maxValueBytes: Number.MAX_SAFE_INTEGER,
};

/**
 * Returns an upper bound for the bytes that the request adds to a log entry. The result includes the client's
 * name, although the entry stores that name only once for all requests of the client.
 */
export function maxEncodedRequestBytes(request: EncodedRequest): number {
  return (
    PRINCIPAL_HEADER_BYTES + senderText(request).length + REQUEST_HEADER_BYTES + request.operation.length
  );
}

function senderText({ principal, credential }: Sender): string {
  return credential === '' ? principal : `${principal} ${credential}`;
}

/**
 * Encodes requests as the data of one log entry. `weights` is the leader's setting for the clients' quota
 * weights. The weights are stored in the entry, so that every node enforces the same quotas regardless of its
 * own settings.
 */
export function encodeEnvelope(
  clusterTimeMs: number,
  requests: readonly EncodedRequest[],
  weights?: PrincipalWeights,
): Uint8Array {
  const { senders, numbers } = indexSenders(requests);
  // The leader caches the entry, so it must not keep a block of the pool (bytes/unpooled.ts).
  const target = Buffer.allocUnsafeSlow(envelopeBytes(requests, senders.keys()));
  const view = new DataView(target.buffer, target.byteOffset, target.byteLength);
  view.setUint8(0, ENVELOPE_FORMAT);
  view.setUint8(1, KIND_REQUESTS);
  setUint53(view, TIME_OFFSET, clusterTimeMs);
  view.setUint32(REQUESTS_OFFSET, requests.length);
  view.setUint32(PRINCIPALS_OFFSET, senders.size);
  let at = HEADER_BYTES;
  for (const [text, { principal }] of senders) {
    view.setUint16(at, text.length);
    view.setUint16(at + 2, weights?.get(principal) ?? 1);
    at += PRINCIPAL_HEADER_BYTES;
    writeAscii(target, at, text);
    at += text.length;
  }
  let ordinal = 0;
  for (const { session, sequence, operation } of requests) {
    view.setBigInt64(at, session);
    setUint53(view, at + 8, sequence);
    view.setUint32(at + 16, numbers[ordinal] ?? 0);
    view.setUint32(at + 20, operation.length);
    at += REQUEST_HEADER_BYTES;
    target.set(operation, at);
    at += operation.length;
    ordinal += 1;
  }
  return target;
}

interface NumberedSender extends Sender {
  readonly number: number;
}

/**
 * Numbers the distinct senders from 0, in the order of their first requests. `numbers` has one for each
 * request.
 */
function indexSenders(requests: readonly Sender[]): {
  readonly senders: ReadonlyMap<string, NumberedSender>;
  readonly numbers: readonly number[];
} {
  const senders = new Map<string, NumberedSender>();
  const numbers: number[] = [];
  let last: NumberedSender | undefined;
  for (const request of requests) {
    const { principal, credential } = request;
    if (last?.principal !== principal || last.credential !== credential) {
      const text = senderText(request);
      last = senders.getOrInsert(text, { principal, credential, number: senders.size });
    }
    numbers.push(last.number);
  }
  return { senders, numbers };
}

function envelopeBytes(requests: readonly EncodedRequest[], senders: Iterable<string>): number {
  let bytes = HEADER_BYTES;
  for (const text of senders) bytes += PRINCIPAL_HEADER_BYTES + text.length;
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
    const sender = principals[view.getUint32(at + 16)];
    if (sender === undefined) throw new Error(`batched request ${ordinal} has no principal`);
    const operationAt = at + REQUEST_HEADER_BYTES;
    const end = operationAt + view.getUint32(at + 20);
    if (end > data.length) throw new Error(`batched request ${ordinal} is truncated`);
    const decoded = decodePrefixedOperation(data, NO_SIZE_LIMITS, operationAt, end);
    if (!decoded.ok) throw new Error(`batched request ${ordinal}: ${decoded.message}`);
    const { ackDistance, order, operation } = decoded.value;
    const sequence = readUint53OrThrow(view, at + 8);
    requests.push({
      session: view.getBigInt64(at),
      sequence,
      acknowledgedThrough: ackDistance === null ? 0 : Math.max(0, sequence - ackDistance),
      order,
      principal: sender.principal,
      weight: sender.weight,
      credential: sender.credential,
      operation,
    });
    at = end;
  }
  if (at !== data.length) throw new Error('unexpected bytes after the last batched request');
  return { clusterTimeMs: readUint53OrThrow(view, TIME_OFFSET), requests };
}

function decodePrincipals(
  data: Uint8Array,
  view: DataView,
): { readonly principals: readonly WeightedSender[]; readonly end: number } {
  const count = view.getUint32(PRINCIPALS_OFFSET);
  const principals: WeightedSender[] = [];
  let at = HEADER_BYTES;
  while (principals.length < count) {
    const from = at + PRINCIPAL_HEADER_BYTES;
    const weight = view.getUint16(at + 2);
    at = from + view.getUint16(at);
    const text = readUtf8(data, from, at);
    const space = text.indexOf(' ');
    const principal = space < 0 ? text : text.slice(0, space);
    if (!isPrincipal(principal)) throw new Error(`invalid principal ${principals.length} in request batch`);
    principals.push({ principal, credential: space < 0 ? '' : text.slice(space + 1), weight });
  }
  return { principals, end: at };
}

/** Returns the leader's timestamp in a command entry, without decoding the entry's requests. */
export function peekClusterTime(data: Uint8Array): number {
  return readUint53OrThrow(validateHeaderAndGetView(data), TIME_OFFSET);
}

function readUint53OrThrow(view: DataView, at: number): number {
  const value = getUint53(view, at);
  if (value < 0) throw new Error(`integer overflow at offset ${at} in request batch`);
  return value;
}

function validateHeaderAndGetView(data: Uint8Array): DataView {
  if (data.length < HEADER_BYTES) throw new Error(`request batch header is truncated (${data.length} bytes)`);
  const view = new DataView(data.buffer, data.byteOffset, data.byteLength);
  const format = view.getUint8(0);
  if (format !== ENVELOPE_FORMAT) throw new Error(`unknown envelope format ${format}`);
  const kind = view.getUint8(1);
  if (kind !== KIND_REQUESTS) throw new Error(`unknown envelope kind ${kind}`);
  return view;
}
