import { unreachable } from '../contract/assert.ts';
import type { Campaign, Candidate, Core, Leader, RoleState } from './core.ts';
import type { Millis } from '../contract/types.ts';

/**
 * Returns a node's Raft state as text, so that the model checker (src/sim/explore) can recognize states that it has
 * already visited. Two nodes with equal fingerprints, logs and options react identically to all further inputs, as long
 * as no disk loses data. Times are relative to `now`, and ages are capped where they no longer affect any decision.
 *
 * The outbox and the unwritten entries are left out. They are empty directly after `drain`, which is when fingerprints
 * are taken.
 */
export function fingerprintOf(core: Core, now: Millis): string {
  const age = agesAt(core, now);
  return JSON.stringify([
    [core.term, core.votedFor, core.leader, core.committed, core.handedOut, core.applied],
    [
      age(core.leaderHeardAt),
      core.leaderHeardIn === core.term,
      age(core.leaderSentAt),
      insideOfCampaign(core.campaign, now),
      age(core.graceUntil),
    ],
    [
      Math.min(core.roundsAlone, 2),
      core.gaveWayIn === core.term,
      [...core.linksDown].toSorted(),
      core.serving,
      core.handover,
    ],
    [core.log.base, core.log.last, core.log.tailFirst, core.log.hasUnwritten(), core.writes.inside()],
    [age(core.writes.oldestIssuedAt ?? now), core.pace.slownessMs(now), core.silences.inside(now)],
    insideOf(core.role, age),
  ]);
}

type Age = (at: Millis) => Millis;

function agesAt(core: Core, now: Millis): Age {
  const longest = 4 * core.options.electionTimeoutMaxMs;
  return (at) => Math.min(now - at, longest);
}

function insideOfCampaign(campaign: Campaign, now: Millis): unknown {
  const inMs = campaign.at - now;
  if ('timeout' in campaign) return [campaign.reason, inMs, insideOfCampaign(campaign.timeout, now)];
  // The reasons `timeout` and `yielded` differ only in their explanation.
  return campaign.reason === 'firstTimeout' ? [inMs, [...campaign.connected].toSorted()] : inMs;
}

function insideOf(role: RoleState, age: Age): unknown {
  switch (role.kind) {
    case 'follower':
      // Replace `leaderCommitted` with a constant, because its value affects no Raft decision.
      return {
        ...role,
        leaderCommitted: 0,
        ackedAt: age(role.ackedAt),
        inTime: [age(role.inTime.sentAt), age(role.inTime.heardAt)],
      };
    case 'preCandidate':
      return [role.kind, age(role.since), sorted(role.votes), role.asked, sorted(role.ahead), role.catchUp];
    case 'candidate':
      return [
        role.kind,
        role.reason,
        sorted(role.votes),
        role.asked,
        age(role.voteDurableAt),
        role.preVoteMs,
        silent(role),
      ];
    case 'leader':
      return insideOfLeader(role, age);
    default:
      return unreachable(role);
  }
}

function insideOfLeader(role: Leader, age: Age): unknown {
  const peers = Array.from(role.peers.values(), (peer) => [
    peer.inside(),
    age(peer.contactAt),
    age(peer.answeredAt),
    peer.roundTripMs,
    age(peer.sentAt),
  ]);
  const backlog = [role.backlog.bytes, age(role.backlog.oldestSince ?? Infinity)];
  const reads = [role.reads.latest, role.reads.pending];
  const progress = [role.noopIndex, role.quorumMatch, age(role.progressAt), role.abdicating];
  return [role.kind, progress, age(role.quorumDeadline), peers, backlog, reads];
}

function sorted(map: ReadonlyMap<string, unknown>): unknown {
  return [...map].toSorted(([left], [right]) => (left < right ? -1 : 1));
}

/** Returns the peers that granted the pre-vote and have not answered the vote request yet, sorted. */
function silent({ preVoters, votes }: Candidate): unknown {
  return preVoters.filter((id) => !votes.has(id)).toSorted();
}
