/** What this node says about itself to a node to which it has no link: its join request and its peer status. */
import type { LogOutline } from '../../../raft/contract/types.ts';
import type { IdentityRecord } from '../../../storage/index.ts';
import type { JoinRequest, PeerStatus } from '../../../wire/messages/peer-protocol.ts';
import { formatEndpoint } from '../../../wire/names/endpoints.ts';
import { memberId } from '../../../wire/names/member-id.ts';
import type { VersionRange } from '../../../wire/versions.ts';
import type { NodeSettings } from '../../config/settings.ts';
import type { LeaderView } from '../../contract/leader-view.ts';
import type { NodeDirectory } from '../../host/node-host.ts';
import type { ClusterMembers } from './cluster-members.ts';
import { clusterIdOf, lineageOf } from './genesis-members.ts';
import { localPeerAddress } from './link-options.ts';

interface PeerStatusSources {
  readonly settings: NodeSettings;
  readonly directory: Pick<NodeDirectory, 'identity' | 'retainedDirectories'>;
  readonly members: Pick<ClusterMembers, 'newest'>;
  readonly linked: PeerStatus['linked'];
  readonly outline: LogOutline | null;
  /** Undefined while the node does not serve. */
  readonly view: LeaderView | undefined;
}

export function buildPeerStatus(sources: PeerStatusSources): PeerStatus {
  const { settings, directory, members, linked, outline, view } = sources;
  const { identity } = directory;
  const { newest } = members;
  const { voters = [], outgoing = [], learners = [] } = newest?.membership ?? {};
  return {
    type: 'peerStatus',
    member: memberId(identity.nodeId, identity.incarnation),
    client: formatEndpoint(settings.clientAdvertise),
    lineage: lineageOf(identity.genesis),
    state: peerStatusStateOf(identity),
    leader: view?.hasReachableLeader === true ? view.leader : null,
    voterLists: [voters, outgoing].filter((list) => list.length > 0),
    learners,
    membershipIndex: newest?.index ?? 0,
    linked,
    keepsLostWrites: directory.retainedDirectories.length > 0,
    log: outline && { lastIndex: outline.lastIndex, terms: outline.terms },
  };
}

function peerStatusStateOf({
  nodeId,
  incarnation,
  genesis,
  forked,
  retired,
}: IdentityRecord): PeerStatus['state'] {
  if (retired === null) return genesis !== null && forked === null ? 'running' : 'idle';
  return retired.kind === 'survivor' && retired.initialMember?.id === memberId(nodeId, incarnation)
    ? 'chosen'
    : 'idle';
}

export function buildJoinRequest(
  settings: NodeSettings,
  identity: IdentityRecord,
  { min: minLevel, max: maxLevel }: VersionRange,
  outline: LogOutline | null,
): JoinRequest {
  const { clusterName, id, zone } = settings;
  const { incarnation, genesis, memberSince, replaces } = identity;
  return {
    type: 'joinRequest',
    clusterName,
    clusterId: clusterIdOf(identity),
    nodeId: id,
    incarnation,
    address: localPeerAddress(settings),
    zone,
    memberSince: genesis === null ? null : memberSince,
    replaces: replaces === null ? null : (replaces.incarnation ?? incarnation),
    outline,
    minLevel,
    maxLevel,
  };
}
