/** Runs nodes in this process, so that a test can read their memory. Sockets, LevelDB and files are real. */
import { expect } from 'vitest';

import { resolveSettings } from '../../src/server/config/resolve.ts';
import type { RunningNode } from '../../src/server/node/node.ts';
import { openNode } from '../../src/server/node/open-node.ts';
import { systemHost } from '../../src/server/node/system-host.ts';
import { Cluster } from './harness/cluster.ts';
import { waitFor } from './harness/wait-for.ts';

const HOST = {
  ...systemHost,
  runtimeTuning: { checkInvariants: 'cheap' } as const,
  scrubPace: { bytesPerSecond: 64 * 1024 * 1024, initialDelayMs: 200, intervalMs: 200, retryIntervalMs: 200 },
};

/** Polls until the condition is true. */
export async function until(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
  await waitFor(what, async () => ((await holds()) ? true : undefined), 30_000);
}

export class Nodes implements AsyncDisposable {
  readonly plan: Cluster;
  readonly #running = new Map<string, RunningNode>();

  constructor(plan: Cluster) {
    this.plan = plan;
  }

  static async start(): Promise<Nodes> {
    const nodes = new Nodes(await Cluster.plan());
    const [first] = await Promise.all(nodes.plan.nodes.map(({ id }) => nodes.launch(id)));
    await first?.init({ minUptimeMs: 0 });
    await Promise.all(nodes.all.map(({ ready }) => ready));
    return nodes;
  }

  get all(): readonly RunningNode[] {
    return [...this.#running.values()];
  }

  async start(id: string): Promise<RunningNode> {
    const node = await this.launch(id);
    await node.ready;
    return node;
  }

  /** `hears` is called with each message that the node logs. */
  async launch(id: string, hears: (message: string) => void = () => {}): Promise<RunningNode> {
    const planned = this.plan.nodes.find((each) => each.id === id) ?? expect.unreachable();
    const { dataDir: data, client, peer } = planned;
    const { peers } = this.plan.backend;
    const flags = { id, data, client, peer, cluster: 'test', peers, snapshotLogBytes: '65536' };
    const say = (_facts: object, message: string): void => hears(message);
    const log = { error: say, warn: say, info: say, debug: say };
    const node = await openNode(resolveSettings({ flags }), { log, host: HOST });
    this.#running.set(id, node);
    return node;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.all.map((node) => node.stop()));
    await this.plan.dispose();
  }
}
