/**
 * The table of client sessions, a part of the replicated state. A session stores each reply until the client
 * acknowledges it. The default limits are:
 *
 *   sessions                 10,000; a client may open another only while it owns fewer sessions than the table
 *                            has free slots (caller-shares.ts)
 *   replies per session      sequence numbers up to 1,024 above the last acknowledged number
 *   bytes per session        1 MiB; only 26 KiB once the client's sessions together use at least as many bytes as
 *                            remain free for all sessions
 *   bytes of all sessions    256 MiB, plus those 26 KiB for each session: 510 MiB
 *
 * A session that has reached its byte limit refuses new requests without executing them, but always admits its oldest
 * unacknowledged request. So it may exceed the limit by two replies: the reply that crossed the limit, and the reply to
 * that oldest request. The values in a reply are copied, because a slice would keep its whole buffer in memory.
 */
import { CallerShares, type Share } from '../tables/caller-shares.ts';
import type { Caller } from '../contract/caller.ts';
import { type Capturable, CapturedRows } from '../tables/captured-rows.ts';
import { Deadlines } from '../tables/deadlines.ts';
import { detachedReply } from '../../ops/replies.ts';
import { EmptiedMaps } from '../tables/emptied-maps.ts';
import { IdMap } from '../tables/id-map.ts';
import { NO_LEASE } from '../../ops/records.ts';
import type { KvRecord, Reply } from '../contract/operation.ts';
import { OrderedIds } from '../tables/ordered-ids.ts';
import { SequenceMap } from '../tables/sequence-map.ts';
import { ReplyBytes } from '../digest/reply-bytes.ts';
import { type ReplyFields, SessionDigest, type SessionMember } from './session-digest.ts';
import type { SetDigest } from '../digest/set-digest.ts';
import type { TableRows } from '../contract/state-row.ts';

/** Limits of the session table. They must be the same on every node, because they decide which requests are refused. */
export interface SessionLimits {
  readonly sessionsMax: number;
  readonly unacknowledgedMax: number;
  readonly sessionBytesMax: number;
  readonly allBytesMax: number;
}

export const SESSION_LIMITS: SessionLimits = {
  sessionsMax: 10_000,
  unacknowledgedMax: 1_024,
  sessionBytesMax: 1 << 20,
  allBytesMax: 256 << 20,
};

/**
 * Upper limit for a session's time to live, in milliseconds; ten times what the SDK uses. It is long enough for a
 * session to survive a failover or a paused client. A higher limit would let abandoned sessions fill the table for
 * longer.
 */
export const SESSION_TTL_MS_MAX = 600_000;

export interface Session {
  /** The session's secret id, which is known only to the client that opened it (ops/sessions.ts). */
  readonly id: bigint;
  readonly number: bigint;
  readonly ttlMs: number;
  readonly deadlineMs: number;
  readonly acknowledgedThrough: number;
  /** The identity and quota usage of the client that opened the session. */
  readonly owner: Readonly<Share>;
  /** Total size of the session's stored replies, in bytes. */
  readonly bytes: number;
  readonly answered: Pick<SequenceMap<Answered>, 'get' | 'size'>;
}

interface NewSession extends Pick<Session, 'id' | 'number' | 'ttlMs' | 'deadlineMs'> {
  readonly caller: Caller;
}

/** The stored outcome of a request. `reply` is null if the request was cancelled by a `resolve` operation. */
export interface Answered {
  readonly reply: Reply | null;
}

interface Row extends Session, SessionMember, Capturable {
  deadlineMs: number;
  acknowledgedThrough: number;
  readonly owner: Share;
  bytes: number;
  readonly answered: SequenceMap<ReplyFields>;
}

/** Approximate memory overhead of one stored reply, in bytes, in addition to its encoded size. */
const REPLY_CHARGE_BYTES = 256;
const PLAIN_PUT_BYTES = bytesOf({ type: 'put', revision: 1, previous: null } satisfies Reply);
const EMPTY_RECORD_BYTES = bytesOf({
  key: new Uint8Array(0),
  value: new Uint8Array(0),
  createRevision: 1,
  modRevision: 1,
  version: 1,
  lease: NO_LEASE,
} satisfies KvRecord);

