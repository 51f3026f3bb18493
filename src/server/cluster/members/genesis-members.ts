/** What follows from a genesis record: the first membership, and which clusters it replaces. */
import type { MembershipAt } from '../../../raft/contract/membership.ts';
import type { IdentityRecord } from '../../../storage/index.ts';
import type { Genesis } from '../../../wire/messages/peer-protocol.ts';
import { memberId } from '../../../wire/names/member-id.ts';

/**
 * Returns the cluster's initial membership: the voters in the genesis record. It applies until the first
 * change.
 */
export function genesisMembership(genesis: Genesis): MembershipAt {
  const voters = genesis.voters.map(({ id, incarnation }) => memberId(id, incarnation)).toSorted();
  return { index: 0, membership: { voters, outgoing: [], learners: [] } };
}

/** Returns the id of a cluster, followed by those of its original clusters. */
export function lineageOf(genesis: Genesis | null): readonly string[] {
  return genesis === null ? [] : [genesis.clusterId, ...(genesis.recoveryOrigin?.originalClusters ?? [])];
}

export function isRecoveredFrom({ recoveryOrigin }: Genesis, clusterId: string | null): boolean {
  return clusterId !== null && recoveryOrigin?.originalClusters.includes(clusterId) === true;
}

/** Returns the id of the cluster that a node belongs to, or asks to join again; null if it knows of none. */
export function clusterIdOf({ genesis, replaces }: IdentityRecord): string | null {
  return genesis?.clusterId ?? replaces?.clusterId ?? null;
}

/**
 * Returns the genesis record of a node's cluster, or of the recovered cluster for which it has given up its
 * data.
 */
export function latestGenesisOf({ genesis, replaces }: IdentityRecord): Genesis | null {
  return genesis ?? replaces?.recoveredCluster ?? null;
}
