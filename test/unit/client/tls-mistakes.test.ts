/** A mistake in the client's certificates is reported at once, and is not blamed on the cluster. */
import { createPrivateKey, generateKeyPairSync } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { inspect } from 'node:util';
import { afterAll, expect, test } from 'vitest';

import { runCli } from '../../../src/cli/program.ts';
import { connect, type TlsOptions } from '../../../src/client/index.ts';
import { readCertificates } from '../../../src/client/nodejs/tls-certificates.ts';
import { fakeIo } from '../cli/fake-io.ts';

const NOWHERE = 'quorates://127.0.0.1:1';
const base = await mkdtemp(path.join(tmpdir(), 'quorate-tls-'));
afterAll(() => rm(base, { recursive: true }));

await runCli(['certs', '--dir', base, '--peers', 'n1=127.0.0.1:7401', '--clients', 'app,wrong'], fakeIo({}));
const { ca = '', cert = '', key = '' } = readCertificates(path.join(base, 'app'));
const PKCS8 = { type: 'pkcs8', format: 'pem' } as const;
const otherKey = generateKeyPairSync('ed25519').privateKey.export(PKCS8);
const encryptedKey = createPrivateKey(key).export({ ...PKCS8, cipher: 'aes-128-cbc', passphrase: 'a' });

test.for<[string, TlsOptions | string]>([
  ['tls.key contains a literal \\n', { ca, cert, key: key.replaceAll('\n', '\\n') }],
  ['tls.ca contains a literal \\n', { ca: ca.replaceAll('\n', '\\n') }],
  ['tls.key has lost its line breaks', { ca, cert, key: key.replaceAll('\n', ' ') }],
  ['tls.key is encoded in base64', { ca, cert, key: btoa(key) }],
  ['tls.key looks like a path', { ca, cert, key: '/etc/app/tls.key' }],
  ['tls.ca looks like a path', { ca: 'ca.crt' }],
  ['tls.key is empty', { ca, cert, key: '' }],
  ['tls.key is missing', { ca, cert }],
  ['tls.cert is missing', { ca, key }],
  ['tls.key is protected by a password', { ca, cert, key: encryptedKey }],
  ['tls.key does not match the certificate in tls.cert', { ca, cert, key: otherKey }],
  ['tls.cert contains no valid certificate', { ca, cert: key, key: cert }],
  ['tls.key contains no valid private key', { ca, cert, key: key.slice(0, 100) }],
  ['tls.cert cannot be used', { ca, cert: cert + ca.slice(0, 200), key }],
  ['looks like a certificate or key', key],
  ['looks like a certificate or key', key.split('\n')[1] ?? ''],
  ['is a file; pass its directory', path.join(base, 'ca.crt')],
  ['as a string', Object(new URL('file:///certs'))],
  ['not an empty string', ''],
])('connect reports: %s', async ([message, tls]) => {
  const error: unknown = await connect(NOWHERE, { tls, lazy: true }).catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ code: 'INVALID_ARGUMENT', message: expect.stringContaining(message) });
  expect(inspect(error, { depth: null })).not.toContain(key.split('\n')[1]);
});

test('certificates may be buffers, and the CA a list', async () => {
  const tls = Object({ ca: [Buffer.from(ca)], cert: Buffer.from(cert), key: Buffer.from(key) });
  await using db = await connect(NOWHERE, { tls, lazy: true });
  expect(db.status().available).toBe(false);
});

test('a key that becomes invalid later is retried, and the error names it instead of the nodes', async () => {
  const tls = { ca, cert, key };
  await using db = await connect(NOWHERE, { tls, lazy: true, timeoutMs: 200 });
  tls.key = otherKey;
  await expect(db.get('a')).rejects.toMatchObject({
    code: 'UNAVAILABLE',
    message: expect.stringContaining('tls.key does not match'),
    details: { hint: expect.stringContaining('use the key') },
  });
});

test.for(['get a', 'status', 'doctor', 'member list'])(
  'quorate %s names a wrong key file',
  async (command) => {
    const dir = path.join(base, 'wrong');
    await writeFile(path.join(dir, 'tls.key'), otherKey);
    const io = fakeIo({ env: { QUORATE_ENDPOINTS: NOWHERE, QUORATE_TLS: dir, HOME: base } });
    await runCli(command.split(' '), io);
    expect(io.captured.err()).toContain(`[INVALID_ARGUMENT]: ${dir}/tls.key does not match the certificate`);
  },
);

test.for<[string[], Record<string, string>]>([
  [['context', 'set', 'prod', '--endpoints', NOWHERE, '--tls', key], {}],
  [['import', 'etcd', '--from', 'https://127.0.0.1:1', '--from-key', key], {}],
  [['config', 'print', '--standalone'], { QUORATE_TLS: key }],
])('a key in place of a path is rejected and not printed (%#)', async ([words, env]) => {
  const io = fakeIo({ env: { HOME: base, ...env } });
  expect(await runCli(words, io)).toBe(2);
  expect(io.captured.err()).toContain('does not accept PEM text');
  expect(io.captured.err() + io.captured.out()).not.toContain(key.split('\n')[1]);
});
