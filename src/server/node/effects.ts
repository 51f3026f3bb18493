/**
 * Connects the effects of a runtime to the node's peers and clients. At the log level `trace`, each message
 * is logged.
 */
import type { Peers } from '../cluster/peers.ts';
import { tracePeerMessage, traceResponse } from '../loop/debug-log.ts';
import type { ClientEffects, PeerEffects } from '../runtime/contract/loop-types.ts';
import { createDecisionLogger, type Logger } from '../runtime/host/logger.ts';
import type { LoopObserver } from '../runtime/host/node-host.ts';
import type { ClientServices } from './client-services.ts';

export function createPeerEffects(peers: Peers, log: Logger): PeerEffects {
  const trace = createDecisionLogger('trace', log);
  return {
    send: (peer, message) => {
      if (trace !== undefined) tracePeerMessage(trace, 'sent', peer, message);
      peers.send(peer, message);
    },
    membersChanged: (change) => peers.onMembershipChanged(change),
    featureLevel: () => peers.members.level,
    timeOfDay: (now, membership) => peers.clocks.boundsAt(now, membership),
  };
}

export function createClientEffects(
  { port, memory }: ClientServices,
  log: Logger,
  tap: LoopObserver | undefined,
): ClientEffects {
  const trace = createDecisionLogger('trace', log);
  return {
    send: (connection, message) => {
      if (trace !== undefined) traceResponse(trace, connection, message);
      tap?.responded(connection, message);
      port.send(connection, message);
    },
    close: (connection) => port.close(connection),
    memory,
  };
}
