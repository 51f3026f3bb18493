/**
 * The table of client sessions, a part of the replicated state. A session stores each response until the
 * client acknowledges it. The default limits are:
 *
 *   sessions                 10,000; a client may open another only while it owns fewer sessions than the table
 *                            has free slots (principal-quotas.ts)
 *   responses per session    sequence numbers up to 1,024 above the last acknowledged number
 *   bytes per session        a session with 1 MiB admits only its oldest unacknowledged request
 *   bytes of all sessions    256 MiB
 *
 * Half of these 256 MiB is a reserve of 13 KiB for the oldest unacknowledged request of each session.
 * Acknowledgements are cumulative, so the client needs that response before it can free any other. The other
 * half is shared: a principal may use as much of it as then remains free.
 */

import { IdMap } from '../../base/id-map.ts';
import { IdleMapLimiter } from '../../base/idle-map-limiter.ts';
import { SequenceMap } from '../../base/sequence-map.ts';
import { copyResponse } from '../../ops/copy-response.ts';
import { responseBytes } from '../../ops/response-size.ts';
import type { OperationResponse } from '../contract/operation-and-query-types.ts';
import type { Principal } from '../contract/principal.ts';
import type { SessionScalars, TableRows } from '../contract/state-row.ts';
import type { StateLimits } from '../cost/limits.ts';
import { COST_US, type WorkMeter } from '../cost/meter.ts';
import type { SetDigest } from '../digest/set-digest.ts';
import { type CopyOnWriteRow, CopyOnWriteRows } from '../tables/copy-on-write-rows.ts';
import { DeadlineHeap } from '../tables/deadline-heap.ts';
import { OrderedIds } from '../tables/ordered-ids.ts';
import { PrincipalQuotas, type QuotaUsage } from '../tables/principal-quotas.ts';
import { type HashedResponse, type HashedSession, SessionDigest } from './session-digest.ts';

/**
 * Upper limit for a session's TTL, in milliseconds; ten times what the SDK uses. It is long enough for a
 * session to survive a failover or a paused client. A higher limit would let abandoned sessions fill the
 * table for longer.
 */
export const MAX_SESSION_TTL_MS = 600_000;

export interface StoredSession extends SessionScalars {
  /** The identity and quota usage of the client that opened the session. */
  readonly owner: Readonly<QuotaUsage>;
  /** Total size of the session's stored responses, in bytes. */
  readonly bytes: number;
  readonly responses: Pick<SequenceMap<StoredResponse>, 'get' | 'size'>;
}

interface NewSession extends Pick<StoredSession, 'id' | 'number' | 'ttlMs' | 'deadlineMs'> {
  readonly principal: Principal;
}

/** The stored outcome of a request. `response` is null if the request was canceled. */
export interface StoredResponse {
  readonly response: OperationResponse | null;
  readonly bytes: number;
}

interface SessionTableRow extends StoredSession, HashedSession, CopyOnWriteRow {
  deadlineMs: number;
  acknowledgedThrough: number;
  readonly owner: QuotaUsage;
  bytes: number;
  readonly responses: SequenceMap<HashedResponse>;
}

/** Approximate memory overhead of one stored response, in bytes, in addition to its size. */
const RESPONSE_CHARGE_BYTES = 256;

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
  readonly #order: OrderedIds;
  readonly #deadlines = new DeadlineHeap();
  readonly #idleLimiter = new IdleMapLimiter();
  readonly #limits: StateLimits;
  readonly #meter: WorkMeter;
  /**
   * Cache of the last session looked up. Consecutive requests often share a session, and bigint map keys are
   * slow.
   */
  #last: SessionTableRow | undefined;
  #allBytes = 0;

  constructor(meter: WorkMeter, limits: StateLimits) {
    this.#meter = meter;
    this.#order = new OrderedIds(meter);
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
    if (this.#last?.id === id) return this.#last;
    this.#meter.charge(COST_US.row);
    this.#last = this.#rows.get(id);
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
    this.#meter.charge(COST_US.row * row.responses.size);
    for (const stored of row.responses.values()) this.#digest.removeResponse(stored);
    // Clear the map of responses so that they can be garbage collected. The map itself may outlive the
    // session, because `#idleLimiter` can still refer to it.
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
    this.#meter.countWrite();
    row.deadlineMs = deadlineMs;
    this.#deadlines.set(id, deadlineMs);
    this.#digest.markDirty(row);
  }

  /** Drops the session's stored responses up to and including the sequence number `through`. */
  acknowledge(id: bigint, through: number): void {
    const row = this.#find(id);
    if (row === undefined || through <= row.acknowledgedThrough) return;
    this.captured.copyBeforeChange(row);
    // A session stores responses for at most `maxUnacknowledged` sequence numbers after the last acknowledged
    // one. So the loop can stop there, even if `through` is far higher.
    const last = Math.min(through, row.acknowledgedThrough + this.#limits.maxUnacknowledged);
    this.#meter.charge(COST_US.element * (last - row.acknowledgedThrough));
    for (let sequence = row.acknowledgedThrough + 1; sequence <= last; sequence += 1) {
      this.#dropResponse(row, sequence);
    }
    row.acknowledgedThrough = through;
    this.#digest.markDirty(row);
  }

  /**
   * Returns the size of the largest response that the session can store for `sequence`. Returns 0 if the
   * client must first acknowledge earlier responses. `weight` multiplies the principal's share.
   */
  roomFor({ acknowledgedThrough, owner }: StoredSession, sequence: number, weight: number): number {
    const { maxSessions, maxUnacknowledged, maxAllBytes } = this.#limits;
    if (sequence > acknowledgedThrough + maxUnacknowledged) return 0;
    const reserveBytes = maxAllBytes / 2 / maxSessions;
    // After storing this much, the principal has `weight` times what is still free.
    const shareBytes = (weight * (maxAllBytes / 2 - this.#allBytes) - owner.bytes) / (weight + 1);
    if (shareBytes < reserveBytes && sequence > acknowledgedThrough + 1) return 0;
    return Math.floor(Math.max(shareBytes, reserveBytes)) - RESPONSE_CHARGE_BYTES;
  }

  /** Whether the session holds so much that it must not execute the request `sequence` yet. */
  isFullFor({ acknowledgedThrough, bytes }: StoredSession, sequence: number): boolean {
    return bytes >= this.#limits.maxSessionBytes && sequence > acknowledgedThrough + 1;
  }

  /**
   * Stores a copy of the response. Checks no limit, because restoring a snapshot must accept every response.
   */
  storeResponse(
    id: bigint,
    sequence: number,
    response: OperationResponse | null,
    sizeBytes = responseBytes(response),
  ): void {
    const row = this.#find(id);
    if (row === undefined) return;
    this.captured.copyBeforeChange(row);
    const bytes = RESPONSE_CHARGE_BYTES + sizeBytes;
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

  /**
   * Stores a null response, so that the session rejects the request if it arrives later. Does nothing if the
   * request has a response, or is acknowledged.
   */
  cancel(id: bigint, sequence: number): void {
    const row = this.#find(id);
    this.#meter.charge(COST_US.row);
    if (row === undefined || sequence <= row.acknowledgedThrough) return;
    if (row.responses.get(sequence) === undefined) this.storeResponse(id, sequence, null);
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
