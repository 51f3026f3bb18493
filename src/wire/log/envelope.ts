/**
 * The format of an envelope, which is the data of one command entry in the log. It holds a batch of client
 * requests and one timestamp from the leader (cluster time). A request is identified by the index of its
 * entry and its position in the envelope. Each sender is stored once. Numbers are big-endian:
 *
 *   offset 0   format           1 byte, which names the rules for the requests (`FORMAT_OF_RULES`)
 *          1   kind             1 byte, now 1 (requests)
 *          2   cluster time     8 bytes, milliseconds
 *         10   request count    4 bytes
 *         14   sender count     4 bytes
 *         18   real time        from format 4 on: 4 bytes pause, or all ones if it is unknown;
 *                               8 bytes each for the earliest and the latest time of day, or zeros
 *              each sender      2 bytes length, 2 bytes quota weight, the principal, and after a space its credential
 *              each request     8 bytes session, 8 bytes sequence number,
 *                               4 bytes index into the senders,
 *                               4 bytes operation length, operation
 *
 * The client encodes an operation once. Every node stores those bytes unchanged, and decodes them when it
 * applies the entry. Operations are validated before they enter the log, so a malformed envelope is a bug,
 * and the decoder throws.
 */
import type { Principal, PrincipalWeights } from '../../kv/contract/principal.ts';
import type { CommittedBatch, CommittedRequest, RealTime, TimedRules } from '../../kv/contract/request.ts';
import type { RulesName } from '../../kv/contract/rules.ts';
import type { Entry } from '../../raft/contract/entry.ts';
import { getUint53, setUint53 } from '../bytes/uint53.ts';
import { readUtf8, writeAscii } from '../bytes/utf8.ts';
import { isPrincipal } from '../names/principals.ts';
import { decodePrefixedOperation } from '../operations/session-prefix.ts';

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

/** Directory formats 8 and 9 stored 3. Their entries get another byte when they are read (`withRules`). */
const FORMAT_OF_RULES: Readonly<Record<RulesName, number>> = {
  'format 8': 0x88,
  'format 9': 0x89,
  '0.3': 3,
  '0.4': 4,
  '0.5': 5,
};
const RULES_OF_FORMAT = new Map(
  Object.keys(FORMAT_OF_RULES)
    .filter((name): name is RulesName => name in FORMAT_OF_RULES)
    .map((name) => [FORMAT_OF_RULES[name], name]),
);
const KIND_REQUESTS = 1;
const TIME_OFFSET = 2;
const REQUESTS_OFFSET = 10;
const PRINCIPALS_OFFSET = 14;
const HEADER_BYTES = 18;
const REAL_TIME_BYTES = 20;
const UNKNOWN_PAUSE = 0xffff_ffff;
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
 * own settings. Without `timed`, the entry has the rules of feature level 0.3.
 */
