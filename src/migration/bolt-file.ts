/**
 * Reads a file of bbolt, in which etcd keeps its data: a B+ tree of pages, whose leaves may hold further
 * trees, called buckets. Numbers are little-endian.
 *
 *   page            8 id, 2 flags, 2 count, 4 number of further pages; then `count` elements of 16 bytes
 *   branch element  4 distance to the key, 4 key length, 8 page of the child
 *   leaf element    4 flags, 4 distance to the key, 4 key length, 4 value length. The value follows the key
 *   bucket          8 root page, 8 unused. If the root is 0, the page follows
 *   pages 0 and 1   after the header: 4 magic, 4 version, 4 page size, 4 flags, 16 root bucket, 8 free list,
 *                   8 number of pages, 8 transaction, 8 FNV-1a of these fields. The later transaction counts
 *
 * `etcdctl snapshot save` appends the SHA-256 of the file. A member's own file has no checksum of its data.
 */
import { createHash } from 'node:crypto';
import { fstatSync, readSync } from 'node:fs';

import { errorWithHint, type QuorateError } from '../wire/errors.ts';

const HEADER_BYTES = 16;
const ELEMENT_BYTES = 16;
const BUCKET_BYTES = 16;
const META = {
  magic: 16,
  version: 20,
  pageBytes: 24,
  root: 32,
  pages: 56,
  transaction: 64,
  checksum: 72,
  end: 80,
};
const MAGIC = 0xed_0c_da_ed;
const VERSION = 2;
const BRANCH = 1;
const LEAF = 2;
const SHA256_BYTES = 32;
const PAGE_SIZES = [4_096, 8_192, 16_384, 32_768, 65_536];
const READ_BYTES = 1024 * 1024;

export type BoltEntry = readonly [key: Buffer, value: Buffer];

export class BoltFile {
  readonly #fd: number;
  readonly #name: string;
  readonly #meta: Buffer;
  readonly #pageBytes: number;
  readonly #pageCount: number;
  /** True if the file ends with a SHA-256, which was checked. */
  readonly hasChecksum: boolean;

