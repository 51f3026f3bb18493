import type { Append, Message, PullReply } from './contract/message.ts';
import type { MemberId } from './contract/types.ts';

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