export function encodeEnvelope(
  clusterTimeMs: number,
  requests: readonly EncodedRequest[],
  weights?: PrincipalWeights,
  timed?: TimedRules,
): Uint8Array {
  let at = HEADER_BYTES + (timed === undefined ? 0 : REAL_TIME_BYTES);
  const { senders, numbers } = indexSenders(requests);
  // The leader caches the entry, so it must not keep a block of the pool (bytes/unpooled.ts).
  const target = Buffer.allocUnsafeSlow(at + bodyBytes(requests, senders.keys()));
  const view = new DataView(target.buffer, target.byteOffset, target.byteLength);
  view.setUint8(0, FORMAT_OF_RULES[timed?.rules ?? '0.3']);
  view.setUint8(1, KIND_REQUESTS);
  setUint53(view, TIME_OFFSET, clusterTimeMs);
  view.setUint32(REQUESTS_OFFSET, requests.length);
  view.setUint32(PRINCIPALS_OFFSET, senders.size);
  if (timed !== undefined) writeRealTime(view, timed.realTime);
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

function writeRealTime(view: DataView, { pausedMs, timeOfDay }: RealTime): void {
  view.setUint32(HEADER_BYTES, pausedMs === null ? UNKNOWN_PAUSE : Math.min(pausedMs, UNKNOWN_PAUSE - 1));
  setUint53(view, HEADER_BYTES + 4, timeOfDay?.earliestMs ?? 0);
  setUint53(view, HEADER_BYTES + 12, timeOfDay?.latestMs ?? 0);
}

function readRealTime(view: DataView, rules: RulesName): RealTime | undefined {
  if (rules !== '0.4' && rules !== '0.5') return undefined;
  const pausedMs = view.getUint32(HEADER_BYTES);
  const earliestMs = readUint53OrThrow(view, HEADER_BYTES + 4);
  const latestMs = readUint53OrThrow(view, HEADER_BYTES + 12);
  return {
    pausedMs: pausedMs === UNKNOWN_PAUSE ? null : pausedMs,
    timeOfDay: latestMs === 0 ? null : { earliestMs, latestMs },
  };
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

function bodyBytes(requests: readonly EncodedRequest[], senders: Iterable<string>): number {
  let bytes = 0;
  for (const text of senders) bytes += PRINCIPAL_HEADER_BYTES + text.length;
  for (const { operation } of requests) bytes += REQUEST_HEADER_BYTES + operation.length;
  return bytes;
}

const NO_REQUESTS: CommittedBatch = { rules: '0.3', clusterTimeMs: 0, requests: [] };

/** Returns what the state machine applies for an entry of any kind. */
export function batchOf(entry: Entry): CommittedBatch {
  return entry.kind === 'command' ? decodeEnvelope(entry.data) : NO_REQUESTS;
}

/** Makes an entry from directory format 8 or 9 name its rules, unless it does. */
export function withRules(entry: Entry, rules: 'format 8' | 'format 9'): Entry {
  if (entry.kind !== 'command' || entry.data[0] !== FORMAT_OF_RULES['0.3']) return entry;
  return { ...entry, data: entry.data.with(0, FORMAT_OF_RULES[rules]) };
}

export function isEnvelopeFormat(format: number): boolean {
  return RULES_OF_FORMAT.has(format);
}

/** Decodes the data of a command entry. Throws if it is malformed. Keys and values are views of `data`. */
export function decodeEnvelope(data: Uint8Array): CommittedBatch {
  const { view, rules } = readHeader(data);
  const realTime = readRealTime(view, rules);
  const count = view.getUint32(REQUESTS_OFFSET);
  const { principals, end: start } = decodePrincipals(
    data,
    view,
    HEADER_BYTES + (realTime === undefined ? 0 : REAL_TIME_BYTES),
  );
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
  return { rules, clusterTimeMs: readUint53OrThrow(view, TIME_OFFSET), realTime, requests };
}

function decodePrincipals(
  data: Uint8Array,
  view: DataView,
  start: number,
): { readonly principals: readonly WeightedSender[]; readonly end: number } {
  const count = view.getUint32(PRINCIPALS_OFFSET);
  const principals: WeightedSender[] = [];
  let at = start;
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
  return readUint53OrThrow(readHeader(data).view, TIME_OFFSET);
}

/** Like `peekClusterTime`, for the real time. */
export function peekRealTime(data: Uint8Array): RealTime | undefined {
  const { view, rules } = readHeader(data);
  return readRealTime(view, rules);
}

function readUint53OrThrow(view: DataView, at: number): number {
  const value = getUint53(view, at);
  if (value < 0) throw new Error(`integer overflow at offset ${at} in request batch`);
  return value;
}

function readHeader(data: Uint8Array): { readonly view: DataView; readonly rules: RulesName } {
  if (data.length < HEADER_BYTES) throw new Error(`request batch header is truncated (${data.length} bytes)`);
  const view = new DataView(data.buffer, data.byteOffset, data.byteLength);
  const format = view.getUint8(0);
  const rules = RULES_OF_FORMAT.get(format);
  if (rules === undefined) throw new Error(`unknown envelope format ${format}`);
  const kind = view.getUint8(1);
  if (kind !== KIND_REQUESTS) throw new Error(`unknown envelope kind ${kind}`);
  return { view, rules };
}
