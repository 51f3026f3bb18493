/**
 * Imports a running etcd.
 *
 *   copy ─► rehearse ─► follow ─► the writers have stopped ─► compare ─► no write ─► finish ─► look for late writes
 *                         ▲                                                │
 *                         └────────────────────────────────────────────────┘ a write
 *
 * The rehearsal runs the steps of the end while the writers still work, so that a failure costs no downtime.
 *
 * The copy reads each page at the newest revision, so that no compaction can disturb it. The changes since
 * its beginning then make it consistent. If those were compacted, the keys are listed again, and only the
 * differences are copied.
 */
import { systemClock } from '../base/system-clock.ts';
import { sleep } from '../base/wait.ts';
import { keyToLatin1 } from '../kv/tables/key-text.ts';
import { type Bytes, type KvRecord, NO_LEASE, type Revision } from '../ops/records.ts';
import { errorWithHint, QuorateError } from '../wire/errors.ts';
import { type EtcdClient, isEtcdError } from './etcd-client.ts';
import { EtcdReader, type KeyChange, LATEST_REVISION, mapConcurrently } from './etcd-reader.ts';
import { type EtcdRules, NO_ETCD_RULES } from './etcd-rules.ts';
import { beginImport, dryRunFinish, finishImport, type ImportJob, toTtlMs } from './import-job.ts';
import { checkNoWritesAfterCutover } from './late-writes.ts';
import { LiveEtcdRules } from './live-etcd-rules.ts';
import { formatKeyForDisplay, type MigrationResult, reportKeys } from './reporter.ts';

/** The import finishes when `isAllowed` holds and etcd has had no write for `idleMs`. */
export interface CutoverOptions {
  readonly idleMs: number;
  /** Called once, when the copy has caught up and the end was rehearsed. */
  onCaughtUp(): void;
  isAllowed(): boolean;
}

const POLL_MS = 200;
/** Each question about the rules is an entry in the log of etcd. */
const RULES_POLL_MS = 3_000;
/** A failover or a restart of etcd fits into this time. */
export const RETRY_TIMEOUT_MS = 60_000;
/** How long etcd is observed after the import has finished. */
const AFTERWARDS_MS = 1_000;
const MAX_COMPARISONS = 3;

export class ClusterImport {
  readonly #job: ImportJob;
  readonly #source: EtcdReader;
  readonly #rules: LiveEtcdRules;
  /** The cluster has all changes up to this revision. */
  #revision: Revision = 0;
  /** `key` is null if the writes are unknown. */
  #lastWrite: { readonly atMs: number; readonly key: Bytes | null } = { atMs: performance.now(), key: null };
  #failedComparisons = 0;

  constructor(job: ImportJob, client: EtcdClient) {
    this.#job = job;
    this.#source = new EtcdReader(client);
    this.#rules = new LiveEtcdRules(client, job.reporter);
  }

