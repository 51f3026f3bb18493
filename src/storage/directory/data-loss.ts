/**
 * Replaces a data directory that can no longer be used. The node starts again as a new member, with the same
 * name and a new random directory id. This is safe for Raft: the other nodes see the old member as a failed
 * server, and the new member has not voted or acknowledged anything yet.
 *
 *   1  quarantine  move the identity file into `lost.partial/`, then all other files, and rename it to `lost/`
 *   2  create      create an empty log, its watermark file, and last a new identity file that records the reason
 *   3  clean up    delete `lost/`, if the cluster is known to have its writes (lost-directories.ts)
 *
 * A directory that has such a directory but no identity is an unfinished replacement, and the next start
 * continues it.
 */
import type { MemberRecord } from '../../raft/contract/membership.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { Genesis } from '../../wire/messages/peer-protocol.ts';
import { memberId } from '../../wire/names/member-id.ts';
import type { IdentityRecord, ReplacedDirectory } from './identity.ts';
import type { LostDirectory } from './lost-directories.ts';

/**
 * Whether the error means that data is permanently lost. Returns false for disk errors, lock conflicts and
 * missing permissions, because the data may be intact. Also returns false for an unsupported format, because
 * another version of Quorate can read the data.
 */
export function isDataLoss(error: unknown): error is QuorateError {
  return QuorateError.is(error) && (error.code === 'REPAIRING' || error.code === 'CORRUPT');
}

/**
 * Whether the cluster has other voters from which lost data could be fetched. If the directory does not say
 * which cluster it belongs to, returns `hasPeers`, which comes from the node's configuration.
 */
export function hasOtherVoters(identity: IdentityRecord | null, hasPeers: boolean): boolean {
  if (identity === null || identity.genesis === null) return hasPeers;
  const initialMembers = identity.genesis.voters.map(({ id, incarnation }) => memberId(id, incarnation));
  // One voter other than this node is enough. This node may be a learner in a cluster with a single voter,
  // and can then fetch the data from that voter.
  const self = memberId(identity.nodeId, identity.incarnation);
  return (identity.membership?.membership.voters ?? initialMembers).some((id) => id !== self);
}

/** Describes the newest old directory whose identity is readable, for storing in the new identity file. */
export function describeReplacedDirectory(dirs: readonly LostDirectory[], reason: string): ReplacedDirectory {
  const former = dirs.findLast((each) => each.former !== null)?.former;
  if (former?.genesis === null && former.replaces !== null) return former.replaces;
  if (former?.retired?.kind === 'superseded') {
    return replacedByRecoveredCluster(former.incarnation, former.retired);
  }
  return {
    reason,
    incarnation: former?.incarnation ?? null,
    clusterId: former?.genesis?.clusterId ?? null,
    roster: former?.membership?.membership.roster ?? [],
  };
}

/** Describes an old directory whose whole cluster was replaced. */
export function replacedByRecoveredCluster(
  incarnation: string | null,
  {
    recoveredCluster,
    roster,
  }: { readonly recoveredCluster: Genesis; readonly roster: readonly MemberRecord[] },
): ReplacedDirectory {
  const { clusterId, voters } = recoveredCluster;
  const reason = `quorate recover replaced its cluster with ${clusterId}, bootstrapped on ${voters[0]?.id}`;
  return { reason, incarnation, clusterId, roster, recoveredCluster };
}
