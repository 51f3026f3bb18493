/**
 * Records the trouble that this node has seen each peer have, so that votes and leadership move only to peers
 * that are likely to keep them. A voter is stable if, for its waiting time, it was connected, responded, did
 * not lead and failed no transfer. The waiting time doubles with each further failure within an hour, as
 * leader or as the target of a transfer:
 *
 *   failures        0 or 1    2       3       4       5        6        7 or more
 *   waiting time    10 s      20 s    40 s    80 s    160 s    320 s    10 min
 *
 * Every node counts by itself, and forgets the counts when its Raft core restarts.
 */

import { exponentialBackoffMs } from '../../../base/backoff.ts';
import type { Millis } from '../../../base/clock.ts';
import type { LeadershipStatus } from '../../../raft/contract/io.ts';
import type { Membership } from '../../../raft/contract/membership.ts';
import type { MemberId, Term } from '../../../raft/contract/types.ts';
import { membersOf } from '../../../raft/members/quorum.ts';
import { leaderRankOf } from '../../../wire/names/zones.ts';

export const MIN_STABLE_MS: Millis = 10_000;
const MAX_STABLE_MS: Millis = 600_000;
const FAILURE_RETENTION_MS: Millis = 3_600_000;
/** More failures do not lengthen the waiting time. */
const MAX_FAILURES = 7;

const ALWAYS: Millis = Number.NEGATIVE_INFINITY;

interface PeerRecord {
  /** When the present connection began; null while there is none. */
  connectedAt: Millis | null;
  /** A connection that begins before this time counts as if it had always existed. */
  graceUntil: Millis;
  /**
   * Whether the end of a connection leaves `graceUntil` as it is. A joining node reconnects once it is
   * admitted.
   */
  readonly isJoining: boolean;
  troubleAt: Millis;
  failedAt: readonly Millis[];
  /** The latest period in which the peer did not respond to this leader; null until the first. */
  outage: Outage | null;
}

interface Outage {
  readonly since: Millis;
  /** When the leader last found the peer unresponsive. */
  readonly until: Millis;
  /** The total length of the earlier outages since the peer last responded for `MIN_STABLE_MS`. */
  readonly earlierMs: Millis;
}

interface KnownLeader {
  readonly id: MemberId;
  readonly term: Term;
  readonly since: Millis;
  /** How this node first saw the leadership end; null if it has not. */
  readonly end: 'lost' | 'transfer' | null;
}

export class PeerStability {
  readonly #peers = new Map<MemberId, PeerRecord>();
  #membership: Membership;
  #leader: KnownLeader | null = null;

  /**
   * A node that has just started has seen no trouble, so its first connection to each member counts as an old
   * one.
   */
  constructor(membership: Membership, now: Millis) {
    this.#membership = membership;
    for (const id of membersOf(membership)) this.#peers.set(id, newRecord(now, { isJoining: false }));
  }

  onMembersChanged(membership: Membership, now: Millis): void {
    this.#membership = membership;
    const members = membersOf(membership);
    for (const id of members) this.#recordOf(id, now);
    for (const [id, { connectedAt }] of this.#peers) {
      if (connectedAt === null && !members.includes(id)) this.#peers.delete(id);
    }
  }

  linkUp(id: MemberId, now: Millis): void {
    const peer = this.#recordOf(id, now);
    peer.connectedAt = now < peer.graceUntil ? ALWAYS : now;
  }

  linkDown(id: MemberId): void {
    const peer = this.#peers.get(id);
    if (peer === undefined) return;
    peer.connectedAt = null;
    if (!peer.isJoining) peer.graceUntil = ALWAYS;
  }

  /** Records that the peer does not respond to this leader, or has a degraded disk. */
  recordTrouble(id: MemberId, now: Millis): void {
    const peer = this.#recordOf(id, now);
    if (peer.connectedAt !== null) peer.troubleAt = now;
  }

  /** Records that the peer has not responded to this leader since `contactAt`. */
  recordOutage(id: MemberId, contactAt: Millis, now: Millis): void {
    const peer = this.#recordOf(id, now);
    peer.outage = { since: contactAt, until: now, earlierMs: outageMsBefore(contactAt, peer.outage) };
  }

  /**
   * Returns the time since `contactAt`. During an outage it adds the outages that closely preceded it, because a
   * peer in a crash loop responds after each start, and would otherwise never be replaced.
   */
  unresponsiveMs(id: MemberId, contactAt: Millis, now: Millis): Millis {
    const outage = this.#peers.get(id)?.outage;
    return now - contactAt + (outage?.since === contactAt ? outage.earlierMs : 0);
  }

  recordFailure(id: MemberId, now: Millis): void {
    const peer = this.#recordOf(id, now);
    peer.troubleAt = now;
    peer.failedAt = [...peer.failedAt, now].slice(-MAX_FAILURES);
  }

  /**
   * Checks the former leader when the next one is known. It has failed if it was lost, or if it soon gave the
   * leadership to a less preferred zone, as a leader with a stalled disk does. A transfer to a more preferred
   * zone is no trouble.
   */
  onLeadershipChanged({ leader, term, isTransfer }: LeadershipStatus, now: Millis): void {
    const former = this.#leader;
    if (leader === null) {
      if (former !== null) {
        this.#leader = { ...former, end: former.end ?? (isTransfer ? 'transfer' : 'lost') };
      }
      return;
    }
    const isSame = former?.term === term;
    this.#leader = { id: leader, term, since: isSame ? former.since : now, end: null };
    if (former === null || isSame) return;
    const descent = leaderRankOf(this.#membership, leader) - leaderRankOf(this.#membership, former.id);
    if (former.end === 'lost' || (descent > 0 && now - former.since < MIN_STABLE_MS)) {
      this.recordFailure(former.id, now);
    } else if (descent >= 0) {
      this.#recordOf(former.id, now).troubleAt = now;
    }
  }

  /** Whether the peer has been connected for long enough to get a vote. */
  isLongConnected(id: MemberId, now: Millis): boolean {
    return now - (this.#peers.get(id)?.connectedAt ?? now) >= MIN_STABLE_MS;
  }

  isStable(id: MemberId, now: Millis): boolean {
    const peer = this.#peers.get(id);
    if (peer === undefined || peer.connectedAt === null) return false;
    const failures = peer.failedAt.filter((at) => now - at < FAILURE_RETENTION_MS).length;
    const waitMs = exponentialBackoffMs(MIN_STABLE_MS, Math.max(0, failures - 1), MAX_STABLE_MS);
    return now - Math.max(peer.connectedAt, peer.troubleAt) >= waitMs;
  }

  #recordOf(id: MemberId, now: Millis): PeerRecord {
    return this.#peers.getOrInsertComputed(id, () => newRecord(now, { isJoining: true }));
  }
}

function outageMsBefore(since: Millis, latest: Outage | null): Millis {
  if (latest === null || since - latest.until >= MIN_STABLE_MS) return 0;
  return latest.since === since ? latest.earlierMs : latest.earlierMs + latest.until - latest.since;
}

function newRecord(now: Millis, { isJoining }: Pick<PeerRecord, 'isJoining'>): PeerRecord {
  return {
    connectedAt: null,
    graceUntil: now + MIN_STABLE_MS,
    isJoining,
    troubleAt: ALWAYS,
    failedAt: [],
    outage: null,
  };
}
