/**
 * The interface for all faults. `Cluster` in test/support/harness implements it, with processes behind
 * proxies or with containers with packet filters. Scenarios use only this file, and run wherever
 * `capabilities` contains their faults.
 *
 * Faults of links affect only messages between nodes, not clients. For two nodes a and b:
 *
 *   method                  a hears b   b hears a
 *   oneWay(a, b)            no          yes        b still receives from a, but cannot answer
 *   partition([a], [b])     no          no
 *   lose(link(a, b), 30)    70 %        70 %       of packets, or their equivalent
 *
 * A fault lasts until `heal()`. A new fault of a link replaces the one before it, and faults of different
 * links are combined. Faults of links never close a connection, as a broken switch does not either. Only
 * `cut` does.
 */
import type { Database, NodeStatus } from '../cluster.ts';

export interface FaultableCluster extends AsyncDisposable {
  readonly nodes: readonly FaultNode[];
  /** The faults that this cluster supports. A scenario that needs another one is skipped with a reason. */
  readonly capabilities: Capabilities;

  /** Waits for a leader, and returns the one with the highest term that any reachable node knows. */
  leader(): Promise<FaultNode>;
  status(node: FaultNode): Promise<NodeStatus>;
  /** Returns an SDK client that is closed with the cluster. */
  connect(options?: ClusterConnectOptions): Promise<Database>;

  /** Disconnects the node from all other nodes. Clients still reach it. */
  isolate(node: FaultNode): Promise<void>;
  /**
   * Only nodes that share a group are connected, and a node without a group is isolated. Groups may overlap:
   * a star around a is `partition([a, b], [a, c], [a, d])`.
   */
  partition(...groups: readonly (readonly FaultNode[])[]): Promise<void>;
  /** `to` receives messages of `from`, but not the other way round. */
  oneWay(from: FaultNode, to: FaultNode): Promise<void>;
  /** Creates two halves that are connected only through this node. */
  bridge(node: FaultNode): Promise<void>;
  /** Each node is connected with its two neighbors in a ring. With five nodes, each sees another majority. */
  ring(): Promise<void>;
  /**
   * Each node is connected with the one before and the one after it in this order. The ends have one
   * connection.
   */
  chain(...order: readonly FaultNode[]): Promise<void>;

  /** Alternately disconnects and connects the link until `heal()`. */
  flap(link: Link, times?: FlapTimes): Promise<void>;
  lose(link: Link, percent: number): Promise<void>;
  throttle(link: Link, bytesPerSecond: number): Promise<void>;
  /** Applies in each direction, so a round trip takes twice as long. `jitterMs` is the random deviation. */
  delay(link: Link, ms: number, jitterMs?: number): Promise<void>;
  /**
   * Both ends keep their connection, but nothing passes on this or any new one, and nothing is delivered
   * later.
   */
  halfOpen(link: Link): Promise<void>;
  /** Resets the connections, possibly in the middle of a frame. New ones are allowed. */
  cut(link: Link): Promise<void>;
  /** Clients' requests reach the node, but its responses are lost. */
  loseResponses(node: FaultNode): Promise<void>;

  /** Pauses the process with its sockets open (SIGSTOP, freezer). */
  pause(node: FaultNode): Promise<void>;
  resume(node: FaultNode): Promise<void>;
  /** Keeps the event loop busy for this time. Unlike after a pause, all timers are then due at once. */
  busyLoop(node: FaultNode, ms: number): Promise<void>;
  /** Kills the process with SIGKILL. */
  kill9(node: FaultNode): Promise<void>;
  /** Stops the node gracefully with SIGTERM, and waits for its end. */
  stop(node: FaultNode): Promise<void>;
  /** Starts a node that is down, or kills it first. With `ready: false`, does not wait until it is ready. */
  restart(node: FaultNode, options?: { readonly ready?: boolean }): Promise<void>;
  /** Kills the node and empties its data directory. */
  wipe(node: FaultNode): Promise<void>;

