/**
 * A node that cannot continue prints a command for the operator. This test runs each of them exactly as
 * printed, until the cluster is complete again.
 * @module-tag long
 * @module-tag linux
 */
import { execFile } from 'node:child_process';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

import { type Cluster, type LocalNode, planCluster } from '../../support/cluster.ts';
import { readStatus, STATUS_UNDER_FAULTS_TIMEOUT_MS } from '../../support/harness/status.ts';
import { waitFor } from '../../support/harness/wait-for.ts';

const MAIN = fileURLToPath(new URL('../../../dist/bin/quorate.js', import.meta.url));

/** A shell in the directory of the cluster, with `quorate` in its path and the certificates of a client. */
class Shell {
  readonly #dir: string;
  readonly #env: NodeJS.ProcessEnv;

  private constructor(dir: string, endpoints: string) {
    const PATH = `${path.join(dir, 'bin')}:${process.env['PATH']}`;
    const client = { QUORATE_ENDPOINTS: endpoints, QUORATE_TLS: path.join(dir, 'certs', 'client') };
    this.#dir = dir;
    this.#env = { ...process.env, ...client, PATH };
  }

  static async beside({ backend, endpoints }: Cluster): Promise<Shell> {
    await mkdir(path.join(backend.dir, 'bin'));
    const script = `#!/bin/sh\nexec "${process.execPath}" "${MAIN}" "$@"\n`;
    await writeFile(path.join(backend.dir, 'bin', 'quorate'), script, { mode: 0o755 });
    return new Shell(backend.dir, endpoints);
  }

  async type(line: string): Promise<string> {
    const { stdout } = await promisify(execFile)('sh', ['-c', line], { cwd: this.#dir, env: this.#env });
    return stdout;
  }
}

/** Waits until the current process of the node has printed a match, and returns its first group. */
async function printed(node: LocalNode, pattern: RegExp): Promise<string> {
  return await waitFor(`${node.id} to print ${pattern}`, () => {
    const since = node.log.findLastIndex((line) => line.startsWith('-- launched'));
    return node.log
      .slice(since)
      .map((line) => pattern.exec(line)?.[1])
      .find((found) => found !== undefined);
  });
}

test('for every problem that prevents a node from joining, the printed command repairs the cluster, also with TLS', async () => {
  await using cluster = await planCluster();
  const { backend } = cluster;
  const n4 = await backend.addNode('n4');
  const shell = await Shell.beside(cluster);
  const argsOf = (node: LocalNode): readonly string[] => [
    ...node.args,
    '--tls',
    path.join(backend.dir, 'certs', node.id),
  ];
  const initialMembers = cluster.nodes.filter((node) => node !== n4);
  const peers = initialMembers.map(({ id, peer }) => `${id}=${peer}`).join();
  await shell.type(`quorate certs --dir certs --peers ${peers}`);
  await Promise.all(initialMembers.map((node) => node.start(argsOf(node))));
  await shell.type('quorate put kept "through all of it"');

  // The node first has no certificate, and then is not a member.
  n4.launch(argsOf(n4));
  await shell.type(await printed(n4, /"hint":".*\\n {2}(quorate certs [^"]+)"/u));
  await shell.type(await printed(n4, /(quorate member add n4)/u));
  await n4.ready();

  // The node is removed, and its data deleted.
  await n4.stop();
  await shell.type('quorate member remove n4');
  n4.launch(argsOf(n4));
  await shell.type(await printed(n4, /(quorate member add n4)/u));
  await n4.ready();

  // The command line has another cluster, or the directory of another node.
  await n4.stop();
  n4.launch(argsOf(n4).map((word) => (word === backend.name ? 'other' : word)));
  const name = await printed(n4, /belongs to cluster \\"(\w+)\\", not to \\"other\\"/u);
  await n4.exit;
  const [n1] = initialMembers;
  if (n1 === undefined) expect.unreachable('there are initial members');
  n4.launch(argsOf(n4).map((word) => (word === n4.dataDir ? n1.dataDir : word)));
  await printed(n4, /(specify the data directory for n4)/u);
  await n4.exit;
  await n4.start(argsOf(n4).map((word) => (word === backend.name ? name : word)));

  // All disks except one are lost.
  await Promise.all(cluster.nodes.map((node) => node.kill9()));
  const lost = cluster.nodes.filter((node) => node !== n1);
  await Promise.all(lost.map(({ dataDir }) => rm(dataDir, { recursive: true })));
  for (const node of cluster.nodes) node.launch(argsOf(node));
  const tls = path.join(backend.dir, 'certs', 'client');
  for (const { id, client } of cluster.nodes) {
    await waitFor(`${id} to respond`, () => readStatus({ client, tls }, STATUS_UNDER_FAULTS_TIMEOUT_MS));
  }
  // A node responds before it has opened its log, but takes no part in a recovery until then.
  await printed(n1, /(joined the cluster)/u);
  expect(await shell.type(await printed(n4, /(quorate recover --dry-run)/u))).not.toBe('');
  const endpoints = `--endpoints ${cluster.nodes.map(({ client }) => client).join()}`;
  const dryRun = await shell.type(`quorate recover --dry-run --bump-revision 5000000 ${endpoints}`);
  const [recover = ''] = /quorate recover .*(?= to bootstrap a recovered cluster)/u.exec(dryRun) ?? [];
  expect(recover).toContain(`--bump-revision 5000000 ${endpoints}`);
  await shell.type(recover);
  await Promise.all(cluster.nodes.map((node) => node.ready()));
  expect(await shell.type('quorate get kept')).toBe('through all of it');
  await shell.type('quorate status --check');
});
