import { once } from 'node:events';
import { mkdtemp, readdir, readFile, rm, stat } from 'node:fs/promises';
import { createServer } from 'node:https';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, test } from 'vitest';

import { freeAddresses } from '../../support/harness/free-ports.ts';
import { initWhile } from '../../support/harness/status.ts';
import { quorate, RunningCommand } from './cli-process.ts';

interface Place extends AsyncDisposable {
  readonly dir: string;
  readonly client: string;
  readonly peers: string;
}

async function place(): Promise<Place> {
  const dir = await mkdtemp(path.join(tmpdir(), 'quorate-tls-'));
  const [client = '', peer = ''] = await freeAddresses(2);
  return {
    dir,
    client,
    peers: `n1=${peer}`,
    [Symbol.asyncDispose]: () => rm(dir, { recursive: true }),
  };
}

async function filesIn(dir: string): Promise<readonly string[]> {
  const found = await readdir(dir, { recursive: true, withFileTypes: true });
  return found.filter((each) => each.isFile()).map(({ parentPath, name }) => path.join(parentPath, name));
}

test('two commands create all certificates for a cluster and its clients, and without them no request is served', {
  tags: ['long'],
}, async () => {
  await using there = await place();
  const certs = path.join(there.dir, 'certs');
  const host = there.client.replace(/:.*/u, '');
  const made = await quorate(['certs', '--dir', certs, '--peers', there.peers, '--names', host]);
  expect(made).toMatchObject({ code: 0, out: `${certs}/n1\n${certs}/client\n${certs}/root\n` });
  for (const file of await filesIn(certs)) expect((await stat(file)).mode & 0o777).toBe(0o600);

  const data = path.join(there.dir, 'data');
  const args = ['start', '--id', 'n1', '--data', data, '--cluster', 'one', '--peers', there.peers];
  const secured = ['--client', there.client, '--tls', path.join(certs, 'n1')];
  await using node = new RunningCommand([...args, ...secured]);
  await initWhile(
    { client: there.client, tls: path.join(certs, 'root') },
    node.waitForStdout(/"event":"ready"/),
  );
  const endpoints = ['--endpoints', there.client];
  const tls = ['--tls', path.join(certs, 'client')];
  expect(await quorate(['put', 'a', 'b', ...endpoints, ...tls])).toMatchObject({ code: 0 });
  expect(await quorate(['status', '--check', ...endpoints, ...tls])).toMatchObject({ code: 0 });
  expect(
    await quorate(['snapshot', 'save', path.join(there.dir, 'saved'), ...endpoints, ...tls]),
  ).toMatchObject({
    code: 0,
  });

  const restore = ['--peers', there.peers, '--cluster', 'one', '--dir', path.join(there.dir, 'restored')];
  expect((await quorate(['snapshot', 'restore', path.join(there.dir, 'saved'), ...restore])).err).toMatch(
    /revoked or changed after the backup was taken are valid again.*\n.*need --tls/u,
  );

  const token = (await quorate(['access', 'token', 'add', 'ci', ...endpoints, ...tls])).out.trim();
  // With a token, a client needs only the CA's certificate.
  await rm(path.join(certs, 'client', 'tls.crt'));
  await rm(path.join(certs, 'client', 'tls.key'));
  const env = { QUORATE_ENDPOINTS: there.client, QUORATE_TLS: path.join(certs, 'client') };
  const shown = { ...env, QUORATE_ACCESS_TOKEN: token };
  expect(await quorate(['get', 'a'], { env: shown })).toMatchObject({ code: 0, out: 'b' });
  expect(await quorate(['status'], { env: shown })).toMatchObject({ code: 0 });
  const wrong = `${token}x`;
  for (const command of [['get', 'a'], ['status']]) {
    const rejected = await quorate(command, { env: { ...env, QUORATE_ACCESS_TOKEN: wrong } });
    expect(rejected).toMatchObject({ code: 1, err: expect.stringContaining('error[UNAUTHENTICATED]') });
    expect(rejected.err).toContain('the token is unknown');
    expect(rejected.err).not.toContain(wrong);
  }
  for (const command of [['get', 'a'], ['status']]) {
    const lacksCa = await quorate([...command, ...endpoints], { env: { QUORATE_ACCESS_TOKEN: token } });
    expect(lacksCa.err).toMatch(/signed by an unknown CA.*\n.*--tls DIR or QUORATE_TLS/u);
    const asNode = await quorate([...command, ...endpoints, '--tls', path.join(certs, 'n1')]);
    expect(asNode.err).toContain('the certificate of node n1 is for peer connections only');
  }
  const plain = await quorate(['get', 'a', ...endpoints]);
  expect(plain.err).toContain('error[PROTOCOL_MISMATCH]');
  expect(plain.err).toContain('this port requires TLS');
  expect(node.err).not.toContain(token);
});

