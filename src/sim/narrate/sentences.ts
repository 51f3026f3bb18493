import type { Entry, LogIndex, MemberId, Message, Position, Write } from '../../raft/index.ts';
import type { NodeShadow } from '../laws/model/shadow-logs.ts';

/**
 * Describes a sent message as the words before and after the receiver's name. The caller can then list several
 * receivers in one sentence, such as "asks" + "n2, n3" + "for a vote in term 1".
 */
export function sends(message: Message): { readonly before: string; readonly after: string } {
  const { term } = message;
  switch (message.type) {
    case 'preVote':
      return { before: 'asks', after: `whether they would vote for it in term ${term}` };
    case 'preVoteReply':
      return {
        before: 'tells',
        after: message.granted ? 'that it would vote for it' : 'that it would not vote for it',
      };
    case 'vote':
      return { before: 'asks', after: `for a vote in term ${term}` };
    case 'voteReply':
      return {
        before: message.granted ? 'grants its vote to' : 'refuses its vote to',
        after: `in term ${term}`,
      };
    case 'append':
      return {
        before: 'sends',
        after: `${range(message.entries)} after ${at(message.prev)}, commit ${message.commit}`,
      };
    case 'appendReply':
      return message.result.accepted
        ? { before: 'acknowledges', after: `up to ${message.result.match}` }
        : { before: 'tells', after: `that its log does not match at ${message.result.prevIndex}` };
    case 'installSnapshot':
      return { before: 'tells', after: `that its log begins after ${at(message.base)}` };
    case 'timeoutNow':
      return { before: 'tells', after: 'to start an election and replace it' };
    case 'pull':
      return { before: 'asks', after: `for the entries after ${at(message.after)}` };
    case 'pullReply':
      return { before: 'lends', after: `${range(message.entries)} after ${at(message.prev)}` };
  }
}

/** Describes a received message for the trace, and how it compares with the receiver's term, vote and log (`own`). */
export function hears(message: Message, own: NodeShadow): string {
  const { before, after } = sends(message);
  return `hears that ${message.from} ${before} it ${after}${thinks(message, own)}`;
}

function thinks(message: Message, own: NodeShadow): string {
  if (message.term < own.written.term) return `: an old term, its own is ${own.written.term}`;
  switch (message.type) {
    case 'vote':
    case 'preVote':
      return `: ${judgesCandidate(message.type, message.term, message.from, message.last, own)}`;
    case 'append': {
      const held = own.written.log.termAt(message.prev.index);
      if (held === message.prev.term) return '';
      return `: it has ${held === undefined ? 'nothing' : `${message.prev.index}@${held}`} there`;
    }
    case 'preVoteReply':
    case 'voteReply':
    case 'appendReply':
    case 'installSnapshot':
    case 'timeoutNow':
    case 'pull':
    case 'pullReply':
      return '';
  }
}

function judgesCandidate(
  type: 'vote' | 'preVote',
  term: number,
  candidate: MemberId,
  theirs: Position,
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
    ? `its log ends at ${at(theirs)}, its own at ${at(mine)}`
    : `its log (${at(theirs)}) is at least as up to date as its own (${at(mine)})`;
}

export function writes({ seq, hardState, truncateFrom, append }: Write): string {
  const parts: string[] = [];
  if (hardState !== null) parts.push(`term ${hardState.term}`, votes(hardState.votedFor));
  if (truncateFrom !== null) parts.push(`cut from ${truncateFrom}`);
  if (append.length > 0) parts.push(range(append));
  return `writes #${seq}: ${parts.join(', ')}`;
}

export function votes(votedFor: MemberId | null): string {
  return votedFor === null ? 'no vote' : `vote for ${votedFor}`;
}

export function applies(from: LogIndex, to: LogIndex): string {
  return from === to ? `applies ${from}` : `applies ${from} to ${to}`;
}

export function at({ index, term }: Position): string {
  return `${index}@${term}`;
}

function range(entries: readonly Entry[]): string {
  const first = entries[0];
  const last = entries[entries.length - 1];
  if (first === undefined || last === undefined) return 'no entries';
  return first === last ? at(first) : `${at(first)} to ${at(last)}`;
}

/** Whether the message is an append without entries (a heartbeat) or an accepting reply to any append. */
export function isBeat(message: Message): boolean {
  if (message.type === 'append') return message.entries.length === 0;
  return message.type === 'appendReply' && message.result.accepted;
}
