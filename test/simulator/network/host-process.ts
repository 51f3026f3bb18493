import type { ClientPrincipal } from '../../../src/kv/contract/principal.ts';
import type { AuthenticationService, Caller } from '../../../src/server/host/listening.ts';
import type { HostName } from './network-conditions.ts';

/**
 * A node or client process on a simulated host. Sockets and timers deliver their events to it through `run`.
 */
export interface HostProcess {
  readonly host: HostName;
  readonly isAlive: boolean;
  /**
   * True for a client that reads a watch stream. The simulator never drops single responses to such a client,
   * because a real connection loses no messages while it stays open.
   */
  readonly followsStream?: boolean;
  /**
   * Returns the identity (user or address) that nodes see for a connection from this process.
   * @default the address of the process's host
   */
  readonly principal?: () => ClientPrincipal;
  /**
   * Logs in at the node that accepts a connection, in place of `principal`. Returns null if the node rejects.
   */
  readonly admit?: ((authentication: AuthenticationService) => Caller | null) | undefined;
  /**
   * Runs the task at once. A paused process queues its tasks and runs them in order later; a dead one drops
   * them.
   */
  run(task: () => void): void;
}
