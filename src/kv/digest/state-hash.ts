/**
 * Defines what is hashed for the digest of the state. Each kind of row has its own hash seed, so that a lease
 * and a session, for example, hash differently even if their bytes are equal. All nodes must hash the same
 * way, so a change to the hash of an existing row must increase `STATE_DIGEST_FORMAT`.
 */
import { isMapped } from '../../base/mapped-bytes.ts';
import type { Bytes, KvRecord, Revision } from '../contract/operation-and-query-types.ts';
import type { Principal } from '../contract/principal.ts';
import type {
  ClusterOrigin,
  ImportProgress,
  LeaseFields,
  SessionScalars,
  TableRows,
} from '../contract/state-row.ts';
import type { CanonicalEncoder } from './canonical-encoder.ts';
import { type Hash128, Murmur128, writeHash128 } from './murmur128.ts';

/**
 * The version of the state digest's format. Increase it whenever an existing state gets another digest. Nodes compare
 * their digests only if they have the same version.
 */
export const STATE_DIGEST_FORMAT = 5;

const SEEDS = {
  scalars: 0,
  record: 1,
  removal: 2,
  session: 3,
  storedResponse: 4,
  lease: 5,
  fence: 6,
  principal: 7,
  inheritedLease: 8,
  access: 9,
  eventLog: 10,
  leaseLimit: 11,
  import: 12,
  expiringRecord: 13,
  value: 14,
  sharedLease: 15,
  inheritedSharedLease: 16,
  login: 17,
  clocks: 18,
} as const;

/**
 * Size of a record's hashed numbers: createRevision, modRevision and version as float64, and its lease or
 * deadline.
 */
const RECORD_NUMBERS_BYTES = 32;
const SCALARS_BYTES = 40;
/**
 * Size of what is hashed for a deletion: the hash of the deleted record, and the revision of the deletion.
 */
const REMOVAL_BYTES = 24;

type RecordFields = Omit<KvRecord, 'value'>;

export class RecordHasher {
  readonly #murmur = new Murmur128();
  readonly #numbers = new DataView(new ArrayBuffer(RECORD_NUMBERS_BYTES));
  /**
   * A cached DataView of the most recently hashed buffer. The cache pays off because consecutive keys and
   * values often share a buffer, and creating a DataView costs half as much as the hashing itself.
   */
  #view: DataView = new DataView(new ArrayBuffer(0));

  /**
   * Returns the hash of a record: the hash of its value, XOR the hash of its other fields. The result is
   * overwritten by the next call.
   */
  hash(record: KvRecord): Hash128 {
    this.#murmur.start(SEEDS.value);
    this.#absorb(record.value);
    return this.#xorWithFields(this.#murmur, record);
  }

  /**
   * Like `hash(after)`, for a record with the same value as `before`. It needs the hash of `before`, but no
   * value.
   */
  rehash(hash: Hash128, before: RecordFields, after: RecordFields): Hash128 {
    return this.#xorWithFields(this.#xorWithFields(hash, before), after);
  }

  #xorWithFields({ a, b, c, d }: Hash128, record: RecordFields): Hash128 {
    const { deadlineMs } = record;
    this.#murmur.start(deadlineMs === undefined ? SEEDS.record : SEEDS.expiringRecord);
    this.#absorb(record.key);
    this.#numbers.setFloat64(0, record.createRevision, true);
    this.#numbers.setFloat64(8, record.modRevision, true);
    this.#numbers.setFloat64(16, record.version, true);
    if (deadlineMs === undefined) this.#numbers.setBigInt64(24, record.lease, true);
    else this.#numbers.setFloat64(24, deadlineMs, true);
    this.#murmur.absorb(this.#numbers, 0, RECORD_NUMBERS_BYTES);
    this.#murmur.a ^= a;
    this.#murmur.b ^= b;
    this.#murmur.c ^= c;
    this.#murmur.d ^= d;
    return this.#murmur;
  }

  /** Returns the hash of a record's deletion at `revision`. The result is overwritten by the next call. */
  hashRemoval(removed: Hash128, revision: Revision): Hash128 {
    writeHash128(this.#numbers, 0, removed);
    this.#numbers.setFloat64(16, revision, true);
    this.#murmur.start(SEEDS.removal);
    this.#murmur.absorb(this.#numbers, 0, REMOVAL_BYTES);
    return this.#murmur;
  }

  #absorb(bytes: Bytes): void {
    if (this.#view.buffer !== bytes.buffer) {
      // One DataView of mapped memory would make V8 read all later input several times as slowly.
      if (isMapped(bytes)) return this.#absorb(Buffer.from(bytes));
      this.#view = new DataView(bytes.buffer);
    }
    this.#murmur.absorb(this.#view, bytes.byteOffset, bytes.byteLength);
  }
}

