import { unreachable } from '../base/assert.ts';
import type { Millis } from '../base/clock.ts';
import type { Role } from './contract/io.ts';
import type { AppendEntries, Message, PullResponse } from './contract/message.ts';
import type { LogPosition, MemberId } from './contract/types.ts';
import { onPullResponse } from './elections/catch-up.ts';
import {
  onPreVote,
  onPreVoteResponse,
  onTimeoutNow,
  onVote,
  onVoteResponse,
  voteRejectionReason,
} from './elections/election.ts';
import { ownHealth } from './elections/health.ts';
import { becomeFollower } from './elections/role-transitions.ts';
import { onPullRequest } from './elections/serve-pull.ts';
import { onAppend, onInstallSnapshot } from './replication/follower.ts';
import { onAppendResponse } from './replication/leader.ts';
import type { RaftState } from './state/raft-state.ts';

type MessageOfType<T extends Message['type']> = Extract<Message, { readonly type: T }>;

type MessageHandlers = {
  readonly [T in Message['type']]: (core: RaftState, message: MessageOfType<T>, now: Millis) => void;
};

/** Handler for messages that are irrelevant by now: late, duplicated, or meant for a role that has ended. */
function ignore(): void {}

/**
 * The handler for each role and message type. A handler runs only after the message's term has been checked.
 * The type annotation makes a missing handler a compile error.
 */
const HANDLERS: { readonly [R in Role]: MessageHandlers } = {
  follower: {
    preVote: onPreVote,
    preVoteResponse: ignore,
    vote: onVote,
    voteResponse: onVoteResponse,
    append: onAppend,
    appendResponse: ignore,
    installSnapshot: onInstallSnapshot,
    timeoutNow: onTimeoutNow,
    pull: onPullRequest,
    pullResponse: ignore,
  },
  preCandidate: {
    preVote: onPreVote,
    preVoteResponse: onPreVoteResponse,
    vote: onVote,
    voteResponse: onVoteResponse,
    append: onAppend,
    appendResponse: ignore,
    installSnapshot: onInstallSnapshot,
    timeoutNow: ignore,
    pull: onPullRequest,
    pullResponse: onPullResponse,
  },
  candidate: {
    preVote: onPreVote,
    preVoteResponse: ignore,
    vote: onVote,
    voteResponse: onVoteResponse,
    append: onAppend,
    appendResponse: ignore,
    installSnapshot: onInstallSnapshot,
    timeoutNow: ignore,
    pull: onPullRequest,
    pullResponse: ignore,
  },
  leader: {
    preVote: onPreVote,
    preVoteResponse: ignore,
    vote: onVote,
    voteResponse: ignore,
    append: ignore,
    appendResponse: onAppendResponse,
    installSnapshot: ignore,
    timeoutNow: ignore,
    pull: ignore,
    pullResponse: ignore,
  },
};

/**
 * Validates a message from a peer, checks its term (Raft §5.1), and passes it to the handler for this node's
 * role. Invalid messages are dropped and counted in `core.malformed`.
 */
export function dispatchMessage(core: RaftState, message: Message, now: Millis): void {
  if (!isWellFormed(message, core.id)) {
    core.malformed += 1;
    return;
  }
  if (message.term < core.currentTerm) return rejectStaleTerm(core, message, now);
  if (contradictsCommitted(core, message)) {
    core.malformed += 1;
    return;
  }
  if (message.term > core.currentTerm) {
    const reason = reasonToIgnoreCandidate(core, message, now);
    if (reason !== null) return logIgnoredCandidate(core, message, reason);
    handleHigherTerm(core, message, now);
  }
  const handlers = HANDLERS[core.role.kind];
  switch (message.type) {
    case 'preVote':
      return handlers.preVote(core, message, now);
    case 'preVoteResponse':
      return handlers.preVoteResponse(core, message, now);
    case 'vote':
      return handlers.vote(core, message, now);
    case 'voteResponse':
      return handlers.voteResponse(core, message, now);
    case 'append':
      return handlers.append(core, message, now);
    case 'appendResponse':
      return handlers.appendResponse(core, message, now);
    case 'installSnapshot':
      return handlers.installSnapshot(core, message, now);
    case 'timeoutNow':
      return handlers.timeoutNow(core, message, now);
    case 'pull':
      return handlers.pull(core, message, now);
    case 'pullResponse':
      return handlers.pullResponse(core, message, now);
  }
}

/**
 * Adopts the higher term of a message and becomes a follower (Raft §5.1). A pre-vote request or grant is the
 * exception: its term is only a proposal, so this node keeps its own.
 */
function handleHigherTerm(core: RaftState, message: Message, now: Millis): void {
  switch (message.type) {
    case 'preVote':
      return;
    case 'preVoteResponse':
      if (!message.granted) becomeFollowerInNewTerm(core, message, null, now);
      return;
    case 'append':
    case 'installSnapshot':
    case 'timeoutNow':
      return becomeFollowerInNewTerm(core, message, message.from, now);
    case 'vote':
    case 'pull':
    case 'voteResponse':
    case 'appendResponse':
    case 'pullResponse':
      return becomeFollowerInNewTerm(core, message, null, now);
    default:
      return unreachable(message);
  }
}

