import type { Raft } from '../../raft/raft.ts';
import type { MemberId, Millis } from '../../raft/contract/types.ts';
import type { EncodedRequest } from '../../wire/log/envelope.ts';
import type { ForwardResult, PeerMessage } from '../../wire/messages/peer-protocol.ts';
import type { LoopPorts } from '../contract/loop-io.ts';
import { checkRequest } from '../authorization/request-checks.ts';
import type { ReadPath } from '../reads/read-path.ts';
import type { NodeLimits } from '../config/settings.ts';
import type { SpaceKeeper } from '../space/space-keeper.ts';
import { notLeading } from '../writes/write-batches.ts';
import type { WritePath } from '../writes/write-path.ts';

/** The parts of the loop that handle messages of other nodes. */
export interface PeerAudience {
  readonly raft: Raft;
  readonly ports: Pick<LoopPorts, 'toPeer' | 'featureLevel'>;
  readonly limits: NodeLimits;
  readonly writes: WritePath;
  readonly reads: ReadPath;
  readonly space: SpaceKeeper;
}

export function receivePeerMessages(
  peer: MemberId,
  messages: readonly PeerMessage[],
  audience: PeerAudience,
  now: Millis,
): void {
  const { raft, limits, writes, reads, space } = audience;
  for (const message of messages) {
    switch (message.type) {
      case 'raft':
        // Ignore a Raft message whose sender is not the peer that this connection belongs to.
        if (message.message.from === peer) raft.step({ type: 'message', message: message.message }, now);
        break;
      case 'forward':
        // Count this as a sign of life from the peer: its replies to our appends may be queued behind megabytes of
        // forwarded writes.
        raft.step({ type: 'arriving', peer }, now);
        writes.acceptForwarded(
          peer,
          message.batch,
          checkForwarded(message.requests, limits, audience.ports.featureLevel()),
        );
        break;
      case 'forwarded':
        writes.forwardAnswered(peer, message.batch, message.results, now);
        break;
      case 'readIndex':
        reads.askedByPeer(peer, message.batch, now);
        break;
      case 'readIndexReply':
        reads.questionAnswered(peer, message.batch, message.index, now);
        break;
      case 'space':
        space.heard(peer, message.of, message.isShort);
        break;
      case 'arriving':
        raft.step({ type: 'arriving', peer }, now);
        break;
      case 'hello':
      case 'refuse':
      case 'initPoll':
      case 'initAnswer':
      case 'initAgreed':
      case 'genesis':
      case 'ping':
      case 'piece':
      case 'snapshotWanted':
      case 'placeWanted':
      case 'durableWrites':
      case 'admitted':
      case 'rememberedWrites':
      case 'stateDigest':
      case 'youForgot':
      case 'outline':
      case 'forked':
      case 'snapshot':
      case 'partWanted':
      case 'part':
        // The event loop ignores these messages. Other components handle them: peer connections, cluster founding,
        // membership, snapshots and state comparison.
        break;
    }
  }
}

/**
 * Refuses forwarded writes that arrive while this node's Raft core is not running. The sender limits how many bytes of
 * forwarded writes may be unanswered, so writes that never get an answer would eventually block it.
 */
export function turnAwayForwarded(
  messages: readonly PeerMessage[],
  answer: (message: PeerMessage) => void,
): void {
  for (const message of messages) {
    if (message.type !== 'forward') continue;
    const results = message.requests.map(() => notLeading());
    answer({ type: 'forwarded', batch: message.batch, results });
  }
}

/** Checks every forwarded request before it enters the log. An entry that cannot be decoded would stop every node. */
function checkForwarded(
  requests: readonly EncodedRequest[],
  limits: NodeLimits,
  level: number,
): (EncodedRequest | ForwardResult)[] {
  return requests.map((request) => {
    const refusal = checkRequest(request, limits, level);
    if (refusal === null) return request;
    return { accepted: false, code: refusal.code, message: refusal.message, outcome: 'not-applied' };
  });
}