/** Size of a 128-bit hash, in bytes. */
const HASH_BYTES = 16;
const encoder = new TextEncoder();

/**
 * Returns the hash of a client identity. A table computes it once and reuses it for all rows that the client
 * owns.
 */
export function hashPrincipal(principal: Principal): Hash128 {
  return hashText(SEEDS.principal, principal);
}

function hashText(seed: number, text: string): Hash128 {
  const { buffer, byteOffset, byteLength } = encoder.encode(text);
  const murmur = new Murmur128();
  murmur.start(seed);
  murmur.absorb(new DataView(buffer), byteOffset, byteLength);
  return murmur;
}

/** Hashes fences for the state digest. A fence makes writes under a key prefix require a fencing token. */
export class FenceHasher {
  readonly #murmur = new Murmur128();
  readonly #principal = new DataView(new ArrayBuffer(HASH_BYTES));

  /**
   * Hashes one fence: the rule that writes under the key prefix `prefix` need a lock's fencing token.
   * `waitQueue` is the key prefix of that lock's wait queue, and `principal` is the hash of the client
   * identity that set the rule. The next call overwrites the returned object.
   */
  hash(prefix: Bytes, waitQueue: Bytes, principal: Hash128): Hash128 {
    this.#murmur.start(SEEDS.fence);
    for (const { buffer, byteOffset, byteLength } of [prefix, waitQueue]) {
      this.#murmur.absorb(new DataView(buffer), byteOffset, byteLength);
    }
    writeHash128(this.#principal, 0, principal);
    this.#murmur.absorb(this.#principal, 0, HASH_BYTES);
    return this.#murmur;
  }
}

/** Holds the text that `hashAccess` hashes, unless it is longer. */
const accessText = new DataView(new ArrayBuffer(1_024));

/** Hashes one item of the access rules, or their revision. `text` is Latin-1. */
export function hashAccess(text: string): Hash128 {
  const view = text.length <= accessText.byteLength ? accessText : new DataView(new ArrayBuffer(text.length));
  for (let at = 0; at < text.length; at++) view.setUint8(at, text.charCodeAt(at));
  const murmur = new Murmur128();
  murmur.start(SEEDS.access);
  murmur.absorb(view, 0, text.length);
  return murmur;
}

/** The position among the records of its kind counts, because it decides which record is dropped next. */
export function hashEventLogRecord(
  position: number,
  { kind, atMs, details }: TableRows['eventLog'],
): Hash128 {
  return hashNumbersAndBytes(SEEDS.eventLog, [position, kind, atMs], details);
}

export function hashLogin({ id, userId, expiresAtMs, deadlineMs }: TableRows['logins']): Hash128 {
  return hashNumbersAndBytes(SEEDS.login, [expiresAtMs, deadlineMs], encoder.encode(`${id} ${userId}`));
}

export function hashLeaseLimit(maxLeases: number): Hash128 {
  return hashNumbersAndBytes(SEEDS.leaseLimit, [maxLeases], new Uint8Array(0));
}

/** Omits a lag of 0, so that the row has the hash that feature level 0.4 gives it. */
export function hashClocks(row: TableRows['clocks']): Hash128 {
  const numbers = [row.atMs, row.outageMs, row.timeOfDayMs, row.latestTimeOfDayMs];
  if (row.clockLagMs > 0) numbers.push(row.clockLagMs);
  return hashNumbersAndBytes(SEEDS.clocks, numbers, new Uint8Array(0));
}

function hashNumbersAndBytes(seed: number, numbers: readonly number[], bytes: Bytes): Hash128 {
  const murmur = new Murmur128();
  const view = new DataView(new ArrayBuffer(8 * numbers.length));
  numbers.forEach((number, place) => view.setFloat64(8 * place, number, true));
  murmur.start(seed);
  murmur.absorb(view, 0, view.byteLength);
  murmur.absorb(new DataView(bytes.buffer), bytes.byteOffset, bytes.byteLength);
  return murmur;
}

export function hashImport({ phase, id, batchCount, revision }: ImportProgress): Hash128 {
  return hashText(SEEDS.import, `${phase} ${id} ${batchCount} ${revision}`);
}

const LEASE_BYTES: number = 24 + HASH_BYTES;

export class LeaseHasher {
  readonly #murmur = new Murmur128();
  readonly #numbers = new DataView(new ArrayBuffer(LEASE_BYTES));