export class SessionTable {
  readonly #digest = new SessionDigest();
  readonly #rows = new IdMap<bigint, Row>();
  readonly captured: CapturedRows<Row, TableRows['sessions']> = new CapturedRows(this.#rows, rowsOf);
  readonly shares: CallerShares;
  /** Sessions by their public number. `#rows` has the same sessions by their secret id. */
  readonly #numbered = new IdMap<bigint, Row>();
  readonly #order = new OrderedIds();
  readonly #deadlines = new Deadlines();
  readonly #emptied = new EmptiedMaps();
  readonly #limits: SessionLimits;
  readonly #replyBytes = new ReplyBytes();
  /** Cache of the last session looked up. Consecutive requests often share a session, and bigint map keys are slow. */
  #last: Row | undefined;
  #allBytes = 0;

  constructor(limits: SessionLimits) {
    this.#limits = limits;
    this.shares = new CallerShares(limits.sessionsMax);
  }

  get digest(): SetDigest {
    return this.#digest.value;
  }

  get size(): number {
    return this.#rows.size;
  }

  find(id: bigint): Session | null {
    return this.#find(id) ?? null;
  }

  #find(id: bigint): Row | undefined {
    if (this.#last?.id !== id) this.#last = this.#rows.get(id);
    return this.#last;
  }

  /** Returns the session with this public number (as opposed to its secret id); null if there is none. */
  numbered(number: bigint): Session | null {
    return this.#numbered.get(number) ?? null;
  }

  /** Adds a session. Neither its secret id nor its public number may be in use. */
  open({ id, number, ttlMs, deadlineMs, caller }: NewSession): void {
    const row: Row = {
      id,
      number,
      ttlMs,
      deadlineMs,
      acknowledgedThrough: 0,
      owner: this.shares.add(caller),
      bytes: 0,
      answered: new SequenceMap(this.#emptied),
      capture: this.captured.capture,
      hash: null,
      isOpen: false,
    };
    this.#rows.set(id, row);
    this.#numbered.set(number, row);
    this.#order.insert(number);
    this.#deadlines.set(id, deadlineMs);
    this.#digest.changed(row);
  }

  /** Removes a session and its replies. Returns whether the session existed. */
  close(id: bigint): boolean {
    const row = this.#find(id);
    if (row === undefined) return false;
    this.captured.changes(row);
    for (const kept of row.answered.values()) this.#digest.forgotten(kept);
    // Clear the map of replies so that they can be garbage collected. The map itself may outlive the session, because
    // `#emptied` can still refer to it.
    row.answered.clear();
    this.#digest.closed(row);
    this.#countBytes(row, -row.bytes);
    this.shares.remove(row.owner);
    this.#rows.delete(id);
    this.#last = undefined;
    this.#numbered.delete(row.number);
    this.#order.remove(row.number);
    this.#deadlines.delete(id);
    return true;
  }

  renew(id: bigint, deadlineMs: number): void {
    const row = this.#find(id);
    if (row === undefined) return;
    this.captured.changes(row);
    row.deadlineMs = deadlineMs;
    this.#deadlines.set(id, deadlineMs);
    this.#digest.changed(row);
  }

  /** Drops the session's stored replies up to and including the sequence number `through`. */
  acknowledge(id: bigint, through: number): void {
    const row = this.#find(id);
    if (row === undefined || through <= row.acknowledgedThrough) return;
    this.captured.changes(row);
    // A session stores replies for at most `unacknowledgedMax` sequence numbers after the last acknowledged one. So the
    // loop can stop there, even if `through` is far higher.
    const last = Math.min(through, row.acknowledgedThrough + this.#limits.unacknowledgedMax);
    for (let sequence = row.acknowledgedThrough + 1; sequence <= last; sequence += 1) {
      this.#forget(row, sequence);
    }
    row.acknowledgedThrough = through;
    this.#digest.changed(row);
  }

  /** Whether `sequence` is at most `unacknowledgedMax` above the session's last acknowledged sequence. */
  isWithin(id: bigint, sequence: number): boolean {
    const through = this.#find(id)?.acknowledgedThrough ?? 0;
    return sequence <= through + this.#limits.unacknowledgedMax;
  }

  /** Whether the session's limits allow storing a reply for `sequence`. `weight` multiplies the client's byte quota. */
  hasRoom(id: bigint, sequence: number, weight: number): boolean {
    const row = this.#find(id);
    if (row === undefined || !this.isWithin(id, sequence)) return false;
    // Always admit the oldest unacknowledged request. Acknowledgements are cumulative, so the client needs this reply
    // before it can acknowledge later replies and free their space.
    if (sequence === row.acknowledgedThrough + 1) return true;
    const { sessionsMax, sessionBytesMax, allBytesMax } = this.#limits;
    const isWithinShare = row.owner.bytes < weight * (allBytesMax - this.#allBytes);
    const bytesMax = isWithinShare ? sessionBytesMax : allBytesMax / sessionsMax;
    return row.bytes < bytesMax;
  }

  keep(id: bigint, sequence: number, reply: Reply | null): void {
    const row = this.#find(id);
    if (row === undefined) return;
    this.captured.changes(row);
    const bytes = REPLY_CHARGE_BYTES + this.#bytesOf(reply);
    const own = reply === null ? null : detachedReply(reply);
    const kept: ReplyFields = { session: id, sequence, reply: own, bytes, hash: null, isOpen: false };
    row.answered.set(sequence, kept);
    this.#countBytes(row, bytes);
    this.#digest.kept(kept);
  }

  /** Returns at most `max` public session numbers greater than `after`, in ascending order. */
  numbersAfter(after: bigint | null, max: number): bigint[] {
    return this.#order.after(after, max);
  }

  /** Returns at most `max` sessions whose deadline has passed. */
  due(clusterTimeMs: number, max: number): bigint[] {
    let room = max;
    return this.#deadlines.due(clusterTimeMs, () => room-- > 0);
  }

  #forget(row: Row, sequence: number): void {
    const kept = row.answered.get(sequence);
    if (kept === undefined) return;
    row.answered.delete(sequence);
    this.#countBytes(row, -kept.bytes);
    this.#digest.forgotten(kept);
  }

  #countBytes(row: Row, bytes: number): void {
    row.bytes += bytes;
    row.owner.bytes += bytes;
    this.#allBytes += bytes;
  }

  #bytesOf(reply: Reply | null): number {
    // Use the precomputed size for a put without a previous record, the most common reply.
    if (reply?.type === 'put' && reply.previous === null) return PLAIN_PUT_BYTES;
    const previous = reply?.type === 'delete' ? reply.previous : [];
    this.#replyBytes.write(reply?.type === 'delete' ? { ...reply, previous: [] } : reply);
    // Add up the sizes of the deleted records without encoding them: encoding 100,000 records takes half a second.
    return previous.reduce(
      (bytes, { key, value }) => bytes + EMPTY_RECORD_BYTES + key.length + value.length,
      this.#replyBytes.length,
    );
  }
}

function rowsOf(row: Row): readonly TableRows['sessions'][] {
  const { id, number, ttlMs, deadlineMs, acknowledgedThrough, owner, answered } = row;
  const { caller } = owner;
  const rows: TableRows['sessions'][] = [
    { type: 'session', id, number, ttlMs, deadlineMs, acknowledgedThrough, caller },
  ];
  for (const { session, sequence, reply } of answered.values()) {
    rows.push({ type: 'answered', session, sequence, reply });
  }
  return rows;
}

function bytesOf(value: Reply | KvRecord): number {
  const bytes = new ReplyBytes();
  bytes.write(value);
  return bytes.length;
}
