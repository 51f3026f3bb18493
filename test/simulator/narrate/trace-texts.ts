import type { Entry, LogIndex, LogPosition, LogWrite, MemberId, Message } from '../../../src/raft/index.ts';
import type { NodeShadow } from '../invariants/model/shadow-logs.ts';

/**
 * Describes a sent message as the words before and after the receiver's name. The caller can then list
 * several receivers in one sentence, such as "asks" + "n2, n3" + "for a vote in term 1".
 */
export function describeSent(message: Message): { readonly before: string; readonly after: string } {
  const { term } = message;
  switch (message.type) {
    case 'preVote':
      return { before: 'asks', after: `whether they would vote for it in term ${term}` };
    case 'preVoteResponse':
      return {
        before: 'tells',
        after: message.granted ? 'that it would vote for it' : 'that it would not vote for it',
      };
    case 'vote':
      return { before: 'asks', after: `for a vote in term ${term}` };
    case 'voteResponse':
      return {
        before: message.granted ? 'grants its vote to' : 'rejects its vote to',
        after: `in term ${term}`,
      };
    case 'append':
      return {
        before: 'sends',
        after: `${formatEntryRange(message.entries)} after ${formatPosition(message.prevLog)}, commit ${message.leaderCommit}`,
      };
    case 'appendResponse':
      return message.result.accepted
        ? { before: 'acknowledges', after: `up to ${message.result.matchIndex}` }
        : { before: 'tells', after: `that its log does not match at ${message.result.prevLogIndex}` };
    case 'installSnapshot':
      return { before: 'tells', after: `that its log begins after ${formatPosition(message.base)}` };
    case 'timeoutNow':
      return { before: 'tells', after: 'to start an election and replace it' };
    case 'pull':
      return { before: 'asks', after: `for the entries after ${formatPosition(message.after)}` };
    case 'pullResponse':
      return {
        before: 'lends',
        after: `${formatEntryRange(message.entries)} after ${formatPosition(message.prevLog)}`,
      };
  }
}

/**
 * Describes a received message for the trace, and how it compares with the receiver's term, vote and log
 * (`own`).
 */
export function describeReceived(message: Message, own: NodeShadow): string {
  const { before, after } = describeSent(message);
  return `hears that ${message.from} ${before} it ${after}${describeReceiverState(message, own)}`;
}

function describeReceiverState(message: Message, own: NodeShadow): string {
  if (message.term < own.written.term) return `: an old term, its own is ${own.written.term}`;
  switch (message.type) {
    case 'vote':
    case 'preVote':
      return `: ${describeVoteEligibility(message.type, message.term, message.from, message.lastLog, own)}`;
    case 'append': {
      const held = own.written.log.termAt(message.prevLog.index);
      if (held === message.prevLog.term) return '';
      return `: it has ${held === undefined ? 'nothing' : `${message.prevLog.index}@${held}`} there`;
    }
    case 'preVoteResponse':
    case 'voteResponse':
    case 'appendResponse':
    case 'installSnapshot':
    case 'timeoutNow':
    case 'pull':
    case 'pullResponse':
      return '';
  }
}

function describeVoteEligibility(
  type: 'vote' | 'preVote',
  term: number,
  candidate: MemberId,
  theirs: LogPosition,
  { written }: NodeShadow,
): string {
  if (
    type === 'vote' &&
    term === written.term &&
    written.votedFor !== null &&
    written.votedFor !== candidate
  ) {
    return `it has voted for ${written.votedFor}`;
  }
  const mine = written.log.last;
  const behind = theirs.term < mine.term || (theirs.term === mine.term && theirs.index < mine.index);
  return behind
    ? `its log ends at ${formatPosition(theirs)}, its own at ${formatPosition(mine)}`
    : `its log (${formatPosition(theirs)}) is at least as up to date as its own (${formatPosition(mine)})`;
}

export function describeDiskWrite({ seq, hardState, truncateFrom, append }: LogWrite): string {
  const parts: string[] = [];
  if (hardState !== null) parts.push(`term ${hardState.term}`, describeVote(hardState.votedFor));
  if (truncateFrom !== null) parts.push(`cut from ${truncateFrom}`);
  if (append.length > 0) parts.push(formatEntryRange(append));
  return `writes #${seq}: ${parts.join(', ')}`;
}

export function describeVote(votedFor: MemberId | null): string {
  return votedFor === null ? 'no vote' : `vote for ${votedFor}`;
}

export function describeApplied(from: LogIndex, to: LogIndex): string {
  return from === to ? `applies ${from}` : `applies ${from} to ${to}`;
}

export function formatPosition({ index, term }: LogPosition): string {
  return `${index}@${term}`;
}

function formatEntryRange(entries: readonly Entry[]): string {
  const first = entries[0];
  const last = entries[entries.length - 1];
  if (first === undefined || last === undefined) return 'no entries';
  return first === last ? formatPosition(first) : `${formatPosition(first)} to ${formatPosition(last)}`;
}

/** Whether the message is an append without entries (a heartbeat) or an accepting response to any append. */
export function isHeartbeat(message: Message): boolean {
  if (message.type === 'append') return message.entries.length === 0;
  return message.type === 'appendResponse' && message.result.accepted;
}
