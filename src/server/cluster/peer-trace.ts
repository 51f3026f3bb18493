import type { DecisionLogger } from '../../raft/contract/io.ts';
import type { MemberId } from '../../raft/contract/types.ts';
import { describeMessageBody } from '../../raft/describe.ts';
import type { PeerMessage } from '../../wire/messages/peer-protocol.ts';

/** Logs a message for `--log-level trace`. Keys and values are left out. */
export function tracePeerMessage(
  trace: DecisionLogger,
  direction: 'sent' | 'received',
  peer: MemberId,
  message: PeerMessage,
): void {
  if (message.type !== 'raft') return trace({ about: 'message', peer }, `${direction}: ${message.type}`);
  const { term } = message.message;
  trace({ about: 'message', peer, term }, `${direction}: ${describeMessageBody(message.message)}`);
}
