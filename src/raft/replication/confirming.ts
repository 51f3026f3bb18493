import type { Core, Leader } from '../state/core.ts';
import type { Progress } from '../state/progress.ts';
import { isQuorum, isVoter } from '../members/quorum.ts';
import { hedgeAt } from '../elections/timing.ts';
import type { MemberId, Millis } from '../contract/types.ts';

/**
 * Returns a predicate that selects the peers to ask now for a ReadIndex confirmation of leadership (thesis §6.4). At
 * first the leader asks only enough peers for a quorum, and prefers those that answered most recently. In a cluster of
 * three nodes this halves the work of a read. If the read is still unconfirmed after `readHedgeMs`, the leader asks the
 * other peers too (hedged requests: Dean and Barroso, "The Tail at Scale", 2013).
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
 * Returns the peers ordered by their latest answer, most recent first. In a tie, the peer that confirmed the newer
 * ReadIndex round comes first. Disconnected peers come last.
 */
function likeliestFirst({ linksDown }: Core, leader: Leader): readonly Progress[] {
  const answeredAt = ({ id, answeredAt: at }: Progress): Millis => (linksDown.has(id) ? -Infinity : at);
  return [...leader.peers.values()].toSorted(
    (one, other) => answeredAt(other) - answeredAt(one) || other.readSeq - one.readSeq,
  );
}
