import type { Millis } from '../../raft/contract/types.ts';
import type { Clock, DialledSocket, FrameSocket } from '../../transport/index.ts';

/** All connections to other nodes pass through here, so that a drill can close them and refuse new ones. */
export class PeerGate {
  readonly #clock: Clock;
  readonly #open = new Set<FrameSocket>();
  #isShut = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  shut(forMs: Millis, opened: () => void): void {
    this.#isShut = true;
    for (const socket of this.#open) socket.terminate();
    this.#clock.schedule(forMs, () => {
      this.#isShut = false;
      opened();
    });
  }

  /** Registers a peer connection. While a drill isolates this node, closes the connection and returns false. */
  letsIn(socket: FrameSocket): boolean {
    if (this.#isShut) socket.terminate();
    else this.#keep(socket);
    return !this.#isShut;
  }

  /**
   * Registers an outgoing peer connection. While a drill (a failover test) isolates this node, the connection is closed
   * right after it has opened. Aborting the connection attempt instead would be reported as an error of the peer.
   */
  watched(socket: DialledSocket): DialledSocket {
    socket.on('open', () => void this.letsIn(socket));
    return socket;
  }

  #keep(socket: FrameSocket): void {
    this.#open.add(socket);
    socket.on('close', () => this.#open.delete(socket));
  }
}
