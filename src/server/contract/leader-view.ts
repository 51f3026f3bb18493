import type { Millis } from '../../base/clock.ts';
import type { LeadershipStatus, Role } from '../../raft/contract/io.ts';
import type { MemberId, Term } from '../../raft/contract/types.ts';

/**
 * Tracks which node is the leader, as far as this node knows, and for how long the cluster has had no leader.
 */
export class LeaderView {
  readonly self: MemberId;
  #term: Term = 0;
  #leader: MemberId | null = null;
  #role: Role = 'follower';
  #isTransfer = false;
  /** When the last leader was lost; meaningful only while there is no leader. */
  #lostAt: Millis;
  /** When this node learned of the current leader; meaningful only while there is a leader. */
  #ledSince: Millis;
  /** The last term whose leader this node has known. */
  #ledTerm: Term | null = null;
  readonly #links = new Map<MemberId, number>();
  #lastLinkId = 0;

  /**
   * The first sequence number for the batches of requests that this node forwards to the leader. The runtime
   * can restart within one process and then receive responses to older batches, so numbers must never be
   * reused. Starting at 1000 times the clock's milliseconds ensures that, because a node sends fewer than
   * 1000 batches per millisecond.
   */
  readonly firstBatch: number;

  constructor(self: MemberId, now: Millis) {
    this.firstBatch = 1_000 * now + 1;
    this.self = self;
    this.#lostAt = now;
    this.#ledSince = now;
  }

  get term(): Term {
    return this.#term;
  }

  get leader(): MemberId | null {
    return this.#leader;
  }

  get isLeader(): boolean {
    return this.#role === 'leader';
  }

  /** The leader, if it is another node and connected. Requests can be forwarded to it. */
  get reachableLeader(): MemberId | null {
    if (this.#leader === null || this.#leader === this.self || !this.#links.has(this.#leader)) return null;
    return this.#leader;
  }

  /** True if this node is the leader or is connected to it. */
  get hasReachableLeader(): boolean {
    return this.isLeader || this.reachableLeader !== null;
  }

  /** True if the cluster has no leader at present because a leadership transfer is in progress. */
  get isTransfer(): boolean {
    return this.#isTransfer;
  }

  /** How long there has been no leader; 0 while there is one. */
  leaderlessMs(now: Millis): Millis {
    return this.#leader === null ? now - this.#lostAt : 0;
  }

  /** How long the current leader has led, as far as this node knows; -1 if there is none. */
  leaderUptimeMs(now: Millis): Millis {
    return this.#leader === null ? -1 : now - this.#ledSince;
  }

  update(leadership: LeadershipStatus, now: Millis): void {
    if (leadership.leader !== null && leadership.term !== this.#ledTerm) {
      this.#ledSince = now;
      this.#ledTerm = leadership.term;
    }
    if (this.#leader !== null && leadership.leader === null) this.#lostAt = now;
    this.#term = leadership.term;
    this.#leader = leadership.leader;
    this.#role = leadership.role;
    // Raft marks the whole term that a transfer began. The transfer is over once that term has had a leader,
    // or once this node has given up waiting for one.
    this.#isTransfer =
      leadership.isTransfer && leadership.term !== this.#ledTerm && leadership.role !== 'preCandidate';
  }

  linkUp(peer: MemberId): void {
    this.#lastLinkId += 1;
    this.#links.set(peer, this.#lastLinkId);
  }

  linkDown(peer: MemberId): void {
    this.#links.delete(peer);
  }

  /**
   * Returns the number of the current connection to a peer, or null if there is none. Each connection has a
   * new number. The node uses the number to respond to a peer's request only on the connection on which it
   * arrived. A later connection may belong to a restarted peer that reuses the request ids.
   */
  linkIdOf(peer: MemberId): number | null {
    return this.#links.get(peer) ?? null;
  }
}
