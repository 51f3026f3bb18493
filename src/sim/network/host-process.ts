import type { ClientCaller } from '../../kv/contract/caller.ts';
import type { Host } from './weather.ts';

/** A process on a simulated host, in the cluster or outside. Sockets and timers call it through `run`. */
export interface HostProcess {
  readonly host: Host;
  readonly isAlive: boolean;
  /**
   * True for a client that reads a watch stream. The "lost answers" fault never drops frames to such a client, because
   * parts of a stream can be lost only together with the whole connection.
   */
  readonly followsStream?: boolean;
  /**
   * Returns the caller identity under which nodes see a connection of this process. @default the address of its host
   */
  readonly caller?: () => ClientCaller;
  /**
   * Runs the task now. If the process is paused, the task runs later, in order. If it has ended, the task never runs.
   */
  run(task: () => void): void;
}
