/**
 * The table of client sessions, a part of the replicated state. A session stores each response until the client
 * acknowledges it. The default limits are:
 *
 *   sessions                 10,000; a client may open another only while it owns fewer sessions than the table
 *                            has free slots (principal-quotas.ts)
 *   responses per session    sequence numbers up to 1,024 above the last acknowledged number
 *   bytes per session        1 MiB; only 26 KiB once the client's sessions together use at least as many bytes as
 *                            remain free for all sessions
 *   bytes of all sessions    256 MiB, plus those 26 KiB for each session: 510 MiB
 *
 * A session that has reached its byte limit refuses new requests without executing them, but always admits its oldest
 * unacknowledged request. So it may exceed the limit by two responses: the response that crossed the limit, and the
 * response to that oldest request. The values in a response are copied, because a slice would keep its whole buffer in
 * memory.
 */
import { PrincipalQuotas, type QuotaUsage } from '../tables/principal-quotas.ts';
import type { Principal } from '../contract/principal.ts';
import { type CopyOnWriteRow, CopyOnWriteRows } from '../tables/copy-on-write-rows.ts';
import { DeadlineHeap } from '../tables/deadline-heap.ts';
import { copyResponse } from '../../ops/response-records.ts';
import { IdleMapLimiter } from '../tables/idle-map-limiter.ts';
import { IdMap } from '../tables/id-map.ts';
import { NO_LEASE } from '../../ops/records.ts';
import type { KvRecord, OperationResponse } from '../contract/operation-and-query-types.ts';
import { OrderedIds } from '../tables/ordered-ids.ts';
import { SequenceMap } from '../tables/sequence-map.ts';
import { CanonicalEncoder } from '../digest/canonical-encoder.ts';
import { type HashedResponse, SessionDigest, type HashedSession } from './session-digest.ts';
import type { SetDigest } from '../digest/set-digest.ts';
import type { TableRows } from '../contract/state-row.ts';

/** Limits of the session table. They must be the same on every node, because they decide which requests are refused. */
export interface SessionLimits {
  readonly maxSessions: number;
  readonly maxUnacknowledged: number;
  readonly maxSessionBytes: number;
  readonly maxAllBytes: number;
}

export const SESSION_LIMITS: SessionLimits = {
  maxSessions: 10_000,
  maxUnacknowledged: 1_024,
  maxSessionBytes: 1 << 20,
  maxAllBytes: 256 << 20,
};

/**
 * Upper limit for a session's time to live, in milliseconds; ten times what the SDK uses. It is long enough for a
 * session to survive a failover or a paused client. A higher limit would let abandoned sessions fill the table for
 * longer.
 */
export const MAX_SESSION_TTL_MS = 600_000;

export interface StoredSession {
  /** The session's secret id, which is known only to the client that opened it (ops/sessions.ts). */
  readonly id: bigint;
  readonly number: bigint;
  readonly ttlMs: number;
  readonly deadlineMs: number;
  readonly acknowledgedThrough: number;
  /** The identity and quota usage of the client that opened the session. */
  readonly owner: Readonly<QuotaUsage>;
  /** Total size of the session's stored responses, in bytes. */
  readonly bytes: number;
  readonly responses: Pick<SequenceMap<StoredResponse>, 'get' | 'size'>;
}

interface NewSession extends Pick<StoredSession, 'id' | 'number' | 'ttlMs' | 'deadlineMs'> {
  readonly principal: Principal;
}

/** The stored outcome of a request. `response` is null if the request was cancelled by a `resolve` operation. */
export interface StoredResponse {
  readonly response: OperationResponse | null;
}

interface SessionTableRow extends StoredSession, HashedSession, CopyOnWriteRow {
  deadlineMs: number;
  acknowledgedThrough: number;
  readonly owner: QuotaUsage;
  bytes: number;
  readonly responses: SequenceMap<HashedResponse>;
}

/** Approximate memory overhead of one stored response, in bytes, in addition to its encoded size. */
const RESPONSE_CHARGE_BYTES = 256;
const PLAIN_PUT_BYTES = encodedSizeOf({
  type: 'put',
  revision: 1,
  previous: null,
} satisfies OperationResponse);
const EMPTY_RECORD_BYTES = encodedSizeOf({
  key: new Uint8Array(0),
  value: new Uint8Array(0),
  createRevision: 1,
  modRevision: 1,
  version: 1,
  lease: NO_LEASE,
} satisfies KvRecord);

