/**
 * Copies the keys and leases of a cluster into an empty etcd, through the API of etcd on both sides. etcd
 * gives each key new revisions. Its own revision must be above the cluster's before the copy, so that none of
 * them is lower than before.
 *
 * etcd has no per-key TTL. An expiring key is attached to a lease with its remaining TTL instead, which it
 * shares with keys of a similar time.
 */

import { withOutcome } from '../admin/failures.ts';
import * as kv from '../etcd/schema/kv.ts';
import * as lease from '../etcd/schema/lease.ts';
import { SetDigest } from '../kv/digest/set-digest.ts';
import { RecordHasher } from '../kv/digest/state-hash.ts';
import { keyToLatin1 } from '../kv/tables/key-text.ts';
import { parseQueueKey } from '../ops/queue-records.ts';
import { type KvRecord, NO_LEASE, type Revision } from '../ops/records.ts';
import { errorWithHint, QuorateError } from '../wire/errors.ts';
import { type EtcdClient, isEtcdError } from './etcd-client.ts';
import { EtcdReader, LATEST_REVISION, mapConcurrently } from './etcd-reader.ts';
import { RETRY_TIMEOUT_MS } from './from-cluster.ts';
import { checkNoWritesAfterCutover } from './late-writes.ts';
import type { MigrationReporter, MigrationResult } from './reporter.ts';
import { reportKeys } from './reporter.ts';

const TXN = ['KV/Txn', kv.TxnRequest, kv.TxnResponse] as const;
const PUT = ['KV/Put', kv.PutRequest, kv.PutResponse] as const;
const GRANT = ['Lease/LeaseGrant', lease.LeaseGrantRequest, lease.LeaseGrantResponse] as const;
const RENEW = ['Lease/LeaseKeepAlive', lease.LeaseKeepAliveRequest, lease.LeaseKeepAliveResponse] as const;

/** Within etcd's default limits for a request. */
const MAX_TXN = { puts: 128, bytes: 1024 * 1024 } as const;
/**
 * What the advised `--bump-revision` leaves for the writes until the export: eleven days with 1,000 a second.
 */
const REVISION_MARGIN = 1e9;
/** A shorter lease could expire between two renewals during the copy. */
const MIN_LEASE_SECONDS = 5;

/**
 * Returns the remaining milliseconds of all keys that expire, by their Latin-1 text. etcd's API does not show
 * them.
 */
export type ListExpiringKeys = (revision: Revision) => Promise<ReadonlyMap<string, number>>;

export class EtcdExport {
  readonly #source: EtcdReader;
  readonly #target: EtcdReader;
  readonly #reporter: MigrationReporter;
  readonly #hasher = new RecordHasher();
  readonly #digest = new SetDigest();
  /** The leases that were granted in etcd. They must not expire there during the copy. */
  readonly #leases = new Map<bigint, { readonly seconds: number; renewAtMs: number }>();
  readonly #leaseOfKey = new Map<string, bigint>();
  #keyCount = 0;

  constructor(source: EtcdClient, target: EtcdClient, reporter: MigrationReporter) {
    this.#source = new EtcdReader(source);
    this.#target = new EtcdReader(target);
    this.#reporter = reporter;
  }

  async run(listExpiringKeys: ListExpiringKeys): Promise<MigrationResult> {
    const total = await this.#source.keyCount();
    const revision = await this.#source.revision();
    await this.#checkTarget(revision);
    try {
      return await this.#copy(total, revision, listExpiringKeys);
    } catch (error) {
      if (!QuorateError.is(error) || error.code !== 'UNAVAILABLE') throw error;
      throw withOutcome(
        error,
        'unknown',
        'etcd may have some of the keys; rerun the command for cleanup instructions',
      );
    }
  }

