import { unreachable } from './contract/assert.ts';
import { onPullReply } from './elections/catch-up.ts';
import type { Core } from './state/core.ts';
import {
  reasonToKeepLeader,
  onPreVote,
  onPreVoteReply,
  onTimeoutNow,
  onVote,
  onVoteReply,
} from './elections/election.ts';
import { onAppend, onInstallSnapshot } from './replication/follower.ts';
import type { Role } from './contract/io.ts';
import { onAppendReply } from './replication/leader.ts';
import type { Message } from './contract/message.ts';
import { onPull } from './elections/serve-pull.ts';
import { becomeFollower } from './elections/transitions.ts';
import type { MemberId, Millis } from './contract/types.ts';
import { contradictsCommitted, isWellFormed } from './well-formed.ts';

type MessageOf<T extends Message['type']> = Extract<Message, { readonly type: T }>;

type Handlers = {
  readonly [T in Message['type']]: (core: Core, message: MessageOf<T>, now: Millis) => void;
};

/** Handler for messages that are irrelevant by now: late, duplicated, or meant for a role that has ended. */
function ignore(): void {}

/**
 * The handler for each role and message type. A handler runs only after the message's term has been checked. The type
 * annotation makes a missing handler a compile error.
 */
const HANDLERS: { readonly [R in Role]: Handlers } = {
  follower: {
    preVote: onPreVote,
    preVoteReply: ignore,
    vote: onVote,
    voteReply: ignore,
    append: onAppend,
    appendReply: ignore,
    installSnapshot: onInstallSnapshot,
    timeoutNow: onTimeoutNow,
    pull: onPull,
    pullReply: ignore,
  },
  preCandidate: {
    preVote: onPreVote,
    preVoteReply: onPreVoteReply,
    vote: onVote,
    voteReply: ignore,
    append: onAppend,
    appendReply: ignore,
    installSnapshot: onInstallSnapshot,
    timeoutNow: ignore,
    pull: onPull,
    pullReply: onPullReply,
  },
  candidate: {
    preVote: onPreVote,
    preVoteReply: ignore,
    vote: onVote,
    voteReply: onVoteReply,
    append: onAppend,
    appendReply: ignore,
    installSnapshot: onInstallSnapshot,
    timeoutNow: ignore,
    pull: onPull,
    pullReply: ignore,
  },
  leader: {
    preVote: onPreVote,
    preVoteReply: ignore,
    vote: onVote,
    voteReply: ignore,
    append: ignore,
    appendReply: onAppendReply,
    installSnapshot: ignore,
    timeoutNow: ignore,
    pull: ignore,
    pullReply: ignore,
  },
};

export function deliver(core: Core, message: Message, now: Millis): void {
  if (!isWellFormed(message, core.id)) {
    core.malformed += 1;
    return;
  }
  if (message.term < core.term) return answerOlder(core, message);
  if (contradictsCommitted(core, message)) {
    core.malformed += 1;
    return;
  }
  if (message.term > core.term && !admitNewer(core, message, now)) return;
  const handlers = HANDLERS[core.role.kind];
  switch (message.type) {
    case 'preVote':
      return handlers.preVote(core, message, now);
    case 'preVoteReply':
      return handlers.preVoteReply(core, message, now);
    case 'vote':
      return handlers.vote(core, message, now);
    case 'voteReply':
      return handlers.voteReply(core, message, now);
    case 'append':
      return handlers.append(core, message, now);
    case 'appendReply':
      return handlers.appendReply(core, message, now);
    case 'installSnapshot':
      return handlers.installSnapshot(core, message, now);
    case 'timeoutNow':
      return handlers.timeoutNow(core, message, now);
    case 'pull':
      return handlers.pull(core, message, now);
    case 'pullReply':
      return handlers.pullReply(core, message, now);
  }
}

/**
 * Handles a message with a higher term than this node's. Returns true if the message should be processed. Normally this
 * node adopts the higher term (Raft §5.1). There are two exceptions:
 *
 * - A pre-vote request or grant leaves the term unchanged, because its term is only a proposal.
 * - While this node hears from its leader, it ignores requests for votes and for entries (`pull`), and returns false. A
 *   vote request that is part of a leadership transfer is never ignored.
 */
function admitNewer(core: Core, message: Message, now: Millis): boolean {
  switch (message.type) {
    case 'preVote':
      return true;
    case 'preVoteReply':
      if (!message.granted) enterTerm(core, message, null, now);
      return true;
    case 'vote':
      if (message.reason === 'election' && keepsLeader(core, message, now)) return false;
      enterTerm(core, message, null, now);
      return true;
    case 'append':
    case 'installSnapshot':
    case 'timeoutNow':
      enterTerm(core, message, message.from, now);
      return true;
    case 'pull':
      if (keepsLeader(core, message, now)) return false;
      enterTerm(core, message, null, now);
      return true;
    case 'voteReply':
    case 'appendReply':
    case 'pullReply':
      enterTerm(core, message, null, now);
      return true;
    default:
      return unreachable(message);
  }
}

function enterTerm(
  core: Core,
  { type, term, from: peer }: Message,
  leader: MemberId | null,
  now: Millis,
): void {
  core.options.explain?.(
    { about: 'election', term, peer },
    `term ${core.term} is over${core.role.kind === 'leader' ? ', and this node no longer leads' : ''}: the peer is in term ${term} (${type})`,
  );
  becomeFollower(core, term, leader, now);
}

function keepsLeader(core: Core, { type, term, from: peer }: Message, now: Millis): boolean {
  const reason = reasonToKeepLeader(core, peer, now);
  if (reason === null) return false;
  core.options.explain?.(
    { about: 'election', term, peer },
    `${type === 'vote' ? 'vote request' : 'request for entries'} ignored: ${reason}`,
  );
  return true;
}

/** Refuses a request from an older term. The refusal carries the current term, which the sender then adopts. */
function answerOlder(core: Core, message: Message): void {
  const head = { from: core.id, to: message.from, term: core.term };
  switch (message.type) {
    case 'preVote':
      core.outbox.push({ type: 'preVoteReply', ...head, granted: false, ahead: null });
      return;
    case 'vote':
      core.outbox.push({ type: 'voteReply', ...head, granted: false });
      return;
    case 'append':
    case 'installSnapshot':
      // Reply with 0 instead of echoing `readSeq` and `sentAt`. The sender may have become leader of the current term
      // since it sent the request. `readSeq` restarts in each term, so an old value could wrongly confirm a new read.
      core.outbox.push({
        type: 'appendReply',
        ...head,
        result: { accepted: false, prevIndex: 0, hint: { index: 0, term: 0 } },
        readSeq: 0,
        sentAt: 0,
      });
      return;
    case 'pull':
      core.outbox.push({
        type: 'pullReply',
        ...head,
        asked: message.after,
        prev: { index: 0, term: 0 },
        entries: [],
      });
      return;
    case 'preVoteReply':
    case 'voteReply':
    case 'appendReply':
    case 'timeoutNow':
    case 'pullReply':
      return;
  }
}
