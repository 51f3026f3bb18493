/**
 * Decides when this node next campaigns, that is, asks for pre-votes. `core.campaign` holds the time and its
 * reason, and only this file changes it.
 *
 * H is the heartbeat interval, and T a random election timeout:
 *
 *   reason          set when this node                                  due after
 *   firstTimeout    starts                                              T; immediately if it is the only voter
 *   timeout         hears its leader, votes, campaigns or steps down    T
 *   yielded         lets another node go first                          the longest election timeout, plus T
 *   startup         has just started, and is connected to a quorum      2 to 3 H, plus H per lower voter id
 *   disconnected    loses its connection to the leader                  up to H; 2 to 3 H if it still hears the leader
 *
 * The last two are early campaigns. An early campaign is never later than the timeout that it replaces, and
 * that timeout applies again if the campaign is canceled. A pause of the process postpones a timeout, but not
 * an early campaign.
 */
import type { Millis } from '../../base/clock.ts';
import type { MemberId } from '../contract/types.ts';
import { isQuorum, votersOf } from '../members/quorum.ts';
import type { Campaign, EarlyCampaign, ElectionTimeout, RaftState } from '../state/raft-state.ts';
import { hasCaughtUp } from './health.ts';

/**
 * Delay before an early campaign, in heartbeat intervals. It applies when a follower still hears from the
 * leader although its own connection to the leader is closed. Heartbeats can keep arriving on a second
 * connection, which the leader opened. The value is above 1, so that the next heartbeat arrives in time to
 * postpone the campaign.
 */
export const EARLY_CAMPAIGN_HEARTBEATS = 2;

/**
 * Starts the election timer of a node that has just started. The only voter of a cluster does not wait for
 * it.
 */
export function startElectionTimer(core: RaftState, now: Millis): void {
  const timeoutMs = randomElectionTimeoutMs(core, now);
  const voters = votersOf(core.log.membership);
  const isOnlyVoter = voters.length === 1 && voters[0] === core.id;
  core.campaign = { reason: 'firstTimeout', at: isOnlyVoter ? now : now + timeoutMs, connected: new Set() };
}

/**
 * Returns when the next campaign starts. A node that is not ready to lead (health.ts) delays its campaign by
 * the longest election timeout, so that a ready node can win first. It still votes meanwhile. The delay ends
 * when the node becomes ready. It applies only to the first attempt, and not if this node alone is a quorum.
 */
export function campaignDueAt(core: RaftState, now: Millis): Millis {
  const { campaign, log, id } = core;
  const needsNoDelay =
    (hasCaughtUp(core) && !core.diskLatency.isDegraded) ||
    core.leaderlessRounds > 0 ||
    isQuorum(log.membership, (voter) => voter === id);
  if (needsNoDelay) return campaign.at;
  const [, maxTimeoutMs] = followerTimeoutRange(core, now);
  return campaign.at + maxTimeoutMs;
}

/** Replaces the next campaign with a new election timeout, which is extended by `extraMs`. */
export function restartElectionTimer(core: RaftState, now: Millis, extraMs: Millis = 0): void {
  core.campaign = { reason: 'timeout', at: now + randomElectionTimeoutMs(core, now) + extraMs };
}

/**
 * Restarts the election timer as if one more election timeout had passed, so that another node can win first.
 */
export function deferCampaignToOtherNode(core: RaftState, now: Millis): void {
  const from = now + core.options.maxElectionTimeoutMs;
  core.campaign = { reason: 'yielded', at: from + randomElectionTimeoutMs(core, from) };
}

/** Postpones the election timeout to `until`, unless it is later anyway. */
export function postponeElectionTimeout(core: RaftState, until: Millis): void {
  const timeout = electionTimeoutOf(core.campaign);
  timeout.at = Math.max(timeout.at, until);
}

/**
 * Schedules a campaign ahead of the election timeout, after `heartbeats` heartbeat intervals. A random delay
 * of up to one more interval keeps two followers from starting at the same time.
 */
