import { once } from 'node:events';
import { mkdtemp, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import path from 'node:path';
import { onTestFailed } from 'vitest';

import { parseEndpoint } from '../../../src/wire/names/endpoints.ts';
import type { Cluster } from '../../support/cluster.ts';
import { freePorts } from '../../support/harness/free-ports.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { startProgram } from './program.ts';

export interface Nginx extends AsyncDisposable {
  /** HOST:PORT */
  readonly address: string;
}

/** Starts nginx. `configure` returns the content of its `http` block, which must listen on `address`. */
export async function startNginx(cluster: Cluster, configure: (address: string) => string): Promise<Nginx> {
  const dir = await mkdtemp(path.join(cluster.backend.dir, 'nginx-'));
  // The certificates of the nodes are valid for this host. `freePorts` looks at 127.0.0.1, so it can return
  // their ports.
  const { host } = parseEndpoint(cluster.node('n1').client);
  const taken = cluster.nodes.flatMap(({ client, addresses }) => [client, addresses.client, addresses.peer]);
  const ports = await freePorts(taken.length + 1);
  const address = ports.map((port) => `${host}:${port}`).find((each) => !taken.includes(each)) ?? '';
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (name) => `${name}_temp_path ${name};`,
  );
  // Without a master process, nginx keeps the user of the test, and leaves no worker behind if it is killed.
  const main = 'daemon off; master_process off; pid nginx.pid; events {}';
  const file = path.join(dir, 'nginx.conf');
  await writeFile(
    file,
    `${main}\nhttp {\naccess_log off; ${temporary.join(' ')}\n${configure(address)}\n}\n`,
  );
  const program = startProgram('nginx', ['-p', dir, '-c', file, '-e', 'stderr']);
  onTestFailed(() => {
    process.stderr.write(program.output());
  });
  await waitFor('nginx listens', async () => {
    const socket = connect(parseEndpoint(address));
    const [result] = await Promise.allSettled([once(socket, 'connect')]);
    socket.destroy();
    return result.status === 'fulfilled' || undefined;
  });
  return { address, [Symbol.asyncDispose]: () => program[Symbol.asyncDispose]() };
}
