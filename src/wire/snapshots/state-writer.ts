/**
 * Encodes the rows of a snapshot (state-codec.ts) into chunks of a fixed size. A large state has millions of
 * rows, so rows are written directly into the chunk. One buffer is reused for all chunks, because allocating
 * memory costs more than filling it.
 *
 * The buffer has an overflow area after the chunk, so a row's fields can be written without checking for the
 * end of the chunk. A value can be larger than the overflow area, so it is split at the end of the chunk.
 * `next` moves the overflow to the start of the buffer, and then appends the rest of the value:
 *
 *   ├──────────────── chunk ────────────────┤── overflow ──┤
 */
import type { Bytes } from '../../kv/contract/operation-and-query-types.ts';
import type { StateRow } from '../../kv/contract/state-row.ts';
import type { KeyLifetime } from '../../ops/records.ts';
import { LONG_KEY_MARKER } from '../bytes/byte-reader.ts';
import { encoder } from '../bytes/text-coders.ts';
import { setUint53, UINT53_BYTES } from '../bytes/uint53.ts';
import { QuorateError } from '../errors.ts';
import { packFrame } from '../frames/frame.ts';
import {
  IMPORT_PHASES,
  LENGTH_PREFIX_BYTES,
  MAX_ROW_BYTES,
  ROW_KIND,
  STATE_FORMAT,
  storedResponse,
} from './state-codec.ts';

/** The space for a row without its value, in bytes. */
const HEAD_BYTES = 2 * 2 ** 16;
const EMPTY_BYTES: Bytes = new Uint8Array(0);

export class StateRowWriter {
  readonly #chunkBytes: number;
  readonly #buffer: Uint8Array;
  readonly #view: DataView;
  #filled = 0;
  #restOfValue = EMPTY_BYTES;

  constructor(chunkBytes: number) {
    this.#chunkBytes = chunkBytes;
    this.#buffer = new Uint8Array(chunkBytes + HEAD_BYTES);
    this.#view = new DataView(this.#buffer.buffer);
  }

  /** Whether the current chunk is full. If so, take `chunk` and call `next` before writing another row. */
  get isFull(): boolean {
    return this.#filled >= this.#chunkBytes;
  }

  /** The bytes written to the current chunk so far. The view is valid until `next` is called. */
  get chunk(): Uint8Array {
    return this.#buffer.subarray(0, Math.min(this.#filled, this.#chunkBytes));
  }

  /** Starts the next chunk with the bytes that did not fit in the full chunk. Call it only while `isFull`. */
  next(): void {
    this.#buffer.copyWithin(0, this.#chunkBytes, this.#filled);
    this.#filled -= this.#chunkBytes;
    this.#appendValue(this.#restOfValue);
  }

  write(row: StateRow): void {
    // The stream begins with a format version byte. Write it before the `scalars` row, which is always the
    // first row.
    if (row.type === 'scalars') this.#writeByte(STATE_FORMAT);
    const start = this.#filled;
    this.#filled += LENGTH_PREFIX_BYTES;
    const value = this.#writeHead(row);
    const length = this.#filled - start - LENGTH_PREFIX_BYTES + value.length;
    if (length > MAX_ROW_BYTES) {
      throw new QuorateError(
        'INTERNAL',
        `a snapshot row of ${length} bytes exceeds the limit of ${MAX_ROW_BYTES}`,
      );
    }
    this.#view.setUint32(start, length);
    this.#appendValue(value);
  }

