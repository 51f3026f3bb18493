/**
 * Sends the operations of one import (ops/imports.ts), one at a time. It remembers the revision and the hash
 * of each record that it has sent, which takes about 200 bytes plus the key, and no values.
 */
import { encodeChanges } from '../kv/access/change-codec.ts';
import type { AccessChange, ChangeRejection } from '../kv/access/changes.ts';
import type { Hash128 } from '../kv/digest/murmur128.ts';
import { SetDigest } from '../kv/digest/set-digest.ts';
import { RecordHasher } from '../kv/digest/state-hash.ts';
import { keyToLatin1, latin1ToBytes } from '../kv/tables/key-text.ts';
import type { ImportOperation } from '../ops/index.ts';
import type { KvRecord, Revision } from '../ops/records.ts';
import { errorWithHint, QuorateError } from '../wire/errors.ts';
import { DEFAULT_LIMITS } from '../wire/node-defaults.ts';
import { formatKeyForDisplay } from './reporter.ts';

/** Sends an operation until the cluster responds. Rejects if the response is a failure, or if it gives up. */
export type SendOperation = (operation: ImportOperation) => Promise<void>;

export interface AccessUpdate {
  /** The revision of the rules for which the changes were made. */
  readonly ifRevision: number;
  readonly changes: readonly AccessChange[];
}

export interface SentRecord extends Hash128, Pick<KvRecord, 'modRevision' | 'lease'> {}

/** A batch of this size fits the frames of a node with any limits. A larger record travels alone. */
const MAX_BATCH_BYTES = 256 * 1024;
/** At least what an item of a batch takes beside its key and value. It also keeps the lists short. */
const ITEM_BYTES = 64;
const STALE_RULES: ChangeRejection['reason'] = 'the access rules were modified concurrently';

export class ImportWriter {
  readonly #id: bigint;
  readonly #send: SendOperation;
  readonly #maxBatchBytes: number;
  readonly #records = new Map<string, SentRecord>();
  readonly #leases = new Set<bigint>();
  readonly #hasher = new RecordHasher();
  readonly #digest = new SetDigest();
  /** The next batch. null stands for a deletion. */
  readonly #unsentRecords = new Map<string, KvRecord | null>();
  readonly #unsentLeases = new Map<bigint, number | null>();
  #unsentBytes = 0;
  #batchCount = 0;

  /** `id` must be random. */
  constructor(id: bigint, send: SendOperation, maxBatchBytes: number = MAX_BATCH_BYTES) {
    this.#id = id;
    this.#send = send;
    this.#maxBatchBytes = maxBatchBytes;
  }

  /** The records of the import, by their keys in Latin-1. */
  get records(): ReadonlyMap<string, SentRecord> {
    return this.#records;
  }

  get leases(): ReadonlySet<bigint> {
    return this.#leases;
  }

  async begin(): Promise<void> {
    await this.#send({ type: 'importBegin', id: this.#id });
  }

  async addLease(id: bigint, ttlMs: number): Promise<void> {
    await this.#reserve(0);
    this.#leases.add(id);
    this.#unsentLeases.set(id, ttlMs);
  }

  /** Removes the leases that are not among `ids` and have no keys. */
  async keepOnlyLeases(ids: Iterable<bigint>): Promise<void> {
    const kept = new Set(ids);
    for (const { lease } of this.#records.values()) kept.add(lease);
    // A batch cannot both add a lease and end it.
    await this.flush();
    for (const id of this.#leases) {
      if (kept.has(id)) continue;
      await this.#reserve(0);
      this.#leases.delete(id);
      this.#unsentLeases.set(id, null);
    }
  }

  /** Creates or replaces a record. Its lease must have been added. */
  async put(record: KvRecord): Promise<void> {
    await this.#reserve(record.key.length + record.value.length);
    const text = keyToLatin1(record.key);
    this.#forget(text);
    const { a, b, c, d } = this.#hasher.hash(record);
    const sent = { a, b, c, d, modRevision: record.modRevision, lease: record.lease };
    this.#digest.add(sent);
    this.#records.set(text, sent);
    this.#unsentRecords.set(text, record);
  }

  async delete(text: string): Promise<void> {
    await this.#reserve(text.length);
    this.#forget(text);
    this.#unsentRecords.set(text, null);
  }

  #forget(text: string): void {
    const before = this.#records.get(text);
    if (before !== undefined) this.#digest.subtract(before);
    this.#records.delete(text);
  }

  async #reserve(bytes: number): Promise<void> {
    if (this.#unsentBytes + ITEM_BYTES + bytes > this.#maxBatchBytes) await this.flush();
    this.#unsentBytes += ITEM_BYTES + bytes;
  }

  async flush(): Promise<void> {
    if (this.#unsentBytes === 0) return;
    const changes = [...this.#unsentRecords];
    const leases = [...this.#unsentLeases];
    const records = changes.flatMap(([, record]) => record ?? []);
    this.#unsentRecords.clear();
    this.#unsentLeases.clear();
    this.#unsentBytes = 0;
    this.#batchCount += 1;
    try {
      await this.#send({
        type: 'importBatch',
        id: this.#id,
        number: this.#batchCount,
        leases: leases.flatMap(([id, ttlMs]) => (ttlMs === null ? [] : { id, ttlMs })),
        records,
        deletedKeys: changes.flatMap(([text, record]) => (record === null ? latin1ToBytes(text) : [])),
        endedLeases: leases.flatMap(([id, ttlMs]) => (ttlMs === null ? id : [])),
      });
    } catch (error) {
      throw withLargestRecord(error, records);
    }
  }

  /**
   * Throws what `finish` would throw, and leaves the import running. The cluster checks the revision of the
   * rules after the sizes, the permissions and the records, so this sends one that the rules never have.
   */
  async dryRunFinish(revision: Revision, { changes }: AccessUpdate): Promise<void> {
    try {
      await this.finish(revision, { ifRevision: Number.MAX_SAFE_INTEGER, changes });
    } catch (error) {
      if (!QuorateError.is(error) || error.details.reason !== STALE_RULES) throw error;
    }
  }

  /**
   * Has the cluster compare its records and leases with those that were sent, and serve them if they are
   * equal.
   */
  async finish(revision: Revision, access: AccessUpdate): Promise<void> {
    await this.flush();
    await this.#send({
      type: 'importFinish',
      id: this.#id,
      revision,
      leaseCount: this.#leases.size,
      digest: latin1ToBytes(this.#digest.toHex()),
      ifAccessRevision: access.ifRevision,
      accessChanges: encodeChanges(access.changes),
    });
  }
}

/** Adds to an error about a size limit the key that has caused it. */
function withLargestRecord(error: unknown, records: readonly KvRecord[]): unknown {
  if (!QuorateError.is(error) || !error.code.endsWith('_TOO_LARGE')) return error;
  const part = error.code === 'KEY_TOO_LARGE' ? 'key' : 'value';
  const [largest] = records.toSorted((one, other) => other[part].length - one[part].length);
  if (largest === undefined) return error;
  const hint =
    largest.key.length > DEFAULT_LIMITS.maxKeyBytes
      ? 'keys are limited to 32 KiB: rename or delete the key in etcd'
      : 'raise the limit on all nodes (docs/reference/limits.md), or delete the key in etcd';
  return errorWithHint(error.code, `${formatKeyForDisplay(largest.key)}: ${error.message}`, hint);
}
