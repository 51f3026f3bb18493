/**
 * A node enforces its access rules while it has no state.
 * @module-tag long
 */
import { cp, readFile, rm, writeFile } from 'node:fs/promises';
import { request as plainRequest } from 'node:http';
import { request as tlsRequest } from 'node:https';
import path from 'node:path';
import { expect, test } from 'vitest';

import { readCertificates } from '../../../src/client/nodejs/tls-certificates.ts';
import { PEER_SUBPROTOCOL } from '../../../src/wire/http/handshake.ts';
import { type LocalNode, planCluster, startCluster } from '../../support/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { quorate } from '../cli/cli-process.ts';

const NO_SPACE = ['--disk-reserve-bytes', String(2 ** 40)];
const AS_PEER = {
  connection: 'upgrade',
  upgrade: 'websocket',
  'sec-websocket-version': '13',
  'sec-websocket-protocol': PEER_SUBPROTOCOL,
  'sec-websocket-key': 'A'.repeat(22).concat('=='),
};

interface Sent {
  readonly tls?: string;
  readonly auth?: string;
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Returns the HTTP status of the first response, as soon as the port is open. */
async function statusOf(target: string, { tls, ...sent }: Sent): Promise<number> {
  const options = { ...sent, headers: { ...sent.headers, 'quorate-request': '1' }, agent: false };
  const ask = (resolve: (status?: number) => void): void => {
    const request =
      tls === undefined
        ? plainRequest(`http://${target}`, options)
        : tlsRequest(`https://${target}`, { ...options, ...readCertificates(tls) });
    request.on('response', (response) => resolve(response.resume().statusCode));
    request.on('upgrade', ({ statusCode }, socket) => {
      socket.destroy();
      resolve(statusCode);
    });
    request.on('error', () => resolve()).end();
  };
  return await waitFor('a response', () => new Promise<number | undefined>(ask));
}

function step({ client }: LocalNode, name: string, sent: Sent, fields = {}): Promise<number> {
  const request = encodeURIComponent(JSON.stringify({ timeOfDayMs: Date.now(), ...fields }));
  return statusOf(`${client}/v1/recover?step=${name}&request=${request}`, { ...sent, method: 'POST' });
}

function fileOf({ args }: LocalNode, name: string): string {
  return path.join(args[args.indexOf('--data') + 1] ?? '', name);
}

async function succeeds({ client }: LocalNode, line: readonly string[], input = ''): Promise<string> {
  const { code, out, err } = await quorate([...line, '--endpoints', client], { input });
  expect(code === 0 ? '' : err).toBe('');
  return out.trim();
}

test('revocations hold on both ports while a node starts, waits for space or has given up its data', async () => {
  await using cluster = await startCluster({ tls: true });
  const node = cluster.node('n1');
  const tlsOf = (name: string): string => path.join(cluster.backend.dir, 'certs', name);
  const admin = { tls: tlsOf('client') };
  const access = (line: readonly string[], input = '') =>
    succeeds(node, ['access', ...line, '--tls', admin.tls], input);
  await access(['apply', '-'], 'user client all\nuser gone all');
  const token = await access(['token', 'add', 'gone']);
  await access(['apply', '-'], 'user client all');
  await cluster.node('n3').stop();
  await access(['revoke', tlsOf('root'), tlsOf('n3')]);
  await Promise.all([node, cluster.node('n2')].map((each) => cluster.kill9(each)));
  const expectRules = async (args: readonly string[]): Promise<void> => {
    node.launch(args);
    const statuses = await Promise.all([
      step(node, 'survey', { tls: tlsOf('root') }),
      step(node, 'survey', { ...admin, headers: { authorization: `Bearer ${token}` } }),
      statusOf(`${node.peer}/`, { tls: tlsOf('n3'), headers: AS_PEER }),
      step(node, 'survey', admin),
    ]);
    expect(statuses).toEqual([401, 401, 401, 200]);
  };
  const args = [...node.args];
  for (const flags of [NO_SPACE, []]) {
    await expectRules([...args, ...flags]);
    await cluster.kill9(node);
  }
  await rm(fileOf(node, 'log'), { recursive: true });
  for (let start = 0; start < 2; start += 1) {
    await expectRules(args);
    await waitFor(
      'the empty directory',
      async () => (await node.status()).phase === 'repairing' || undefined,
    );
    await cluster.kill9(node);
  }
});

test('without TLS, only an administrator recovers a survivor that was retired and restarted', async () => {
  await using cluster = await startCluster();
  const node = cluster.node('n3');
  const { clusterId } = await node.status();
  const admin = { auth: 'root:secret' };
  await succeeds(node, ['access', 'password', 'root'], 'secret');
  await succeeds(node, ['access', 'apply', '-'], 'user app read *');
  await Promise.all(['n1', 'n2'].map((id) => cluster.kill9(cluster.node(id))));
  const retire = (sent: Sent) => step(node, 'retire', sent, { clusterId, clients: [node.client] });
  await waitFor('the retirement', async () => (await retire(admin)) === 200 || undefined);
  await cluster.kill9(node);
  node.launch();
  expect(await retire({})).toBe(401);
  expect(await retire({ auth: 'root:wrong' })).toBe(401);
  expect(await statusOf(`${node.client}/v1/status`, {})).toBe(401);
  await succeeds(node, ['recover', '--accept-loss', '--user', admin.auth]);
  await succeeds(node, ['put', 'a', '1', '--user', admin.auth]);

  // A corrupt file admits no client, and is repaired from the log.
  await node.stop();
  const args = [...node.args];
  await writeFile(fileOf(node, 'quorate.access'), 'corrupt');
  node.launch([...args, ...NO_SPACE]);
  expect(await step(node, 'survey', {})).toBe(401);
  await cluster.kill9(node);
  node.launch(args);
  await waitFor('the rules', async () => (await step(node, 'survey', admin)) === 200 || undefined);
  await node.stop();
  expect(await readFile(fileOf(node, 'quorate.access'), 'utf8')).toContain('addUser');
});

test('a log that ends before the stored rules does not bring the older rules back', async () => {
  await using cluster = await startCluster();
  const node = cluster.node('n3');
  const older = path.join(cluster.backend.dir, 'older');
  await node.stop();
  await cp(fileOf(node, ''), older, { recursive: true });
  await node.start();
  await succeeds(node, ['access', 'password', 'root'], 'secret');
  await succeeds(node, ['access', 'apply', '-'], 'user app read *');
  await Promise.all(cluster.nodes.map((each) => cluster.kill9(each)));
  await rm(fileOf(node, 'log'), { recursive: true });
  await cp(older, fileOf(node, ''), { recursive: true });
  node.launch();
  await waitFor('the log', async () => (await statusOf(`${node.client}/startupz`, {})) === 200 || undefined);
  const read = (sent: Sent) => statusOf(`${node.client}/v1/kv/a?level=local`, sent);
  expect(await read({})).toBe(503);
  expect(await step(node, 'survey', {})).toBe(401);
  for (const id of ['n1', 'n2']) cluster.node(id).launch();
  await waitFor('the repair', async () => (await read({ auth: 'root:secret' })) === 404 || undefined);
});

test('init rejects the certificate of an ordinary client, and accepts that of a node', async () => {
  await using cluster = await planCluster({ nodes: 1, tls: true });
  const node = cluster.node('n1');
  node.launch();
  const init = (name: string) =>
    quorate(['init', '--endpoints', node.client, '--tls', path.join(cluster.backend.dir, 'certs', name)]);
  expect((await init('client')).err).toMatch(/PERMISSION_DENIED.*init requires the root user's certificate/u);
  expect(await init('n1')).toMatchObject({ code: 0, err: '', out: expect.stringContaining('bootstrapped') });
});