export function scheduleEarlyCampaign(
  core: RaftState,
  reason: EarlyCampaign['reason'],
  heartbeats: number,
  now: Millis,
): void {
  const { heartbeatMs } = core.options;
  const timeout = electionTimeoutOf(core.campaign);
  const at = Math.min(timeout.at, now + heartbeats * heartbeatMs + randomDelayMs(core, heartbeatMs));
  core.campaign = { reason, at, timeout };
}

/**
 * Postpones an early campaign, if one is scheduled, so that it does not disturb the campaign of another node.
 */
export function postponeEarlyCampaign(core: RaftState, now: Millis): void {
  if ('timeout' in core.campaign) {
    scheduleEarlyCampaign(core, core.campaign.reason, EARLY_CAMPAIGN_HEARTBEATS, now);
  }
}

export function cancelEarlyCampaign(core: RaftState): void {
  core.campaign = electionTimeoutOf(core.campaign);
}

/**
 * Records a peer that connected after startup, and schedules an early campaign once a quorum is connected.
 * The voters' campaigns are one heartbeat interval apart, so that they do not split the votes. Does nothing
 * once this node has heard from a leader, voted or campaigned.
 */
export function onPeerConnectedAtStartup(core: RaftState, peer: MemberId, now: Millis): void {
  const timeout = electionTimeoutOf(core.campaign);
  if (timeout.reason !== 'firstTimeout') return;
  const { membership } = core.log;
  timeout.connected.add(peer);
  const position = votersOf(membership).indexOf(core.id);
  const hasQuorum = isQuorum(membership, (id) => id === core.id || timeout.connected.has(id));
  if (position >= 0 && hasQuorum) {
    scheduleEarlyCampaign(core, 'startup', EARLY_CAMPAIGN_HEARTBEATS + position, now);
  }
}

/**
 * Returns the reason for the campaign that is due now, and schedules the next one. Normally that restarts the
 * election timer. An early campaign at startup keeps the original timeout instead: the peers may not be ready
 * to vote yet, and the regular campaign should then still happen on time.
 */
export function rescheduleDueCampaign(core: RaftState, now: Millis): Campaign['reason'] {
  const { reason } = core.campaign;
  const { at } = electionTimeoutOf(core.campaign);
  if (reason === 'startup' && now < at) {
    core.campaign = { reason: 'timeout', at };
    return reason;
  }
  restartElectionTimer(core, now);
  return reason === 'startup' ? 'firstTimeout' : reason;
}

function electionTimeoutOf(campaign: Campaign): ElectionTimeout {
  return 'timeout' in campaign ? campaign.timeout : campaign;
}

/**
 * Returns a random election timeout, so that followers do not time out together (Raft §5.2):
 *
 *   a leader is known      [min, max), times up to 3 after frequent gaps between heartbeats (heartbeat-gaps.ts)
 *   no leader is known     [min + 2 P, max + 4 P), where P is the extra time per sync of a slow disk (disk-latency.ts)
 *
 * The minimum grows by 2 P, because a voter may have to finish another write before it can write its vote.
 * The timeout does not end within the grace period after a pause (process-pause.ts).
 */
function randomElectionTimeoutMs(core: RaftState, now: Millis): Millis {
  const [minMs, maxMs] =
    core.leader === null ? leaderlessTimeoutRange(core, now) : followerTimeoutRange(core, now);
  return Math.max(minMs + randomDelayMs(core, maxMs - minMs), core.graceUntil - now);
}

function leaderlessTimeoutRange({ options, diskLatency }: RaftState, now: Millis): readonly [Millis, Millis] {
  const excessMs = diskLatency.excessLatencyMs(now);
  return [options.minElectionTimeoutMs + 2 * excessMs, options.maxElectionTimeoutMs + 4 * excessMs];
}

function followerTimeoutRange({ options, heartbeatGaps }: RaftState, now: Millis): readonly [Millis, Millis] {
  const multiplier = heartbeatGaps.timeoutMultiplier(now);
  return [options.minElectionTimeoutMs * multiplier, options.maxElectionTimeoutMs * multiplier];
}

/** Returns a uniformly distributed whole number of milliseconds in [0, span). */
function randomDelayMs(core: RaftState, span: Millis): Millis {
  return Math.floor((core.options.random() / 2 ** 32) * span);
}