  /**
   * Writes all fields of the row except its trailing value, and returns that value for the caller to write.
   */
  #writeHead(row: StateRow): Bytes {
    this.#writeByte(kindOf(row));
    switch (row.type) {
      case 'scalars':
        this.#writeCount(row.appliedIndex);
        this.#writeCount(row.clusterTimeMs);
        this.#writeCount(row.revision);
        this.#writeCount(row.compactRevision);
        this.#writeCount(row.origin.revision);
        this.#writeId(row.origin.idOffset);
        return EMPTY_BYTES;
      case 'lease':
        this.#writeId(row.id);
        this.#writeCount(row.ttlMs);
        this.#writeCount(row.deadlineMs);
        this.#writeCount((row.isInherited ? 1 : 0) + (row.isShared ? 2 : 0));
        this.#writePrincipal(row.principal);
        return EMPTY_BYTES;
      case 'leaseLimit':
        this.#writeCount(row.maxLeases);
        return EMPTY_BYTES;
      case 'clocks':
        this.#writeCount(row.atMs);
        this.#writeCount(row.outageMs);
        this.#writeCount(row.timeOfDayMs);
        this.#writeCount(row.latestTimeOfDayMs);
        if (row.clockLagMs > 0) this.#writeCount(row.clockLagMs);
        return EMPTY_BYTES;
      case 'session':
        this.#writeId(row.id);
        this.#writeId(row.number);
        this.#writeCount(row.ttlMs);
        this.#writeCount(row.deadlineMs);
        this.#writeCount(row.acknowledgedThrough);
        this.#writePrincipal(row.principal);
        return EMPTY_BYTES;
      case 'storedResponse':
        this.#writeId(row.session);
        this.#writeCount(row.sequence);
        return this.#writeValueLength(packFrame([row.response], storedResponse));
      case 'fence':
        this.#writeKey(row.prefix);
        this.#writePrincipal(row.principal);
        return this.#writeValueLength(row.waitQueue);
      case 'access':
        this.#writeCount(row.revision);
        return this.#writeValueLength(row.changes);
      case 'login':
        this.#writeId(row.id);
        this.#writeId(row.userId);
        this.#writeCount(row.expiresAtMs);
        this.#writeCount(row.deadlineMs);
        return EMPTY_BYTES;
      case 'eventLog':
        this.#writeCount(row.kind);
        this.#writeCount(row.atMs);
        return this.#writeValueLength(row.details);
      case 'import':
        this.#writeCount(IMPORT_PHASES.indexOf(row.phase));
        this.#writeId(row.id);
        this.#writeCount(row.batchCount);
        this.#writeCount(row.revision);
        return EMPTY_BYTES;
      case 'newCluster':
        this.#writeCount(row.revision);
        this.#writeCount((row.preserveTtls === true ? 1 : 0) + (row.ageMs === undefined ? 0 : 2));
        this.#writeCount(row.ageMs ?? 0);
        this.#writeKey(encoder.encode(row.clusterId));
        return EMPTY_BYTES;
      case 'record':
        this.#writeCount(row.record.createRevision);
        this.#writeCount(row.record.modRevision);
        this.#writeCount(row.record.version);
        this.#writeLifetime(row.record);
        this.#writeKey(row.record.key);
        return this.#writeValueLength(row.record.value);
      case 'put':
        this.#writeCount(row.revision);
        this.#writeLifetime(row);
        this.#writeKey(row.key);
        return row.value === 'keep' ? EMPTY_BYTES : this.#writeValueLength(row.value);
      case 'delete':
        this.#writeCount(row.revision);
        this.#writeKey(row.key);
        return EMPTY_BYTES;
    }
  }

  #writeByte(byte: number): void {
    this.#buffer[this.#filled] = byte;
    this.#filled += 1;
  }

  #writeCount(value: number): void {
    if (!Number.isSafeInteger(value) || value < 0) throw unwritable(`the number ${value}`);
    setUint53(this.#view, this.#filled, value);
    this.#filled += UINT53_BYTES;
  }

  #writeId(id: bigint): void {
    this.#view.setBigInt64(this.#filled, id);
    this.#filled += 8;
  }

  #writeLifetime({ lease, deadlineMs }: KeyLifetime): void {
    if (deadlineMs === undefined) this.#writeId(lease);
    else this.#writeCount(deadlineMs);
  }

  #writeKey(key: Bytes): void {
    if (key.length >= LONG_KEY_MARKER) throw unwritable(`a key of ${key.length} bytes`);
    this.#view.setUint16(this.#filled, key.length);
    this.#filled += 2;
    this.#buffer.set(key, this.#filled);
    this.#filled += key.length;
  }

  #writePrincipal(principal: string): void {
    this.#writeKey(encoder.encode(principal));
  }

  #writeValueLength(value: Bytes): Bytes {
    this.#view.setUint32(this.#filled, value.length);
    this.#filled += 4;
    return value;
  }

  #appendValue(value: Bytes): void {
    const freeBytes = Math.max(0, this.#chunkBytes - this.#filled);
    const isWhole = value.length <= freeBytes;
    const part = isWhole ? value : value.subarray(0, freeBytes);
    this.#buffer.set(part, this.#filled);
    this.#filled += part.length;
    this.#restOfValue = isWhole ? EMPTY_BYTES : value.subarray(freeBytes);
  }
}

function kindOf(row: StateRow): number {
  if (row.type === 'record' && row.record.deadlineMs !== undefined) return ROW_KIND.expiringRecord;
  if (row.type === 'clocks' && row.clockLagMs > 0) return ROW_KIND.laggingClocks;
  if (row.type !== 'put') return ROW_KIND[row.type];
  if (row.value === 'keep') {
    return row.deadlineMs === undefined ? ROW_KIND.keepingPut : ROW_KIND.expiringKeepingPut;
  }
  return row.deadlineMs === undefined ? ROW_KIND.put : ROW_KIND.expiringPut;
}

/**
 * A snapshot that could not be loaded must not be written, because the node would then delete the log before
 * it.
 */
function unwritable(what: string): QuorateError {
  return new QuorateError('INTERNAL', `cannot encode ${what} in a snapshot`);
}
