/**
 * Tests `quorate init` on real processes. test/process/node/second-cluster.test.ts has the nodes that lose
 * their data.
 * @module-tag long
 */
import { once } from 'node:events';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import path from 'node:path';
import { expect, test } from 'vitest';

import { parseEndpoint } from '../../../src/wire/names/endpoints.ts';
import { type Cluster, type LocalNode, planCluster } from '../../support/cluster.ts';
import { withFaults } from '../../support/faults/with-faults.ts';
import { freeAddresses } from '../../support/harness/free-ports.ts';
import { startArgs } from '../../support/harness/local-node.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { type CommandResult, quorate, RunningCommand } from './cli-process.ts';

const BOTH_CASES = /For a new cluster, run quorate init once\. After data loss, do not run init/;

async function at(nodes: readonly LocalNode[], ...line: readonly string[]): Promise<CommandResult> {
  return await quorate([...line, '--endpoints', nodes.map(({ client }) => client).join()]);
}

/** Waits until the nodes have opened their empty directories. */
async function waiting(nodes: readonly LocalNode[]): Promise<void> {
  for (const node of nodes) {
    await waitFor(`${node.id} waits`, async () => (await node.status()).awaitsInit || undefined);
  }
}

/** Sends `init` without the wait for greetings, which the command line has. */
async function initAtOnce({ client }: LocalNode, timeoutMs = 20_000, body = ''): Promise<Response> {
  const headers = { 'quorate-request': '1' };
  return await fetch(`http://${client}/v1/init?minUptimeMs=0&timeoutMs=${timeoutMs}`, {
    method: 'POST',
    headers,
    body,
  });
}

async function clusterIds({ nodes }: Cluster): Promise<readonly (string | null)[]> {
  return [...new Set(await Promise.all(nodes.map(async (node) => (await node.status()).clusterId)))];
}

// Guarantees: MEMBER-1
test('empty nodes wait and print both cases, two concurrent inits bootstrap one cluster, and a third changes nothing', async () => {
  await using cluster = await planCluster();
  const { nodes } = cluster;
  for (const node of nodes) node.launch();
  await waiting(nodes);
  for (const { log, client } of nodes) {
    expect(log.join('\n')).toMatch(BOTH_CASES);
    expect(await (await fetch(`http://${client}/readyz`)).text()).toMatch(BOTH_CASES);
    // A web page can send this request.
    expect((await fetch(`http://${client}/v1/init?minUptimeMs=0`, { method: 'POST' })).status).toBe(403);
  }
  const [status, doctor] = await Promise.all([
    at(nodes, 'status', '--check'),
    at(nodes, 'doctor'),
    // On a busy machine the timeout can pass before a node has answered.
    waitFor(
      'a client is told',
      async () => BOTH_CASES.exec((await at(nodes, 'get', 'a', '--timeout', '2s')).err) ?? undefined,
    ),
  ]);
  for (const { code, out, err } of [status, doctor]) {
    expect(code).not.toBe(0);
    expect(out + err).toMatch(BOTH_CASES);
  }
  expect(await clusterIds(cluster)).toEqual([null]);

  const both = await Promise.all(nodes.slice(1).map((node) => at([node], 'init', '-o', 'json')));
  await cluster.fullyRecovered();
  const [clusterId, ...others] = await clusterIds(cluster);
  expect(others).toEqual([]);
  for (const { code, out } of both) {
    expect({ code, ...JSON.parse(out) }).toMatchObject({ code: 0, clusterId });
  }
  expect(both.map(({ out }) => JSON.parse(out).isNew)).toContain(true);
  expect(await at(nodes, 'init')).toMatchObject({
    code: 0,
    out: `cluster ${clusterId} already exists; nothing was changed\n`,
  });
});

