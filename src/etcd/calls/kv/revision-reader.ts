/**
 * Reads a consistent view of the store at one revision. Quorate returns a range in pages, but etcd clients expect a
 * single response. All later pages are therefore read at the same revision as the first page.
 */
import type {
  AnyQueryResult,
  Bytes,
  KeyRange,
  KvRecord,
  Read,
  RevisionFilter,
} from '../../../kv/contract/operation-and-query-types.ts';
import { QuorateError } from '../../../wire/errors.ts';
import type { CallContext } from '../../contract/call-context.ts';
import { EtcdError, GRPC } from '../../contract/etcd-errors.ts';
import { RECORD_BYTES } from './key-ranges.ts';

const CURRENT_REVISION = 0;
const ONE_PAGE = 0;
/** Memory limit for the records of one range response. It allows about 400,000 small records. */
const MAX_RANGE_BYTES = 128 * 1024 * 1024;

export interface RangeScanOptions {
  /** The maximum number of records to read. */
  readonly maxRecords: number;
  readonly reverse: boolean;
  readonly keysOnly: boolean;
  readonly filter: RevisionFilter | undefined;
}

interface RangePage {
  readonly records: readonly KvRecord[];
  readonly count: number;
  readonly rest: KeyRange | null;
}

export class RevisionReader {
  readonly #call: CallContext;
  readonly #isSerializable: boolean;
  #at: number;
  /** Reports the size of the buffered records to the node, which counts it against the client's memory limit. */
  #setHeldBytes: ((bytes: number) => void) | null = null;
  /**
   * The store's revision at the first read, or `minRevision`. It is the revision in the response header, from which a
   * client starts its watch, so it must not move on while the pages of an older state are read.
   */
  revision: number;
  term = 0;

  /**
   * `at` is the revision to read; 0 means the revision that is current at the first read. `minRevision` is a revision
   * that the node is already known to have applied.
   */
  constructor(
    call: CallContext,
    { at, isSerializable, minRevision = 0 }: { at: number; isSerializable: boolean; minRevision?: number },
  ) {
    this.#call = call;
    this.#isSerializable = isSerializable;
    this.#at = Math.max(CURRENT_REVISION, at);
    this.revision = minRevision;
  }

  async get(key: Bytes): Promise<KvRecord | null> {
    const result = await this.#read({ type: 'get', keys: [key] });
    const got = result.type === 'historical' ? result.result : result;
    if (got.type === 'get') return got.records[0] ?? null;
    throw new QuorateError('INTERNAL', `a get was answered with ${got.type}`);
  }

  /** Checks that the snapshot's revision can be read. Throws if it is compacted or in the future. */
  async checkRevision(): Promise<void> {
    await this.#read({ type: 'get', keys: [] });
  }

  async count(range: KeyRange): Promise<number> {
    let count = 0;
    let left: KeyRange | null = range;
    while (left !== null) {
      const page = await this.#readPage(left, { reverse: false, keysOnly: true, filter: undefined }, 'count');
      count += page.count;
      left = page.rest;
    }
    return count;
  }

  async scan(range: KeyRange, options: RangeScanOptions): Promise<readonly KvRecord[]> {
    const records: KvRecord[] = [];
    let bytes = 0;
    for await (const page of this.pages(range, options)) {
      if (records.length > 0) this.#chargeBufferedBytes(bytes);
      for (const record of page) {
        records.push(record);
        bytes += RECORD_BYTES + record.key.length + record.value.length;
      }
    }
    return records;
  }

  async *pages(
    range: KeyRange,
    { maxRecords, ...wanted }: RangeScanOptions,
  ): AsyncGenerator<readonly KvRecord[]> {
    let count = 0;
    let left: KeyRange | null = range;
    while (left !== null && count < maxRecords) {
      const limit = Number.isSafeInteger(maxRecords) ? maxRecords - count : ONE_PAGE;
      const page = await this.#readPage(left, wanted, limit);
      yield page.records;
      count += page.records.length;
      left = page.rest;
    }
  }

  /**
   * Counts `bytes`, the size of the records read so far, against the client's memory limit. The records stay in memory
   * until the whole response is sent. Throws if the range is too large or the call was cancelled.
   */
  #chargeBufferedBytes(bytes: number): void {
    const { link, signal } = this.#call;
    if (signal.aborted) throw new EtcdError(GRPC.CANCELLED, 'the client has cancelled the call');
    if (bytes > MAX_RANGE_BYTES) {
      const message =
        'etcdserver: the records of the range take more than 128 MiB; read it in pages, with a limit';
      throw new EtcdError(GRPC.OUT_OF_RANGE, message);
    }
    if (this.#setHeldBytes === null) {
      const held = link.createBufferMeter();
      signal.addEventListener('abort', () => held(0), { once: true });
      this.#setHeldBytes = held;
    }
    this.#setHeldBytes(bytes);
  }

  async #readPage(
    range: KeyRange,
    { reverse, keysOnly, filter }: Omit<RangeScanOptions, 'maxRecords'>,
    limit: number | 'count',
  ): Promise<RangePage> {
    const countOnly = limit === 'count';
    const result = await this.#read(
      { type: 'scan', range, limit: countOnly ? ONE_PAGE : limit, reverse, keysOnly, countOnly },
      filter,
    );
    const scan = result.type === 'historical' ? result.result : result;
    if (scan.type !== 'scan') throw new QuorateError('INTERNAL', `a scan was answered with ${scan.type}`);
    const last =
      result.type === 'historical'
        ? result.resume
        : scan.more && !countOnly
          ? scan.records.at(-1)?.key
          : null;
    const rest = last === null || last === undefined ? null : remainingRange(range, last, reverse);
    return { records: scan.records, count: scan.count, rest };
  }

  async #read(read: Exclude<Read, { type: 'historical' }>, filter?: RevisionFilter): Promise<AnyQueryResult> {
    const isPlain = this.#at === CURRENT_REVISION && filter === undefined;
    const { result, revision, term } = await this.#call.link.read({
      timeoutMs: this.#call.timeoutMs,
      // Only the first read has to be linearizable. It fixes the revision, so later reads can use local state.
      level: this.#isSerializable || this.revision > 0 ? 'local' : 'linearizable',
      minRevision: this.revision,
      query: isPlain ? read : { type: 'historical', revision: this.#at, read, filter },
    });
    if (this.#at === CURRENT_REVISION) this.#at = revision;
    if (this.revision === 0) this.revision = revision;
    this.term = term;
    return result;
  }
}

/** Returns the part of the range that remains to be scanned: the keys after `last`, or before it if `reverse`. */
function remainingRange({ start, end }: KeyRange, last: Bytes, reverse: boolean): KeyRange {
  return reverse ? { start, end: last } : { start: Buffer.concat([last, Buffer.of(0)]), end };
}
