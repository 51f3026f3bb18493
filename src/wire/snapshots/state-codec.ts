/**
 * Defines the binary format of a snapshot's rows, and decodes them; state-writer.ts encodes them. The stream
 * begins with a format version byte, now 4. Each row has a 4-byte length, a kind byte, and the fields for
 * that kind:
 *
 *   1 scalars    applied index, cluster time, revision, oldest readable revision, the cluster's first revision, the
 *                offset of generated ids; always and only the first row
 *   2 lease      id, TTL, deadline, flags (1 comes from a backup, 2 shared), owner
 *   3 session    secret id, public number, TTL, deadline, last acknowledged sequence number, owner
 *   4 response   session id, sequence number, and as a value a frame (frame.ts) with the stored response or nil
 *   5 record     create revision, modification revision, version, lease, key, value
 *   6 put        revision, lease, key, value
 *   7 delete     revision, key
 *   8 fence      fenced prefix (as a key), owner, the key prefix of the lock (as a value)
 *   9 access     revision of the access rules, the changes that build them (as a value)
 *  10 event log    kind of the record, its time, its details (as a value)
 *  11 limit      the limit on leases; missing while it is the default
 *  12 import     phase, id, number of batches, revision
 *  13, 14        like 5 and 6 for a record that expires, with its deadline in place of the lease
 *  15, 16        like 6 and 14 for a put that kept the value of its key, without the value
 *  17 login      id of a login token, id of its user, expiry, deadline
 *  18 clocks     cluster time, total outage, time of day, its upper bound; from feature level 0.4
 *  19 new cluster  its first revision, flags (1 preserve TTLs, 2 the age is known), the age of the backup, the
 *                cluster id in hexadecimal (as a key); after the history, from feature level 0.4
 *  20            like 18 for clocks that are behind the log, followed by their lag; from feature level 0.5
 *
 * Keys and owners (client identities) have a 2-byte length prefix, and values a 4-byte length prefix.
 * All other fields are 8-byte big-endian numbers; ids and leases are signed.
 */

import type { KvRecord, OperationResponse } from '../../kv/contract/operation-and-query-types.ts';
import type { Principal } from '../../kv/contract/principal.ts';
import type { ImportProgress, StateRow } from '../../kv/contract/state-row.ts';
import { type KeyLifetime, NO_LEASE } from '../../ops/records.ts';
import type { ByteReader } from '../bytes/byte-reader.ts';
import { ChunkedBytes } from '../bytes/chunked-bytes.ts';
import { lenientDecoder } from '../bytes/text-coders.ts';
import { QuorateError } from '../errors.ts';
import { unpackFrame } from '../frames/frame.ts';
import { nullable, type Shape } from '../frames/shape.ts';
import { response } from '../messages/shared-shapes.ts';
import { isPrincipal } from '../names/principals.ts';

export const STATE_FORMAT = 4;
const FORMAT_BYTES = 1;
export const LENGTH_PREFIX_BYTES = 4;

/**
 * Maximum size of a snapshot row, in bytes. The limit must fit the largest response that a session can store:
 * 8 MiB, and a single record of 16 MiB (kv/cost/response-budget.ts).
 */
export const MAX_ROW_BYTES = 32 << 20;
/**
 * Maximum number of MessagePack list elements in a stored response. The limit
 * bounds memory use, because a decoded empty list takes about fifty times its encoded size.
 */
const MAX_RESPONSE_ELEMENTS = 1 << 23;

export const ROW_KIND = {
  scalars: 1,
  lease: 2,
  session: 3,
  storedResponse: 4,
  record: 5,
  put: 6,
  delete: 7,
  fence: 8,
  access: 9,
  eventLog: 10,
  leaseLimit: 11,
  import: 12,
  expiringRecord: 13,
  expiringPut: 14,
  keepingPut: 15,
  expiringKeepingPut: 16,
  login: 17,
  clocks: 18,
  newCluster: 19,
  laggingClocks: 20,
} as const satisfies Record<
  StateRow['type'] | 'expiringRecord' | 'expiringPut' | 'keepingPut' | 'expiringKeepingPut' | 'laggingClocks',
  number
>;

/** The phases of an import. A row has the position in this list. */
export const IMPORT_PHASES: readonly ImportProgress['phase'][] = ['running', 'finished', 'aborted'];

export const storedResponse: Shape<OperationResponse | null> = nullable<OperationResponse>(response);

/**
 * Decodes snapshot rows from a stream that arrives in chunks of any size. Keys and values are views of the
 * chunks.
 *
 * Throws a QuorateError with CORRUPT or FORMAT_UNSUPPORTED for an invalid stream, and cannot be used after
 * that. It does not check whether the rows are consistent with each other.
 */
