import type { Core, Leader } from '../state/core.ts';
import type { Progress } from '../state/progress.ts';
import { isQuorum, isVoter } from '../members/quorum.ts';
import { hedgeAt } from '../elections/timing.ts';
import type { MemberId, Millis } from '../contract/types.ts';

/**
 * Decides which peers are asked whether this node still leads (ReadIndex, thesis §6.4). The answers of a quorum
 * suffice, so only as many peers as make a quorum are asked at first, those that answered most recently. For three
 * nodes this halves the work of a read. If they have not answered after `readHedgeMs`, the others are asked too (hedged
 * requests: Dean and Barroso, "The Tail at Scale", 2013).
 *
 *   5 nodes, A leads     B and C answered last: asked at once        D and E: asked after `readHedgeMs`
 */
export function confirming(core: Core, leader: Leader, now: Millis): (peer: Progress) => boolean {
  if (now >= hedgeAt(core, leader, now)) return () => true;
  if (!leader.reads.hasFresh) return () => false;
  const first = likelyQuorum(core, leader);
  return (peer) => first.has(peer.id);
}

function likelyQuorum(core: Core, leader: Leader): ReadonlySet<MemberId> {
  const { membership } = core.log;
  const chosen = new Set([core.id]);
  for (const { id } of likeliestFirst(core, leader)) {
    if (isQuorum(membership, (each) => chosen.has(each))) break;
    if (isVoter(membership, id)) chosen.add(id);
  }
  return chosen;
}

/**
 * Returns the peers, most recently answering first. In a tie, the peer that confirmed the newer read barrier comes
 * first. Disconnected peers come last.
 */
function likeliestFirst({ linksDown }: Core, leader: Leader): readonly Progress[] {
  const answeredAt = ({ id, answeredAt: at }: Progress): Millis => (linksDown.has(id) ? -Infinity : at);
  return [...leader.peers.values()].toSorted(
    (one, other) => answeredAt(other) - answeredAt(one) || other.readSeq - one.readSeq,
  );
}
