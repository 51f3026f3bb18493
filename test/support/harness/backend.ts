/** What a `Cluster` needs from its back end. This file has only types, so Node never loads it. */

import type { NodeStatus } from '../../../src/admin/status.ts';
import type {
  Capabilities,
  FaultNode,
  FlapTimes,
  Link,
  LinkProof,
  NodeProof,
} from '../faults/faultable-cluster.ts';
import type { Machine } from '../faults/machine.ts';
import type { Reachability } from './shapes.ts';

export type { FaultNode, Link, Machine };

/** Processes and proxies act at once, and containers through their engine. */
type Done = void | Promise<unknown>;

export interface Backend {
  readonly nodes: readonly FaultNode[];
  /** Null if only the processes themselves can fail. */
  readonly faults: Faults | null;
  host(node: FaultNode): Host;
  status(node: FaultNode): Promise<NodeStatus>;
  /**
   * Bootstraps the cluster while its nodes start for the first time. Missing if the nodes' runners do that.
   */
  initWhile?(started: Promise<void>): Promise<void>;
  /** Removes everything that the back end has created. */
  close(): Promise<void>;
}

export interface Faults {
  readonly capabilities: Capabilities;
  readonly network: Network;
}

/** The links between the nodes: proxies or packet filters. */
export interface Network {
  shape(reachability: Reachability): Done;
  isolate(node: FaultNode): Done;
  deafen(listener: FaultNode, to: FaultNode): Done;
  flap(link: Link, times: FlapTimes): Done;
  set(
    link: Link,
    condition: { kind: 'lose'; percent: number } | { kind: 'throttle'; bytesPerSecond: number },
  ): Done;
  delay?(link: Link, ms: number, jitterMs: number): Done;
  halfOpen(link: Link): Done;
  cut(link: Link): Done;
  loseResponses(node: FaultNode): Done;
  heal(): Done;
  proof(): readonly LinkProof[] | Promise<readonly LinkProof[]>;
  close(): Promise<void>;
}

/** The machine of one node. */
export interface Host {
  readonly node: Runner;
  /** Null if faults of its clock and of its syncs cannot be simulated. */
  readonly machine: Machine | null;
  /** Returns the path of the node's data, or of a copy, on this machine. */
  dataDirectory(): Promise<string>;
  busyLoop(ms: number): Promise<void>;
  fillDisk(leavingBytes: number): Promise<void>;
  powerCut(): Promise<void>;
  wipe(): Promise<void>;
  heal(): Promise<void>;
}

/** The process or container of one node. */
export interface Runner {
  readonly id: string;
  readonly alive: boolean;
  readonly log: readonly string[];
  readonly proof: NodeProof;
  /** Does not wait until the node is ready. */
  launch(): Done;
  start(): Done;
  kill9(): Done;
  stop(): Done;
  pause(): Done;
  resume(): Done;
  wasFaulted(): void;
}
