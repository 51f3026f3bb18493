/** The nodes of a demo cluster. */
import { Writable } from 'node:stream';

import { requestFailureKind } from '../../../admin/failures.ts';
import { isConnectedTo } from '../../../admin/status.ts';
import { systemClock } from '../../../base/system-clock.ts';
import { pollUntil } from '../../../base/wait.ts';
import { buildClusterReport, type ClusterReport, statusesOf } from '../../../health/report.ts';
import { toEnvName } from '../../../server/config/flag-and-env-names.ts';
import { hostMemoryBytes } from '../../../server/config/host-memory.ts';
import { clientMemoryFor, memoryBudgetFor } from '../../../server/config/memory-limits.ts';
import type { SettingKey } from '../../../server/config/setting-definitions.ts';
import { invalidArgumentError, QuorateError } from '../../../wire/errors.ts';
import { type Endpoint, formatEndpoint, parseEndpoint } from '../../../wire/names/endpoints.ts';
import { fetchClusterReport } from '../../cluster/fetch-status.ts';
import { initCluster } from '../../cluster/init-cluster.ts';
import { nodeClient } from '../../cluster/node-client.ts';
import { Output } from '../../terminal/output.ts';
import { setPlacement } from '../placement/actions.ts';
import { type ExitStatus, NodeProcess } from './node-process.ts';
import { consoleAddressOf, type NodePorts } from './ports.ts';

/** The cluster of `--sites`: two sites and a witness. */
export const MULTI_SITE_LAYOUT = {
  zones: ['a', 'a', 'b', 'b', 'c'],
  placement: { voters: 'a=2,b=2,c=1', leader: 'a,b' },
} as const;

const STATUS_TIMEOUT_MS = 1_000;
const INIT_TIMEOUT_MS = 60_000;
/** How long a command waits for links to change, or for an election. */
const SETTLE_TIMEOUT_MS = 5_000;
const RESTART_TIMEOUT_MS = 15_000;
const POLL_INTERVAL_MS = 50;
const SETTLING = { intervalMs: POLL_INTERVAL_MS, timeoutMs: SETTLE_TIMEOUT_MS };
/**
 * A node that has not stopped within this time is killed. The time suffices to transfer leadership and shut
 * down.
 */
const STOP_TIMEOUT_MS = 10_000;

interface DemoClusterOptions {
  readonly plans: readonly NodePorts[];
  /** The zone of each node, in the order of `plans`; empty for a cluster without zones. */
  readonly zones: readonly string[];
  readonly dir: string;
  readonly env: NodeJS.ProcessEnv;
  readonly onExit: (node: NodeProcess, death: ExitStatus) => void;
}

interface ProbeResult {
  readonly leader: NodeProcess | undefined;
  readonly responding: readonly NodeProcess[];
}

export class DemoCluster {
  readonly nodes: readonly NodeProcess[];
  /** The URL of the demo's proxy, which serves the web console while any node is running. */
  readonly consoleUrl: string;
  readonly #env: NodeJS.ProcessEnv;
  /**
   * The newest membership that any node has reported. A restarted node may report an older one until a leader
   * is elected, because it does not know that the end of its log is committed.
   */
  #membership: { readonly index: number; readonly voters: readonly string[] };

  constructor({ plans, zones, dir, env, onExit }: DemoClusterOptions) {
    const peers = plans.map(({ id, peerPort }) => `${id}=127.0.0.1:${peerPort}`).join(',');
    const args = ['--cluster', 'demo', '--peers', peers];
    this.nodes = plans.map(
      (plan, index) => new NodeProcess({ plan, zone: zones[index] ?? null, dir, args, onExit }),
    );
    const consoleAddress = consoleAddressOf(plans);
    this.consoleUrl = `http://${formatEndpoint(consoleAddress)}/`;
    this.#env = nodeEnvironment(env, plans.length, consoleAddress);
    this.#membership = { index: 0, voters: plans.map(({ id }) => id) };
  }

  get endpoints(): readonly string[] {
    return this.nodes.map(({ client }) => client);
  }

  get url(): string {
    return `quorate://${this.endpoints.join(',')}`;
  }

  get hasZones(): boolean {
    return this.nodes.some(({ zone }) => zone !== null);
  }

