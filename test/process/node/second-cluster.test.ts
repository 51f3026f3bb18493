/**
 * Nodes that have lost their data never found a second cluster, whatever their `--peers` lists.
 * @module-tag long
 */
import { rm } from 'node:fs/promises';
import { expect, test } from 'vitest';

import { startArgs } from '../../support/harness/local-node.mjs';
import { waitFor } from '../../support/harness/wait-for.mjs';
import { QuorateError } from '../../../src/client/index.ts';
import { type Ended, quorate } from '../cli/cli-process.ts';
import { type Cluster, type LocalNode, planCluster } from '../../support/cluster.ts';

/** A cluster that was founded by some of its nodes. Their `--peers` still lists only the founders. */
class Grown {
  readonly cluster: Cluster;
  readonly founders: readonly LocalNode[];
  readonly added: readonly LocalNode[];

  constructor(cluster: Cluster, founders: readonly string[]) {
    this.cluster = cluster;
    this.founders = founders.map((id) => cluster.node(id));
    this.added = cluster.nodes.filter(({ id }) => !founders.includes(id));
  }

  async start(): Promise<void> {
    this.launchFounders();
    await Promise.all(this.founders.map((node) => node.ready()));
    for (const node of this.added) node.launch();
    for (const node of this.added) {
      expect(await at(this.founders, 'member', 'add', node.id)).toMatchObject({ code: 0 });
      await node.ready();
    }
    await using db = await this.cluster.connect();
    await db.put('before', 'kept');
    await this.cluster.wholeAgain();
  }

  launchFounders(): void {
    const peers = this.founders.map(({ id, peer }) => `${id}=${peer}`).join();
    for (const node of this.founders) node.launch(startArgs(node, 'test', peers));
  }

  async emptyFounders(): Promise<void> {
    await Promise.all(this.founders.map((node) => node.kill9()));
    await Promise.all(this.founders.map(({ dataDir }) => rm(dataDir, { recursive: true })));
  }

  /** Returns what ten new clients with all addresses read: the value, `absent`, or `error`. */
  async reads(): Promise<readonly string[]> {
    const read = async (): Promise<string> => {
      await using db = await this.cluster.connect({ timeoutMs: 1_500, lazy: true });
      return (await db.get('before'))?.text() ?? 'absent';
    };
    return [...new Set(await Promise.all(Array.from({ length: 10 }, () => read().catch(failed))))];
  }
}

function failed(error: unknown): string {
  return QuorateError.is(error) ? 'error' : String(error);
}

async function at(nodes: readonly LocalNode[], ...line: readonly string[]): Promise<Ended> {
  return await quorate([...line, '--endpoints', nodes.map(({ client }) => client).join()]);
}

async function opened(nodes: readonly LocalNode[]): Promise<void> {
  for (const node of nodes) {
    await waitFor(`${node.id} has opened its directory`, async () => {
      const { waitingFor } = await node.status();
      return waitingFor === 'opening the data directory' ? undefined : true;
    });
  }
}

test.for(['n1', 'n3'])(
  'the only founder %s loses its data, and rejoins although it lists only itself',
  async (id) => {
    await using cluster = await planCluster();
    const grown = new Grown(cluster, [id]);
    await grown.start();
    const founder = cluster.node(id);
    const { clusterId } = await founder.status();
    await grown.emptyFounders();
    grown.launchFounders();
    // The operator makes the mistake at once. If the machine is slow, the node has rejoined before init ends.
    const init = at([founder], 'init');
    await opened([founder]);
    expect(await grown.reads()).not.toContain('absent');

    await founder.ready();
    expect((await founder.status()).clusterId).toBe(clusterId);
    expect(await grown.reads()).not.toContain('absent');
    const { out, err } = await init;
    expect(out + err).toMatch(/^error\[INIT_REJECTED\]|nothing was changed/);
    expect((await (await cluster.connect({ only: [founder] })).get('before'))?.text()).toBe('kept');
  },
);

/** Empties the founders, which are needed for a majority, and starts them again. */
async function staysDown(cluster: Cluster, founders: readonly string[]): Promise<Grown> {
  const grown = new Grown(cluster, founders);
  await grown.start();
  await grown.emptyFounders();
  grown.launchFounders();
  const inits = Promise.all(grown.founders.map((node) => at([node], 'init')));
  await opened(grown.founders);
  expect(await grown.reads()).toEqual(['error']);
  const endings = await inits;
  for (const node of grown.founders) expect((await node.status()).clusterId).toBe(null);
  for (const ended of endings)
    expect(ended).toMatchObject({ code: 4, err: expect.stringContaining('INIT_REJECTED') });
  for (const node of grown.founders) expect((await node.status()).awaitsInit).toBe(false);
  return grown;
}

test('the only founder of two nodes loses its data: it serves nothing, and rejects init', async () => {
  await using cluster = await planCluster({ nodes: 2 });
  await staysDown(cluster, ['n2']);
});

test('three founders of five nodes lose their data: they serve nothing, reject init, and the doctor raises an alarm', async () => {
  await using cluster = await planCluster({ nodes: 5 });
  const { founders } = await staysDown(cluster, ['n1', 'n2', 'n3']);
  for (const { code, out } of await Promise.all([at(cluster.nodes, 'doctor'), at(founders, 'doctor')])) {
    expect({ code, out }).toEqual({ code: 7, out: expect.stringContaining('no-quorum') });
    expect(out).not.toContain('For a new cluster');
  }
});

test('while the other members are down, an empty founder waits, and init with all addresses is rejected', async () => {
  await using cluster = await planCluster();
  const grown = new Grown(cluster, ['n2']);
  await grown.start();
  await Promise.all(grown.added.map((node) => node.kill9()));
  await grown.emptyFounders();
  grown.launchFounders();
  await opened(grown.founders);
  expect(await at(cluster.nodes, 'init', '--timeout', '1s')).toMatchObject({
    code: 5,
    err: expect.stringContaining('n2 has only the peers n2, and further endpoints do not answer'),
  });
  expect(await grown.reads()).toEqual(['error']);

  await cluster.startAll();
  await cluster.node('n2').ready();
  expect((await (await cluster.connect({ only: grown.founders })).get('before'))?.text()).toBe('kept');
});
