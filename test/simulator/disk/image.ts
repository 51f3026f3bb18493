/**
 * A disk image holds the stored data of one data directory: the records of the log's database, and the other
 * files. Applying a `DiskChange` to an image returns the inverse change, so that any subset of recent changes
 * can be undone.
 */
import type { EngineRecord } from '../../../src/storage/contract/interfaces.ts';
import { keyText, OrderedRecords } from './ordered-records.ts';

export type DiskChange =
  | {
      readonly kind: 'batch';
      readonly deletes: readonly Uint8Array[];
      readonly puts: readonly EngineRecord[];
    }
  | {
      readonly kind: 'overwrite';
      readonly name: string;
      readonly offset: number;
      readonly content: Uint8Array;
    }
  /** Replaces a whole file; a `content` of null deletes the file. */
  | { readonly kind: 'replace'; readonly name: string; readonly content: Uint8Array | null }
  /** Replaces the log's whole database; `records` of null deletes the database. */
  | { readonly kind: 'log'; readonly records: OrderedRecords | null }
  | { readonly kind: 'directory'; readonly dir: 'directory' | 'log'; readonly exists: boolean };

/** A change that does nothing. `DiskImage.apply` returns it as the inverse of a change that had no effect. */
const NO_CHANGE: DiskChange = { kind: 'batch', deletes: [], puts: [] };

export class DiskImage {
  /** True if the data directory exists. */
  exists = false;
  /** True if the log's database exists. */
  hasLog = false;
  records = new OrderedRecords();
  readonly files = new Map<string, Uint8Array>();
  /**
   * The file buffers that were allocated with spare capacity, so that a growing file is not copied on every
   * append.
   */
  readonly #growableBuffers = new WeakSet<ArrayBufferLike>();

  /** Returns an independent copy of the image. The copy shares only immutable records with the original. */
  copy(): DiskImage {
    const copy = new DiskImage();
    copy.copyFrom(this);
    return copy;
  }

  copyFrom(other: DiskImage): void {
    this.exists = other.exists;
    this.files.clear();
    for (const [name, content] of other.files) this.files.set(name, content.slice());
    this.copyLogFrom(other);
  }

  /**
   * Replaces this image's log database with a copy of the other image's. The other files stay as they are.
   */
  copyLogFrom(other: DiskImage): void {
    this.hasLog = other.hasLog;
    this.records = other.records.copy();
  }

  /**
   * Applies the change and returns its inverse. A write into a directory that does not exist has no effect.
   */
  apply(change: DiskChange): DiskChange {
    switch (change.kind) {
      case 'directory':
        return this.#setDirectoryExists(change.dir, change.exists);
      case 'log': {
        const records = this.hasLog ? this.records : null;
        this.hasLog = change.records !== null;
        this.records = change.records ?? new OrderedRecords();
        return { kind: 'log', records };
      }
      case 'batch':
        return this.hasLog ? this.#applyBatch(change.deletes, change.puts) : NO_CHANGE;
      case 'overwrite':
        return this.#overwrite(change.name, change.offset, change.content);
      case 'replace': {
        if (!this.exists) return NO_CHANGE;
        const content = this.files.get(change.name) ?? null;
        if (change.content === null) this.files.delete(change.name);
        else this.files.set(change.name, change.content.slice());
        return { kind: 'replace', name: change.name, content };
      }
    }
  }

  /**
   * Flips one bit of the record at `position`. `bit` counts through the bits of the key, then those of the
   * value.
   */
  flipRecordBit(position: number, bit: number): void {
    const record = this.records.at(position);
    if (record === undefined) throw new RangeError(`there is no record ${position}`);
    const bytes = Buffer.concat([record.key, record.value]);
    flipBit(bytes, bit);
    const key = bytes.subarray(0, record.key.length);
    this.records.delete(keyText(record.key));
    this.records.set(keyText(key), { key, value: bytes.subarray(key.length) });
  }

  flipFileBit(name: string, bit: number): void {
    const file = this.files.get(name);
    if (file === undefined) throw new RangeError(`there is no file ${name}`);
    flipBit(file, bit);
  }

  #setDirectoryExists(dir: 'directory' | 'log', exists: boolean): DiskChange {
    const was = dir === 'log' ? this.hasLog : this.exists;
    if (dir === 'log') this.hasLog = exists;
    else this.exists = exists;
    return { kind: 'directory', dir, exists: was };
  }

  #applyBatch(deletes: readonly Uint8Array[], puts: readonly EngineRecord[]): DiskChange {
    const before = new Map<string, { readonly key: Uint8Array; readonly old: EngineRecord | undefined }>();
    const keep = (key: Uint8Array): string => {
      const text = keyText(key);
      if (!before.has(text)) before.set(text, { key, old: this.records.get(text) });
      return text;
    };
    for (const key of deletes) this.records.delete(keep(key));
    for (const record of puts) this.records.set(keep(record.key), record);
    const touched = [...before.values()];
    return {
      kind: 'batch',
      deletes: touched.flatMap(({ key, old }) => (old === undefined ? [key] : [])),
      puts: touched.flatMap(({ old }) => (old === undefined ? [] : [old])),
    };
  }

  #overwrite(name: string, offset: number, content: Uint8Array): DiskChange {
    const file = this.files.get(name);
    if (file === undefined) return NO_CHANGE;
    const end = offset + content.length;
    if (end > file.length) {
      this.files.set(name, this.#extendFile(file, offset, content));
      return { kind: 'replace', name, content: file };
    }
    const old = file.slice(offset, end);
    file.set(content, offset);
    return { kind: 'overwrite', name, offset, content: old };
  }

  /**
   * Returns a longer version of `file`, with `content` written at `offset`. The original `file` is not
   * modified.
   */
  #extendFile(file: Uint8Array, offset: number, content: Uint8Array): Uint8Array {
    const end = offset + content.length;
    const hasCapacity =
      this.#growableBuffers.has(file.buffer) && end <= file.buffer.byteLength && offset >= file.length;
    const buffer = hasCapacity ? new Uint8Array(file.buffer) : new Uint8Array(2 * end);
    if (!hasCapacity) {
      buffer.set(file);
      this.#growableBuffers.add(buffer.buffer);
    }
    buffer.set(content, offset);
    return buffer.subarray(0, end);
  }
}

function flipBit(bytes: Uint8Array, bit: number): void {
  const at = bit >> 3;
  if (at >= bytes.length) throw new RangeError(`there is no bit ${bit}`);
  bytes[at] = (bytes[at] ?? 0) ^ (1 << (bit & 7));
}
