import type { Append, Message, PullReply } from './contract/message.ts';
import type { MemberId, Position } from './contract/types.ts';
import type { Core } from './state/core.ts';

/** Whether the message is consistent with the protocol. Never throws. The caller drops and counts invalid messages. */
export function isWellFormed(message: Message, self: MemberId): boolean {
  if (message.to !== self || message.from === self) return false;
  if (message.type === 'installSnapshot') return message.base.term <= message.term;
  return (message.type !== 'append' && message.type !== 'pullReply') || entriesFollow(message);
}

/** Whether the entries follow `prev` without a gap, and their terms neither decrease nor exceed the message's term. */
function entriesFollow(message: Append | PullReply): boolean {
  let { index, term } = message.prev;
  for (const entry of message.entries) {
    if (entry.index !== index + 1 || entry.term < term) return false;
    ({ index, term } = entry);
  }
  return term <= message.term;
}

/**
 * Whether the sender has another entry where this node has a committed one. The caller drops the message, because its
 * later entries continue another history. A leader of this or a later term has such an entry only if voters have lost
 * data (Leader Completeness, Raft §5.4.3). A voter that answers a `pull` may have one from a deposed leader.
 */
export function contradictsCommitted({ log, committed }: Core, message: Message): boolean {
  const differs = ({ index, term }: Position): boolean =>
    index <= committed && (log.termAt(index) ?? term) !== term;
  if (message.type === 'installSnapshot') return differs(message.base);
  if (message.type !== 'append' && message.type !== 'pullReply') return false;
  return differs(message.prev) || (message.prev.index < committed && message.entries.some(differs));
}
