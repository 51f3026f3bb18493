/**
 * Encodes the rows of a snapshot (state-codec.ts) into chunks of a fixed size. A large state has millions of rows, so
 * rows are written directly into the chunk. One buffer is reused for all chunks, because allocating memory costs more
 * than filling it.
 *
 * The buffer has an overflow area after the chunk, so a row's fields can be written without checking for the end of the
 * chunk. A value can be larger than the overflow area, so it is split at the end of the chunk. `next` moves the
 * overflow to the start of the buffer, and then appends the rest of the value:
 *
 *   ├──────────────── chunk ────────────────┤── overflow ──┤
 */
import type { Bytes } from '../../kv/contract/operation.ts';
import type { StateRow } from '../../kv/contract/state-row.ts';
import { QuorateError } from '../errors.ts';
import { packFrame } from '../frames/frame.ts';
import { FORMAT, keptReply, KIND, LENGTH_BYTES, ROW_BYTES_MAX } from './state-codec.ts';
import { setUint53, UINT53_BYTES } from '../bytes/uint53.ts';
import { encoder } from '../bytes/text-coders.ts';

/** Maximum size of a snapshot row without its value, in bytes. Its key and owner can each have up to 65,535 bytes. */
const HEAD_BYTES_MAX = 2 * 2 ** 16 + 64;
const NOTHING: Bytes = new Uint8Array(0);

export class StateRowWriter {
  readonly #chunkBytes: number;
  readonly #memory: Uint8Array;
  readonly #view: DataView;
  #filled = 0;
  #restOfValue = NOTHING;

  constructor(chunkBytes: number) {
    this.#chunkBytes = chunkBytes;
    this.#memory = new Uint8Array(chunkBytes + HEAD_BYTES_MAX);
    this.#view = new DataView(this.#memory.buffer);
  }

  /** Whether the current chunk is full. If so, take `chunk` and call `next` before writing another row. */
  get isFull(): boolean {
    return this.#filled >= this.#chunkBytes;
  }

  /** The bytes written to the current chunk so far. The view is valid until `next` is called. */
  get chunk(): Uint8Array {
    return this.#memory.subarray(0, Math.min(this.#filled, this.#chunkBytes));
  }

  /** Starts the next chunk with the bytes that did not fit in the full chunk. Call it only while `isFull`. */
  next(): void {
    this.#memory.copyWithin(0, this.#chunkBytes, this.#filled);
    this.#filled -= this.#chunkBytes;
    this.#fillWith(this.#restOfValue);
  }

  write(row: StateRow): void {
    // The stream begins with a format version byte. Write it before the `scalars` row, which is always the first row.
    if (row.type === 'scalars') this.#byte(FORMAT);
    const start = this.#filled;
    this.#filled += LENGTH_BYTES;
    const value = this.#writeHead(row);
    const length = this.#filled - start - LENGTH_BYTES + value.length;
    if (length > ROW_BYTES_MAX) throw new QuorateError('INTERNAL', `a row of ${length} bytes in a snapshot`);
    this.#view.setUint32(start, length);
    this.#fillWith(value);
  }

  /** Writes all fields of the row except its trailing value, and returns that value for the caller to write. */
  #writeHead(row: StateRow): Bytes {
    this.#byte(KIND[row.type]);
    switch (row.type) {
      case 'scalars':
        this.#count(row.appliedIndex);
        this.#count(row.clusterTimeMs);
        this.#count(row.revision);
        this.#count(row.floor);
        this.#count(row.origin.revision);
        this.#id(row.origin.idOffset);
        return NOTHING;
      case 'lease':
        this.#id(row.id);
        this.#count(row.ttlMs);
        this.#count(row.deadlineMs);
        this.#count(row.isInherited ? 1 : 0);
        this.#caller(row.caller);
        return NOTHING;
      case 'session':
        this.#id(row.id);
        this.#id(row.number);
        this.#count(row.ttlMs);
        this.#count(row.deadlineMs);
        this.#count(row.acknowledgedThrough);
        this.#caller(row.caller);
        return NOTHING;
      case 'answered':
        this.#id(row.session);
        this.#count(row.sequence);
        return this.#valueHead(packFrame([row.reply], keptReply));
      case 'fence':
        this.#key(row.prefix);
        this.#caller(row.caller);
        return this.#valueHead(row.line);
      case 'record':
        this.#count(row.record.createRevision);
        this.#count(row.record.modRevision);
        this.#count(row.record.version);
        this.#id(row.record.lease);
        this.#key(row.record.key);
        return this.#valueHead(row.record.value);
      case 'put':
        this.#count(row.revision);
        this.#id(row.lease);
        this.#key(row.key);
        return this.#valueHead(row.value);
      case 'delete':
        this.#count(row.revision);
        this.#key(row.key);
        return NOTHING;
    }
  }

  #byte(byte: number): void {
    this.#memory[this.#filled] = byte;
    this.#filled += 1;
  }

  #count(value: number): void {
    setUint53(this.#view, this.#filled, value);
    this.#filled += UINT53_BYTES;
  }

  #id(id: bigint): void {
    this.#view.setBigInt64(this.#filled, id);
    this.#filled += 8;
  }

  #key(key: Bytes): void {
    this.#view.setUint16(this.#filled, key.length);
    this.#memory.set(key, this.#filled + 2);
    this.#filled += 2 + key.length;
  }

  #caller(caller: string): void {
    this.#key(encoder.encode(caller));
  }

  #valueHead(value: Bytes): Bytes {
    this.#view.setUint32(this.#filled, value.length);
    this.#filled += 4;
    return value;
  }

  #fillWith(value: Bytes): void {
    const room = Math.max(0, this.#chunkBytes - this.#filled);
    const isWhole = value.length <= room;
    const part = isWhole ? value : value.subarray(0, room);
    this.#memory.set(part, this.#filled);
    this.#filled += part.length;
    this.#restOfValue = isWhole ? NOTHING : value.subarray(room);
  }
}