  async run(cutover: CutoverOptions): Promise<MigrationResult> {
    const { writer, signal, reporter } = this.#job;
    const { client } = this.#source;
    await this.#source.keyCount();
    await this.#source.checkWatch();
    client.retryTimeoutMs = RETRY_TIMEOUT_MS;
    const rules = await this.#readRules();
    // If the import could never be allowed to finish, this throws before it begins.
    cutover.isAllowed();
    await beginImport(this.#job, rules);
    await this.#copy();
    // A compaction does not repeat the comparison here, because it may recur for as long as the writers work.
    do await this.#catchUp();
    while ((await this.#compare()) === 'repaired');
    await dryRunFinish(this.#job, this.#revision, rules);
    await this.#dryRunChangedRules();
    await this.#catchUp();
    cutover.onCaughtUp();
    const result = await this.#follow(cutover);
    reporter.notice('The cluster is serving clients. Checking for late writes to etcd.');
    await sleep(systemClock, AFTERWARDS_MS, signal);
    client.retryTimeoutMs = 0;
    const leaseOf = (text: string): bigint => writer.records.get(text)?.lease ?? NO_LEASE;
    await checkNoWritesAfterCutover(this.#source, { revision: result.revision, leaseOf, reporter });
    return result;
  }

  async #readRules(): Promise<EtcdRules> {
    return this.#job.skipsUsers ? NO_ETCD_RULES : await this.#rules.read();
  }

  async #dryRunChangedRules(): Promise<void> {
    if (this.#job.skipsUsers || !(await this.#rules.showsChange())) return;
    await dryRunFinish(this.#job, this.#revision, await this.#rules.read());
  }

  async #follow(cutover: CutoverOptions): Promise<MigrationResult> {
    const { writer, reporter, signal } = this.#job;
    let rulesCheckedAtMs = performance.now();
    for (;;) {
      const askedAtMs = performance.now();
      await this.#catchUp();
      const { atMs, key } = this.#lastWrite;
      if (cutover.isAllowed() && askedAtMs - atMs >= cutover.idleMs) {
        const result = await this.#tryToFinish();
        if (result !== null) return result;
      }
      if (askedAtMs - rulesCheckedAtMs >= RULES_POLL_MS) {
        // A failed comparison has copied records that may be newer than the revision.
        await this.#catchUp();
        await this.#dryRunChangedRules();
        rulesCheckedAtMs = performance.now();
      }
      const seconds = Math.floor((performance.now() - atMs) / 1_000);
      const last = key === null ? '' : `; last write ${seconds} s ago: ${formatKeyForDisplay(key)}`;
      const doing = cutover.isAllowed() ? 'waiting for the writes to stop' : 'following';
      const detail = `revision ${this.#revision}, ${writer.records.size} keys${last}`;
      reporter.progress(`${doing}: ${detail}`, { label: doing, detail });
      await sleep(systemClock, POLL_MS, signal);
    }
  }

  /** Returns null if the import has to go on. */
  async #tryToFinish(): Promise<MigrationResult | null> {
    const before = this.#lastWrite;
    if ((await this.#compare()) !== 'equal') return null;
    await this.#copyLeases();
    const rules = await this.#readRules();
    await this.#catchUp();
    return this.#lastWrite === before ? await finishImport(this.#job, this.#revision, rules) : null;
  }

  /** Makes the cluster equal to etcd, except for the changes that happen meanwhile. */
  async #copy(): Promise<void> {
    const { writer, reporter } = this.#job;
    const revision = await this.#source.revision();
    const total = await this.#source.keyCount();
    await this.#copyLeases();
    const missing = new Set(writer.records.keys());
    let count = 0;
    for await (const listed of this.#source.list(LATEST_REVISION)) {
      for (const { key } of listed) missing.delete(keyToLatin1(key));
      const keys = listed.filter((record) => !this.#has(record)).map(({ key }) => key);
      count += listed.length - keys.length;
      for await (const records of this.#source.fetch(keys, LATEST_REVISION)) {
        const changed = records.filter((record) => !this.#has(record));
        await this.#addLeasesOf(changed);
        for (const record of changed) await writer.put(record);
        count += changed.length;
        reportKeys(reporter, 'copying', count, Math.max(count, total));
      }
    }
    for (const text of missing) await writer.delete(text);
    this.#revision = revision;
  }

  /**
   * A listed record may lack its lease. Only a put changes the lease of a key, so its revision tells enough.
   */
  #has({ key, modRevision, lease }: KvRecord): boolean {
    const sent = this.#job.writer.records.get(keyToLatin1(key));
    return sent?.modRevision === modRevision && (lease === NO_LEASE || sent.lease === lease);
  }

  /** Also reads the known leases again, because a client may have reused an ID with a different TTL. */
  async #copyLeases(): Promise<void> {
    const ids = await this.#source.leaseIds();
    await this.#addLeases(ids);
    await this.#job.writer.keepOnlyLeases(ids);
  }

  async #addLeasesOf(records: readonly KvRecord[]): Promise<void> {
    const { leases } = this.#job.writer;
    const ids = new Set(records.map(({ lease }) => lease));
    await this.#addLeases([...ids].filter((id) => id !== NO_LEASE && !leases.has(id)));
  }

  async #addLeases(ids: readonly bigint[]): Promise<void> {
    const { writer } = this.#job;
    const leases = await mapConcurrently(
      ids,
      async (id) => [id, await this.#source.grantedSeconds(id)] as const,
    );
    for (const [id, seconds] of leases) await writer.addLease(id, toTtlMs(seconds));
  }

  /** Copies the changes up to a revision that was etcd's newest during the call. */
  async #catchUp(): Promise<void> {
    for (;;) {
      const newest = await this.#source.revision();
      if (newest < this.#revision) {
        const message = `the etcd revision decreased from ${this.#revision} to ${newest}`;
        throw new QuorateError('IMPORT_REJECTED', message);
      }
      const reached = await this.#source.readChanges(this.#revision, newest, (changes) =>
        this.#apply(changes),
      );
      if (reached !== null) {
        this.#revision = reached;
        return await this.#job.writer.flush();
      }
      this.#job.reporter.notice('etcd has compacted changes that were not copied yet; comparing all keys');
      await this.#copy();
      this.#lastWrite = { atMs: performance.now(), key: null };
    }
  }

  /**
   * The changes may be older than what the copy has read. The later ones follow, so the result is the same.
   */
  async #apply(changes: readonly KeyChange[]): Promise<void> {
    const { writer } = this.#job;
    const endedLeases = new Set<bigint>();
    await this.#addLeasesOf(changes.map(({ record }) => record));
    let written: Bytes | null = null;
    for (const change of changes) {
      const { record, isDeletion } = change;
      const text = keyToLatin1(record.key);
      const lease = writer.records.get(text)?.lease ?? NO_LEASE;
      if (written === null && (await this.#source.isWrite(change, lease, endedLeases))) written = record.key;
      await (isDeletion ? writer.delete(text) : writer.put(record));
    }
    if (written !== null) this.#lastWrite = { atMs: performance.now(), key: written };
  }

  /**
   * Lists etcd's keys anew, and copies again unless the import has exactly these, each at the same revision.
   */
  async #compare(): Promise<'equal' | 'repaired' | 'compacted'> {
    const { writer, reporter } = this.#job;
    let count = 0;
    let equal = 0;
    try {
      for await (const listed of this.#source.list(this.#revision)) {
        count += listed.length;
        equal += listed.filter((record) => this.#has(record)).length;
        reportKeys(reporter, 'comparing', count, writer.records.size);
      }
    } catch (error) {
      if (isEtcdError(error, 'compacted')) return 'compacted';
      throw error;
    }
    if (equal === count && equal === writer.records.size) {
      this.#failedComparisons = 0;
      return 'equal';
    }
    const message = `at revision ${this.#revision} etcd has ${count} keys and the import has ${writer.records.size}; ${equal} match`;
    this.#failedComparisons += 1;
    if (this.#failedComparisons === MAX_COMPARISONS) {
      const hint = 'the etcd members may be inconsistent; check with etcdctl endpoint hashkv --cluster';
      throw errorWithHint('IMPORT_REJECTED', message, hint);
    }
    reporter.notice(`${message}; copying the differences`);
    await this.#copy();
    return 'repaired';
  }
}
