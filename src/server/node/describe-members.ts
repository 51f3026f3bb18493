import type { MembersInForce } from '../../raft/contract/io.ts';
import type { MemberId } from '../../raft/contract/types.ts';
import { incarnationOf, nameOf } from '../../wire/names/member-id.ts';

/**
 * Describes a membership for a log message. Each member is shown as its name plus the first digits of its data
 * directory's random id (the incarnation), as in `n3#5f0c`.
 */
export function describeMembers({ membership, index, isCommitted }: MembersInForce): string {
  const { voters, outgoing, learners } = membership;
  const parts = [`voters ${namesOf(voters)}`];
  if (outgoing.length > 0)
    parts.push(`and a majority of the former voters ${namesOf(outgoing)} is needed too`);
  if (learners.length > 0) parts.push(`learners ${namesOf(learners)}`);
  return `members since entry ${index}, ${isCommitted ? 'committed' : 'not committed yet'}: ${parts.join('; ')}`;
}

function namesOf(ids: readonly MemberId[]): string {
  return ids.map((id) => `${nameOf(id)}#${incarnationOf(id).slice(0, 4)}`).join(', ');
}
