import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { TLSSocket } from 'node:tls';
import { connect, createServer } from 'node:tls';
import { afterAll, beforeAll, expect, test } from 'vitest';

import { runCli } from '../../../src/cli/program.ts';
import {
  ED25519_AUTHORITY,
  type ExternalAuthority,
  P384_AUTHORITY,
  RSA_AUTHORITY,
} from '../../support/external-authorities.ts';
import { TestAuthority } from '../../support/test-authority.ts';
import { fakeIo } from './fake-io.ts';

let dir = '';
beforeAll(async () => {
  dir = await mkdtemp(path.join(tmpdir(), 'quorate-certs-'));
});
afterAll(() => rm(dir, { recursive: true }));

const PEERS = ['--peers', 'n1=127.0.0.1:7401'];

async function certs(output: string, ...args: readonly string[]): Promise<string> {
  const io = fakeIo();
  const code = await runCli(['certs', '--dir', output, ...args], io);
  return code === 0 ? io.captured.out() : io.captured.err();
}

async function withAuthority(name: string, { cert, key }: ExternalAuthority): Promise<string> {
  const output = path.join(dir, name);
  await mkdir(output);
  await writeFile(path.join(output, 'ca.crt'), cert);
  await writeFile(path.join(output, 'ca.key'), key);
  return output;
}

async function keysIn(place: string): Promise<{ ca: string; cert: string; key: string }> {
  const read = async (file: string): Promise<string> => await readFile(path.join(place, file), 'utf8');
  return { ca: await read('ca.crt'), cert: await read('tls.crt'), key: await read('tls.key') };
}

/** Returns the reasons of OpenSSL why each side rejects the other, or null for each side that accepts. */
async function handshake(node: string, client: string): Promise<readonly unknown[]> {
  const server = createServer({ ...(await keysIn(node)), requestCert: true, rejectUnauthorized: false });
  const accepted = once(server, 'secureConnection');
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port }: AddressInfo = Object(server.address());
  const socket = connect({ port, host: '127.0.0.1', rejectUnauthorized: false, ...(await keysIn(client)) });
  await once(socket, 'secureConnect');
  const [other]: TLSSocket[] = await accepted;
  const faults = [socket.authorizationError, other?.authorizationError];
  socket.destroy();
  server.close();
  return faults;
}

test.each([
  ['RSA', RSA_AUTHORITY],
  ['P-384', P384_AUTHORITY],
])(
  'a CA with a key of type %s and several subject attributes signs certificates that OpenSSL accepts',
  async (name, authority) => {
    const output = await withAuthority(name, authority);
    expect(await certs(output, ...PEERS)).toBe(`${output}/n1\n${output}/client\n${output}/root\n`);
    expect(await handshake(`${output}/n1`, `${output}/client`)).toEqual([null, null]);
  },
);

test('a CA that cannot sign is rejected with the reason, and no file is created', async () => {
  const strange = await withAuthority('Ed25519', ED25519_AUTHORITY);
  expect(await certs(strange, ...PEERS)).toContain('ca.key has key type ed25519');
  const mixed = await withAuthority('mixed', { cert: RSA_AUTHORITY.cert, key: P384_AUTHORITY.key });
  expect(await certs(mixed, ...PEERS)).toContain('ca.key does not match');
  const own = path.join(dir, 'own');
  await certs(own, ...PEERS);
  const { cert, key } = await keysIn(`${own}/n1`);
  const node = await withAuthority('node', { cert, key });
  expect(await certs(node, ...PEERS)).toContain('ca.crt is not a CA certificate');
  await expect(readFile(`${strange}/n1/tls.crt`)).rejects.toMatchObject({ code: 'ENOENT' });
});

test('certificates that are signed by a CA that expires within a day expire at the same time as the CA', async () => {
  const { authority } = new TestAuthority([], 3_600_000);
  const output = await withAuthority('ending', authority);
  await certs(output, ...PEERS);
  expect(await handshake(`${output}/n1`, `${output}/client`)).toEqual([null, null]);
  const { cert } = await keysIn(`${output}/n1`);
  expect(new X509Certificate(cert).validTo).toBe(new X509Certificate(authority.cert).validTo);
});

