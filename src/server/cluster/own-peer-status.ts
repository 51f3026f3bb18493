import type { LogOutline, MemberId } from '../../raft/contract/types.ts';
import type { IdentityRecord } from '../../storage/index.ts';
import type { PeerStatus } from '../../wire/messages/peer-protocol.ts';
import { formatEndpoint } from '../../wire/names/endpoints.ts';
import { memberId } from '../../wire/names/member-id.ts';
import type { ClusterMembers } from './members/cluster-members.ts';
import { lineageOf } from './members/genesis-members.ts';
import type { PeersDeps } from './peers-deps.ts';

/** Returns what this node says about itself to a node of any cluster (members/peer-poller.ts). */
export function ownPeerStatus(
  { settings, directory, current }: PeersDeps,
  { newest }: ClusterMembers,
  linked: readonly MemberId[],
  outline: LogOutline | null,
): PeerStatus {
  const { identity } = directory;
  const { voters = [], outgoing = [], learners = [] } = newest?.membership ?? {};
  const view = current.serving?.loop.view;
  return {
    type: 'peerStatus',
    member: memberId(identity.nodeId, identity.incarnation),
    client: formatEndpoint(settings.clientAdvertise),
    lineage: lineageOf(identity.genesis),
    state: stateOf(identity),
    leader: view?.hasReachableLeader === true ? view.leader : null,
    voterLists: [voters, outgoing].filter((list) => list.length > 0),
    learners,
    membershipIndex: newest?.index ?? 0,
    linked,
    keepsLostWrites: directory.retainedDirectories.length > 0,
    log: outline && { lastIndex: outline.lastIndex, terms: outline.terms },
  };
}

function stateOf({ nodeId, incarnation, genesis, forked, retired }: IdentityRecord): PeerStatus['state'] {
  if (retired === null) return genesis !== null && forked === null ? 'running' : 'idle';
  return retired.kind === 'survivor' && retired.initialMember?.id === memberId(nodeId, incarnation)
    ? 'chosen'
    : 'idle';
}
