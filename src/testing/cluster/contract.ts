/** The public types of `quorate-kv/testing`. */
import type { NodeSettingOptions } from '../../server/config/setting-options.ts';

/** The settings that a test cluster chooses itself. */
export const RESERVED_SETTINGS = [
  'id',
  'data',
  'cluster',
  'peers',
  'standalone',
  'client',
  'peer',
  'advertise',
  'drills',
  'tls',
  'requireClientCertificate',
] as const;

/**
 * The node settings that a test can change. The cluster manages node names, directories and addresses itself,
 * and does not use TLS. The defaults are those of a real node, with these exceptions:
 *
 * - `logLevel` is `'silent'`.
 * - `diskReserveBytes` is 0.
 * - `allowedOrigins` contains `http://localhost` and `http://localhost:3000`, the origins of jsdom in Jest
 *   and Vitest.
 *
 * @interface
 */
export type TestSettings = Omit<NodeSettingOptions, (typeof RESERVED_SETTINGS)[number]>;

/** Options of `startTestCluster`. */
export interface TestClusterOptions {
  /**
   * The number of nodes. `killLeader` and `partition` need 3 or 5. A single node starts faster, but hides
   * replication lag.
   *
   * @defaultValue `3`
   */
  readonly nodes?: 1 | 3 | 5 | undefined;
  /** Settings for every node, as for `startNode`: `{ maxValueBytes: 1024, logLevel: 'info' }`. */
  readonly settings?: TestSettings | undefined;
}

/** A node of a test cluster. */
export interface TestNode {
  /** The node ID: `n1`, `n2` and so on. */
  readonly id: string;
  /** The URL of this node. With `connect(node.url, { discover: false })`, a client uses no other node. */
  readonly url: string;
  /** The address of the console and the HTTP API. */
  readonly consoleUrl: string;
  /** Whether the node is running. It is `false` after the node is killed, until it is restarted. */
  readonly isRunning: boolean;
}

/**
 * A running test cluster, with methods that inject faults. Calls take effect one at a time, in order.
 *
 * A call rejects with `INVALID_ARGUMENT` for an unknown node or an extra argument, and with `CLOSED` after
 * `close`. A call that waits for a leader rejects with `TIMEOUT` after 30 seconds. If a node fails
 * unexpectedly, for example on a full disk, the next call and `close` reject with its error.
 */