  /** Returns the hash of a lease. The result is overwritten by the next call. */
  hash({ id, ttlMs, deadlineMs, isInherited, isShared }: LeaseFields, principal: Hash128): Hash128 {
    this.#numbers.setBigInt64(0, id, true);
    this.#numbers.setFloat64(8, ttlMs, true);
    this.#numbers.setFloat64(16, deadlineMs, true);
    writeHash128(this.#numbers, 24, principal);
    if (isShared) this.#murmur.start(isInherited ? SEEDS.inheritedSharedLease : SEEDS.sharedLease);
    else this.#murmur.start(isInherited ? SEEDS.inheritedLease : SEEDS.lease);
    this.#murmur.absorb(this.#numbers, 0, LEASE_BYTES);
    return this.#murmur;
  }
}

const SESSION_BYTES: number = 40 + HASH_BYTES;
/** Size of the session id and sequence number, which are hashed before the bytes of a stored response. */
const RESPONSE_HEADER_BYTES = 16;

export interface SessionFields extends SessionScalars {
  readonly owner: { readonly hash: Hash128 };
}

/** Hashes sessions and their responses. Each result is valid until the next call. */
export class SessionHasher {
  readonly #murmur = new Murmur128();
  readonly #numbers = new DataView(new ArrayBuffer(SESSION_BYTES));

  hash({ id, number, ttlMs, deadlineMs, acknowledgedThrough, owner }: SessionFields): Hash128 {
    this.#numbers.setBigInt64(0, id, true);
    this.#numbers.setFloat64(8, ttlMs, true);
    this.#numbers.setFloat64(16, deadlineMs, true);
    this.#numbers.setFloat64(24, acknowledgedThrough, true);
    this.#numbers.setBigInt64(32, number, true);
    writeHash128(this.#numbers, 40, owner.hash);
    this.#murmur.start(SEEDS.session);
    this.#murmur.absorb(this.#numbers, 0, SESSION_BYTES);
    return this.#murmur;
  }

  /** Returns the hash of a stored response. `bytes` holds the encoded response. */
  hashResponse(session: bigint, sequence: number, bytes: CanonicalEncoder): Hash128 {
    this.#numbers.setBigInt64(0, session, true);
    this.#numbers.setFloat64(8, sequence, true);
    this.#murmur.start(SEEDS.storedResponse);
    this.#murmur.absorb(this.#numbers, 0, RESPONSE_HEADER_BYTES);
    this.#murmur.absorb(bytes.view, 0, bytes.length);
    return this.#murmur;
  }
}

export function hashScalars(
  revision: Revision,
  clusterTimeMs: number,
  compactRevision: Revision,
  origin: ClusterOrigin,
): Hash128 {
  const numbers = new DataView(new ArrayBuffer(SCALARS_BYTES));
  numbers.setFloat64(0, revision, true);
  numbers.setFloat64(8, clusterTimeMs, true);
  numbers.setFloat64(16, compactRevision, true);
  numbers.setFloat64(24, origin.revision, true);
  numbers.setBigInt64(32, origin.idOffset, true);
  const murmur = new Murmur128();
  murmur.start(SEEDS.scalars);
  murmur.absorb(numbers, 0, SCALARS_BYTES);
  return murmur;
}