export class StateRowReader {
  readonly #bytes = new ChunkedBytes();
  /** What the stream contains next; `#expectedBytes` is its length. */
  #expected: 'format' | 'length' | 'row' = 'format';
  #expectedBytes = FORMAT_BYTES;
  #hasScalars = false;

  /**
   * Whether the bytes so far form a complete stream: at least the first row was read, and no row is half
   * read.
   */
  get isDone(): boolean {
    return this.#hasScalars && this.#expected === 'length' && this.#bytes.length === 0;
  }

  push(chunk: Uint8Array): StateRow[] {
    this.#bytes.append(chunk);
    const rows: StateRow[] = [];
    for (;;) {
      const piece = this.#bytes.take(this.#expectedBytes);
      if (piece === null) return rows;
      const row = this.#read(piece);
      if (row !== null) rows.push(row);
    }
  }

  #read(piece: ByteReader): StateRow | null {
    switch (this.#expected) {
      case 'format':
        checkFormat(piece.byte());
        this.#expect('length', LENGTH_PREFIX_BYTES);
        return null;
      case 'length':
        this.#expect('row', checkedLength(piece.uint32()));
        return null;
      case 'row': {
        const row = decodeRow(piece);
        if ((row.type === 'scalars') === this.#hasScalars) {
          throw corruptSnapshotError('the metadata row must be first and occur only once');
        }
        this.#hasScalars = true;
        this.#expect('length', LENGTH_PREFIX_BYTES);
        return row;
      }
    }
  }

  #expect(what: 'length' | 'row', bytes: number): void {
    this.#expected = what;
    this.#expectedBytes = bytes;
  }
}

function checkFormat(format: number): void {
  if (format === STATE_FORMAT) return;
  const message = `unsupported snapshot format ${format}; this version reads format ${STATE_FORMAT}`;
  throw new QuorateError('FORMAT_UNSUPPORTED', message);
}

function checkedLength(length: number): number {
  if (length > 0 && length <= MAX_ROW_BYTES) return length;
  throw corruptSnapshotError(`invalid row length ${length}, expected 1 to ${MAX_ROW_BYTES} bytes`);
}

function decodeRow(reader: ByteReader): StateRow {
  const kind = reader.byte();
  const row = decodeFields(reader, kind);
  if (reader.isComplete) return row;
  throw corruptSnapshotError(`a row of kind ${kind} is truncated or has trailing bytes`);
}

/**
 * Decodes the fields of a row. Do not reorder the properties in the object literals below: each initializer
 * reads the next field from `reader`.
 */
function decodeFields(reader: ByteReader, kind: number): StateRow {
  switch (kind) {
    case ROW_KIND.scalars:
      return {
        type: 'scalars',
        appliedIndex: readCount(reader),
        clusterTimeMs: readCount(reader),
        revision: readCount(reader),
        compactRevision: readCount(reader),
        origin: { revision: readCount(reader), idOffset: reader.int64() },
      };
    case ROW_KIND.lease:
      return {
        type: 'lease',
        id: reader.int64(),
        ttlMs: readCount(reader),
        deadlineMs: readCount(reader),
        ...readLeaseFlags(reader),
        principal: readPrincipal(reader),
      };
    case ROW_KIND.session:
      return {
        type: 'session',
        id: reader.int64(),
        number: reader.int64(),
        ttlMs: readCount(reader),
        deadlineMs: readCount(reader),
        acknowledgedThrough: readCount(reader),
        principal: readPrincipal(reader),
      };
    case ROW_KIND.storedResponse:
      return {
        type: 'storedResponse',
        session: reader.int64(),
        sequence: readCount(reader),
        response: decodeResponse(reader.bytes32()),
      };
    case ROW_KIND.fence:
      return {
        type: 'fence',
        prefix: reader.key(),
        principal: readPrincipal(reader),
        waitQueue: reader.bytes32(),
      };
    case ROW_KIND.access:
      return { type: 'access', revision: readCount(reader), changes: reader.bytes32() };
    case ROW_KIND.login:
      return {
        type: 'login',
        id: reader.int64(),
        userId: reader.int64(),
        expiresAtMs: readCount(reader),
        deadlineMs: readCount(reader),
      };
    case ROW_KIND.eventLog:
      return {
        type: 'eventLog',
        kind: readCount(reader),
        atMs: readCount(reader),
        details: reader.bytes32(),
      };
    case ROW_KIND.import:
      return { type: 'import', ...decodeImport(reader) };
    case ROW_KIND.leaseLimit:
      return { type: 'leaseLimit', maxLeases: readCount(reader) };
    case ROW_KIND.clocks:
    case ROW_KIND.laggingClocks:
      return {
        type: 'clocks',
        atMs: readCount(reader),
        outageMs: readCount(reader),
        timeOfDayMs: readCount(reader),
        latestTimeOfDayMs: readCount(reader),
        clockLagMs: kind === ROW_KIND.laggingClocks ? readCount(reader) : 0,
      };
    case ROW_KIND.newCluster:
      return decodeNewCluster(reader);
    case ROW_KIND.record:
    case ROW_KIND.expiringRecord:
      return { type: 'record', record: decodeRecord(reader, kind) };
    case ROW_KIND.put:
    case ROW_KIND.expiringPut:
    case ROW_KIND.keepingPut:
    case ROW_KIND.expiringKeepingPut:
      return decodePut(reader, kind);
    case ROW_KIND.delete:
      return { type: 'delete', revision: readCount(reader), key: reader.key() };
    default:
      throw corruptSnapshotError(`unknown row kind ${kind}`);
  }
}