test('running the command again renews the certificates and keeps the CA', async () => {
  await using there = await place();
  const certs = path.join(there.dir, 'certs');
  const read = async (file: string): Promise<string> => await readFile(path.join(certs, file), 'utf8');
  const args = ['certs', '--dir', certs, '--peers', there.peers];
  await quorate(args);
  const before = [await read('ca.crt'), await read('n1/tls.crt')];
  expect(await quorate(args)).toMatchObject({ code: 0 });
  expect([await read('ca.crt'), await read('n1/ca.crt')]).toEqual([before[0], before[0]]);
  expect(await read('n1/tls.crt')).not.toBe(before[1]);
  await rm(path.join(certs, 'ca.key'));
  expect(await quorate(args)).toMatchObject({ code: 2, err: expect.stringContaining('ca.key is missing') });
});

test('a node does not start with the certificate of another one, or on a network without TLS', async () => {
  await using there = await place();
  const certs = path.join(there.dir, 'certs');
  await quorate(['certs', '--dir', certs, '--peers', `${there.peers},n2=127.0.0.1:1`]);
  const args = [
    'start',
    '--id',
    'n1',
    '--data',
    path.join(there.dir, 'data'),
    '--cluster',
    'one',
    '--peers',
    there.peers,
  ];
  const other = await quorate([...args, '--client', there.client, '--tls', path.join(certs, 'n2')]);
  expect(other).toMatchObject({
    code: 2,
    err: expect.stringContaining('was issued to n2, not to n1'),
  });
  const open = await quorate([...args, '--client', '0.0.0.0:7400']);
  expect(open).toMatchObject({
    code: 2,
    err: expect.stringContaining('enable TLS (quorate certs'),
  });
});

test('a rejected server certificate gets a TLS hint, not a login hint', { tags: ['long'] }, async () => {
  await using there = await place();
  const own = path.join(there.dir, 'own');
  const other = path.join(there.dir, 'other');
  for (const dir of [own, other]) await quorate(['certs', '--dir', dir, '--peers', 'n1=n1.example:7401']);
  const [cert, key] = await Promise.all(['crt', 'key'].map((type) => readFile(`${own}/n1/tls.${type}`)));
  await using server = createServer({ cert, key });
  const [host = '', port] = there.client.split(':');
  await once(server.listen(Number(port), host), 'listening');
  // Some platforms set this variable for all processes. It must not turn off the verification.
  const env = { QUORATE_ENDPOINTS: there.client, NODE_TLS_REJECT_UNAUTHORIZED: '0' };
  for (const command of [['get', 'a'], ['status'], ['init'], ['report']]) {
    const mismatch = await quorate([...command, '--tls', `${own}/client`], { env });
    expect(mismatch.err).toMatch(/does not match the host name.*\nhint: .*quorate certs --names/u);
    const untrusted = await quorate([...command, '--tls', `${other}/client`], { env });
    expect(untrusted.err).toMatch(/\nhint: set --tls DIR or QUORATE_TLS/u);
  }
});
