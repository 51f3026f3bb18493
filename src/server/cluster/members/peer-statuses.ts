/**
 * Checks the peer statuses of nodes: whether a cluster works, whether a retired node may return, and which
 * form a split brain.
 */
import type { MemberId } from '../../../raft/contract/types.ts';
import type { PeerStatus } from '../../../wire/messages/peer-protocol.ts';
import { nodeNameOf } from '../../../wire/names/member-id.ts';

/** What a node has learned by asking its peers once. */
export interface PeerPoll {
  readonly own: PeerStatus;
  readonly heard: readonly PeerStatus[];
  /** The names of the nodes that run, but have not responded. */
  readonly busy: readonly string[];
}

/** Returns why the cluster of the asking node must not be replaced; null if no node has given a reason. */
export function recoveryBlocker(poll: PeerPoll): string | null {
  const { own, heard } = poll;
  const recoveredCluster = heard.find((each) => each.state === 'running' && succeeds(each, own));
  if (recoveredCluster !== undefined) {
    return `${nodeNameOf(recoveredCluster.member)} is running in recovered cluster ${recoveredCluster.lineage[0]}`;
  }
  const leader = runningIn(poll).find((each) => each.leader !== null)?.leader ?? null;
  if (leader !== null) return `${nodeNameOf(leader)} is the leader`;
  const majority = runningMajority(poll);
  return majority === null ? null : `a quorum of voters is running (${majority.join(', ')})`;
}

/**
 * Whether a retired node may give up its log and join its old cluster as a new member. That cluster must have
 * a leader and a majority without it. If another node is on record as `initialMember`, a recovered cluster
 * may exist that waits for this node. Then the initial member must say that it is no longer chosen, or the
 * cluster must have removed it.
 */
export function mayRejoin(poll: PeerPoll, initialMember: MemberId | null): boolean {
  const { own, heard } = poll;
  const leader = findLeaderStatus(poll);
  if (leader === undefined || runningMajority({ ...poll, busy: [] }) === null) return false;
  if (heard.some((each) => succeeds(each, own))) return false;
  if (initialMember === null || initialMember === own.member) return true;
  const withdrawn = heard.some(({ member, state }) => member === initialMember && state === 'idle');
  return withdrawn || ![...leader.voterLists.flat(), ...leader.learners].includes(initialMember);
}

/**
 * Returns how two running nodes in different clusters of one origin are related; null for any other pair.
 *
 *   siblings    neither cluster has replaced the other
 *   outlived    one has replaced the other, which still has a leader
 */
export function splitBrainKindOf(one: PeerStatus, other: PeerStatus): 'siblings' | 'outlived' | null {
  if (one.state !== 'running' || other.state !== 'running' || one.lineage[0] === other.lineage[0]) {
    return null;
  }
  if (succeeds(one, other)) return other.leader === null ? null : 'outlived';
  if (succeeds(other, one)) return one.leader === null ? null : 'outlived';
  return one.lineage.some((id) => other.lineage.includes(id)) ? 'siblings' : null;
}

/** Returns the peer status of the node that leads the asking node's cluster, if it has responded. */
export function findLeaderStatus(poll: PeerPoll): PeerStatus | undefined {
  return runningIn(poll).find((each) => each.leader === each.member);
}

function succeeds(later: PeerStatus, { lineage: [clusterId] }: PeerStatus): boolean {
  return clusterId !== undefined && later.lineage.includes(clusterId, 1);
}

function runningIn({ own, heard }: PeerPoll): readonly PeerStatus[] {
  return [own, ...heard].filter(({ state, lineage }) => state === 'running' && lineage[0] === own.lineage[0]);
}

/**
 * Returns the names of the running voters if they are a majority. A node's own response overrides a link to
 * it.
 */
function runningMajority(poll: PeerPoll): readonly string[] | null {
  const { own, heard, busy } = poll;
  const running = runningIn(poll);
  const answered = new Set([own, ...heard].map(({ member }) => nodeNameOf(member)));
  const runs = (voter: MemberId): boolean =>
    answered.has(nodeNameOf(voter))
      ? running.some(({ member }) => member === voter)
      : busy.includes(nodeNameOf(voter)) || running.some(({ linked }) => linked.includes(voter));
  const { voterLists } = running.toSorted((a, b) => b.membershipIndex - a.membershipIndex)[0] ?? own;
  if (
    voterLists.length === 0 ||
    voterLists.some((voters) => 2 * voters.filter(runs).length <= voters.length)
  ) {
    return null;
  }
  return [...new Set(voterLists.flat().filter(runs).map(nodeNameOf))].toSorted();
}
