/**
 * Texts for `--log-level debug` and `trace`: clients' messages and memberships. Keys and values are left out.
 */
import type { ApiResponse } from '../../api/connection.ts';
import type { DecisionLogger, EffectiveMembership } from '../../raft/contract/io.ts';
import type { MemberId } from '../../raft/contract/types.ts';
import { incarnationOf, nodeNameOf } from '../../wire/names/member-id.ts';
import type { ConnectionId, LoopEvent } from '../contract/loop-types.ts';

export function traceRequests(trace: DecisionLogger, event: LoopEvent): void {
  if (event.type !== 'clientMessages') return;
  for (const { type } of event.messages) {
    trace({ about: 'message' }, `received from client ${event.connection}: ${type}`);
  }
}

export function traceResponse(trace: DecisionLogger, connection: ConnectionId, { type }: ApiResponse): void {
  trace({ about: 'message' }, `sent to client ${connection}: ${type}`);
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
