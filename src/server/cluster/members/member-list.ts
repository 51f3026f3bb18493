/** Turns a membership into the list that the status shows, or into a line of the log. */
import type { EffectiveMembership } from '../../../raft/contract/io.ts';
import type { Membership, Placement, Registration } from '../../../raft/contract/membership.ts';
import type { MemberId } from '../../../raft/contract/types.ts';
import { formatEndpoint } from '../../../wire/names/endpoints.ts';
import { incarnationOf, nodeNameOf } from '../../../wire/names/member-id.ts';
import { canRemainNonVoter } from '../../../wire/names/registrations.ts';
import type { NodeSettings } from '../../config/settings.ts';

export interface MemberInfo {
  /** The node's name. */
  readonly id: string;
  /**
   * The member id: the node's name and the random id of its data directory. null before the cluster is
   * bootstrapped.
   */
  readonly member: MemberId | null;
  readonly peer: string;
  readonly zone: string | null;
  readonly role: 'voter' | 'replica' | 'learner' | 'leaving';
}

export interface MemberList {
  readonly members: readonly MemberInfo[];
  /** The names that may join and have not joined yet. */
  readonly invited: readonly string[];
  readonly registrations: readonly Registration[];
  readonly placement: Placement | null;
}

/**
 * Returns one entry for each node name. If two members have the same name (the node is rejoining with a new
 * data directory), the former one is listed until it is finally replaced.
 */
export function listMembers(
  membership: Membership,
  locate: (id: MemberId) => Pick<MemberInfo, 'peer' | 'zone'>,
): MemberList {
  const { learners, voters, outgoing, invited = [], registrations = [], placement = null } = membership;
  const found = new Map<string, MemberInfo>();
  for (const member of [...learners, ...voters, ...outgoing]) {
    const id = nodeNameOf(member);
    found.set(id, { id, member, ...locate(member), role: roleOf(member, membership) });
  }
  const members = [...found.values()].toSorted((one, other) => (one.id < other.id ? -1 : 1));
  return { members, invited, registrations, placement };
}

/** Returns the member list that is shown before the cluster is bootstrapped: the peers in the settings. */
export function configuredMembers({ id: self, peers, zone }: NodeSettings): MemberList {
  const members = peers.map(
    ({ id, address }): MemberInfo => ({
      id,
      member: null,
      peer: formatEndpoint(address),
      zone: id === self ? zone : null,
      role: 'voter',
    }),
  );
  return { members, invited: [], registrations: [], placement: null };
}

/**
 * A joint membership is half of a change: the new voters do not count as voters yet, and the former ones
 * still do.
 */
function roleOf(id: MemberId, membership: Membership): MemberInfo['role'] {
  const { voters, outgoing, learners } = membership;
  if (!(outgoing.length === 0 ? voters : outgoing).includes(id)) {
    return canRemainNonVoter(membership, id) ? 'replica' : 'learner';
  }
  return [...voters, ...learners].some((each) => nodeNameOf(each) === nodeNameOf(id)) ? 'voter' : 'leaving';
}

/**
 * Describes a membership for a log message. Each member is shown as its name plus the first digits of its
 * data directory's random id (the incarnation), as in `n3#5f0c`.
 */
export function describeMembers({ membership, index, isCommitted }: EffectiveMembership): string {
  const { voters, outgoing, learners } = membership;
  const parts = [`voters ${formatMemberIds(voters)}`];
  if (outgoing.length > 0) parts.push(`in joint consensus with outgoing voters ${formatMemberIds(outgoing)}`);
  if (learners.length > 0) parts.push(`learners ${formatMemberIds(learners)}`);
  return `members since entry ${index}, ${isCommitted ? 'committed' : 'not committed yet'}: ${parts.join('; ')}`;
}

function formatMemberIds(ids: readonly MemberId[]): string {
  return ids.map((id) => `${nodeNameOf(id)}#${incarnationOf(id).slice(0, 4)}`).join(', ');
}