  /** Changes the node's wall clock by this amount. Timers and the monotonic clock are not affected. */
  clockJump(node: FaultNode, ms: number): Promise<void>;
  /**
   * All clocks of the node, including the monotonic one, run faster by this percentage; slower if it is
   * negative.
   */
  clockDrift(node: FaultNode, percent: number): Promise<void>;
  /**
   * Kills the node at the `nth` sync of its disk from now, either before the data is durable or right after.
   */
  crashAtSync(node: FaultNode, nth: number, when: 'before' | 'after'): Promise<void>;
  /** Makes every later sync of the node's disk fail (EIO). */
  failSync(node: FaultNode): Promise<void>;
  /** The node's disk reports successful syncs without doing them. A later power cut reveals that. */
  lieAboutSync(node: FaultNode): Promise<void>;
  /** Makes every later sync of the node's disk take longer by this time. */
  stallSync(node: FaultNode, ms: number): Promise<void>;
  /** Fills the node's disk except for this number of bytes. @default 0 */
  fillDisk(node: FaultNode, leavingBytes?: number): Promise<void>;
  /** Kills the node, and removes everything that was not synced. */
  powerCut(node: FaultNode): Promise<void>;

  /**
   * Repairs all links, clocks and disks, and resumes paused nodes. Nodes that are down stay down. Delayed
   * data arrives, as TCP would send it again. Dropped data was lost with its connection.
   */
  heal(): Promise<void>;

  /**
   * Returns cumulative fault counters. Comparing them before and after a fault proves that it took effect.
   */
  proof(): Promise<Proof>;
  /**
   * The path to the node's data or a copy of it on this machine, for the audit after the node was stopped.
   */
  dataDirectory(node: FaultNode): Promise<string>;
  /** Returns the node's log output, with the newest line last. */
  logLines(node: FaultNode): Promise<readonly string[]>;
}

export interface FaultNode {
  readonly id: string;
  /**
   * HOST:PORT for clients and HTTP, as reachable from the tests. It does not change when the node restarts.
   */
  readonly client: string;
  /** The directory with the clients' certificates, if the node uses TLS. */
  readonly tls?: string | undefined;
}

export interface ClusterConnectOptions {
  readonly timeoutMs?: number;
  /** The initial endpoints; by default all nodes. */
  readonly only?: readonly FaultNode[];
  /** @default true: also the other members, as the nodes name them */
  readonly discover?: boolean;
  readonly retry?: boolean;
}

/** Both directions between two nodes. */
export interface Link {
  readonly one: FaultNode;
  readonly other: FaultNode;
}

export function link(one: FaultNode, other: FaultNode): Link {
  return { one, other };
}

export interface FlapTimes {
  readonly downMs: number;
  readonly upMs: number;
}

/** The names of the methods that cause faults. */
export type FaultName = Exclude<
  keyof FaultableCluster,
  | 'nodes'
  | 'capabilities'
  | 'leader'
  | 'status'
  | 'connect'
  | 'heal'
  | 'proof'
  | 'dataDirectory'
  | 'logLines'
  | typeof Symbol.asyncDispose
>;

export type Capability =
  { readonly isSupported: true } | { readonly isSupported: false; readonly why: string };
export type Capabilities = Readonly<Record<FaultName, Capability>>;

export const SUPPORTED: Capability = { isSupported: true };

export function unsupported(why: string): Capability {
  return { isSupported: false, why };
}

export interface Proof {
  /**
   * One for each direction of each link between two nodes. Also between `clients` and a node, if faults
   * affect those links.
   */
  readonly links: readonly LinkProof[];
  readonly nodes: readonly NodeProof[];
}

export interface LinkProof {
  readonly from: string;
  readonly to: string;
  /** Bytes that arrived; 0 if the cluster cannot measure them. */
  readonly passedBytes: number;
  /** Bytes that a fault blocked, permanently or until `heal()`. Packet filters count packets instead. */
  readonly stoppedBytes: number;
  /** Bytes that arrived later because of a delay, loss or throttle. */
  readonly slowedBytes: number;
  /** The number of connections that a fault has reset. */
  readonly cuts: number;
}

export interface NodeProof {
  readonly id: string;
  readonly state: 'running' | 'paused' | 'down';
  readonly starts: number;
  readonly kills: number;
  readonly pauses: number;
  /** How often the node's clock was changed, its disk was broken or its data was removed. */
  readonly faulted: number;
  /** The exit code of the last process, or null while it is running. */
  readonly exitCode: number | null;
}
