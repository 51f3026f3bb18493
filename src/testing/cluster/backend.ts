/** What a `Cluster` needs from the place where its nodes run: this process, or containers. */
import type { QuorateError } from '../../wire/errors.ts';

export type NodeState = 'running' | 'paused' | 'down';

/** Returns true if the node `to` receives what the node `from` sends. */
export type Reachability = (to: string, from: string) => boolean;

/** One node, through its kills and restarts. */
export interface Member {
  readonly id: string;
  /** HOST:PORT for clients. It stays the same through restarts. */
  readonly clientAddress: string;
  readonly state: NodeState;
  /** The error with which the node has stopped by itself; null if it has not. */
  readonly failure: QuorateError | null;
  /** Returns the name of the leader that this node follows or is; null unless the node is ready. */
  leaderId(): Promise<string | null>;
  /** Starts a node that is down, without waiting until it is ready. */
  start(): Promise<void>;
  /** Does nothing to a node that is down. */
  kill(): Promise<void>;
}

export interface Backend<M extends Member> {
  readonly members: readonly M[];
  /** The pause between two rounds of questions to the nodes. */
  readonly pollIntervalMs: number;
  /**
   * Bootstraps the cluster. Returns false if the nodes are still starting, so that the call must be repeated.
   */
  bootstrap(): Promise<boolean>;
  /** Sets all links between the nodes. They stay so through restarts. */
  setLinks(hears: Reachability): Promise<void>;
  /** Clears the faults that only this back end has. */
  heal?(): Promise<void>;
  /** Removes everything that the back end has created. */
  close(): Promise<void>;
}
