/**
 * Describes messages and events in one line, for logs, traces and tests. A position is written `index@term`.
 */
import { unreachable } from '../base/assert.ts';
import type { Entry } from './contract/entry.ts';
import type { LeadershipStatus, LogWrite, RaftResult } from './contract/io.ts';
import type { Message } from './contract/message.ts';
import type { LogPosition, MemberId } from './contract/types.ts';

export function describePosition(position: LogPosition): string {
  return `${position.index}@${position.term}`;
}

export function describeEntry(entry: Entry): string {
  return `${describePosition(entry)} ${entry.kind}`;
}

export function describeMessage(message: Message): string {
  return `${message.from} → ${message.to} term ${message.term}: ${describeMessageBody(message)}`;
}

/** Describes a message without its sender, receiver and term. */
export function describeMessageBody(message: Message): string {
  switch (message.type) {
    case 'preVote':
      return `pre-vote request, log ends at ${describePosition(message.lastLog)}`;
    case 'preVoteResponse':
      return message.granted ? 'pre-vote granted' : `pre-vote rejected${describeLogEnd(message.ahead)}`;
    case 'vote':
      return `vote request${message.reason === 'transfer' ? ' (leadership transfer)' : ''}, log ends at ${describePosition(message.lastLog)}`;
    case 'voteResponse':
      return message.granted ? 'vote granted' : 'vote rejected';
    case 'append':
      return `append after ${describePosition(message.prevLog)}: ${describeEntryRange(message.entries)}, commit ${message.leaderCommit}${describeReadBarrier(message.readSeq)}`;
    case 'appendResponse':
      return message.result.accepted
        ? `log matches up to ${message.result.matchIndex}${describeReadBarrier(message.readSeq)}`
        : `log does not match at ${message.result.prevLogIndex}, try ${describePosition(message.result.hint)}${describeReadBarrier(message.readSeq)}`;
    case 'installSnapshot':
      return `snapshot offer, log begins after ${describePosition(message.base)}${describeReadBarrier(message.readSeq)}`;
    case 'timeoutNow':
      return `timeout now (leadership transfer), log ends at ${describePosition(message.lastLog)}`;
    case 'pull':
      return `pull request for entries after ${describePosition(message.after)}`;
    case 'pullResponse':
      return `pull response after ${describePosition(message.prevLog)}: ${describeEntryRange(message.entries)}`;
    default:
      return unreachable(message);
  }
}

function describeLogEnd(ahead: LogPosition | null): string {
  return ahead === null ? '' : `, log ends at ${describePosition(ahead)}`;
}

function describeReadBarrier(readSeq: number): string {
  return readSeq === 0 ? '' : `, read barrier ${readSeq}`;
}

function describeEntryRange(entries: readonly Entry[]): string {
  const first = entries[0];
  const last = entries[entries.length - 1];
  if (first === undefined || last === undefined) return 'no entries';
  return first === last ? describeEntry(first) : `${describeEntry(first)} … ${describeEntry(last)}`;
}

export function describeWrite(write: LogWrite): string {
  const parts: string[] = [];
  if (write.hardState !== null) {
    const { term, votedFor } = write.hardState;
    parts.push(`term ${term}, ${votedFor === null ? 'no vote' : `vote for ${votedFor}`}`);
  }
  if (write.truncateFrom !== null) parts.push(`truncate from ${write.truncateFrom}`);
  if (write.append.length > 0) parts.push(`append ${describeEntryRange(write.append)}`);
  return `write #${write.seq}: ${parts.join('; ')}`;
}

export function describeLeadership(id: MemberId, { term, leader, role }: LeadershipStatus): string {
  switch (role) {
    case 'leader':
      return `leads term ${term}`;
    case 'candidate':
      return `is a candidate in term ${term}`;
    case 'preCandidate':
      return `starts a pre-vote for term ${term + 1}`;
    case 'follower':
      return leader === null || leader === id
        ? `follows no leader in term ${term}`
        : `follows ${leader} in term ${term}`;
    default:
      return unreachable(role);
  }
}

export function describeResult(result: RaftResult): string {
  switch (result.type) {
    case 'proposed':
      return `proposal ${result.ref} appended at ${describePosition({ index: result.first, term: result.term })}`;
    case 'rejected':
      return `proposal ${result.ref} rejected: ${result.reason}${result.leader === null ? '' : `, leader ${result.leader}`}`;
    case 'readable':
      return `read ${result.ref} can be served at index ${result.index}`;
    case 'unreadable':
      return `read ${result.ref} must be retried${result.leader === null ? '' : ` at ${result.leader}`}`;
    case 'transferred':
      return `transfer ${result.ref} ${result.ok ? 'succeeded' : 'failed'}`;
    default:
      return unreachable(result);
  }
}
