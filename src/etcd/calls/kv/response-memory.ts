/**
 * Decides which records of a response stay in memory until it is sent. The others are read again then
 * (streamed.ts).
 */
import type { KvRecord } from '../../../kv/contract/operation-and-query-types.ts';
import type { CallContext } from '../../contract/call-context.ts';
import { EtcdError, GRPC } from '../../contract/etcd-errors.ts';
import { StreamedItems } from '../../protobuf/streamed.ts';
import { RECORD_OVERHEAD_BYTES } from './key-ranges.ts';

/** The records of a response up to this size are covered by the fixed cost of a call. */
const UNCOUNTED_BYTES = 8 * 1024;
/** What the calls of one client may keep to save a second read, at most. */
const MAX_RETAINED_BYTES = 16 * 1024 * 1024;
/** The share of `clientMemoryBytes` that they may keep, if that is less. */
const RETAINED_SHARE = 1 / 32;
/** The limit for records that a response must keep in order to sort them. It allows about 400,000 keys. */
const MAX_SORTED_BYTES = 128 * 1024 * 1024;

export function estimateRecordMemory(records: readonly KvRecord[]): number {
  return records.reduce(
    (bytes, { key, value }) => bytes + RECORD_OVERHEAD_BYTES + key.length + value.length,
    0,
  );
}

/** The memory of one call's response. It counts against the client's limit until the call ends. */
export class ResponseMemory {
  readonly call: CallContext;
  #bytes = 0;
  #setHeldBytes: ((bytes: number) => void) | null = null;

  constructor(call: CallContext) {
    this.call = call;
  }

  /** Counts the records and returns true if there is room for them. */
  tryKeep(records: readonly KvRecord[]): boolean {
    const { link, node } = this.call;
    const bytes = estimateRecordMemory(records);
    const maxBytes = Math.min(MAX_RETAINED_BYTES, RETAINED_SHARE * node.limits.clientMemoryBytes);
    const isSmall = bytes === 0 || this.#bytes + bytes <= UNCOUNTED_BYTES;
    if (!isSmall && link.requestBytes + bytes > maxBytes) return false;
    this.add(bytes);
    return true;
  }

  /** Counts records that have to be sorted. Throws if there are too many. */
  keepForSorting(records: readonly KvRecord[]): void {
    const bytes = estimateRecordMemory(records);
    if (this.#bytes + bytes > MAX_SORTED_BYTES) {
      const message =
        'etcdserver: sorting this range requires more than 128 MiB; sort it by key, or narrow it';
      throw new EtcdError(GRPC.OUT_OF_RANGE, message);
    }
    this.add(bytes);
  }

  /** Counts `bytes`, or releases them if they are negative. */
  add(bytes: number): void {
    this.#bytes += bytes;
    if (this.#setHeldBytes === null && this.#bytes <= UNCOUNTED_BYTES) return;
    const { link, signal } = this.call;
    if (signal.aborted) return;
    if (this.#setHeldBytes === null) {
      const setHeldBytes = link.createBufferMeter();
      signal.addEventListener('abort', () => setHeldBytes(0), { once: true });
      this.#setHeldBytes = setHeldBytes;
    }
    this.#setHeldBytes(this.#bytes);
  }

  /**
   * Returns records that are read while the response is sent. A page counts as unsent until the next one is
   * needed, so the node responds to the client's reads only as fast as the client takes the responses.
   */
  stream<Item>(
    pages: () => AsyncIterable<readonly KvRecord[]>,
    convert: (record: KvRecord) => Item,
  ): StreamedItems<Item> {
    const { link } = this.call;
    return new StreamedItems(async function* () {
      for await (const page of pages()) {
        const release = link.reserveUnsent(estimateRecordMemory(page));
        try {
          yield page.map(convert);
        } finally {
          release();
        }
      }
    });
  }
}
