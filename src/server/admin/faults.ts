/**
 * Implements the faults that a drill (a failover test) injects. Each fault ends on its own after a set time,
 * because the client that requested it may have disconnected by then. Faults are available only if the
 * setting `drills` is on.
 */
import type { Clock, Millis } from '../../base/clock.ts';
import type { DialedSocket, FrameSocket } from '../../transport/index.ts';
import type { NodeSettings } from '../config/settings.ts';
import type { FaultInjector } from '../host/faults.ts';
import type { Logger } from '../host/logger.ts';
import type { NodeHost } from '../host/node-host.ts';

/** Wraps `host` so that drills (failover tests) can pause the node or close its peer connections. */
export function withFaults(host: NodeHost, settings: NodeSettings, log: Logger): NodeHost {
  const gate = new PeerGate(host.clock);
  const faults: FaultInjector = {
    inject: (fault, forMs) => {
      log.warn({ fault, forMs }, 'drill started');
      if (fault === 'leader-isolate') {
        return gate.closeFor(forMs, () => log.warn({ fault }, 'drill finished'));
      }
      blockEventLoop(forMs);
      log.warn({ fault }, 'drill finished');
    },
    isolateFrom: (peers) => gate.isolateFrom(peers),
    now: host.clock.now,
    wallNow: () => Date.now(),
    maxSilentMs: settings.maxElectionTimeoutMs,
  };
  return {
    ...host,
    faults,
    bind: (to, handlers, authentication) =>
      host.bind(
        to,
        {
          ...handlers,
          onPeer: (socket, certified) => {
            if (gate.admit(socket, null)) handlers.onPeer(socket, certified);
          },
        },
        authentication,
      ),
    dialPeer: (address, maxFrameBytes, id) => gate.trackDialed(host.dialPeer(address, maxFrameBytes, id), id),
  };
}

/**
 * Blocks the event loop for `forMs`. It sleeps instead of spinning, so that other processes can use the CPU.
 */
function blockEventLoop(forMs: Millis): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, forMs);
}

/** All connections to other nodes pass through here, so that a drill can close them and reject new ones. */
class PeerGate {
  readonly #clock: Clock;
  /** The open connections, each with the peer that this node dialed; null if the peer has dialed. */
  readonly #open = new Map<FrameSocket, string | null>();
  #isolatedFrom: readonly string[] = [];
  #isClosed = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  closeFor(forMs: Millis, onReopened: () => void): void {
    this.#isClosed = true;
    for (const socket of this.#open.keys()) socket.terminate();
    this.#clock.schedule(forMs, () => {
      this.#isClosed = false;
      onReopened();
    });
  }

  isolateFrom(peers: readonly string[]): void {
    this.#isolatedFrom = peers;
    for (const [socket, peer] of this.#open) if (this.#rejects(peer)) socket.terminate();
  }

  /** Registers a peer connection. If a fault forbids the connection, closes it and returns false. */
  admit(socket: FrameSocket, peer: string | null): boolean {
    if (this.#rejects(peer)) {
      socket.terminate();
      return false;
    }
    this.#open.set(socket, peer);
    socket.on('close', () => this.#open.delete(socket));
    return true;
  }

  /**
   * Registers an outgoing peer connection. While a drill (a failover test) isolates this node, the connection
   * is closed right after it has opened. Aborting the connection attempt instead would be reported as an
   * error of the peer.
   */
  trackDialed(socket: DialedSocket, peer: string): DialedSocket {
    socket.on('open', () => void this.admit(socket, peer));
    return socket;
  }

  #rejects(peer: string | null): boolean {
    return this.#isClosed || (peer !== null && this.#isolatedFrom.includes(peer));
  }
}