test('if the CA file contains an old and a new CA, the directory of a node trusts both', async () => {
  const both = `${P384_AUTHORITY.cert}${RSA_AUTHORITY.cert}`;
  const output = await withAuthority('both', { cert: both, key: RSA_AUTHORITY.key });
  await certs(output, ...PEERS);
  expect((await keysIn(`${output}/n1`)).ca).toBe(both);
});

test('a client certificate is not written into the directory of a node, nor a node certificate into that of a client', async () => {
  const output = path.join(dir, 'roles');
  await certs(output, ...PEERS);
  const before = await keysIn(`${output}/n1`);
  const peers = ['--peers', 'n2=127.0.0.1:7402'];
  expect(await certs(output, ...peers, '--clients', 'n1')).toMatch(
    /n1\/tls\.crt is a node certificate, not a client certificate/u,
  );
  expect(await certs(output, '--peers', 'client=127.0.0.1:7403', '--clients', 'ci')).toMatch(
    /client\/tls\.crt is a client certificate, not a node certificate/u,
  );
  expect(await keysIn(`${output}/n1`)).toEqual(before);
});

async function certificateIn(place: string): Promise<X509Certificate> {
  return new X509Certificate((await keysIn(place)).cert);
}

test('the serial numbers of a name include those of its replaced certificates, and no others', async () => {
  const output = path.join(dir, 'serials');
  const serials: string[] = [];
  for (const args of [[...PEERS, '--clients', 'ci,web-ci'], ['--renew-all'], ['--clients', 'ci']]) {
    await certs(output, ...args);
    serials.push((await certificateIn(`${output}/ci`)).serialNumber);
  }
  expect(new Set(serials).size).toBe(3);
  expect(await certs(output, '--serials', 'ci')).toBe(`${serials.join('\n')}\n`);
  expect(await certs(output, '--serials', 'nobody')).toContain('no certificate was issued for "nobody" in');
});

test.each([[['--renew-all']], [['--renew', 'n1']], [PEERS]])(
  'a certificate that is renewed with %j keeps its names',
  async (args) => {
    const output = await mkdtemp(path.join(dir, 'renewed-'));
    await certs(output, ...PEERS, '--names', 'kv.example.com,10.0.0.9');
    const before = await certificateIn(`${output}/n1`);
    await certs(output, ...args);
    const after = await certificateIn(`${output}/n1`);
    expect(after.serialNumber).not.toBe(before.serialNumber);
    expect(after.subjectAltName).toContain('DNS:kv.example.com');
    expect([after.subject, after.subjectAltName]).toEqual([before.subject, before.subjectAltName]);
    expect(await handshake(`${output}/n1`, `${output}/client`)).toEqual([null, null]);
  },
);

test('a name with a trailing dot is certified without it, as TLS clients compare it', async () => {
  const output = path.join(dir, 'trailing-dot');
  await certs(output, '--peers', 'n1=n1.test.:7401', '--names', 'kv.test.');
  const { subjectAltName = '' } = await certificateIn(`${output}/n1`);
  expect(subjectAltName.split(', ')).toEqual(expect.arrayContaining(['DNS:n1.test', 'DNS:kv.test']));
});

test('root is made if it is missing, and is replaced only on request', async () => {
  const output = path.join(dir, 'root');
  await certs(output, ...PEERS);
  expect(await certs(output, '--clients', 'ci')).toBe(`${output}/ci\n`);
  expect(await certs(output, '--renew', 'root')).toBe(`${output}/root\n`);
  await rm(`${output}/root`, { recursive: true });
  expect(await certs(output, '--renew', 'ci')).toBe(`${output}/ci\n${output}/root\n`);
  expect(await certs(output, '--peers', 'root=127.0.0.1:7401')).toContain('choose a different node ID');
});

test('names that would share a directory on a case-insensitive file system are rejected', async () => {
  const output = path.join(dir, 'case');
  expect(await certs(output, ...PEERS, '--clients', 'Root')).toContain('differ only in case');
  await certs(output, ...PEERS);
  for (const clients of ['ci,CI', 'Client']) {
    expect(await certs(output, '--clients', clients)).toContain('differ only in case');
  }
});

test('a misspelled directory or name is rejected, and no CA is created', async () => {
  const output = path.join(dir, 'misspelled');
  expect(await certs(output)).toContain('--peers is required');
  expect(await certs(output, '--clients', 'ci')).toMatch(/no CA found in .*misspelled/u);
  expect(await certs(output, '--renew-all')).toContain('misspelled has no certificate to renew');
  await expect(readFile(output)).rejects.toMatchObject({ code: 'ENOENT' });
  await certs(output, ...PEERS);
  expect(await certs(output, '--renew', 'n9')).toContain('n9 has no certificate to renew');
});