export class SessionTable {
  readonly #digest = new SessionDigest();
  readonly #rows = new IdMap<bigint, SessionTableRow>();
  readonly captured: CopyOnWriteRows<SessionTableRow, TableRows['sessions']> = new CopyOnWriteRows(
    this.#rows,
    toSnapshotRows,
  );
  readonly quotas: PrincipalQuotas;
  /** Sessions by their public number. `#rows` has the same sessions by their secret id. */
  readonly #byNumber = new IdMap<bigint, SessionTableRow>();
  readonly #order = new OrderedIds();
  readonly #deadlines = new DeadlineHeap();
  readonly #idleLimiter = new IdleMapLimiter();
  readonly #limits: SessionLimits;
  readonly #responseBytes = new CanonicalEncoder();
  /** Cache of the last session looked up. Consecutive requests often share a session, and bigint map keys are slow. */
  #last: SessionTableRow | undefined;
  #allBytes = 0;

  constructor(limits: SessionLimits) {
    this.#limits = limits;
    this.quotas = new PrincipalQuotas(limits.maxSessions);
  }

  get digest(): SetDigest {
    return this.#digest.value;
  }

  get size(): number {
    return this.#rows.size;
  }

  find(id: bigint): StoredSession | null {
    return this.#find(id) ?? null;
  }

  #find(id: bigint): SessionTableRow | undefined {
    if (this.#last?.id !== id) this.#last = this.#rows.get(id);
    return this.#last;
  }

  /** Returns the session with this public number (as opposed to its secret id); null if there is none. */
  findByNumber(number: bigint): StoredSession | null {
    return this.#byNumber.get(number) ?? null;
  }

