/**
 * Runs a cluster with certificates that plain `openssl` has made. One root has an intermediate CA for peers
 * and one for clients; an unrelated CA is also trusted for clients.
 *
 * @module-tag long
 */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { request } from 'node:https';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

import { connect } from '../../../src/client/index.ts';
import { readCertificates } from '../../../src/client/nodejs/tls-certificates.ts';
import { CLIENT_SUBPROTOCOL, PEER_SUBPROTOCOL } from '../../../src/wire/http/handshake.ts';
import { type LocalNode, planCluster } from '../../support/cluster.ts';
import { freeAddresses } from '../../support/harness/free-ports.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { type CommandResult, quorate, RunningCommand } from '../cli/cli-process.ts';

const CA = ['basicConstraints=critical,CA:TRUE'];
const LEAF = ['basicConstraints=CA:FALSE'];
const BOTH = [...LEAF, 'extendedKeyUsage=serverAuth,clientAuth'];
const RULES =
  'user plain  readwrite app/*\nuser both  read app/*\nuser spiffe://example.org/app  read app/*\n';

/**
 * Makes the directory `name` with a key, and a certificate that is followed by that of its intermediate CA.
 */
async function issue(
  base: string,
  name: string,
  subject: string,
  issuer: string | null,
  extensions: readonly string[],
): Promise<void> {
  await mkdir(path.join(base, name), { recursive: true });
  const args = [
    'req -config /dev/null -x509 -days 90 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256',
    `-subj ${subject} -keyout ${name}/tls.key -out ${name}/tls.crt`,
    ...(issuer === null ? [] : [`-CA ${issuer}/tls.crt -CAkey ${issuer}/tls.key`]),
    ...extensions.map((each) => `-addext ${each}`),
  ];
  await promisify(execFile)('openssl', args.join(' ').split(' '), { cwd: base });
  if (issuer?.endsWith('-ca') === true) await concatenate(base, `${name}/tls.crt`, [name, issuer]);
  await concatenate(base, `${name}/ca.crt`, ['top']);
}

async function concatenate(base: string, file: string, owners: readonly string[]): Promise<void> {
  const texts = await Promise.all(owners.map((owner) => readFile(path.join(base, owner, 'tls.crt'), 'utf8')));
  await writeFile(path.join(base, file), texts.join(''));
}

async function issueAll(base: string, nodes: readonly LocalNode[]): Promise<void> {
  await issue(base, 'top', '/CN=top', null, CA);
  await issue(base, 'other', '/CN=other', null, CA);
  for (const name of ['peer-ca', 'client-ca']) await issue(base, name, `/CN=${name}`, 'top', CA);
  for (const { id, client } of nodes) {
    await issue(base, id, `/CN=${id}`, 'peer-ca', [
      ...BOTH,
      `subjectAltName=IP:${client.replace(/:.*/u, '')}`,
    ]);
    await concatenate(base, `${id}/ca.crt`, ['top', 'peer-ca']);
    await concatenate(base, `${id}/client-ca.crt`, ['client-ca', 'other']);
  }
  await issue(base, 'root', '/CN=root', 'peer-ca', LEAF);
  await issue(base, 'both', '/CN=both', 'peer-ca', BOTH);
  await issue(base, 'plain', '/CN=plain', 'client-ca', LEAF);
  await issue(base, 'spiffe', '/', 'other', [
    ...BOTH,
    'subjectAltName=critical,URI:spiffe://example.org/app',
  ]);
  await issue(base, 'nameless', '/O=example', 'client-ca', LEAF);
  await issue(base, 'false-n1', '/CN=n1', 'client-ca', BOTH);
  await issue(base, 'foreign-n1', '/CN=n1', 'other', BOTH);
  await issue(base, 'n4', '/CN=n4', 'peer-ca', BOTH);
  await issue(base, 'foreign-n4', '/CN=n4', 'other', BOTH);
  await concatenate(base, 'foreign-n4/ca.crt', ['top', 'other']);
}

/** Asks for a WebSocket, and returns the body of the rejection or the code of the error. */
async function rejectionOf(address: string, dir: string, protocol = PEER_SUBPROTOCOL): Promise<string> {
  const headers = {
    connection: 'upgrade',
    upgrade: 'websocket',
    'sec-websocket-version': '13',
    'sec-websocket-protocol': protocol,
    'sec-websocket-key': 'A'.repeat(22).concat('=='),
  };
  const options = { ...readCertificates(dir), headers, agent: false, checkServerIdentity: () => undefined };
  try {
    const [response] = await once(request(`https://${address}/`, options).end(), 'response');
    return (await response.toArray()).join('');
  } catch (error) {
    return String(error);
  }
}

