/** Polls every node once a second, and keeps the responses. */

import type { ArgumentsOf } from '../../admin/client.ts';
import { isNotApplied } from '../../admin/failures.ts';
import { globalTimers, sleep } from '../../base/wait.ts';
import { consoleOriginsOf } from '../../wire/names/console-origins.ts';
import { ClusterTracker } from './cluster-tracker.ts';
import { EventHistory } from './event-history.ts';
import { toEventsReport } from './events-report.ts';
import { type NodeHttpClient, ORIGIN_NODE, type PollResult } from './node-http-client.ts';

export const POLL_INTERVAL_MS = 1_000;
/** How long the page waits for a relayed response before it also asks the member itself. */
const RELAY_WAIT_MS = 300;
const LEADER_WAIT_MS = 2_000;
/** A browser keeps up to six connections to a proxy, and all of them may lead to a partitioned node. */
const MAX_ACTION_ATTEMPTS = 8;

export class HealthMonitor {
  readonly cluster: ClusterTracker;
  readonly history = new EventHistory();
  readonly #nodes: NodeHttpClient;
  readonly #mayObserve: () => boolean;
  /** The members with a request in flight. A slow node is not polled again before it has responded. */
  readonly #inFlight = new Set<string | null>();
  /** The address through which the last status of each member came. */
  readonly #via = new Map<string, string>();
  #changed: (() => void) | null = null;

  constructor(nodes: NodeHttpClient, mayObserve: () => boolean) {
    this.#nodes = nodes;
    this.#mayObserve = mayObserve;
    // Any process may have taken over a last known address, and only TLS would detect that.
    this.cluster = new ClusterTracker({ usesLastAddresses: !nodes.sendsPlaintextCredentials });
  }

  /** Calls `changed` after each round of polls, until the returned function is called. */
  start(changed: () => void): () => void {
    this.#changed = changed;
    const poll = (): void => this.#pollAll();
    const timer = setInterval(poll, POLL_INTERVAL_MS);
    document.addEventListener('visibilitychange', poll);
    poll();
    return () => {
      this.#changed = null;
      clearInterval(timer);
      document.removeEventListener('visibilitychange', poll);
    };
  }

  /**
   * Returns where to send an action: to a node that the browser reaches, and that leads or is connected to
   * the leader. Nodes accept actions only from their own pages and those of members. So a page that a proxy
   * has served must use that proxy, even if `--allowed-origins` lets it read from the nodes directly.
   */
  #addressForActions(): string {
    const isMemberPage = this.cluster.members.some(({ address }) =>
      consoleOriginsOf(`${location.protocol}//${address}`).includes(location.origin),
    );
    if (!isMemberPage) return ORIGIN_NODE;
    return this.#via.get(this.cluster.report.leader ?? this.cluster.responding[0] ?? '') ?? ORIGIN_NODE;
  }

  /**
   * Sends an action, and repeats it while it is rejected for lack of a leader, because a proxy may choose a
   * partitioned node. `send` gets the address, and the time for which that node should wait for a leader.
   */
  async sendAction<T>(send: (node: string, timeoutMs: number) => Promise<T>): Promise<T> {
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await send(this.#addressForActions(), LEADER_WAIT_MS);
      } catch (error) {
        const lacksLeader = isNotApplied(error) && error.code === 'NO_QUORUM';
        if (!lacksLeader || attempt === MAX_ACTION_ATTEMPTS) throw error;
      }
    }
  }

  /**
   * Reads a report of a member, which the node that served the page relays; null stands for that node. The
   * browser tries the member's own address only if that fails or is slow. So the page outlives its node, and
   * sees both sides of a partition.
   */
  async read<Name extends 'status' | 'events' | 'clients' | 'ages'>(
    id: string | null,
    name: Name,
    params: ArgumentsOf<Name>,
  ): Promise<PollResult<Name>> {
    if (id === null) return await this.#nodes.poll(ORIGIN_NODE, name, params);
    const address = this.cluster.addresses.get(id);
    if (address !== undefined && this.cluster.failure !== null) {
      return await this.#nodes.poll(address, name, params);
    }
    const relayed = this.#nodes.poll(ORIGIN_NODE, name, { ...params, node: id });
    if (address === undefined) return await relayed;
    const waited = sleep(globalTimers, RELAY_WAIT_MS).then(() => null);
    const early = await Promise.race([relayed, waited]);
    // The members share their access rules.
    if (early !== null && ('json' in early || early.failure === 'locked')) return early;
    const direct = this.#nodes.poll(address, name, params);
    const first = await Promise.race([relayed, direct]);
    if ('json' in first) return first;
    // If both fail, the direct request tells more: a stopped node rejects it, and a paused one lets it wait.
    const late = await relayed;
    return 'json' in late ? late : await direct;
  }

  #pollAll(): void {
    // Send no requests while the page is hidden, as in a background tab.
    if (document.hidden || this.#changed === null) return;
    const others = this.cluster.needsToken ? [] : this.cluster.addresses.keys();
    const ids = [null, ...others].filter((id) => !this.#inFlight.has(id));
    for (const id of ids) this.#inFlight.add(id);
    const polls = ids.map((id) => this.#pollNode(id).finally(() => this.#inFlight.delete(id)));
    // Draw the responses together: a new status beside one from the previous round would look like
    // replication lag.
    const drawAnyway = sleep(globalTimers, POLL_INTERVAL_MS / 2);
    void Promise.race([Promise.all(polls), drawAnyway]).then(() => this.#changed?.());
  }

  /** `id` is null for the node that served the page. */
  async #pollNode(id: string | null): Promise<void> {
    const { cluster } = this;
    // Each request that the login may not make would be recorded in the audit log.
    if (cluster.needsToken && !this.#mayObserve()) return;
    const fromMs = Date.now();
    const response = await this.read(id, 'status', {});
    const period = { fromMs, untilMs: Date.now() };
    const now = performance.now();
    if ('failure' in response) return cluster.recordFailure(id ?? cluster.homeNodeId, response.failure);
    const { json: report, via } = response;
    const formerHome = cluster.homeNodeId;
    if (id === null) cluster.recordHomeStatus(report, now, period);
    else cluster.recordStatus(id, report, now, period);
    // The first response names the other nodes, so poll them immediately.
    if (formerHome === null) this.#pollAll();
    // A load balancer has chosen another node, which this round polls by its ID anyway. The former one is
    // still missing.
    else if (id === null && formerHome !== report.id) return await this.#pollNode(formerHome);
    if (cluster.isOtherCluster(report) || report.id !== (id ?? report.id)) return;
    this.#via.set(report.id, via);
    await this.#pollEvents(report.id);
  }

  async #pollEvents(id: string): Promise<void> {
    const response = await this.read(id, 'events', { sinceMs: this.history.sinceMs(id) });
    if ('failure' in response) return;
    const { json, times } = response;
    if (!this.history.add(id, toEventsReport(json, id, times), times.receivedAt)) await this.#pollEvents(id);
  }
}
