import { yieldCampaign } from './campaign-timer.ts';
import type { Core, Leader } from '../state/core.ts';
import { hasLeft } from '../members/reconfigure.ts';
import { stuckAt } from './timing.ts';
import { becomeFollower } from './transitions.ts';
import type { MemberId, Millis, Ref } from '../contract/types.ts';

/**
 * Starts a leadership transfer (thesis §3.10). It lasts at most an election timeout, and proposals are refused
 * meanwhile.
 */
export function transfer(core: Core, ref: Ref, to: MemberId | null, now: Millis): void {
  const { role } = core;
  if (role.kind !== 'leader') return settle(core, [ref], false);
  const target = to ?? bestSuccessor(core, role, now);
  if (target === core.id) return settle(core, [ref], true);
  if (target === null || !role.peers.has(target) || !core.log.membership.voters.includes(target)) {
    return settle(core, [ref], false);
  }
  if (core.handover?.to === target) {
    core.handover.refs.push(ref);
    return;
  }
  // Fail any transfer in progress, because this request names a different target.
  if (core.handover !== null) endHandover(core, false);
  begin(core, target, [ref], now);
}

function begin(core: Core, to: MemberId, refs: Ref[], now: Millis): void {
  core.options.explain?.(
    { about: 'election', term: core.term, peer: to },
    'leadership transfer begins: writes wait until the peer leads',
  );
  core.handover = { to, refs, deadline: now + core.options.electionTimeoutMaxMs, askedAt: -Infinity };
}

/**
 * Returns the voter with the highest match index among those that are connected and answered recently; null if there is
 * none. In a tie, the voter that comes first in `leader.peers` wins.
 */
function bestSuccessor(core: Core, leader: Leader, now: Millis): MemberId | null {
  let best: MemberId | null = null;
  let bestMatch = -1;
  for (const peer of leader.peers.values()) {
    const active =
      core.log.membership.voters.includes(peer.id) &&
      !core.linksDown.has(peer.id) &&
      now - peer.contactAt < core.options.electionTimeoutMinMs;
    if (!active || peer.match <= bestMatch) continue;
    best = peer.id;
    bestMatch = peer.match;
  }
  return best;
}

/**
 * Sends `timeoutNow` to the target of a leadership transfer once the target has the whole log. Repeats the message
 * every heartbeat interval, because it may get lost.
 */
export function offerLeadership(core: Core, now: Millis): void {
  const { role, handover } = core;
  if (role.kind !== 'leader' || handover === null) return;
  if (role.peers.get(handover.to)?.match !== core.log.lastIndex) return;
  if (now - handover.askedAt < core.options.heartbeatMs) return;
  handover.askedAt = now;
  core.outbox.push({
    type: 'timeoutNow',
    from: core.id,
    to: handover.to,
    term: core.term,
    last: core.log.last,
  });
}

/**
 * Ends a leadership transfer when a new leader is known or the deadline has passed. Called before and after each step.
 * The transfer has succeeded only if the new leader is the target.
 */
export function watchHandover(core: Core, now: Millis): void {
  const { handover } = core;
  if (handover === null) return;
  if (core.role.kind !== 'leader' && core.leader !== null) endHandover(core, core.leader === handover.to);
  else if (now >= handover.deadline) endHandover(core, false);
}

function endHandover(core: Core, ok: boolean): void {
  const { to: peer = null, refs = [] } = core.handover ?? {};
  core.options.explain?.(
    { about: 'election', term: core.term, peer },
    ok ? 'leadership transfer done' : 'leadership transfer failed: the peer does not lead',
  );
  core.handover = null;
  settle(core, refs, ok);
}

function settle(core: Core, refs: readonly Ref[], ok: boolean): void {
  for (const ref of refs) core.settled.push({ type: 'transferred', ref, ok });
}

/**
 * Gives up leadership if this leader is stuck: it still sends heartbeats, but a disk write does not finish or its
 * oldest entry does not commit. The leader first tries a leadership transfer. If the transfer fails, it steps down and
 * delays its own next election by one election timeout.
 */
export function abdicateWhenStuck(core: Core, leader: Leader, now: Millis): void {
  if (now < stuckAt(core, leader)) {
    leader.abdicating = false;
    return;
  }
  abdicate(core, leader, now, 'its disk or its oldest uncommitted entry has made no progress');
}

/**
 * Gives up leadership once this leader's removal from the voters is committed. The leader tries a leadership transfer
 * first, and steps down if that fails. Called after each step.
 */
export function retireWhenLeft(core: Core, now: Millis): void {
  if (core.role.kind === 'leader' && hasLeft(core))
    abdicate(core, core.role, now, 'it is no longer a member');
}

function abdicate(core: Core, leader: Leader, now: Millis, reason: string): void {
  if (core.handover !== null) return;
  core.options.explain?.({ about: 'election', term: core.term }, `this node gives up leadership: ${reason}`);
  const successor = leader.abdicating ? null : bestSuccessor(core, leader, now);
  if (successor === null) {
    becomeFollower(core, core.term, null, now);
    return yieldCampaign(core, now);
  }
  leader.abdicating = true;
  begin(core, successor, [], now);
}