const CLUSTER = ['--cluster', 'prod', '--peers', 'n1=a:7401,n2=[fd00::2]:2380', '--clients', 'app,backup'];

async function newCluster(): Promise<string> {
  const output = await mkdtemp(path.join(dir, 'cluster-'));
  await certs(output, ...CLUSTER);
  return output;
}

async function settingsIn(place: string): Promise<Record<string, unknown>> {
  return JSON.parse(await readFile(`${place}/node.json`, 'utf8'));
}

async function editSettings(place: string, more: object): Promise<void> {
  await writeFile(`${place}/node.json`, JSON.stringify({ ...(await settingsIn(place)), ...more }));
}

test('--cluster writes the whole directory of each node and of the backup job, without the key of the CA', async () => {
  const output = await newCluster();
  const list = async (name: string): Promise<string> =>
    (await readdir(`${output}/${name}`)).toSorted().join(' ');
  expect(await list('n2')).toBe('ca.crt install.sh node.json quorate.service tls.crt tls.key');
  expect(await list('backup')).toBe('ca.crt environment install.sh quorate-backup.service tls.crt tls.key');
  expect(await list('app')).toBe('ca.crt tls.crt tls.key');
  expect(await settingsIn(`${output}/n2`)).toMatchObject({
    id: 'n2',
    cluster: 'prod',
    client: '[fd00::2]:2379',
  });
});

test.each([[CLUSTER], [['--renew-all']], [['--clients', 'ci']]])(
  '%j keeps edited settings and units',
  async (args) => {
    const output = await newCluster();
    await editSettings(`${output}/n1`, { zone: 'a', client: '0.0.0.0:9000' });
    await writeFile(`${output}/backup/quorate-backup.service`, 'edited');
    const before = await readFile(`${output}/n1/node.json`, 'utf8');
    expect(await certs(output, ...args)).toMatch(/^\//u);
    expect(await readFile(`${output}/n1/node.json`, 'utf8')).toBe(before);
    expect(await readFile(`${output}/backup/quorate-backup.service`, 'utf8')).toBe('edited');
  },
);

test('all directories get the addresses of new and moved nodes, and lose that of a deleted directory', async () => {
  const output = await newCluster();
  await editSettings(`${output}/n1`, { zone: 'a', client: '0.0.0.0:9000' });
  expect(await certs(output, '--peers', 'n2=b:7401,n3=c:7401')).toBe(`${output}/n2\n${output}/n3\n`);
  const peers = { n1: 'a:7401', n2: 'b:7401', n3: 'c:7401' };
  expect(await settingsIn(`${output}/n1`)).toMatchObject({ peers, zone: 'a' });
  expect(await settingsIn(`${output}/n3`)).toMatchObject({ peers, cluster: 'prod' });
  expect(await readFile(`${output}/backup/environment`, 'utf8')).toContain('=a:9000,b:7400,c:7400\n');
  await rm(`${output}/n2`, { recursive: true });
  await certs(output, '--peers', 'n4=b:7401');
  expect((await settingsIn(`${output}/n1`))['peers']).toEqual({ n1: 'a:7401', n3: 'c:7401', n4: 'b:7401' });
});

test('another cluster, a used address and invalid settings are rejected before a certificate is issued', async () => {
  const output = await newCluster();
  const issued = await readFile(`${output}/issued.txt`, 'utf8');
  expect(await certs(output, ...PEERS, '--cluster', 'test')).toContain('belongs to cluster prod');
  expect(await certs(output, '--peers', 'n3=a:7401')).toContain('n1 and n3 have the same address');
  await editSettings(`${output}/n1`, { id: 'n2' });
  expect(await certs(output, ...CLUSTER)).toContain('has node ID n2, expected n1');
  await editSettings(`${output}/n1`, { id: 'n1', zoen: 'a' });
  expect(await certs(output, ...CLUSTER)).toContain('n1/node.json');
  expect(await readFile(`${output}/issued.txt`, 'utf8')).toBe(issued);
  expect(await certs(output, '--renew', 'n1')).toBe(`${output}/n1\n`);
});
