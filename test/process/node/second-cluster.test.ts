/**
 * Nodes that have lost their data never bootstrap a second cluster, whatever their `--peers` lists.
 * @module-tag long
 */
import { rm } from 'node:fs/promises';
import { expect, test } from 'vitest';

import { QuorateError } from '../../../src/client/index.ts';
import { type Cluster, type LocalNode, planCluster } from '../../support/cluster.ts';
import { startArgs } from '../../support/harness/local-node.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { type CommandResult, quorate } from '../cli/cli-process.ts';

/**
 * A cluster that was bootstrapped by some of its nodes. Their `--peers` still lists only the initial members.
 */
class Grown {
  readonly cluster: Cluster;
  readonly initialMembers: readonly LocalNode[];
  readonly added: readonly LocalNode[];

  constructor(cluster: Cluster, initialMembers: readonly string[]) {
    this.cluster = cluster;
    this.initialMembers = initialMembers.map((id) => cluster.node(id));
    this.added = cluster.nodes.filter(({ id }) => !initialMembers.includes(id));
  }

  async start(): Promise<void> {
    this.launchInitialMembers();
    await Promise.all(this.initialMembers.map((node) => node.ready()));
    for (const node of this.added) node.launch();
    for (const node of this.added) {
      expect(await at(this.initialMembers, 'member', 'add', node.id)).toMatchObject({ code: 0 });
      await node.ready();
    }
    await using db = await this.cluster.connect();
    await db.put('before', 'kept');
    await this.cluster.fullyRecovered();
  }

  launchInitialMembers(): void {
    const peers = this.initialMembers.map(({ id, peer }) => `${id}=${peer}`).join();
    for (const node of this.initialMembers) node.launch(startArgs(node, 'test', peers));
  }

  async emptyInitialMembers(): Promise<void> {
    await Promise.all(this.initialMembers.map((node) => node.kill9()));
    await Promise.all(this.initialMembers.map(({ dataDir }) => rm(dataDir, { recursive: true })));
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

async function at(nodes: readonly LocalNode[], ...line: readonly string[]): Promise<CommandResult> {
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

// Guarantees: MEMBER-3
test.for(['n1', 'n3'])(
  'the only initial member %s loses its data, and rejoins although it lists only itself',
  async (id) => {
    await using cluster = await planCluster();
    const grown = new Grown(cluster, [id]);
    await grown.start();
    const initialMember = cluster.node(id);
    const { clusterId } = await initialMember.status();
    await grown.emptyInitialMembers();
    grown.launchInitialMembers();
    // The operator makes the mistake at once. If the machine is slow, the node has rejoined before init ends.
    const init = at([initialMember], 'init');
    await opened([initialMember]);
    expect(await grown.reads()).not.toContain('absent');

    await initialMember.ready();
    expect((await initialMember.status()).clusterId).toBe(clusterId);
    expect(await grown.reads()).not.toContain('absent');
    const { out, err } = await init;
    expect(out + err).toMatch(/^error\[INIT_REJECTED\]|nothing was changed/);
    expect((await (await cluster.connect({ only: [initialMember] })).get('before'))?.text()).toBe('kept');
  },
);

/** Empties the initial members, which are needed for a majority, and starts them again. */
async function staysDown(cluster: Cluster, initialMembers: readonly string[]): Promise<Grown> {
  const grown = new Grown(cluster, initialMembers);
  await grown.start();
  await grown.emptyInitialMembers();
  grown.launchInitialMembers();
  const inits = Promise.all(grown.initialMembers.map((node) => at([node], 'init')));
  await opened(grown.initialMembers);
  expect(await grown.reads()).toEqual(['error']);
  const endings = await inits;
  for (const node of grown.initialMembers) expect((await node.status()).clusterId).toBe(null);
  for (const ended of endings) {
    expect(ended).toMatchObject({ code: 4, err: expect.stringContaining('INIT_REJECTED') });
  }
  for (const node of grown.initialMembers) expect((await node.status()).awaitsInit).toBe(false);
  return grown;
}

test('the only initial member of two nodes loses its data: it serves nothing, and rejects init', async () => {
  await using cluster = await planCluster({ nodes: 2 });
  await staysDown(cluster, ['n2']);
});

// Guarantees: MEMBER-3
test('three initial members of five nodes lose their data: they serve nothing, reject init, and the doctor raises an alarm', async () => {
  await using cluster = await planCluster({ nodes: 5 });
  const { initialMembers } = await staysDown(cluster, ['n1', 'n2', 'n3']);
  for (const { code, out } of await Promise.all([
    at(cluster.nodes, 'doctor'),
    at(initialMembers, 'doctor'),
  ])) {
    expect({ code, out }).toEqual({ code: 7, out: expect.stringContaining('no-quorum') });
    expect(out).not.toContain('For a new cluster');
  }
});

test('while the other members are down, an empty initial member waits, and init with all addresses is rejected', async () => {
  await using cluster = await planCluster();
  const grown = new Grown(cluster, ['n2']);
  await grown.start();
  await Promise.all(grown.added.map((node) => node.kill9()));
  await grown.emptyInitialMembers();
  grown.launchInitialMembers();
  await opened(grown.initialMembers);
  expect(await at(cluster.nodes, 'init', '--timeout', '1s')).toMatchObject({
    code: 5,
    err: expect.stringContaining('n2 lists only the peers n2, and additional endpoints are not responding'),
  });
  expect(await grown.reads()).toEqual(['error']);

  await cluster.startAll();
  await cluster.node('n2').ready();
  expect((await (await cluster.connect({ only: grown.initialMembers })).get('before'))?.text()).toBe('kept');
});
