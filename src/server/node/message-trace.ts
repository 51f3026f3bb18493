/** Logs single messages, for `--log-level trace`. Contents such as keys and values are left out. */
import type { NodeResponse } from '../../api/connection.ts';
import { describeContent } from '../../raft/describe.ts';
import type { Explain } from '../../raft/contract/explain.ts';
import type { MemberId } from '../../raft/contract/types.ts';
import type { PeerMessage } from '../../wire/messages/peer-protocol.ts';
import type { ConnectionId, LoopEvent } from '../contract/loop-io.ts';

export function traceReceived(trace: Explain, event: LoopEvent): void {
  if (event.type === 'peerMessages')
    for (const message of event.messages) tracePeerMessage(trace, 'received', event.peer, message);
  if (event.type === 'clientMessages')
    for (const { type } of event.messages)
      trace({ about: 'message' }, `received from client ${event.connection}: ${type}`);
}

export function tracePeerMessage(
  trace: Explain,
  direction: 'sent' | 'received',
  peer: MemberId,
  message: PeerMessage,
): void {
  if (message.type !== 'raft') return trace({ about: 'message', peer }, `${direction}: ${message.type}`);
  const { term } = message.message;
  trace({ about: 'message', peer, term }, `${direction}: ${describeContent(message.message)}`);
}

export function traceAnswer(trace: Explain, connection: ConnectionId, { type }: NodeResponse): void {
  trace({ about: 'message' }, `sent to client ${connection}: ${type}`);
}