test('usual certificates work for clients and nodes, and each CA gives only what it is trusted for', {
  timeout: 180_000,
}, async () => {
  await using cluster = await planCluster();
  const { nodes } = cluster;
  const base = path.join(cluster.backend.dir, 'pki');
  const dir = (name: string): string => path.join(base, name);
  await issueAll(base, nodes);
  const n1 = cluster.node('n1');
  const n2 = cluster.node('n2');
  const n3 = cluster.node('n3');
  const as = async (name: string, ...line: readonly string[]): Promise<CommandResult> =>
    await quorate([...line, '--endpoints', n1.client, '--tls', dir(name)]);
  for (const node of nodes) {
    node.launch([
      ...node.args,
      '--tls',
      dir(node.id),
      ...(node === n3 ? ['--require-client-certificate'] : []),
    ]);
  }
  await writeFile(dir('rules'), RULES);
  expect(await as('root', 'init', '--access', dir('rules'))).toMatchObject({ code: 0 });

  expect(await as('plain', 'put', 'app/1', 'x')).toMatchObject({ code: 0 });
  expect(await as('both', 'get', 'app/1')).toMatchObject({ code: 0, out: 'x' });
  expect(await as('spiffe', 'get', 'app/1')).toMatchObject({ code: 0, out: 'x' });
  expect((await as('spiffe', 'put', 'app/1', 'y')).err).toMatch(
    /PERMISSION_DENIED.*spiffe:\/\/example.org\/app/u,
  );
  expect((await as('nameless', 'get', 'app/1')).err).toContain('no common name or URI SAN');
  expect((await as('n2', 'get', 'app/1')).err).toContain('for peer connections only');
  expect((await as('false-n1', 'get', 'app/1')).err).toContain('PERMISSION_DENIED');
  expect(await rejectionOf(n2.peer, dir('false-n1'))).toContain('a client certificate was sent');
  expect(await rejectionOf(n2.peer, dir('foreign-n1'))).toContain('not signed by the trusted CA');

  // `both` gets through the handshake of the peer port. It is a node only after `member add` with its name: a
  // client could state any address.
  const [client = '', peer = ''] = await freeAddresses(2);
  const peers = `${cluster.backend.peers},both=${peer}`;
  const start = ['start', '--id', 'both', '--cluster', 'test', '--data', dir('data'), '--peers', peers];
  expect(await as('root', 'member', 'add', '--peer', peer, '--replica')).toMatchObject({ code: 0 });
  {
    await using stranger = new RunningCommand([...start, '--client', client, '--tls', dir('both')]);
    await stranger.waitForStderr(/member add both/u);
    expect((await as('root', 'member', 'list')).out).not.toContain('both');
  }

  // `member add` does not help a node whose certificate is from a CA that is not trusted for peers.
  expect(await as('root', 'member', 'add', 'n4')).toMatchObject({ code: 0 });
  const startN4 = (keys: string): RunningCommand => {
    const own = ['--id', 'n4', '--data', dir('data-n4'), '--client', client, '--tls', dir(keys)];
    return new RunningCommand([
      'start',
      '--cluster',
      'test',
      '--peers',
      `${cluster.backend.peers},n4=${peer}`,
      ...own,
    ]);
  };
  {
    await using foreigner = startN4('foreign-n4');
    await foreigner.waitForStderr(/not signed by the trusted CA/u);
    expect((await as('root', 'member', 'list')).out).toContain('n4\tinvited');
  }
  {
    await using _ = startN4('n4');
    await waitFor('n4 to claim the member with its address', async () =>
      (await as('root', 'member', 'list')).out.includes('n4\treplica') ? true : undefined,
    );
    expect(await as('root', 'member', 'remove', 'n4')).toMatchObject({ code: 0 });
  }

  // Only n3 ends the handshake of a client without a certificate.
  await mkdir(dir('none'));
  await concatenate(base, 'none/ca.crt', ['top']);
  expect(await rejectionOf(n2.client, dir('none'), CLIENT_SUBPROTOCOL)).toContain('UNAUTHENTICATED');
  expect(await rejectionOf(n3.client, dir('none'), CLIENT_SUBPROTOCOL)).toMatch(
    /certificate required|EPIPE|ECONNRESET|hang up/u,
  );

  // A reload of the CA files keeps the connections whose chain has an intermediate CA.
  await concatenate(base, 'n2/client-ca.crt', ['client-ca']);
  await waitFor('n2 reloads', () => n2.log.find((line) => line.includes('certificates reloaded')));
  const { out } = await as('root', 'doctor');
  expect(out).toContain('client-ca.crt differs');
  expect(out).toContain('requireClientCertificate differs');
  expect(n2.log.filter((line) => line.includes('link down') && !line.includes('"n4"'))).toEqual([]);

  // Revoking an intermediate CA revokes what it has issued.
  await using db = await connect(`quorates://${n3.client}`, { tls: dir('plain'), discover: false });
  await db.put('app/1', 'before');
  expect(await as('root', 'access', 'revoke', dir('client-ca/tls.crt'))).toMatchObject({ code: 0 });
  await expect(db.put('app/1', 'after')).rejects.toThrow();
  expect(await as('both', 'get', 'app/1')).toMatchObject({ code: 0, out: 'before' });
});
