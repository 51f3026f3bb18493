/** Passes the loop's share of a peer's messages to its parts. cluster/peer-router.ts has all message types. */
import type { Millis } from '../../base/clock.ts';
import type { AccessState } from '../../kv/access/access-state.ts';
import type { MemberId } from '../../raft/contract/types.ts';
import type { Raft } from '../../raft/raft.ts';
import type { EncodedRequest } from '../../wire/log/envelope.ts';
import type { ForwardResult } from '../../wire/messages/peer-protocol.ts';
import { checkWriteRequest } from '../access/authorization/request-checks.ts';
import type { NodeLimits } from '../config/settings.ts';
import type { LoopDeps, LoopMessage } from '../contract/loop-types.ts';
import type { PressureTracker } from '../maintenance/space/pressure-tracker.ts';
import type { ReadPath } from './reads/read-path.ts';
import type { WritePath } from './writes/write-path.ts';

/** The parts of the loop that handle messages of other nodes. */
export interface PeerMessageHandlers {
  readonly raft: Raft;
  readonly deps: Pick<LoopDeps, 'peers'>;
  readonly limits: NodeLimits;
  readonly writes: WritePath;
  readonly reads: ReadPath;
  readonly space: PressureTracker;
  /** Returns the access rules if this node knows that there are no newer ones; otherwise null. */
  readonly newestAccess: () => AccessState | null;
}

export function receivePeerMessages(
  peer: MemberId,
  messages: readonly LoopMessage[],
  handlers: PeerMessageHandlers,
  now: Millis,
): void {
  const { raft, writes, reads, space } = handlers;
  for (const message of messages) {
    switch (message.type) {
      case 'raft':
        // Ignore a Raft message whose sender is not the peer that this connection belongs to.
        if (message.message.from === peer) raft.step({ type: 'message', message: message.message }, now);
        break;
      case 'forward':
        // Count this as a sign of life from the peer: its responses to our appends may be queued behind
        // megabytes of forwarded writes.
        raft.step({ type: 'arriving', peer }, now);
        writes.acceptForwarded(
          peer,
          message.batch,
          checkForwardedWrites(message.requests, handlers),
          message.maxDelayMs,
        );
        break;
      case 'forwarded':
        writes.onForwardResponse(peer, message.batch, message.results, now);
        break;
      case 'readIndex':
        reads.onReadIndexRequest(peer, message.batch, now);
        break;
      case 'readIndexResponse':
        reads.onReadIndexResponse(peer, message.batch, message.index, now);
        break;
      case 'space':
        space.onPeerReport(peer, message.of, message.isLow);
        break;
      case 'arriving':
        raft.step({ type: 'arriving', peer }, now);
        break;
    }
  }
}

/**
 * Checks every forwarded request before it enters the log. An entry that cannot be decoded would stop every
 * node.
 */
function checkForwardedWrites(
  requests: readonly EncodedRequest[],
  { limits, deps, newestAccess }: PeerMessageHandlers,
): (EncodedRequest | ForwardResult)[] {
  const level = deps.peers.featureLevel();
  const access = newestAccess();
  return requests.map((request) => {
    const rejection = checkWriteRequest(request, limits, level, access && { access, sender: request });
    if (rejection === null) return request;
    return { accepted: false, code: rejection.code, message: rejection.message, outcome: 'not-applied' };
  });
}
