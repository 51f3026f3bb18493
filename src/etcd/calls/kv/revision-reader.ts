/**
 * Reads a consistent view of the store at one revision. Quorate returns a range in pages, but etcd clients
 * expect a single response. All later pages are therefore read at the same revision as the first page.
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
import { EtcdError, etcdError, GRPC } from '../../contract/etcd-errors.ts';

const CURRENT_REVISION = 0;
const ONE_PAGE = 0;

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

/** A state of the store that does not change while it is read. */
export interface RecordSource {
  /** Returns the records of those keys that exist, in the order of `keys`. */
  get(keys: readonly Bytes[]): Promise<readonly KvRecord[]>;
  count(range: KeyRange): Promise<number>;
  pages(range: KeyRange, options: RangeScanOptions): AsyncIterable<readonly KvRecord[]>;
}

interface RevisionReaderOptions {
  /** The revision to read; 0 means the revision that is current at the first read. */
  readonly at: number;
  readonly isSerializable: boolean;
  /** A revision that the node is already known to have applied. */
  readonly minRevision?: number;
  /**
   * True if the call has already changed keys. The client must then not retry it, so a failed read is
   * reported as a timeout, after which etcd's clients do not retry a write.
   */
  readonly isAfterWrite?: boolean;
}

export class RevisionReader implements RecordSource {
  readonly #call: CallContext;
  readonly #isSerializable: boolean;
  #at: number;
  readonly #isAfterWrite: boolean;
  /**
   * The store's revision at the first read, or `minRevision`. It is the revision in the response header, from
   * which a client starts its watch, so it must not move on while the pages of an older state are read.
   */
  revision: number;
  term = 0;

  constructor(
    call: CallContext,
    { at, isSerializable, minRevision = 0, isAfterWrite = false }: RevisionReaderOptions,
  ) {
    this.#isAfterWrite = isAfterWrite;
    this.#call = call;
    this.#isSerializable = isSerializable;
    this.#at = Math.max(CURRENT_REVISION, at);
    this.revision = minRevision;
  }

  async get(keys: readonly Bytes[]): Promise<readonly KvRecord[]> {
    const result = await this.#read({ type: 'get', keys });
    const got = result.type === 'historical' ? result.result : result;
    if (got.type === 'get') return got.records.filter((record) => record !== null);
    throw new QuorateError('INTERNAL', `unexpected response to a get: ${got.type}`);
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
    if (scan.type !== 'scan') {
      throw new QuorateError('INTERNAL', `unexpected response to a scan: ${scan.type}`);
    }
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
    for (;;) {
      const isFirst = this.revision === 0;
      if (!isFirst && this.#call.signal.aborted) {
        throw new EtcdError(GRPC.CANCELLED, 'the client canceled the call');
      }
      try {
        return await this.#readOnce(read, filter);
      } catch (error) {
        // A read waits while the client has unread responses, and a slow client may need long for them.
        const isTimeout = QuorateError.is(error) && error.code === 'TIMEOUT';
        if (isTimeout && !isFirst && this.#call.link.unsentBytes > 0) continue;
        throw this.#isAfterWrite ? etcdError('timeoutByLeader') : error;
      }
    }
  }

  async #readOnce(
    read: Exclude<Read, { type: 'historical' }>,
    filter?: RevisionFilter,
  ): Promise<AnyQueryResult> {
    const isPlain = this.#at === CURRENT_REVISION && filter === undefined;
    const { result, revision, term } = await this.#call.link.read({
      timeoutMs: this.#call.timeoutMs,
      // Only the first read has to be linearizable. It fixes the revision, so later reads can use local
      // state.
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

/**
 * Returns the part of the range that remains to be scanned: the keys after `last`, or before it if `reverse`.
 */
function remainingRange({ start, end }: KeyRange, last: Bytes, reverse: boolean): KeyRange {
  return reverse ? { start, end: last } : { start: Buffer.concat([last, Buffer.of(0)]), end };
}