function becomeFollowerInNewTerm(
  core: RaftState,
  { type, term, from: peer }: Message,
  leader: MemberId | null,
  now: Millis,
): void {
  core.options.explain?.(
    { about: 'election', term, peer },
    `leaving term ${core.currentTerm}${core.role.kind === 'leader' ? ' and stepping down' : ''}: peer has higher term ${term} (${type})`,
  );
  // A node yields to another pre-candidate once per term (election.ts). This term change comes from an
  // earlier election, not a new split vote, so carry the marker forward to avoid yielding again.
  if (type === 'preVoteResponse' && core.yieldedInTerm === core.currentTerm) core.yieldedInTerm = term;
  becomeFollower(core, term, leader, now);
}

/**
 * Returns why this node ignores a message with a higher term, or null if it does not. While it hears from its
 * leader, it ignores requests for votes and for entries (`pull`), because adopting their term would depose
 * that leader (thesis §4.2.3). It never ignores a vote request that is part of a leadership transfer.
 */
function reasonToIgnoreCandidate(core: RaftState, message: Message, now: Millis): string | null {
  const isCampaigning = message.type === 'pull' || (message.type === 'vote' && message.reason === 'election');
  return isCampaigning ? voteRejectionReason(core, message.from, now) : null;
}

function logIgnoredCandidate(core: RaftState, { type, term, from: peer }: Message, reason: string): void {
  core.options.explain?.(
    { about: 'election', term, peer },
    `${type === 'vote' ? 'vote request' : 'log pull request'} ignored: ${reason}`,
  );
}

/**
 * Rejects a request from an older term. The rejection carries the current term, which the sender then adopts.
 */
function rejectStaleTerm(core: RaftState, message: Message, now: Millis): void {
  const head = { from: core.id, to: message.from, term: core.currentTerm };
  switch (message.type) {
    case 'preVote':
      core.outbox.push({ type: 'preVoteResponse', ...head, granted: false, ahead: null });
      return;
    case 'vote':
      core.outbox.push({ type: 'voteResponse', ...head, granted: false, clusterTime: null });
      return;
    case 'append':
    case 'installSnapshot':
      // Respond with 0 instead of echoing `readSeq` and `sentAt`. The sender may have become leader of the
      // current term since it sent the request. `readSeq` restarts in each term, so an old value could
      // wrongly confirm a new read.
      core.outbox.push({
        type: 'appendResponse',
        ...head,
        result: { accepted: false, prevLogIndex: 0, hint: { index: 0, term: 0 } },
        readSeq: 0,
        sentAt: 0,
        health: ownHealth(core, now),
      });
      return;
    case 'pull':
      core.outbox.push({
        type: 'pullResponse',
        ...head,
        after: message.after,
        prevLog: { index: 0, term: 0 },
        entries: [],
      });
      return;
    case 'preVoteResponse':
    case 'voteResponse':
    case 'appendResponse':
    case 'timeoutNow':
    case 'pullResponse':
      return;
  }
}

/**
 * Whether the message is consistent with the protocol. Never throws. The caller drops and counts invalid
 * messages.
 */
function isWellFormed(message: Message, self: MemberId): boolean {
  if (message.to !== self || message.from === self) return false;
  if (message.type === 'installSnapshot') return message.base.term <= message.term;
  return (message.type !== 'append' && message.type !== 'pullResponse') || areEntriesContiguous(message);
}

/**
 * Whether the entries follow `prevLog` without a gap, and their terms neither decrease nor exceed the
 * message's term.
 */
function areEntriesContiguous(message: AppendEntries | PullResponse): boolean {
  let { index, term } = message.prevLog;
  for (const entry of message.entries) {
    if (entry.index !== index + 1 || entry.term < term) return false;
    ({ index, term } = entry);
  }
  return term <= message.term;
}

/**
 * Whether the message conflicts with an entry that this node has committed. The caller drops such a message,
 * because its later entries belong to a different history.
 *
 * A leader of this or a later term can send one only if voters have lost data (Leader Completeness, Raft
 * §5.4.3). A voter that responds to a `pull` can send one without any data loss, because its log may still
 * have uncommitted entries of a deposed leader.
 */
function contradictsCommitted({ log, commitIndex }: RaftState, message: Message): boolean {
  const differs = ({ index, term }: LogPosition): boolean =>
    index <= commitIndex && (log.termAt(index) ?? term) !== term;
  if (message.type === 'installSnapshot') return differs(message.base);
  if (message.type !== 'append' && message.type !== 'pullResponse') return false;
  return differs(message.prevLog) || (message.prevLog.index < commitIndex && message.entries.some(differs));
}
