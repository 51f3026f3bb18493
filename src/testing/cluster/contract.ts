/** The public types of `quorate/testing`. */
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

export type TestSettings = Omit<NodeSettingOptions, (typeof RESERVED_SETTINGS)[number]>;

export interface TestClusterOptions {
  /** The number of nodes. `killLeader` and `partition` need 3 or 5. @default 1 */
  readonly nodes?: 1 | 3 | 5 | undefined;
  /** Settings for every node, as for `startNode`: `{ maxValueBytes: 1024, logLevel: 'info' }`. */
  readonly settings?: TestSettings | undefined;
}

export interface TestNode {
  /** `n1`, `n2` and so on. */
  readonly id: string;
  /** The URL of this node. With `connect(node.url, { discover: false })`, a client uses no other node. */
  readonly url: string;
  /** The address of the console and the HTTP API. */
  readonly consoleUrl: string;
  /** False from a kill until the restart. */
  readonly isRunning: boolean;
}

/** Calls take effect one after another. After `close`, they reject with CLOSED. */
export interface TestCluster extends AsyncDisposable {
  /** The URL for `connect`, with the addresses of all nodes. It stays the same through kills and restarts. */
  readonly url: string;
  readonly nodes: readonly TestNode[];
  /**
   * Waits until the majority has a leader, and returns it. Rejects with NO_QUORUM immediately if too many nodes are dead or
   * isolated to elect one.
   */
  leader(): Promise<TestNode>;
  /** Kills the leader, and returns it without waiting for the next one. */
  killLeader(): Promise<TestNode>;
  /** Stops a node without a leadership transfer or a goodbye to its clients, as a crash does. It keeps its data. */
  kill(node: TestNode | string): Promise<void>;
  /** Starts a node again with its data, after killing it if it runs. If there is a majority, waits until that serves. */
  restart(node: TestNode | string): Promise<void>;
  /**
   * Isolates these nodes from the other nodes, by default the leader, and returns them. Clients still reach every node.
   * It replaces an earlier partition.
   */
  partition(nodes?: TestNode | string | readonly (TestNode | string)[]): Promise<readonly TestNode[]>;
  /**
   * Isolates each group from all other nodes, and returns the nodes of the groups. The remaining nodes form one more
   * group. `partition('n1', 'n2')` also separates n1 from n2, and `partition(['n1', 'n2'])` does not.
   */
  partition(
    ...groups: readonly (TestNode | string | readonly (TestNode | string)[])[]
  ): Promise<readonly TestNode[]>;
  /** Heals the partition, restarts the killed nodes, and waits until all nodes follow one leader. */
  heal(): Promise<void>;
  /** Stops all nodes and removes their data. It may be called more than once. `await using` calls it. */
  close(): Promise<void>;
}

export interface ContainerClusterOptions {
  /** The number of nodes. @default 3 */
  readonly nodes?: 3 | 5 | undefined;
  /** Settings for every node, as for `startTestCluster`. A path in a setting is a path in the container. */
  readonly settings?: TestSettings | undefined;
  /** An image whose entry point is the command `quorate`. @default an image built from the installed package */
  readonly image?: string | undefined;
}

/** A cluster whose faults drop packets: connections stay open and fall silent. `heal` clears all of these faults too. */
export interface ContainerCluster extends TestCluster {
  /** Drops the packets that `from` sends to `to`. Packets in the other direction still arrive. */
  cutLink(from: TestNode | string, to: TestNode | string): Promise<void>;
  /**
   * Drops the packets between your application and these nodes, by default all nodes. The nodes still reach each other. It
   * replaces an earlier call, so an empty list clears the fault.
   */
  isolateClients(nodes?: TestNode | string | readonly (TestNode | string)[]): Promise<void>;
  /** Freezes the process of a node, as a suspended machine does. */
  pause(node: TestNode | string): Promise<void>;
  /** Lets a paused node continue. Does nothing to another node. */
  resume(node: TestNode | string): Promise<void>;
}
