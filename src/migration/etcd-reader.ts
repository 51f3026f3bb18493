/** Reads the keys, changes and leases of a running cluster through etcd's API. */
import { EtcdError, etcdError, GRPC } from '../etcd/contract/etcd-errors.ts';
import type { PartialMessage } from '../etcd/protobuf/message.ts';
import { type KeyValue, RangeRequest, RangeResponse } from '../etcd/schema/kv.ts';
import * as lease from '../etcd/schema/lease.ts';
import { WatchRequest, WatchResponse } from '../etcd/schema/watch.ts';
import { type Bytes, type KvRecord, NO_LEASE, type Revision } from '../ops/records.ts';
import { QuorateError } from '../wire/errors.ts';
import { type EtcdClient, isEtcdError } from './etcd-client.ts';

const RANGE = ['KV/Range', RangeRequest, RangeResponse] as const;
const WATCH = ['Watch/Watch', WatchRequest, WatchResponse] as const;
const LEASES = ['Lease/LeaseLeases', lease.LeaseLeasesRequest, lease.LeaseLeasesResponse] as const;
const TIME_TO_LIVE = [
  'Lease/LeaseTimeToLive',
  lease.LeaseTimeToLiveRequest,
  lease.LeaseTimeToLiveResponse,
] as const;

/** As the start of a range, the first key. As its end, no end. */
const ZERO = Uint8Array.of(0);
/** In a read, the newest revision. */
export const LATEST_REVISION = 0;
/** etcd counts all further keys for each page, so small pages would make a list slow. */
const KEYS_PER_PAGE = 10_000;
/** etcd limits a page only by its number of records, so that number follows the size of the page before. */
const VALUE_PAGE = { firstCount: 16, maxCount: 500, bytes: 4 * 1024 * 1024 } as const;
const CONCURRENT_CALLS = 8;

export interface KeyChange {
  /** Of a deletion, only the key and `modRevision` are set. */
  readonly record: KvRecord;
  readonly isDeletion: boolean;
}

export function toRecord(kv: KeyValue): KvRecord {
  const { key, value, create_revision: createRevision, mod_revision: modRevision, version, lease: id } = kv;
  return { key, value, createRevision, modRevision, version, lease: id };
}

/** Runs `each` for all items, a few at a time, and returns the results in order. */
export async function mapConcurrently<T, R>(
  items: readonly T[],
  each: (item: T) => Promise<R>,
): Promise<R[]> {
  const results: R[] = [];
  for (let at = 0; at < items.length; at += CONCURRENT_CALLS) {
    results.push(...(await Promise.all(items.slice(at, at + CONCURRENT_CALLS).map(each))));
  }
  return results;
}

export class EtcdReader {
  readonly client: EtcdClient;
  #clusterId: bigint | null = null;
  #valuePageCount: number = VALUE_PAGE.firstCount;

  constructor(client: EtcdClient) {
    this.client = client;
  }