  /** Adds a session. Neither its secret id nor its public number may be in use. */
  open({ id, number, ttlMs, deadlineMs, principal }: NewSession): void {
    const row: SessionTableRow = {
      id,
      number,
      ttlMs,
      deadlineMs,
      acknowledgedThrough: 0,
      owner: this.quotas.add(principal),
      bytes: 0,
      responses: new SequenceMap(this.#idleLimiter),
      capture: this.captured.capture,
      hash: null,
      isDirty: false,
    };
    this.#rows.set(id, row);
    this.#byNumber.set(number, row);
    this.#order.insert(number);
    this.#deadlines.set(id, deadlineMs);
    this.#digest.markDirty(row);
  }

  /** Removes a session and its responses. Returns whether the session existed. */
  close(id: bigint): boolean {
    const row = this.#find(id);
    if (row === undefined) return false;
    this.captured.copyBeforeChange(row);
    for (const stored of row.responses.values()) this.#digest.removeResponse(stored);
    // Clear the map of responses so that they can be garbage collected. The map itself may outlive the session, because
    // `#idleLimiter` can still refer to it.
    row.responses.clear();
    this.#digest.removeSession(row);
    this.#adjustByteUsage(row, -row.bytes);
    this.quotas.remove(row.owner);
    this.#rows.delete(id);
    this.#last = undefined;
    this.#byNumber.delete(row.number);
    this.#order.remove(row.number);
    this.#deadlines.delete(id);
    return true;
  }

  renew(id: bigint, deadlineMs: number): void {
    const row = this.#find(id);
    if (row === undefined) return;
    this.captured.copyBeforeChange(row);
    row.deadlineMs = deadlineMs;
    this.#deadlines.set(id, deadlineMs);
    this.#digest.markDirty(row);
  }

  /** Drops the session's stored responses up to and including the sequence number `through`. */
  acknowledge(id: bigint, through: number): void {
    const row = this.#find(id);
    if (row === undefined || through <= row.acknowledgedThrough) return;
    this.captured.copyBeforeChange(row);
    // A session stores responses for at most `maxUnacknowledged` sequence numbers after the last acknowledged one. So
    // the loop can stop there, even if `through` is far higher.
    const last = Math.min(through, row.acknowledgedThrough + this.#limits.maxUnacknowledged);
    for (let sequence = row.acknowledgedThrough + 1; sequence <= last; sequence += 1) {
      this.#dropResponse(row, sequence);
    }
    row.acknowledgedThrough = through;
    this.#digest.markDirty(row);
  }

  /** Whether `sequence` is at most `maxUnacknowledged` above the session's last acknowledged sequence. */
  isWithinSequenceWindow(id: bigint, sequence: number): boolean {
    const through = this.#find(id)?.acknowledgedThrough ?? 0;
    return sequence <= through + this.#limits.maxUnacknowledged;
  }

  /**
   * Whether the session's limits allow storing a response for `sequence`. `weight` multiplies the client's byte quota.
   */
  canStoreResponse(id: bigint, sequence: number, weight: number): boolean {
    const row = this.#find(id);
    if (row === undefined || !this.isWithinSequenceWindow(id, sequence)) return false;
    // Always admit the oldest unacknowledged request. Acknowledgements are cumulative, so the client needs this
    // response before it can acknowledge later responses and free their space.
    if (sequence === row.acknowledgedThrough + 1) return true;
    const { maxSessions, maxSessionBytes, maxAllBytes } = this.#limits;
    const isWithinShare = row.owner.bytes < weight * (maxAllBytes - this.#allBytes);
    const maxBytes = isWithinShare ? maxSessionBytes : maxAllBytes / maxSessions;
    return row.bytes < maxBytes;
  }

  storeResponse(id: bigint, sequence: number, response: OperationResponse | null): void {
    const row = this.#find(id);
    if (row === undefined) return;
    this.captured.copyBeforeChange(row);
    const bytes = RESPONSE_CHARGE_BYTES + this.#bytesOf(response);
    const own = response === null ? null : copyResponse(response);
    const stored: HashedResponse = {
      session: id,
      sequence,
      response: own,
      bytes,
      hash: null,
      isDirty: false,
    };
    row.responses.set(sequence, stored);
    this.#adjustByteUsage(row, bytes);
    this.#digest.addResponse(stored);
  }

  /** Returns at most `max` public session numbers greater than `after`, in ascending order. */
  sessionNumbersAfter(after: bigint | null, max: number): bigint[] {
    return this.#order.after(after, max);
  }

  get earliestDeadlineMs(): number {
    return this.#deadlines.earliestMs;
  }

  /** Returns at most `max` sessions whose deadline has passed. */
  expiredIds(clusterTimeMs: number, max: number): bigint[] {
    let remaining = max;
    return this.#deadlines.expiredIds(clusterTimeMs, () => remaining-- > 0);
  }

  #dropResponse(row: SessionTableRow, sequence: number): void {
    const stored = row.responses.get(sequence);
    if (stored === undefined) return;
    row.responses.delete(sequence);
    this.#adjustByteUsage(row, -stored.bytes);
    this.#digest.removeResponse(stored);
  }

  #adjustByteUsage(row: SessionTableRow, bytes: number): void {
    row.bytes += bytes;
    row.owner.bytes += bytes;
    this.#allBytes += bytes;
  }

  #bytesOf(response: OperationResponse | null): number {
    // Use the precomputed size for a put without a previous record, the most common response.
    if (response?.type === 'put' && response.previous === null) return PLAIN_PUT_BYTES;
    const previous = response?.type === 'delete' ? response.previous : [];
    this.#responseBytes.write(response?.type === 'delete' ? { ...response, previous: [] } : response);
    // Add up the sizes of the deleted records without encoding them: encoding 100,000 records takes half a second.
    return previous.reduce(
      (bytes, { key, value }) => bytes + EMPTY_RECORD_BYTES + key.length + value.length,
      this.#responseBytes.length,
    );
  }
}

function toSnapshotRows(row: SessionTableRow): readonly TableRows['sessions'][] {
  const { id, number, ttlMs, deadlineMs, acknowledgedThrough, owner, responses } = row;
  const { principal } = owner;
  const rows: TableRows['sessions'][] = [
    { type: 'session', id, number, ttlMs, deadlineMs, acknowledgedThrough, principal },
  ];
  for (const { session, sequence, response } of responses.values()) {
    rows.push({ type: 'storedResponse', session, sequence, response });
  }
  return rows;
}

function encodedSizeOf(value: OperationResponse | KvRecord): number {
  const bytes = new CanonicalEncoder();
  bytes.write(value);
  return bytes.length;
}