  async #copy(
    total: number,
    revision: Revision,
    listExpiringKeys: ListExpiringKeys,
  ): Promise<MigrationResult> {
    this.#source.client.retryTimeoutMs = RETRY_TIMEOUT_MS;
    this.#target.client.retryTimeoutMs = RETRY_TIMEOUT_MS;
    const expiring = await listExpiringKeys(revision);
    await this.#copyLeases();
    const leaseOfSeconds = await this.#grantLeasesFor(expiring.values());
    const withLease = (record: KvRecord): KvRecord => {
      const remainingMs = expiring.get(keyToLatin1(record.key));
      if (remainingMs === undefined) return record;
      return { ...record, lease: leaseOfSeconds.get(leaseSecondsFor(remainingMs)) ?? NO_LEASE };
    };
    const waiters: KvRecord[] = [];
    for await (const page of readAll(this.#source, revision)) {
      const records = page.map(withLease);
      for (const { key, lease: id } of records) {
        if (id !== NO_LEASE) this.#leaseOfKey.set(keyToLatin1(key), id);
      }
      // The other records have lost their lease since the revision.
      const alive = records.filter((record) => record.lease === NO_LEASE || this.#leases.has(record.lease));
      waiters.push(...alive.filter(isWaiter));
      for (const group of toTransactions(alive.filter((record) => !isWaiter(record)))) await this.#put(group);
      reportKeys(this.#reporter, 'copying', this.#keyCount, total);
    }
    for (const waiter of waiters.toSorted((a, b) => a.createRevision - b.createRevision)) {
      await this.#put([waiter]);
    }
    this.#warnOfJobs();
    await this.#compare();
    const leaseOf = (text: string): bigint => this.#leaseOfKey.get(text) ?? NO_LEASE;
    await checkNoWritesAfterCutover(this.#source, { revision, leaseOf, reporter: this.#reporter });
    await this.#renewLeases(Number.POSITIVE_INFINITY);
    return { revision, keyCount: this.#keyCount, leaseCount: this.#leases.size };
  }

  /** When the key of such a job expires, Quorate moves the job on, whereas etcd only deletes the key. */
  #warnOfJobs(): void {
    const dirs = Array.from(this.#leaseOfKey.keys(), (text) => parseQueueKey(text)?.dir);
    const count = dirs.filter((dir) => dir === 'delayed' || dir === 'running').length;
    if (count === 0) return;
    this.#reporter.notice(
      `delayed or running jobs: ${count}. etcd has no queues, so only a job's payload is retained after ` +
        'its delay or timeout. To keep the jobs, run quorate snapshot save FILE.',
    );
  }

  async #checkTarget(revision: Revision): Promise<void> {
    const count = await this.#target.keyCount();
    const own = await this.#target.revision();
    if (count > 0) {
      const hint =
        '--to must point to a new etcd, not the one you imported from. After an interrupted export, ' +
        'start over with another new etcd';
      throw errorWithHint('IMPORT_REJECTED', `etcd is not empty: it has ${count} keys`, hint);
    }
    if (own >= revision) return;
    const hint =
      'bump the revision first. Run etcdctl snapshot save empty.db, stop etcd, and start each member from the directory created by: ' +
      `etcdutl snapshot restore empty.db --bump-revision ${revision + REVISION_MARGIN} --mark-compacted --data-dir DIR ` +
      "(with the member's --name, --initial-cluster and --initial-advertise-peer-urls)";
    const message = `etcd is at revision ${own}, so clients would see the revision decrease from ${revision}`;
    throw errorWithHint('IMPORT_REJECTED', message, hint);
  }

  async #copyLeases(): Promise<void> {
    const ids = await this.#source.leaseIds();
    const all = await mapConcurrently(ids, async (id) => ({
      id,
      seconds: await this.#source.grantedSeconds(id),
    }));
    const alive = all.flatMap(({ id, seconds }) => (seconds === null ? [] : { id, seconds }));
    // The shortest leases come last, so that they need no renewal yet.
    await mapConcurrently(
      alive.toSorted((a, b) => b.seconds - a.seconds),
      async ({ id, seconds }) => {
        const renewAtMs = renewalTime(seconds);
        try {
          await this.#target.client.call(GRANT, { ID: id, TTL: seconds });
          this.#leases.set(id, { seconds, renewAtMs });
        } catch (error) {
          if (!isEtcdError(error, 'leaseExists')) throw error;
          this.#leases.set(id, { seconds, renewAtMs: 0 });
        }
      },
    );
  }

  /** Grants the leases for keys with these remaining times. Returns their ids by their seconds. */
  async #grantLeasesFor(remainingMs: Iterable<number>): Promise<ReadonlyMap<number, bigint>> {
    const all = [...new Set(Array.from(remainingMs, leaseSecondsFor))].toSorted((a, b) => b - a);
    const granted = await mapConcurrently(all, async (seconds) => {
      const renewAtMs = renewalTime(seconds);
      const { ID: id } = await this.#target.client.call(GRANT, { TTL: seconds });
      this.#leases.set(id, { seconds, renewAtMs });
      return [seconds, id] as const;
    });
    return new Map(granted);
  }

  async #renewLeases(dueAtMs: number): Promise<void> {
    const due = [...this.#leases].filter(([, { renewAtMs }]) => renewAtMs <= dueAtMs);
    await mapConcurrently(due, async ([id, granted]) => {
      granted.renewAtMs = renewalTime(granted.seconds);
      await this.#target.client.call(RENEW, { ID: id });
    });
  }

  async #put(records: readonly KvRecord[]): Promise<void> {
    const { client } = this.#target;
    await this.#renewLeases(performance.now());
    const puts = records.map(({ key, value, lease: id }) => ({ key, value, lease: id }));
    // A transaction would not fit around the largest value.
    if (puts.length === 1) await client.call(PUT, puts[0] ?? {});
    else await client.call(TXN, { success: puts.map((put) => ({ request_put: put })) });
    this.#addHashes(this.#digest, records);
    this.#keyCount += records.length;
  }

  #addHashes(digest: SetDigest, records: readonly KvRecord[]): void {
    for (const record of records) {
      digest.add(this.#hasher.hash({ ...record, createRevision: 0, modRevision: 0, version: 0 }));
    }
  }

  async #compare(): Promise<void> {
    const digest = new SetDigest();
    let count = 0;
    for await (const records of readAll(this.#target, LATEST_REVISION)) {
      this.#addHashes(digest, records);
      count += records.length;
      reportKeys(this.#reporter, 'comparing', count, this.#keyCount);
      await this.#renewLeases(performance.now());
    }
    if (digest.toHex() === this.#digest.toHex()) return;
    const message = `the ${count} keys in etcd differ from the ${this.#keyCount} that were copied`;
    throw errorWithHint('IMPORT_REJECTED', message, 'stop all etcd clients during the export');
  }
}

/**
 * Rounds a remaining time up to seconds with two significant digits, so that a million keys need only some
 * hundred leases.
 */
function leaseSecondsFor(remainingMs: number): number {
  const seconds = Math.max(MIN_LEASE_SECONDS, Math.ceil(remainingMs / 1_000));
  const step = 10 ** Math.max(0, String(seconds).length - 2);
  return step * Math.ceil(seconds / step);
}

function renewalTime(seconds: number): number {
  return performance.now() + (1_000 * seconds) / 3;
}

async function* readAll(reader: EtcdReader, revision: Revision): AsyncGenerator<readonly KvRecord[]> {
  for await (const listed of reader.list(revision)) {
    yield* reader.fetch(
      listed.map(({ key }) => key),
      revision,
    );
  }
}

/**
 * Whether the key waits in a lock or election of etcd. Their order is that of the create revisions, and must
 * stay.
 */
function isWaiter({ key, lease: id }: KvRecord): boolean {
  return id !== NO_LEASE && keyToLatin1(key).endsWith(id.toString(16));
}

function* toTransactions(records: readonly KvRecord[]): Generator<readonly KvRecord[]> {
  let group: KvRecord[] = [];
  let bytes: number = 0;
  for (const record of records) {
    const size = record.key.length + record.value.length;
    if (group.length === MAX_TXN.puts || (group.length > 0 && bytes + size > MAX_TXN.bytes)) {
      yield group;
      group = [];
      bytes = 0;
    }
    group.push(record);
    bytes += size;
  }
  if (group.length > 0) yield group;
}