export interface TestCluster extends AsyncDisposable {
  /** The URL for `connect`, with the addresses of all nodes. It stays the same through kills and restarts. */
  readonly url: string;
  /** All nodes, including those that were killed. */
  readonly nodes: readonly TestNode[];
  /**
   * Waits until a majority of the nodes agrees on a leader, and returns the leader.
   *
   * @throws `NO_QUORUM` if too many nodes are killed, paused or isolated to elect a leader.
   */
  leader(): Promise<TestNode>;
  /**
   * Kills the leader, without waiting for the next election.
   *
   * @returns The killed node.
   * @throws
   * - `INVALID_ARGUMENT` if the cluster has only one node.
   * - `NO_QUORUM` if the cluster cannot elect a leader.
   */
  killLeader(): Promise<TestNode>;
  /**
   * Simulates a crash: stops a node without transferring leadership or notifying its clients. The node keeps
   * its data.
   *
   * @param node - One of `cluster.nodes`, or its ID.
   */
  kill(node: TestNode | string): Promise<void>;
  /**
   * Restarts a node with its data, killing it first if it is running. If the cluster has a quorum, the call
   * also waits for a leader.
   *
   * @param node - One of `cluster.nodes`, or its ID.
   */
  restart(node: TestNode | string): Promise<void>;
  /**
   * Creates a network partition between some nodes and the rest, replacing any earlier partition. Clients can
   * still reach every node. To test a client on the minority side, connect it to `node.url` with
   * `discover: false`.
   *
   * @param nodes - The node or nodes to isolate. The default is the leader.
   * @returns The isolated nodes.
   * @throws
   * - `INVALID_ARGUMENT` if either side would be empty.
   * - `NO_QUORUM` if `nodes` is omitted and the cluster cannot elect a leader.
   */
  partition(nodes?: TestNode | string | readonly (TestNode | string)[]): Promise<readonly TestNode[]>;
  /**
   * Isolates each group from all other nodes. The remaining nodes form one more group.
   * `partition('n1', 'n2')` also separates n1 from n2, whereas `partition(['n1', 'n2'])` does not.
   *
   * @param groups - Each group is a node or a list of nodes.
   * @returns The nodes of all given groups.
   * @throws `INVALID_ARGUMENT` if a node is in two groups, or if a group is empty or contains all nodes.
   */
  partition(
    ...groups: readonly (TestNode | string | readonly (TestNode | string)[])[]
  ): Promise<readonly TestNode[]>;
  /**
   * Drops the packets that one node sends to another. TCP then stalls in the opposite direction too, because it
   * receives no acknowledgments. In the test's process, the connection of the two nodes closes instead.
   *
   * @param from - The sending node, or its ID.
   * @param to - The receiving node, or its ID.
   * @throws `INVALID_ARGUMENT` if both are the same node.
   */
  cutLink(from: TestNode | string, to: TestNode | string): Promise<void>;
  /**
   * Drops the traffic between some nodes and all of their clients, so connections hang. The nodes can still
   * reach each other, and `leader` keeps working. Each call replaces the previous one.
   *
   * @param nodes - The node or nodes to make unreachable. The default is all nodes, and an empty list clears
   *   the fault.
   */
  isolateClients(nodes?: TestNode | string | readonly (TestNode | string)[]): Promise<void>;
  /**
   * Opens a link to all nodes, whose faults affect only the clients that connect through it.
   *
   * @example
   * ```ts
   * await using cluster = await startTestCluster();
   * const link = await cluster.link();
   * await using db = await connect(link.url);
   * await link.cut();
   * ```
   */
  link(): Promise<TestLink>;
  /**
   * Injects random faults into the nodes and links while `workload` runs. It calls `heal` at its start, after each
   * fault, and before it settles.
   *
   * @param options - The seed, and the kinds and the length of the faults.
   * @param workload - Runs the application, and throws if it misbehaves.
   * @throws
   * - If `workload` throws or the cluster fails: an `Error` whose message has the seed and the latest faults.
   *   Its `cause` is the original error, and it has the fields of {@link ChaosReport}.
   * - `INVALID_ARGUMENT` if this cluster cannot inject one of the `faults`, if another call is running, or
   *   if `workload` finishes before the first fault.
   */
  chaos(options: ChaosOptions, workload: () => unknown): Promise<ChaosReport>;
  /** Runs `workload` with the default options. */
  chaos(workload: () => unknown): Promise<ChaosReport>;
  /** Ends all faults, also those of links, restarts the killed nodes, and waits until all follow one leader. */
  heal(): Promise<void>;
  /** Stops all nodes and removes their data. It may be called more than once. `await using` calls it. */
  close(): Promise<void>;
}

/** A test cluster in the test's process. */
export interface InProcessCluster extends TestCluster {
  /**
   * Delays the traffic between all nodes, replacing any earlier delay.
   *
   * @param ms - The delay in each direction, in milliseconds.
   */
  delayPeers(ms: number): Promise<void>;
  /**
   * Advances the TTLs of keys, and the delays and backoffs of jobs. Resolves when the keys that are due have
   * expired, and the jobs that are due are ready for a worker. Leases, locks, `dedupMs`, `runAt` and schedules
   * do not advance.
   *
   * @param ms - The time in milliseconds, at most ten years.
   * @throws `NO_QUORUM` if the cluster cannot elect a leader.
   */
  advanceTime(ms: number): Promise<void>;
}

/**
 * The network path between one instance of the application and all nodes. Its faults add up until `heal`. They
 * take effect in order with the calls of the cluster.
 */
export interface TestLink extends AsyncDisposable {
  /** The URL for `connect` or `QUORATE_ENDPOINTS`. Its `?discover=false` keeps a client on the link. */
  readonly url: string;
  /** `HOST:PORT` for each node, in the order of `cluster.nodes`, for clients of etcd and HTTP. */
  readonly addresses: readonly string[];
  /** Drops everything, so connections hang. To the cluster, the instance looks as if it had crashed. */
  cut(): Promise<void>;
  /**
   * Delays the traffic without reordering it, replacing any earlier delay.
   *
   * @param ms - The delay in each direction, in milliseconds.
   */
  delay(ms: number): Promise<void>;
  /**
   * Lets requests arrive, but drops the responses, so the outcome of a write is unknown. A client cannot finish
   * a handshake or open its session, so let it write once before this call.
   */
  dropResponses(): Promise<void>;
  /** Ends the faults of this link, and closes the connections that have lost bytes. */
  heal(): Promise<void>;
  /** Closes the link's ports and connections. Closing the cluster does so too. */
  close(): Promise<void>;
}

