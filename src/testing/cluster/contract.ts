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
  /** Heals the partition, restarts the killed nodes, and waits until all nodes follow one leader. */
  heal(): Promise<void>;
  /** Stops all nodes and removes their data. It may be called more than once. `await using` calls it. */
  close(): Promise<void>;
}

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
 * closing. `heal` also restores cut links, reconnects isolated clients and resumes paused nodes.
 *
 * Calls behave as described for {@link TestCluster}. An unexpected node failure is reported as `UNAVAILABLE`,
 * with the node's last log lines.
 */
export interface ContainerCluster extends TestCluster {
  /**
   * Drops the packets that one node sends to another. Packets in the opposite direction still arrive, but TCP
   * stalls there too because it receives no acknowledgments.
   *
   * @param from - The sending node, or its ID.
   * @param to - The receiving node, or its ID.
   * @throws `INVALID_ARGUMENT` if both are the same node.
   */
  cutLink(from: TestNode | string, to: TestNode | string): Promise<void>;
  /**
   * Drops the packets between some nodes and all of their clients. The nodes can still reach each other, and
   * `leader` keeps working. Each call replaces the previous one.
   *
   * @param nodes - The node or nodes to make unreachable. The default is all nodes, and an empty list clears
   *   the fault.
   */
  isolateClients(nodes?: TestNode | string | readonly (TestNode | string)[]): Promise<void>;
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
