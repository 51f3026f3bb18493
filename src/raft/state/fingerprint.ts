import { unreachable } from '../../base/assert.ts';
import type { Millis } from '../../base/clock.ts';
import type { Campaign, Leader, LeadershipTransfer, RaftState, RoleState } from './raft-state.ts';

/**
 * Returns a node's Raft state as text, so that the model checker (test/simulator/explore) can recognize
 * states that it has already visited. Two nodes with equal fingerprints, logs and options react identically
 * to all further inputs, as long as no disk loses data. Times are relative to `now`, and ages are capped
 * where they no longer affect any decision.
 *
 * The outbox is left out, because it is empty directly after `drain`, which is when fingerprints are taken.
 * Cluster time is left out, because no decision depends on it. Health (health.ts) is left out, because it
 * affects only the time at which a node campaigns or steps down, and the model checker chooses that freely.
 */
export function fingerprintOf(core: RaftState, now: Millis): string {
  const age = createCappedAgeOf(core, now);
  return JSON.stringify([
    [core.currentTerm, core.votedFor, core.leader, core.commitIndex, core.applying, core.lastApplied],
    [
      age(core.leaderContactAt),
      core.leaderContactTerm === core.currentTerm,
      age(core.leaderSentAt),
      campaignFingerprint(core.campaign, now),
      age(core.graceUntil),
    ],
    [
      Math.min(core.leaderlessRounds, 2),
      core.yieldedInTerm === core.currentTerm,
      [...core.linksDown].toSorted(),
      core.pendingPull,
      transferFingerprint(core.transfer, age),
    ],
    [core.log.base, core.log.last, core.log.tailFirst, core.log.hasUnwritten(), core.writes.fingerprint()],
    [
      age(core.writes.oldestIssuedAt ?? now),
      core.diskLatency.excessLatencyMs(now),
      core.heartbeatGaps.fingerprint(now),
    ],
    roleFingerprint(core.role, age),
    core.overdueCandidacy && roleFingerprint(core.overdueCandidacy, age),
  ]);
}

type CappedAgeOfTimestamp = (at: Millis) => Millis;

function createCappedAgeOf(core: RaftState, now: Millis): CappedAgeOfTimestamp {
  const longest = 4 * core.options.maxElectionTimeoutMs;
  return (at) => Math.min(now - at, longest);
}

function campaignFingerprint(campaign: Campaign, now: Millis): unknown {
  const inMs = campaign.at - now;
  if ('timeout' in campaign) return [campaign.reason, inMs, campaignFingerprint(campaign.timeout, now)];
  // The reasons `timeout` and `yielded` differ only in their explanation.
  return campaign.reason === 'firstTimeout' ? [inMs, [...campaign.connected].toSorted()] : inMs;
}

function transferFingerprint(transfer: LeadershipTransfer | null, age: CappedAgeOfTimestamp): unknown {
  return transfer === null ? null : [transfer.to, age(transfer.deadline), age(transfer.timeoutNowSentAt)];
}

function roleFingerprint(role: RoleState, age: CappedAgeOfTimestamp): unknown {
  switch (role.kind) {
    case 'follower':
      // Replace `leaderCommit` with a constant, because its value affects no Raft decision.
      return {
        ...role,
        leaderCommit: 0,
        ackedAt: age(role.ackedAt),
        lastOnTime: [age(role.lastOnTime.sentAt), age(role.lastOnTime.receivedAt)],
      };
    case 'preCandidate':
      return [
        role.kind,
        age(role.since),
        sortedEntries(role.votes),
        role.hasSentRequests,
        sortedEntries(role.ahead),
        role.catchUp,
      ];
    case 'candidate':
      return [
        role.kind,
        role.reason,
        sortedEntries(role.votes),
        role.hasSentRequests,
        age(role.voteDurableAt),
        role.preVoteMs,
      ];
    case 'leader':
      return leaderFingerprint(role, age);
    default:
      return unreachable(role);
  }
}

function leaderFingerprint(role: Leader, age: CappedAgeOfTimestamp): unknown {
  const peers = Array.from(role.peers.values(), (peer) => [
    peer.fingerprint(),
    age(peer.contactAt),
    age(peer.ackedSentAt),
    peer.roundTripMs,
    age(peer.sentAt),
    // All overdue commit notifications are equivalent, because the leader sends each as soon as it can.
    Math.min(age(peer.commitNotificationDueAt), 0),
  ]);
  const backlog = [role.uncommitted.bytes, age(role.uncommitted.oldestSince ?? Infinity)];
  const reads = [role.reads.latest, role.reads.pending];
  const progress = [role.noopIndex, role.quorumMatch, age(role.progressAt), role.isSteppingDown];
  return [role.kind, progress, age(role.quorumDeadline), peers, backlog, reads];
}

function sortedEntries(map: ReadonlyMap<string, unknown>): unknown {
  return [...map].toSorted(([left], [right]) => (left < right ? -1 : 1));
}