function decodeImport(reader: ByteReader): ImportProgress {
  const phase = IMPORT_PHASES[readCount(reader)];
  if (phase === undefined) throw corruptSnapshotError('unknown import phase');
  return { phase, id: reader.int64(), batchCount: readCount(reader), revision: readCount(reader) };
}

function decodeNewCluster(reader: ByteReader): StateRow {
  const revision = readCount(reader);
  const [preserveTtls, isAgeKnown] = readTwoFlags(reader, 'restore');
  const ageMs = readCount(reader);
  const clusterId = lenientDecoder.decode(reader.key());
  return { type: 'newCluster', revision, preserveTtls, ageMs: isAgeKnown ? ageMs : undefined, clusterId };
}

function readLifetime(reader: ByteReader, kind: number): KeyLifetime {
  return kind === ROW_KIND.expiringRecord ||
    kind === ROW_KIND.expiringPut ||
    kind === ROW_KIND.expiringKeepingPut
    ? { lease: NO_LEASE, deadlineMs: readCount(reader) }
    : { lease: reader.int64() };
}

function decodeRecord(reader: ByteReader, kind: number): KvRecord {
  const createRevision = readCount(reader);
  const modRevision = readCount(reader);
  const version = readCount(reader);
  const { lease, deadlineMs } = readLifetime(reader, kind);
  const key = reader.key();
  const value = reader.bytes32();
  return deadlineMs === undefined
    ? { key, value, createRevision, modRevision, version, lease }
    : { key, value, createRevision, modRevision, version, lease, deadlineMs };
}

function decodePut(reader: ByteReader, kind: number): StateRow {
  const revision = readCount(reader);
  const { lease, deadlineMs } = readLifetime(reader, kind);
  const key = reader.key();
  const value = kind === ROW_KIND.put || kind === ROW_KIND.expiringPut ? reader.bytes32() : 'keep';
  return deadlineMs === undefined
    ? { type: 'put', revision, key, value, lease }
    : { type: 'put', revision, key, value, lease, deadlineMs };
}

function decodeResponse(frame: Uint8Array): OperationResponse | null {
  const limits = { maxFrameBytes: frame.length, maxElements: MAX_RESPONSE_ELEMENTS };
  const decoded = unpackFrame(frame, storedResponse, limits);
  if (!decoded.ok) throw corruptSnapshotError(`a stored response is malformed: ${decoded.reason}`);
  const [only, ...others] = decoded.value;
  if (only === undefined || others.length > 0) {
    throw corruptSnapshotError('expected one stored response per request');
  }
  return only;
}

function readCount(reader: ByteReader): number {
  const value = reader.uint53();
  if (value < 0) throw corruptSnapshotError('integer exceeds 2^53 - 1');
  return value;
}

function readLeaseFlags(reader: ByteReader): { readonly isInherited: boolean; readonly isShared: boolean } {
  const [isInherited, isShared] = readTwoFlags(reader, 'lease');
  return { isInherited, isShared };
}

function readTwoFlags(reader: ByteReader, of: 'lease' | 'restore'): readonly [boolean, boolean] {
  const flags = readCount(reader);
  if (flags > 3) throw corruptSnapshotError(`invalid ${of} flags ${flags}, expected 0 to 3`);
  return [(flags & 1) !== 0, (flags & 2) !== 0];
}

function readPrincipal(reader: ByteReader): Principal {
  const text = lenientDecoder.decode(reader.key());
  if (isPrincipal(text)) return text;
  throw corruptSnapshotError('a row has an invalid principal name');
}

function corruptSnapshotError(reason: string): QuorateError {
  return new QuorateError('CORRUPT', `failed to read snapshot: ${reason}`);
}