  /** Returns the newest revision, with a linearizable read. */
  async revision(): Promise<Revision> {
    return (await this.#range({ key: ZERO, count_only: true })).header?.revision ?? 0;
  }

  async keyCount(): Promise<number> {
    return (await this.#range({ key: ZERO, range_end: ZERO, count_only: true })).count;
  }

  async #range(request: PartialMessage<RangeRequest>): Promise<RangeResponse> {
    const response = await this.client.call(RANGE, request);
    const id = response.header?.cluster_id ?? 0n;
    this.#clusterId ??= id;
    if (id !== this.#clusterId) {
      throw new QuorateError('WRONG_CLUSTER', 'the URLs belong to different clusters');
    }
    return response;
  }

  /**
   * Yields all records without their values, in pages. etcd 3.7 also leaves out their leases. With
   * `LATEST_REVISION`, each page may have another revision.
   */
  async *list(revision: Revision): AsyncGenerator<readonly KvRecord[]> {
    for (let key: Bytes | null = ZERO; key !== null;) {
      const page = await this.#range({
        key,
        range_end: ZERO,
        revision,
        keys_only: true,
        limit: KEYS_PER_PAGE,
      });
      yield page.kvs.map(toRecord);
      const last = page.kvs.at(-1);
      key = page.more && last !== undefined ? keyAfter(last.key) : null;
    }
  }

  /**
   * Yields, in pages, the records of those `keys` that exist, and perhaps others between them. `keys` are
   * sorted.
   */
  async *fetch(keys: readonly Bytes[], revision: Revision): AsyncGenerator<readonly KvRecord[]> {
    for (let at = 0; at < keys.length;) {
      const limit = this.#valuePageCount;
      const wanted = keys.slice(at, at + limit);
      const key = wanted[0];
      const last = wanted.at(-1) ?? ZERO;
      const { kvs, more } = await this.#range({ key, range_end: keyAfter(last), revision, limit });
      yield kvs.map(toRecord);
      const reached = more ? (kvs.at(-1)?.key ?? last) : last;
      at += wanted.filter((each) => Buffer.compare(each, reached) <= 0).length;
      const bytes = kvs.reduce((sum, { value }) => sum + value.length, 1);
      const fitting = Math.ceil((Math.max(1, kvs.length) * VALUE_PAGE.bytes) / bytes);
      this.#valuePageCount = Math.min(2 * limit, fitting, VALUE_PAGE.maxCount);
    }
  }

  /** Throws unless all keys can be watched. `readChanges` opens no watch until there is a change. */
  async checkWatch(): Promise<void> {
    await this.client.retry(async () => {
      for await (const response of this.client.stream(WATCH, {
        create_request: { key: ZERO, range_end: ZERO },
      })) {
        if (!response.canceled) return;
        throw new EtcdError(GRPC.UNAVAILABLE, `the watch was canceled: ${response.cancel_reason}`);
      }
      throw new EtcdError(GRPC.UNAVAILABLE, 'the watch stream closed');
    });
  }

  /**
   * Passes the changes after the revision `after` to `apply`, in order, at least up to `until`. Returns the
   * revision of the last one, or null if some are no longer known. After a broken connection, changes may be
   * passed again.
   */
  async readChanges(
    after: Revision,
    until: Revision,
    apply: (changes: readonly KeyChange[]) => Promise<void>,
  ): Promise<Revision | null> {
    let reached = after;
    const watch = async (): Promise<void> => {
      const create = { key: ZERO, range_end: ZERO, start_revision: reached + 1, fragment: true };
      let last = reached;
      for await (const response of this.client.stream(WATCH, { create_request: create })) {
        if (response.compact_revision > 0) throw etcdError('compacted');
        if (response.canceled) {
          throw new EtcdError(GRPC.UNAVAILABLE, `the watch was canceled: ${response.cancel_reason}`);
        }
        const changes = response.events.flatMap(({ type, kv }) =>
          kv === undefined ? [] : { record: toRecord(kv), isDeletion: type === 'DELETE' },
        );
        // Every revision changes a key, so a gap means that a compaction has removed changes.
        for (const { record } of changes) {
          if (record.modRevision > last + 1) throw etcdError('compacted');
          last = record.modRevision;
        }
        await apply(changes);
        if (!response.fragment) reached = last;
        if (reached >= until) return;
      }
      throw new EtcdError(GRPC.UNAVAILABLE, 'the watch stream closed');
    };
    try {
      if (reached < until) await this.client.retry(watch);
      return reached;
    } catch (error) {
      if (isEtcdError(error, 'compacted')) return null;
      throw error;
    }
  }

  /** Whether a client made the change. `leaseBefore` is the lease of the key. Lease expiry does not count. */
  async isWrite({ isDeletion }: KeyChange, leaseBefore: bigint, ended: Set<bigint>): Promise<boolean> {
    if (!isDeletion || leaseBefore === NO_LEASE) return true;
    if (ended.has(leaseBefore)) return false;
    if ((await this.grantedSeconds(leaseBefore)) !== null) return true;
    ended.add(leaseBefore);
    return false;
  }

  async leaseIds(): Promise<readonly bigint[]> {
    // A member responds from its own state, which this read brings up to date.
    await this.revision();
    return (await this.client.call(LEASES, {})).leases.map(({ ID }) => ID);
  }

  /** Returns the TTL that the lease was granted, or null if it expired or was revoked. */
  async grantedSeconds(id: bigint): Promise<number | null> {
    const { grantedTTL } = await this.client.call(TIME_TO_LIVE, { ID: id });
    return grantedTTL > 0 ? grantedTTL : null;
  }
}

function keyAfter(key: Bytes): Bytes {
  return Buffer.concat([key, ZERO]);
}
