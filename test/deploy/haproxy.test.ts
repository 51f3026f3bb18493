/**
 * @module-tag long
 * @module-tag haproxy
 * @module-tag earlier-builds
 */
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { get } from 'node:https';
import path from 'node:path';
import { expect, onTestFailed, test } from 'vitest';

import { connect } from '../../src/client/index.ts';
import { type Cluster, startCluster } from '../support/cluster.ts';
import { freePorts } from '../support/harness/free-ports.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { PREVIOUS_RELEASE, provideEarlierBuild } from '../support/versions/earlier-builds.ts';
import { readText } from '../tidy/repository.ts';
import { type Program, startProgram } from './support/program.ts';

/** Not a guarantee, only a timeout: the test may first build the previous release. */
const TIMEOUT_MS = 300_000;

interface Proxy {
  readonly program: Program;
  /** HOST:PORT */
  readonly any: string;
  readonly leader: string;
}

test(
  'clients behind HAProxy see no failed call while each node is upgraded from the previous release',
  async () => {
    const { main } = await provideEarlierBuild(PREVIOUS_RELEASE);
    await using cluster = await startCluster({ tls: true, main });
    const { program, any, leader } = await startProxy(cluster);
    await using _ = program;
    onTestFailed(() => {
      process.stderr.write(program.output());
    });
    const tls = cluster.backend.clientKeys ?? expect.unreachable('there is TLS');
    const ca = await readFile(path.join(tls, 'ca.crt'));
    const responds = async (url: string): Promise<true | undefined> =>
      (await statusCode(url, ca)) === 200 ? true : undefined;
    await waitFor('the proxy has found a node', async () => await responds(`https://${any}/readyz`));
    await using direct = await connect(cluster.endpoints, { tls });
    await using db = await connect(`quorates://${any}`, { tls, discover: false });

    const failures: unknown[] = [];
    let calls = 0;
    const over = new AbortController();
    const load = (async () => {
      for (; !over.signal.aborted; calls += 1) {
        await db.put('count', String(calls)).catch((cause) => failures.push(cause));
      }
    })();
    for (const node of cluster.nodes) {
      await node.stop();
      node.use();
      await node.start();
      const before = calls;
      await waitFor('more calls', () => (calls > before + 10 ? true : undefined));
    }
    over.abort();
    await load;
    expect(failures).toEqual([]);
    expect((await direct.get('count'))?.text()).toBe(String(calls - 1));

    // Only the leader answers this with 200. Requests take turns between the nodes that the proxy selects.
    await waitFor('the leader alone behind its own port', async () => {
      const codes = await Promise.all(cluster.nodes.map(() => statusCode(`https://${leader}/leader`, ca)));
      return codes.every((code) => code === 200) ? true : undefined;
    });
  },
  TIMEOUT_MS,
);

async function statusCode(url: string, ca: Buffer): Promise<number | undefined> {
  const [response] = await once(get(url, { ca }), 'response');
  response.resume();
  return response.statusCode;
}

async function startProxy(cluster: Cluster): Promise<Proxy> {
  const { dir } = cluster.backend;
  // The certificates of the nodes are valid for this host.
  const host = cluster.nodes[0]?.client.replace(/:.*/u, '');
  // `freePorts` looks at 127.0.0.1, so it can return the ports of the nodes.
  const taken = cluster.nodes.flatMap((node) => [node.client, node.peer]);
  const ports = await freePorts(taken.length + 2);
  const [any = 0, leader = 0] = ports.filter((port) => !taken.includes(`${host}:${port}`));
  let text = readText('cluster/haproxy/haproxy.cfg')
    .replace('bind :7400', `bind ${host}:${any}`)
    .replace('bind :7410', `bind ${host}:${leader}`)
    .replaceAll('/etc/haproxy/quorate-ca.crt', path.join(dir, 'certs/client/ca.crt'));
  cluster.nodes.forEach(({ client }, at) => {
    text = text.replaceAll(`10.0.0.${at + 1}:7400`, client);
  });
  const file = path.join(dir, 'haproxy.cfg');
  await writeFile(file, text);
  return {
    program: startProgram('haproxy', ['-f', file]),
    any: `${host}:${any}`,
    leader: `${host}:${leader}`,
  };
}