  /** `name` is for errors. The caller closes `fd`. */
  constructor(fd: number, name: string) {
    this.#fd = fd;
    this.#name = name;
    this.#meta = this.#readMeta();
    this.#pageBytes = this.#meta.readUInt32LE(META.pageBytes);
    this.#pageCount = Number(this.#meta.readBigUInt64LE(META.pages));
    const { size } = fstatSync(fd);
    this.hasChecksum = size % this.#pageBytes === SHA256_BYTES;
    const isWhole = this.hasChecksum || size % this.#pageBytes === 0;
    if (!isWhole || size < this.#pageCount * this.#pageBytes) throw this.corrupt('the file is truncated');
    if (this.hasChecksum) this.#checkSha256(size - SHA256_BYTES);
  }

  #readMeta(): Buffer {
    const [newest] = [0, ...PAGE_SIZES]
      .map((at) => this.#read(at, META.end))
      .filter(isMeta)
      .toSorted((a, b) => Number(b.readBigUInt64LE(META.transaction) - a.readBigUInt64LE(META.transaction)));
    if (newest !== undefined) return newest;
    throw this.notOfEtcd('invalid file header');
  }

  #checkSha256(bytes: number): void {
    const hash = createHash('sha256');
    for (let at = 0; at < bytes; at += READ_BYTES) {
      hash.update(this.#read(at, Math.min(READ_BYTES, bytes - at)));
    }
    if (!hash.digest().equals(this.#read(bytes, SHA256_BYTES))) throw this.corrupt('checksum mismatch');
  }

  /**
   * Whether another process has written to the file since it was opened. What was read may then be
   * inconsistent.
   */
  get hasChanged(): boolean {
    return !this.#readMeta().equals(this.#meta);
  }

  /**
   * Yields the entries of a bucket from the last key to the first. Yields nothing if there is no such bucket.
   */
  *entriesBackwards(bucket: string): Generator<BoltEntry> {
    const [, header] =
      [...this.#walkBucket(this.#meta.subarray(META.root))].find(([key]) => key.toString() === bucket) ?? [];
    if (header !== undefined) yield* this.#walkBucket(header);
  }

  *#walkBucket(header: Buffer): Generator<BoltEntry> {
    const root = this.#slice(header, 0, BUCKET_BYTES).readBigUInt64LE(0);
    const seen = new Set<number>();
    let later: Buffer | null = null;
    for (const entry of this.#walk(
      root === 0n ? header.subarray(BUCKET_BYTES) : this.#page(root, seen),
      seen,
    )) {
      if (later !== null && entry[0].compare(later) >= 0) throw this.corrupt('keys are out of order');
      [later] = entry;
      yield entry;
    }
  }

  *#walk(page: Buffer, seen: Set<number>): Generator<BoltEntry> {
    const header = this.#slice(page, 0, HEADER_BYTES);
    const flags = header.readUInt16LE(8);
    const count = header.readUInt16LE(10);
    if (flags !== BRANCH && flags !== LEAF) throw this.corrupt('unexpected B+tree page type');
    for (let index = count - 1; index >= 0; index -= 1) {
      const at = HEADER_BYTES + index * ELEMENT_BYTES;
      const element = this.#slice(page, at, ELEMENT_BYTES);
      if (flags === BRANCH) {
        yield* this.#walk(this.#page(element.readBigUInt64LE(8), seen), seen);
        continue;
      }
      const keyAt = at + element.readUInt32LE(4);
      const keyBytes = element.readUInt32LE(8);
      yield [
        this.#slice(page, keyAt, keyBytes),
        this.#slice(page, keyAt + keyBytes, element.readUInt32LE(12)),
      ];
    }
  }

  #page(id: bigint, seen: Set<number>): Buffer {
    const number = Number(id);
    if (number >= this.#pageCount || seen.has(number)) throw this.corrupt(`invalid reference to page ${id}`);
    seen.add(number);
    const first = this.#read(number * this.#pageBytes, this.#pageBytes);
    const pages = 1 + this.#slice(first, 12, 4).readUInt32LE();
    if (first.readBigUInt64LE(0) !== id || number + pages > this.#pageCount) {
      throw this.corrupt(`page ${id} has an invalid header`);
    }
    return pages === 1 ? first : this.#read(number * this.#pageBytes, pages * this.#pageBytes);
  }

  #slice(page: Buffer, at: number, length: number): Buffer {
    if (at + length > page.length) throw this.corrupt('an element exceeds its page bounds');
    return page.subarray(at, at + length);
  }

  /** Returns fewer bytes at the end of the file. */
  #read(position: number, length: number): Buffer {
    const buffer = Buffer.allocUnsafe(length);
    return buffer.subarray(0, readSync(this.#fd, buffer, 0, length, position));
  }

  notOfEtcd(why: string): QuorateError {
    const hint =
      'create one with etcdctl snapshot save; for other stores, see docs/guide/import.md#consul-and-etcd';
    return errorWithHint('FORMAT_UNSUPPORTED', `${this.#name} is not an etcd snapshot: ${why}`, hint);
  }

  corrupt(why: string): QuorateError {
    const hint = 'take a new snapshot with etcdctl snapshot save';
    return errorWithHint('CORRUPT', `${this.#name} is corrupt: ${why}`, hint);
  }
}

function isMeta(page: Buffer): boolean {
  if (page.length < META.end || page.readUInt32LE(META.magic) !== MAGIC) return false;
  let hash = 0xcb_f2_9c_e4_84_22_23_25n;
  for (const byte of page.subarray(META.magic, META.checksum)) {
    hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x1_00_00_00_01_b3n);
  }
  return (
    hash === page.readBigUInt64LE(META.checksum) &&
    page.readUInt32LE(META.version) === VERSION &&
    PAGE_SIZES.includes(page.readUInt32LE(META.pageBytes))
  );
}