test('init names a node that is missing or has another list of peers, and bootstraps nothing later', async () => {
  await using cluster = await planCluster();
  const n1 = cluster.node('n1');
  const n2 = cluster.node('n2');
  const n3 = cluster.node('n3');
  for (const node of [n1, n2]) node.launch();
  await waiting([n1, n2]);
  expect(await at([n2], 'init', '--timeout', '1s')).toMatchObject({
    code: 5,
    err: expect.stringMatching(
      /^error\[NOT_BOOTSTRAPPED\]: cannot bootstrap a cluster: n2 is not connected to n3\nhint: start/,
    ),
  });

  n3.launch(startArgs(n3, 'test', `n2=${n2.peer},n3=${n3.peer}`));
  await waiting([n3]);
  expect((await at([n2], 'init', '--timeout', '2s')).err).toContain(
    'n3 has the voters n2, n3; n2 has n1, n2, n3',
  );
  expect((await at([n1, n3], 'init')).err).toContain(
    'the peer lists differ: n1 has n1, n2, n3; n3 has n2, n3',
  );
  for (const { out } of await Promise.all([at([n1, n3], 'doctor'), at([n2], 'doctor')])) {
    expect(out).toMatch(/^critical\tpeer-mismatch\t.*n3(?: has | has the voters |'s peer list \()n2, n3/u);
  }

  await n3.kill9();
  n3.launch();
  await waitFor('n3 is connected', async () =>
    (await n1.status()).waitingFor.includes('Not connected') ? undefined : true,
  );
  expect(await (await initAtOnce(n3, 0)).json()).not.toHaveProperty('clusterId');
  expect(await clusterIds(cluster)).toEqual([null]);
});

test('init waits for a single node that starts after it', async () => {
  await using cluster = await planCluster({ nodes: 1 });
  await using init = new RunningCommand(['init', '--endpoints', cluster.endpoints]);
  cluster.node('n1').launch();
  expect(await init.ended).toMatchObject({
    code: 0,
    out: expect.stringMatching(/^bootstrapped cluster \w{32}\n$/),
    err: '',
  });
  expect(await cluster.node('n1').status()).toMatchObject({ role: 'leader', awaitsInit: false });
});

test.for(['flag', 'variable'])(
  'in the environment of a node whose port is set by a %s, commands find it without --endpoints',
  { tags: ['linux'] },
  async (source) => {
    await using cluster = await planCluster({ nodes: 1 });
    const { client, peer, dataDir } = cluster.node('n1');
    const wildcard = client.replace(/^[^:]+/u, '0.0.0.0');
    // With a flag, the variable has the image's default. Another port keeps other tests' nodes out of this
    // one.
    const env = { QUORATE_CLIENT: source === 'flag' ? peer : wildcard };
    const flags = `--id n1 --cluster c --peers n1=${peer} --insecure`.split(' ');
    const clientFlags = source === 'flag' ? ['--client', wildcard] : [];
    await using node = new RunningCommand(['start', '--data', dataDir, ...flags, ...clientFlags], env);
    await Promise.race([waiting(cluster.nodes), node.ended]);
    expect(await quorate(['init'], { env })).toMatchObject({ code: 0, err: '' });
    expect(await quorate(['put', 'k', 'v'], { env })).toMatchObject({ code: 0, err: '' });
    expect((await at(cluster.nodes, 'get', 'k')).out).toContain('v');
    if (source === 'flag') return;

    const [other = ''] = await freeAddresses(1);
    await using sibling = new RunningCommand(
      ['start', '--standalone', '--data', `${dataDir}-2`, '--client', other],
      env,
    );
    const put = quorate(['put', 'k', 'other', '--endpoints', other, '--timeout', '60s']);
    expect(await Promise.race([put, sibling.ended])).toMatchObject({ code: 0 });
    expect((await quorate(['get', 'k'], { env })).out.trim(), 'another cluster is not mistaken for it').toBe(
      'v',
    );
  },
);

test('init knows that it has bootstrapped the cluster if the node was still starting, and its response is lost', async () => {
  await using cluster = await planCluster({ nodes: 1 });
  const node = cluster.node('n1');
  node.launch();
  await waiting([node]);
  // A node reports this only for some milliseconds, after it has read its identity.
  await using proxy = createServer(({ method }, response) => {
    if (method === 'POST') void initAtOnce(node).then(() => response.destroy());
    else void node.status().then((status) => response.end(JSON.stringify({ ...status, awaitsInit: false })));
  });
  const [address = ''] = await freeAddresses(1);
  await once(proxy.listen(parseEndpoint(address)), 'listening');
  expect((await quorate(['init', '--endpoints', address])).out).toMatch(/^bootstrapped cluster/u);
});

test('with TLS, init needs a certificate, takes the first rules, and is in the audit log', async () => {
  await using cluster = await planCluster({ tls: true });
  const { nodes } = cluster;
  const { dir } = cluster.backend;
  const [rules = '', trail = '', certs = ''] = ['rules', 'trail', 'certs'].map((name) =>
    path.join(dir, name),
  );
  await quorate(['certs', '--dir', certs, '--clients', 'app,none']);
  await Promise.all(['tls.crt', 'tls.key'].map((name) => rm(path.join(certs, 'none', name))));
  // The request goes to a node that is not the initial member, so the rules have to travel.
  const asked = cluster.node('n3');
  for (const node of nodes) node.launch([...node.args, ...(node === asked ? ['--audit-file', trail] : [])]);
  await waiting(nodes);
  const as = (name: string): readonly string[] => ['--tls', path.join(certs, name)];
  const init = async (name: string): Promise<CommandResult> =>
    await at([asked], 'init', '--access', rules, ...as(name));

  expect((await init('root')).err).toMatch(/INVALID_ARGUMENT.*ENOENT/);
  await writeFile(rules, 'user app  reed app/*\n');
  expect((await init('root')).err).toContain(`${rules}:1`);
  await writeFile(rules, 'user app  readwrite app/*\n');
  expect((await at([asked], 'init', '--timeout', '1s', ...as('none'))).err).toContain('client certificate');
  expect(await clusterIds(cluster)).toEqual([null]);

  expect(await init('root')).toMatchObject({ code: 0, out: expect.stringContaining('bootstrapped cluster') });
  expect(await init('root')).toMatchObject({ code: 0, out: expect.stringContaining('already exists') });
  await writeFile(rules, 'user app  all\n');
  expect((await init('root')).err).toMatch(/INIT_REJECTED.*not bootstrapped with these rules/);

  await asked.stop();
  await asked.start();
  for (const node of nodes) {
    expect(await at([node], 'put', 'app/1', 'x', ...as('app'))).toMatchObject({ code: 0 });
    expect((await at([node], 'get', 'other', ...as('app'))).err).toContain('PERMISSION_DENIED');
  }
  const records = (await readFile(trail, 'utf8'))
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));
  expect(records.filter(({ operation }) => operation === 'init')).toMatchObject([
    { principal: 'user:root', outcome: 'applied' },
    { principal: 'user:root', outcome: 'not-applied' },
    { principal: 'user:root', outcome: 'not-applied', code: 'INIT_REJECTED' },
  ]);
});

