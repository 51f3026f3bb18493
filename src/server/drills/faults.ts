/**
 * Implements the faults that a drill (a failover test) injects. Each fault ends on its own after a set time, because
 * the client that requested it may have disconnected by then. Faults are available only if the setting `drills` is on.
 */
import type { Millis } from '../../raft/contract/types.ts';
import type { NodeSettings } from '../config/settings.ts';
import type { Faults } from '../contract/faults.ts';
import type { NodeHost } from '../contract/host.ts';
import type { Logger } from '../contract/logger.ts';
import { PeerGate } from './peer-gate.ts';

/** Wraps `host` so that drills (failover tests) can pause the node or cut its peer connections. */
export function withFaults(host: NodeHost, settings: NodeSettings, log: Logger): NodeHost {
  const gate = new PeerGate(host.clock);
  const faults: Faults = {
    strike: (fault, forMs) => {
      log.warn({ fault, forMs }, 'a drill begins');
      if (fault === 'leader-isolate') return gate.shut(forMs, () => log.warn({ fault }, 'the drill is over'));
      standStill(forMs);
      log.warn({ fault }, 'the drill is over');
    },
    now: host.clock.now,
    date: () => Date.now(),
    silentMsMax: settings.electionTimeoutMaxMs,
  };
  return {
    ...host,
    faults,
    bind: (to, handlers) =>
      host.bind(to, {
        ...handlers,
        onPeer: (socket, certified) => {
          if (gate.letsIn(socket)) handlers.onPeer(socket, certified);
        },
      }),
    dialPeer: (...whom) => gate.watched(host.dialPeer(...whom)),
  };
}

/** Blocks the event loop for `forMs`. It sleeps instead of spinning, so that other processes can use the CPU. */
function standStill(forMs: Millis): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, forMs);
}