/** A kind of fault, named after the method of the cluster or the link that injects it. */
export type ChaosFault =
  | 'kill'
  | 'partition'
  | 'cutLink'
  | 'isolateClients'
  | 'pause'
  | 'delayPeers'
  | 'cut'
  | 'delay'
  | 'dropResponses';

/** Options of `chaos`. */
export interface ChaosOptions {
  /**
   * An integer from 0 to 2³² − 1. With the same options, nodes and links, a seed gives the same sequence of
   * faults, but not the same timing.
   *
   * @defaultValue a random seed
   */
  readonly seed?: number | undefined;
  /**
   * The kinds of fault to inject.
   *
   * @defaultValue all that the cluster and its links support
   */
  readonly faults?: readonly ChaosFault[] | undefined;
  /**
   * The longest duration of a fault, in milliseconds. Each lasts at least half as long. A client loses a lock
   * only if a fault outlasts its TTL and the grace period, which is usually 2 seconds after a reconnect.
   *
   * @defaultValue `5000`
   */
  readonly maxFaultMs?: number | undefined;
}

/** What a call of `chaos` has done. */
export interface ChaosReport {
  /** The seed that repeats the sequence of faults. */
  readonly seed: number;
  /** Each call, such as `kill('n2')` or `heal()`, with its time since the start. `links[0]` is the oldest open link. */
  readonly timeline: readonly { readonly atMs: number; readonly call: string }[];
}

/** The Docker network of a container cluster. It has no route to the internet. */
export interface ContainerNetwork {
  /** The name, for `withNetworkMode` of testcontainers or `docker run --network`. */
  readonly name: string;
  /** The URL of the cluster inside the network. */
  readonly url: string;
  /** `HOST:PORT` for each node inside the network, for clients of etcd and HTTP. */
  readonly addresses: readonly string[];
}

/** A running container of the application, such as a `StartedTestContainer` of testcontainers. */
export interface StartedContainer {
  /** Returns the container's ID or name. */
  getId(): string;
}

/** One side of a partition in containers: a node, its ID, a container of the application, or a list of them. */
export type PartitionGroup =
  TestNode | string | StartedContainer | readonly (TestNode | string | StartedContainer)[];

/** Options of `startContainerCluster`. */
export interface ContainerClusterOptions {
  /**
   * The number of nodes.
   *
   * @defaultValue `3`
   */
  readonly nodes?: 3 | 5 | undefined;
  /** Settings for every node, as for `startTestCluster`. A path in a setting is a path in the container. */
  readonly settings?: TestSettings | undefined;
  /**
   * An image whose entry point is the command `quorate`.
   *
   * @defaultValue an image built from the installed package
   */
  readonly image?: string | undefined;
}

/**
 * A test cluster in Docker containers. Its network faults drop packets, so connections hang instead of
 * closing. `heal` also resumes paused nodes.
 *
 * Calls behave as described for {@link TestCluster}. An unexpected node failure is reported as `UNAVAILABLE`,
 * with the node's last log lines.
 */
export interface ContainerCluster extends TestCluster {
  /** The Docker network of the nodes, for containers of the application. */
  readonly network: ContainerNetwork;
  /**
   * Like {@link TestCluster.partition}, but the group may also contain containers of the application. Such a
   * container reaches only the nodes of its group, and the test can still reach it. Containers in no group
   * reach every node, and all containers reach each other.
   *
   * @param group - The nodes and containers to isolate. The default is the leader.
   * @returns The isolated nodes.
   * @throws `INVALID_ARGUMENT` also if a container is not running in {@link ContainerCluster.network}.
   */
  partition(group?: PartitionGroup): Promise<readonly TestNode[]>;
  /** Isolates each group from all other nodes. */
  partition(...groups: readonly PartitionGroup[]): Promise<readonly TestNode[]>;
  /**
   * Freezes the process of a node, as if its machine were suspended.
   *
   * @param node - One of `cluster.nodes`, or its ID.
   * @throws `INVALID_ARGUMENT` if the node was killed.
   */
  pause(node: TestNode | string): Promise<void>;
  /**
   * Resumes a paused node. It has no effect on a node that is not paused.
   *
   * @param node - One of `cluster.nodes`, or its ID.
   */
  resume(node: TestNode | string): Promise<void>;
}
