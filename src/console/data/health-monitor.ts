/** Polls every node once a second, and keeps what the nodes answer. */
import { ClusterTracker } from './cluster-tracker.ts';
import { EventHistory } from './event-history.ts';
import { toEventsReport } from './events-report.ts';
import type { NodeHttpClient } from './node-http-client.ts';

const POLL_INTERVAL_MS = 1_000;

export class HealthMonitor {
  readonly cluster = new ClusterTracker();
  readonly history = new EventHistory();
  readonly #nodes: NodeHttpClient;
  /** The addresses with a request in flight. A slow node is not polled again before it has answered. */
  readonly #inFlight = new Set<string | null>();
  #changed: (() => void) | null = null;

  constructor(nodes: NodeHttpClient) {
    this.#nodes = nodes;
  }

  /** Calls `changed` after each answer, until the returned function is called. */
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

  /** Returns the members that answer, with the addresses at which the page reaches them. Its own node is the first. */
  responding(): readonly { readonly id: string; readonly address: string | null }[] {
    const { members, homeNodeId } = this.cluster;
    return members
      .filter(({ condition }) => condition === 'responding')
      .map(({ id, address }) => ({ id, address: id === homeNodeId ? null : address }))
      .toSorted((a, b) => Number(a.address !== null) - Number(b.address !== null));
  }

  #pollAll(): void {
    // Send no requests while the page is hidden, as in a background tab.
    if (document.hidden || this.#changed === null) return;
    // Each request that the login may not make would be recorded in the audit trail. The page is still drawn
    // again, so that the times on it go on.
    if (this.cluster.needsToken) return this.#changed();
    const wanted = [[this.cluster.homeNodeId, null] as const, ...this.cluster.addresses];
    for (const [id, address] of wanted) {
      if (this.#inFlight.has(address)) continue;
      this.#inFlight.add(address);
      void this.#pollNode(id, address).finally(() => this.#inFlight.delete(address));
    }
  }

  /** The `address` of the node that served the page is always null, and its `id` is null until it has responded. */
  async #pollNode(id: string | null, address: string | null): Promise<void> {
    const { cluster } = this;
    const fromMs = Date.now();
    const response = await this.#nodes.poll(address, 'status', {});
    const period = { fromMs, untilMs: Date.now() };
    const now = performance.now();
    const report = 'json' in response ? response.json : null;
    const node = report?.id ?? id;
    const isFirst = cluster.homeNodeId === null;
    if (report !== null && address === null) cluster.recordHomeStatus(report, now, period);
    else if (report !== null && id !== null) cluster.recordStatus(id, report, now, period);
    else cluster.recordFailure(id, 'failure' in response ? response.failure : 'rejecting', now);
    // The first response reveals the addresses of the other nodes, so poll them at once.
    if (isFirst && report !== null) this.#pollAll();
    this.#changed?.();
    if (report === null || node === null || cluster.isOtherCluster(report)) return;
    await this.#pollEvents(node, address);
    this.#changed?.();
  }

  async #pollEvents(node: string, address: string | null): Promise<void> {
    const sentAt = performance.now();
    const response = await this.#nodes.poll(address, 'events', { sinceMs: this.history.sinceMs(node) });
    const receivedAt = performance.now();
    const report = 'json' in response ? toEventsReport(response.json, node, { sentAt, receivedAt }) : null;
    if (report !== null && !this.history.add(node, report, receivedAt)) await this.#pollEvents(node, address);
  }
}
