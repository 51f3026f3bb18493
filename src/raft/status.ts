import type { Millis } from '../base/clock.ts';
import type { Role } from './contract/io.ts';
import type { Membership } from './contract/membership.ts';
import type { NodeHealth } from './contract/message.ts';
import type { LogIndex, LogPosition, MemberId, Term } from './contract/types.ts';
import { mayReconfigure } from './members/reconfigure.ts';
import type { Leader, RaftState } from './state/raft-state.ts';

/** A copy of the core's state, for operators and tests. */
export interface RaftStatus {
  readonly id: MemberId;
  readonly role: Role;
  readonly term: Term;
  readonly votedFor: MemberId | null;
  readonly leader: MemberId | null;
  /** When this node last heard its leader; only meaningful for a follower. */
  readonly leaderHeardAt: Millis;
  /** The index and term of the last compacted entry. */
  readonly base: LogPosition;
  readonly last: LogPosition;
  readonly durableIndex: LogIndex;
  /**
   * The term that is synced to disk. A snapshot made in a later term must not be stored yet (see
   * `Raft.restore`).
   */
  readonly durableTerm: Term;
  readonly commitIndex: LogIndex;
  /**
   * The leader's commit index as last known to this node. It is above `commitIndex` while this node lacks
   * entries. Null while unknown, for example because a new leader has not yet committed an entry of its own
   * term.
   */
  readonly leaderCommit: LogIndex | null;
  readonly lastApplied: LogIndex;
  readonly membership: Membership;
  /** The log index at which `membership` took effect. */
  readonly membershipIndex: LogIndex;
  /** The index of the first entry that is cached in memory. `tailBytes` is the size of all cached entries. */
  readonly tailFirst: LogIndex;
  readonly tailBytes: number;
  readonly writesInFlight: number;
  /** Size of the uncommitted proposals, in bytes; 0 unless this node leads. */
  readonly uncommittedBytes: number;
  readonly readsPending: number;
  readonly transferTarget: MemberId | null;
  /**
   * True if this node leads, has committed its no-op, and no membership change or transfer is in progress.
   */
  readonly mayReconfigure: boolean;
  /** The replication state of each peer; empty unless this node leads. */
  readonly peers: readonly PeerStatus[];
  /** Number of received messages that were dropped because they violate the protocol. */
  readonly malformed: number;
}

export interface PeerStatus {
  readonly id: MemberId;
  /** The replication state (progress.ts), or `snapshot` if the entries that the peer needs are compacted. */
  readonly state: 'probe' | 'replicate' | 'snapshot';
  readonly matchIndex: LogIndex;
  readonly nextIndex: LogIndex;
  readonly inFlight: number;
  /** When the peer was last known to be alive. */
  readonly contactAt: Millis;
  /**
   * When replication to the peer last made progress. If no entries are in flight, this is `contactAt`.
   * Otherwise it is when `matchIndex` last grew, or when the leader resumed sending entries if that is later.
   */
  readonly progressAt: Millis;
  readonly linkUp: boolean;
  readonly health: NodeHealth;
}

export function raftStatusOf(core: RaftState): RaftStatus {
  const leader = core.role.kind === 'leader' ? core.role : null;
  return {
    id: core.id,
    role: core.role.kind,
    term: core.currentTerm,
    votedFor: core.votedFor,
    leader: core.leader,
    leaderHeardAt: core.leaderContactAt,
    base: core.log.base,
    last: core.log.last,
    durableIndex: core.writes.durable.index,
    durableTerm: core.writes.durable.term,
    commitIndex: core.commitIndex,
    leaderCommit: leaderCommit(core),
    lastApplied: core.lastApplied,
    membership: core.log.membership,
    membershipIndex: core.log.membershipIndex,
    tailFirst: core.log.tailFirst,
    tailBytes: core.log.tailBytes,
    writesInFlight: core.writes.inFlight,
    uncommittedBytes: uncommittedBytes(core),
    readsPending: leader?.reads.pending ?? 0,
    transferTarget: core.transfer?.to ?? null,
    mayReconfigure: mayReconfigure(core),
    peers: leader === null ? [] : peerStatuses(core, leader),
    malformed: core.malformed,
  };
}

/**
 * Returns the leader's commit index, or null if it may be outdated. A new leader's commit index is outdated
 * until it reaches an entry of the current term (thesis §6.4). An index beyond this node's log cannot be
 * checked, and is returned as it is.
 */
function leaderCommit({ role, commitIndex, log, currentTerm }: RaftState): LogIndex | null {
  const reported = role.kind === 'follower' ? role.leaderCommit : commitIndex;
  if (reported === null) return null;
  const index = Math.max(commitIndex, reported);
  return index > log.lastIndex || log.termAt(index) === currentTerm ? index : null;
}

/** Returns the size of the uncommitted proposals, in bytes; 0 unless this node leads. */
export function uncommittedBytes({ role }: RaftState): number {
  return role.kind === 'leader' ? role.uncommitted.bytes : 0;
}

function peerStatuses(core: RaftState, leader: Leader): readonly PeerStatus[] {
  const peers: PeerStatus[] = [];
  for (const peer of leader.peers.values()) {
    peers.push({
      id: peer.id,
      state: core.log.isCompacted(peer.nextIndex) ? 'snapshot' : peer.state,
      matchIndex: peer.matchIndex,
      nextIndex: peer.nextIndex,
      inFlight: peer.inFlight,
      contactAt: peer.contactAt,
      progressAt: peer.inFlight === 0 ? peer.contactAt : Math.max(peer.busySince, peer.matchedAt),
      health: peer.health,
      linkUp: !core.linksDown.has(peer.id),
    });
  }
  return peers;
}
