/** @module-tag long */
import { mkdtemp, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, test } from 'vitest';
import { initWhile } from '../../scripts/harness/status.mjs';
import { freeAddresses } from '../../scripts/support/free-ports.mjs';
import { connect, type Db, QuorateError } from '../../src/client/index.ts';
import { quorate, Running } from '../cli/cli-process.ts';

const RULES = `
cert:app     readwrite app/*  read shared/*  lock nightly
cert:backup  snapshot
cert:ops     all
`;

async function codeOf(call: Promise<unknown>): Promise<string> {
  try {
    await call;
    return 'ok';
  } catch (error) {
    return QuorateError.is(error) ? error.code : String(error);
  }
}

async function temporaryFolder(): Promise<AsyncDisposable & { readonly folder: string }> {
  const folder = await mkdtemp(path.join(tmpdir(), 'quorate-rules-'));
  return { folder, [Symbol.asyncDispose]: () => rm(folder, { recursive: true }) };
}

test('access rules apply to all principals, also after a change and on open connections', async () => {
  await using place = await temporaryFolder();
  const { folder } = place;
  const [client = '', peer = ''] = await freeAddresses(2);
  const certs = path.join(folder, 'certs');
  const file = path.join(folder, 'access-rules');
  const write = async (text: string): Promise<void> => {
    await writeFile(`${file}.new`, text);
    await rename(`${file}.new`, file);
  };
  await write(RULES);
  const host = client.replace(/:.*/u, '');
  const made = [
    '--output',
    certs,
    '--peers',
    `n1=${peer}`,
    '--names',
    host,
    '--clients',
    'app,backup,ops,stranger',
  ];
  expect(await quorate(['certs', ...made])).toMatchObject({ code: 0 });
  const start = ['start', '--id', 'n1', '--data', path.join(folder, 'data'), '--cluster', 'one'];
  const secured = ['--tls', path.join(certs, 'n1'), '--access-rules', file];
  await using node = new Running([...start, '--peers', `n1=${peer}`, '--client', client, ...secured]);
  await initWhile({ client, tls: path.join(certs, 'ops') }, node.prints(/"event":"ready"/));

  const as = (name: string): Promise<Db> => connect(`quorates://${client}`, { tls: path.join(certs, name) });
  const cli = (name: string, ...line: readonly string[]) =>
    quorate([...line, '--endpoints', client, '--tls', path.join(certs, name)]);
  await using app = await as('app');
  await using ops = await as('ops');
  await using stranger = await as('stranger');

  await ops.put('shared/x', '1');
  await ops.put('other/x', '1');
  await app.put('app/x', '1', { ifAbsent: true });
  expect((await app.get('shared/x'))?.text()).toBe('1');
  await (await app.lock('nightly')).release();
  expect(await codeOf(app.put('shared/x', '2'))).toBe('PERMISSION_DENIED');
  expect(await codeOf(app.get('other/x'))).toBe('PERMISSION_DENIED');
  expect(await codeOf(app.lock('hourly', { timeoutMs: 20_000 }))).toBe('PERMISSION_DENIED');
  expect(await codeOf(stranger.get('app/x'))).toBe('PERMISSION_DENIED');

  // A principal that may write no key gets no lease and no session. The error of a write still names the key.
  await using backup = await as('backup');
  expect(await codeOf(backup.leases.grant({ ttlMs: 60_000 }))).toBe('PERMISSION_DENIED');
  await expect(backup.put('app/x', '2')).rejects.toThrow('to write app/x');

  // A lease of another principal appears not to exist, although its id can be guessed.
  const lease = await ops.leases.grant({ ttlMs: 60_000 });
  expect(await codeOf(app.leases.revoke(lease.id))).toBe('LEASE_NOT_FOUND');
  expect(await codeOf(app.put('app/y', '1', { lease: lease.id }))).toBe('LEASE_NOT_FOUND');
  expect(await app.leases.get(lease.id)).toBeUndefined();

  expect(await cli('app', 'status')).toMatchObject({ err: expect.stringContaining('PERMISSION_DENIED') });
  expect(await cli('app', 'compact')).toMatchObject({ err: expect.stringContaining('PERMISSION_DENIED') });
  const saved = path.join(folder, 'saved');
  expect(await cli('app', 'snapshot', 'save', saved)).toMatchObject({
    err: expect.stringContaining('PERMISSION_DENIED'),
  });
  expect(await cli('backup', 'snapshot', 'save', saved)).toMatchObject({ code: 0 });

  const watch = app.watch({ prefix: 'app/' });
  const ended = codeOf(
    (async () => {
      for await (const _ of watch) {
        /* until it ends */
      }
    })(),
  );
  await write(RULES.replace('readwrite app/*', 'read app/x'));
  expect(await ended).toBe('PERMISSION_DENIED');
  expect(await codeOf(app.put('app/x', '2'))).toBe('PERMISSION_DENIED');
  expect(await codeOf(app.get('app/x'))).toBe('ok');

  await write('cert:app everything');
  await node.logs(/the access rules were not reloaded/);
  expect(await codeOf(app.get('app/x'))).toBe('ok');
  expect(await cli('ops', 'doctor')).toMatchObject({
    out: expect.stringContaining('keeps its last valid access rules'),
  });
}, 90_000);
