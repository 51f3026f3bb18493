/**
 * Implements the faults that a drill (a failover test) injects. Each fault ends on its own after a set time, because
 * the client that requested it may have disconnected by then. Faults are available only if the setting `drills` is on.
 */
import type { Millis } from '../../raft/contract/types.ts';
import type { Clock, DialledSocket, FrameSocket } from '../../transport/index.ts';
import type { NodeSettings } from '../config/settings.ts';
import type { FaultInjector } from '../host/faults.ts';
import type { NodeHost } from '../host/node-host.ts';
import type { Logger } from '../host/logger.ts';

/** Wraps `host` so that drills (failover tests) can pause the node or cut its peer connections. */
export function withFaults(host: NodeHost, settings: NodeSettings, log: Logger): NodeHost {
  const gate = new PeerGate(host.clock);
  const faults: FaultInjector = {
    inject: (fault, forMs) => {
      log.warn({ fault, forMs }, 'a drill begins');
      if (fault === 'leader-isolate')
        return gate.closeFor(forMs, () => log.warn({ fault }, 'the drill is over'));
      blockEventLoop(forMs);
      log.warn({ fault }, 'the drill is over');
    },
    now: host.clock.now,
    wallNow: () => Date.now(),
    maxSilentMs: settings.maxElectionTimeoutMs,
  };
  return {
    ...host,
    faults,
    bind: (to, handlers) =>
      host.bind(to, {
        ...handlers,
        onPeer: (socket, certified) => {
          if (gate.admit(socket)) handlers.onPeer(socket, certified);
        },
      }),
    dialPeer: (...target) => gate.trackDialled(host.dialPeer(...target)),
  };
}

/** Blocks the event loop for `forMs`. It sleeps instead of spinning, so that other processes can use the CPU. */
function blockEventLoop(forMs: Millis): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, forMs);
}

/** All connections to other nodes pass through here, so that a drill can close them and refuse new ones. */
class PeerGate {
  readonly #clock: Clock;
  readonly #open = new Set<FrameSocket>();
  #isClosed = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  closeFor(forMs: Millis, onReopened: () => void): void {
    this.#isClosed = true;
    for (const socket of this.#open) socket.terminate();
    this.#clock.schedule(forMs, () => {
      this.#isClosed = false;
      onReopened();
    });
  }

  /** Registers a peer connection. While a drill isolates this node, closes the connection and returns false. */
  admit(socket: FrameSocket): boolean {
    if (this.#isClosed) socket.terminate();
    else this.#track(socket);
    return !this.#isClosed;
  }

  /**
   * Registers an outgoing peer connection. While a drill (a failover test) isolates this node, the connection is closed
   * right after it has opened. Aborting the connection attempt instead would be reported as an error of the peer.
   */
  trackDialled(socket: DialledSocket): DialledSocket {
    socket.on('open', () => void this.admit(socket));
    return socket;
  }

  #track(socket: FrameSocket): void {
    this.#open.add(socket);
    socket.on('close', () => this.#open.delete(socket));
  }
}
