/** What a `Cluster` needs from the place where its nodes run: this process, or containers. */
import type { Millis } from '../../base/clock.ts';
import type { QuorateError } from '../../wire/errors.ts';

export type NodeState = 'running' | 'paused' | 'down';

/** What a partition separates: a node, or a container of the application. */
export interface Host {
  readonly id: string;
}

/** Returns true if the host `to` receives what the host `from` sends. */
export type Reachability = (to: string, from: string) => boolean;

/** One node, through its kills and restarts. */
export interface Member extends Host {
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

/** A way to all nodes for one instance of the application. `TestLink` describes its faults. */
export interface Link {
  /** HOST:PORT for each node. */
  readonly addresses: readonly string[];
  cut(): void;
  delay(delayMs: Millis): void;
  dropResponses(): void;
  heal(): void;
  close(): Promise<void>;
}

export interface Backend<M extends Member> {
  readonly members: readonly M[];
  /** The pause between two rounds of questions to the nodes. */
  readonly pollIntervalMs: number;
  /**
   * Bootstraps the cluster. Returns false if the nodes are still starting, so that the call must be repeated.
   */
  bootstrap(): Promise<boolean>;
  /**
   * Sets all links between the nodes, and those to the containers among `isolated`. Other containers reach
   * every node. The links stay so through restarts.
   */
  setLinks(hears: Reachability, isolated: readonly Host[]): Promise<void>;
  /** Returns null if `given` is no container. Rejects if it is one that cannot be partitioned. */
  findContainer?(given: unknown): Promise<Host | null>;
  /** Makes exactly these nodes unreachable for clients. */
  isolateClients(members: readonly M[]): Promise<void>;
  openLink(): Promise<Link>;
  /** Ends the isolation of clients, and the faults that only this back end has. */
  heal(): Promise<void>;
  /** Removes everything that the back end has created. */
  close(): Promise<void>;
}