  /** Resolves when all nodes serve. Rejects with the error of the first one that cannot. */
  async start(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.start(this.#env)));
  }

  /**
   * Does the same for nodes that have never had a cluster, and bootstraps it, with the placement of
   * `MULTI_SITE_LAYOUT` if they have zones.
   */
  async startAndInit(): Promise<void> {
    const ended = new AbortController();
    // The data directories are known to be new, so the nodes need not wait for the greeting of an older
    // cluster.
    const order = { timeoutMs: INIT_TIMEOUT_MS, minUptimeMs: 0, signal: ended.signal };
    try {
      await Promise.all([this.start(), initCluster({ endpoints: this.url }, order)]);
    } finally {
      ended.abort();
    }
    if (!this.hasZones) return;
    const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() });
    const out = new Output(nowhere, { format: 'raw', color: false, lines: true });
    const connection = { endpoints: this.url };
    await setPlacement(
      { connection, timeoutMs: INIT_TIMEOUT_MS, out, warn: () => {} },
      MULTI_SITE_LAYOUT.placement,
    );
  }

  /** Starts a stopped node. Waits until it serves, or only until it responds if it cannot reach a quorum. */
  async restart(node: NodeProcess): Promise<'ready' | 'no-quorum' | 'timeout'> {
    const ready = node.start(this.#env).then(() => 'ready' as const);
    const lacksQuorum = (report: ClusterReport): boolean =>
      statusesOf(report.nodes).some(({ id, phase }) => id === node.id && phase !== 'starting') &&
      !this.#canReachQuorum(node);
    const probe = async () => (lacksQuorum(await this.#fetchReportOrEmpty()) ? 'no-quorum' : null);
    const timing = { intervalMs: POLL_INTERVAL_MS, timeoutMs: RESTART_TIMEOUT_MS };
    return (await pollUntil(systemClock, timing, () => Promise.race([ready, probe()]), Boolean)) ?? 'timeout';
  }

  /** Whether a majority of the voters is neither stopped nor partitioned from `node`. */
  #canReachQuorum(node: NodeProcess): boolean {
    const unreachable = [...node.isolatedFrom, ...this.nodes.flatMap(({ id, alive }) => (alive ? [] : id))];
    const { voters } = this.#membership;
    return 2 * voters.filter((id) => !unreachable.includes(id)).length > voters.length;
  }

  /**
   * Drops the links between these nodes and all others, and restores all other links. Resolves when the
   * running nodes report that, or after `SETTLE_TIMEOUT_MS`.
   */
  async partition(side: readonly NodeProcess[]): Promise<void> {
    const ids = side.map(({ id }) => id);
    const isAcross = (one: string, other: string): boolean => ids.includes(one) !== ids.includes(other);
    for (const node of this.nodes) {
      node.isolateFrom(this.nodes.flatMap(({ id }) => (isAcross(node.id, id) ? id : [])));
    }
    const isSettled = ({ nodes }: ClusterReport): boolean =>
      statusesOf(nodes).every((status) =>
        statusesOf(nodes).every(({ id }) => isConnectedTo(status, id) !== isAcross(status.id, id)),
      );
    await pollUntil(systemClock, SETTLING, () => this.#fetchReportOrEmpty(), isSettled);
  }

  async #fetchReportOrEmpty(): Promise<ClusterReport> {
    return await this.fetchReport().catch(() => buildClusterReport([]));
  }

  /** Returns the client address of the leader, or else of any node that responds. Null if none does. */
  async findConsoleNode(): Promise<Endpoint | null> {
    const { leader, responding } = await this.#probeNodes();
    const node = leader ?? responding[0];
    return node === undefined ? null : parseEndpoint(node.client);
  }

  /** Asks each running node whether it leads. Unlike a status request, this works under any access rules. */
  async #probeNodes(): Promise<ProbeResult> {
    const client = nodeClient({ endpoints: this.url });
    const probe = async (node: NodeProcess) => {
      try {
        await client.call('leads', {}, { node: node.client, timeoutMs: STATUS_TIMEOUT_MS });
        return [{ node, isLeader: true }];
      } catch (error) {
        return QuorateError.is(error) && requestFailureKind(error) === null
          ? [{ node, isLeader: false }]
          : [];
      }
    };
    const results = (await Promise.all(this.nodes.filter(({ alive }) => alive).map(probe))).flat();
    const leaders = results.flatMap(({ node, isLeader }) => (isLeader ? node : []));
    // A partitioned leader keeps its role until it notices the loss of its quorum.
    const leader = leaders.find((node) => this.#canReachQuorum(node)) ?? leaders[0];
    return { leader, responding: results.map(({ node }) => node) };
  }

  /** Records the newest membership. Call it before killing nodes, which may not have persisted it yet. */
  async refreshMembership(): Promise<void> {
    await this.#fetchReportOrEmpty();
  }

  /** The ids of the nodes, and the names of their zones. */
  get names(): readonly string[] {
    return [...this.nodes.map(({ id }) => id), ...new Set(this.nodes.flatMap(({ zone }) => zone ?? []))];
  }

  /** Returns the node with this id, the nodes of this zone, or the `leader`. Throws if there is none. */
  async select(name: string): Promise<readonly NodeProcess[]> {
    if (name === 'leader') return [await this.#leader()];
    const found = this.nodes.filter(({ id, zone }) => id === name || zone === name);
    if (found.length > 0) return found;
    const kinds = this.hasZones ? 'nodes and zones' : 'nodes';
    throw invalidArgumentError(`node "${name}" not found`, `available ${kinds}: ${this.names.join(', ')}`);
  }

  async #leader(): Promise<NodeProcess> {
    // Wait for an election in progress, so that a script does not depend on its timing.
    const isSettled = ({ leader }: ProbeResult): boolean => {
      const electable = this.nodes.filter((node) => this.#canReachQuorum(node));
      return electable.length === 0 || electable.some((node) => node === leader);
    };
    const { leader: own } = await pollUntil(systemClock, SETTLING, () => this.#probeNodes(), isSettled);
    if (own !== undefined) return own;
    const { leader } = await this.#fetchReportOrEmpty();
    if (leader === null || this.nodes.some(({ id }) => id === leader)) {
      throw new QuorateError('NO_QUORUM', 'the cluster currently has no leader');
    }
    const hint = 'run transfer to make another node the leader';
    throw invalidArgumentError(`the leader ${leader} was not started by this demo`, hint);
  }

  async fetchReport(): Promise<ClusterReport> {
    const nodeIdsByAddress = new Map(this.nodes.map(({ client, id }) => [client, id]));
    const report = await fetchClusterReport({ endpoints: this.url }, STATUS_TIMEOUT_MS, nodeIdsByAddress);
    for (const { membersIndex, members } of statusesOf(report.nodes)) {
      const voters = members.flatMap(({ id, role }) => (role === 'voter' ? id : []));
      if (membersIndex > this.#membership.index) this.#membership = { index: membersIndex, voters };
    }
    return report;
  }

  /** Stops nodes gracefully, at the same time. Kills and reports those that exceed `STOP_TIMEOUT_MS`. */
  async stop(nodes: readonly NodeProcess[], printNotice: (line: string) => void): Promise<void> {
    await Promise.all(
      nodes.map(async (node) => {
        const timer = setTimeout(() => {
          printNotice(`killed ${node.id} after the shutdown timeout`);
          node.killNow();
        }, STOP_TIMEOUT_MS);
        await node.stop();
        clearTimeout(timer);
      }),
    );
  }

  killNow(): void {
    for (const node of this.nodes) node.killNow();
  }
}

/**
 * The glibc malloc settings that cluster/README.md recommends: use huge pages, and keep freed memory for
 * reuse.
 */
const MALLOC_TUNABLES = [
  'glibc.malloc.hugetlb=1',
  'glibc.malloc.trim_threshold=268435456',
  'glibc.malloc.mmap_threshold=33554432',
].join(':');

/**
 * Returns the environment for the demo's nodes. It is a copy of `env` without the variables that would give
 * all nodes the same address or zone. It adds defaults that divide this host's memory equally among the
 * nodes, and allows the faults of `drill` and `partition`.
 */
function nodeEnvironment(env: NodeJS.ProcessEnv, nodes: number, { host, port }: Endpoint): NodeJS.ProcessEnv {
  const { QUORATE_CONFIG: _config, QUORATE_ADVERTISE: _advertise, QUORATE_ZONE: _zone, ...rest } = env;
  const memoryBytes = hostMemoryBytes() / nodes;
  const allowedOrigins = toEnvName('allowedOrigins' satisfies SettingKey);
  return {
    GLIBC_TUNABLES: MALLOC_TUNABLES,
    [toEnvName('memoryBudgetBytes' satisfies SettingKey)]: String(memoryBudgetFor(memoryBytes)),
    [toEnvName('clientMemoryBytes' satisfies SettingKey)]: String(clientMemoryFor(memoryBytes)),
    // A node rejects etcd's variables, but a developer's shell may have them for an unrelated etcd.
    ...Object.fromEntries(Object.entries(rest).filter(([name]) => !name.startsWith('ETCD_'))),
    [toEnvName('drills' satisfies SettingKey)]: 'true',
    // During a partition, the console polls the nodes on the other side directly.
    [allowedOrigins]: `http://${host}:${port},http://localhost:${port},${env[allowedOrigins] ?? ''}`,
  };
}