test('without TLS, init rejects first rules that nobody could change, and malformed ones', async () => {
  await using cluster = await planCluster({ nodes: 1 });
  const rules = path.join(cluster.backend.dir, 'rules');
  await writeFile(rules, 'user app  readwrite app/*\n');
  cluster.node('n1').launch();
  expect((await at(cluster.nodes, 'init', '--access', rules)).err).toContain('needs a password');
  const malformed = await initAtOnce(cluster.node('n1'), 20_000, 'usr app');
  expect([malformed.status, await malformed.text()]).toEqual([
    400,
    expect.stringContaining('CONFIG_INVALID'),
  ]);
  expect(await clusterIds(cluster)).toEqual([null]);
});

// Guarantees: MEMBER-1
test.for([
  { id: 'n1', when: 'before', loses: false },
  { id: 'n1', when: 'after', loses: false },
  { id: 'n1', when: 'after', loses: true },
  { id: 'n3', when: 'before', loses: true },
] as const)(
  'repeating init finishes it when $id has crashed $when it synced the cluster id (loses its directory: $loses)',
  { tags: ['cc'] },
  async ({ id, when, loses }) => {
    await using cluster = await planCluster(withFaults({ nodes: 3 }));
    const victim = cluster.node(id);
    for (const node of cluster.nodes) node.launch();
    await waiting(cluster.nodes);
    // The first sync is that of the new identity file, the second that of its directory after the file was
    // renamed.
    await cluster.crashAtSync(victim, when === 'before' ? 1 : 2, when);
    await initAtOnce(victim).catch(() => null);
    await victim.exit;
    if (loses) await rm(victim.dataDir, { recursive: true });
    victim.launch();
    await waitFor('init succeeds', async () => (await initAtOnce(cluster.node('n2'))).ok || undefined);
    await cluster.fullyRecovered();
    expect(await clusterIds(cluster)).toEqual([expect.any(String)]);
  },
);

/** Starts three empty nodes. n1 creates the genesis record, and each of its fsyncs takes `syncMs`. */
async function launchWithSlowDisk(cluster: Cluster, syncMs: number): Promise<void> {
  for (const node of cluster.nodes) node.launch();
  await waiting(cluster.nodes);
  await cluster.stallSync(cluster.node('n1'), syncMs);
}

test('init waits for a slow disk on another node', { tags: ['cc'] }, async () => {
  await using cluster = await planCluster(withFaults({ nodes: 3 }));
  await launchWithSlowDisk(cluster, 800);
  expect(await at([cluster.node('n2')], 'init')).toMatchObject({
    code: 0,
    out: expect.stringMatching(/^bootstrapped cluster/u),
  });
});

test('an init that times out on a slow disk can be retried on any node', { tags: ['cc'] }, async () => {
  await using cluster = await planCluster(withFaults({ nodes: 3 }));
  await launchWithSlowDisk(cluster, 1_500);
  const error = await waitFor('n1 writes the genesis record', async () => {
    const body: unknown = await (await initAtOnce(cluster.node('n2'), 500)).json();
    return (await cluster.node('n1').status()).awaitsInit ? undefined : body;
  });
  expect(error).toMatchObject({ code: 'TIMEOUT', outcome: 'unknown' });
  const retries = await Promise.all(cluster.nodes.map(async (node) => await (await initAtOnce(node)).json()));
  const { clusterId } = await cluster.node('n1').status();
  expect(retries).toMatchObject([{ clusterId }, { clusterId }, { clusterId }]);
});

test('the outcome of init is unknown if another node crashes while storing the cluster ID', {
  tags: ['cc'],
}, async () => {
  await using cluster = await planCluster(withFaults({ nodes: 3 }));
  const n1 = cluster.node('n1');
  const n2 = cluster.node('n2');
  await launchWithSlowDisk(cluster, 2_000);
  await using init = new RunningCommand(['init', '--timeout', '8s', '--endpoints', n2.client]);
  await waitFor('n1 writes the genesis record', async () => !(await n1.status()).awaitsInit || undefined);
  await n1.kill9();
  expect(await init.ended).toMatchObject({
    code: 6,
    err: expect.stringMatching(/n2 is not connected to n1.*\nthe outcome of the operation is unknown/u),
  });
  await cluster.stallSync(n1, 0);
  n1.launch();
  expect(await at([n2], 'init')).toMatchObject({ code: 0 });
  await cluster.fullyRecovered();
});
