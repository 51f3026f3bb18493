import type { Millis } from '../../base/clock.ts';
import type { MemberId } from '../contract/types.ts';
import type { Follower, RaftState } from '../state/raft-state.ts';
import { EARLY_CAMPAIGN_HEARTBEATS, restartElectionTimer, scheduleEarlyCampaign } from './campaign-timer.ts';
import { becomeFollower } from './role-transitions.ts';

/**
 * Records a message from this term's leader: restarts the election timer, and turns a candidate into a
 * follower (Raft §5.2). Returns the follower state, or null if another node is known to lead this term, which
 * means that the sender is faulty.
 */
export function recordLeaderContact(core: RaftState, leader: MemberId, now: Millis): Follower | null {
  if (core.leader !== null && core.leader !== leader) {
    core.malformed += 1;
    return null;
  }
  const follower =
    core.role.kind === 'follower' ? core.role : becomeFollower(core, core.currentTerm, leader, now);
  core.leader = leader;
  if (core.leaderContactTerm === core.currentTerm) {
    core.heartbeatGaps.recordGap(now - core.leaderContactAt, now);
  } else {
    core.leaderSentAt = -Infinity;
  }
  core.leaderContactAt = now;
  core.leaderContactTerm = core.currentTerm;
  core.overdueCandidacy = null;
  core.leaderlessRounds = 0;
  restartElectionTimer(core, now);
  // If the connection to the leader is closed, schedule an early election after only a few missed heartbeats.
  // Otherwise the normal election timeout applies.
  if (core.linksDown.has(leader)) scheduleEarlyCampaign(core, 'disconnected', EARLY_CAMPAIGN_HEARTBEATS, now);
  return follower;
}
