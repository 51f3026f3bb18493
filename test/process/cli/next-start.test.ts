/**
 * Whatever would stop the next start of a running node fails `status --check` and `doctor`.
 *
 * @module-tag long
 */
import { chmod, cp, mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { expect, test } from 'vitest';

import { decodeIdentity, IDENTITY_FILE } from '../../../src/storage/directory/identity.ts';
import { NO_SPONTANEOUS_ELECTION, startCluster } from '../../support/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { TestAuthority } from '../../support/test-authority.ts';
import { quorate } from './cli-process.ts';

const PATIENT = ['--timeout', '20s'];

/** Makes a fault, and returns the function that undoes it. */
type Fault = () => Promise<() => Promise<void>>;

function overwritten(file: string, content: string): Fault {
  return async () => {
    const before = await readFile(file);
    await writeFile(file, content);
    return () => writeFile(file, before);
  };
}

function moved(file: string): Fault {
  return async () => {
    await rename(file, `${file}-away`);
    return () => rename(`${file}-away`, file);
  };
}

function replacedByCopy(dir: string): Fault {
  return async () => {
    const moveBack = await moved(dir)();
    await cp(`${dir}-away`, dir, { recursive: true });
    return () => rm(dir, { recursive: true }).then(moveBack);
  };
}

function worldWritable(file: string): Fault {
  return () => chmod(file, 0o666).then(() => () => chmod(file, 0o600));
}

test('each fault is reported immediately, and no longer when it is undone', {
  timeout: 240_000,
}, async () => {
  await using cluster = await startCluster({ tls: true, args: NO_SPONTANEOUS_ELECTION });
  const { dir, peers, clientKeys } = cluster.backend;
  const node = cluster.node('n3');
  const { id, dataDir: data, client } = node;
  const tls = path.join(clientKeys ?? '', '..', id);
  const root = path.join(clientKeys ?? '', '..', 'root');
  const config = path.join(dir, 'node.json');
  const audit = path.join(dir, 'audit');
  const settings = { id, data, client, peers, tls, cluster: 'test', auditFile: `${audit}/trail` };
  await mkdir(audit);
  await writeFile(config, JSON.stringify(settings));
  await node.stop();
  await node.start(['--config', config, '--snapshot-log-bytes', '65536', ...NO_SPONTANEOUS_ELECTION]);
  await cluster.fullyRecovered();
  const run = (...args: string[]) =>
    quorate([...args, ...PATIENT, '--endpoints', `quorates://${client}`, '--tls', root]);
  await (await cluster.connect()).put('large', 'x'.repeat(200_000));
  await waitFor('a snapshot', async () => (await node.status()).snapshotIndex > 0 || undefined);
  const edited = (change: object): Fault => overwritten(config, JSON.stringify({ ...settings, ...change }));
  const ofLog = await readdir(`${data}/log`);
  const logFile = (end: string): string => `${data}/log/${ofLog.find((name) => name.endsWith(end))}`;
  const foreign = new TestAuthority().keys(id);

  const faults: readonly (readonly [Fault, string])[] = [
    [overwritten(`${tls}/tls.crt`, foreign.cert), 'tls.key does not match the certificate'],
    [overwritten(`${tls}/ca.crt`, foreign.ca), 'is not signed by the CA'],
    [moved(`${tls}/tls.key`), 'failed to read a TLS file'],
    [worldWritable(`${tls}/tls.key`), 'is world-writable'],
    [moved(audit), 'failed to write the audit log'],
    [moved(config), 'failed to read the configuration file'],
    [overwritten(config, '{,}'), 'is not valid JSON'],
    [edited({ hartbeatMs: 50 }), 'hartbeatMs'],
    [edited({ heartbeatMs: 60 }), 'heartbeatMs would be 60, which conflicts with'],
    [edited({ diskReserveBytes: 2 * Number((await node.status()).freeBytes) }), 'diskReserveBytes'],
    [edited({ id: 'n2' }), 'fix its settings'],
    [edited({ cluster: 'other' }), 'belongs to cluster'],
    [edited({ tls: undefined }), 'this cluster uses TLS'],
    [edited({ client: cluster.node('n1').client }), 'is already in use'],
    [edited({ client: '192.0.2.1:7400' }), 'cannot listen on'],
    [edited({ data: `${data}2` }), 'does not match the active data directory'],
    [moved(`${data}/quorate.identity`), 'quorate.identity was deleted'],
    [overwritten(`${data}/quorate.identity`, 'junk'), 'failed verification'],
    [moved(`${data}/quorate.watermark`), 'quorate.watermark is missing'],
    [moved(`${data}/snapshots`), 'snapshot '],
    [moved(`${data}/log/CURRENT`), 'log/CURRENT'],
    [moved(logFile('.log')), '.log, at byte 0'],
    [moved(logFile('.ldb')), '.ldb, at byte 0'],
  ];
  for (const [fault, text] of faults) {
    const undo = await fault();
    expect
      .soft(await run('status', '--check'), text)
      .toMatchObject({ code: 7, err: expect.stringContaining(text) });
    await undo();
  }
  expect(await run('status', '--check')).toMatchObject({ code: 0, err: '' });

  await writeFile(`${tls}/tls.crt`, foreign.cert);
  expect(await run('doctor')).toMatchObject({ code: 7, out: expect.stringContaining('start-blocked\tn3\t') });
});

test('a node whose files are moved or deleted says so, while it is idle and when a write stops it', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const node = cluster.node('n1');
  // A new cluster raises its feature level just after it is ready, and then stores that membership.
  const file = path.join(node.dataDir, IDENTITY_FILE);
  await waitFor(
    'its last write',
    async () => decodeIdentity(await readFile(file), node.dataDir).membership ?? undefined,
  );
  for (const fault of [moved(node.dataDir), replacedByCopy(node.dataDir)]) {
    const undo = await fault();
    expect(await quorate(['status', '--check', ...PATIENT, '--endpoints', node.client])).toMatchObject({
      code: 7,
      err: expect.stringContaining('was deleted, moved or replaced'),
    });
    await undo();
  }
  await rm(node.dataDir, { recursive: true, maxRetries: 3 });
  await fetch(`http://${node.client}/v1/kv/a`, { method: 'PUT', body: 'b' }).catch(() => {});
  await waitFor('its end', () => !node.alive || undefined);
  expect(node.log.join('\n')).toContain('was deleted, moved or replaced while the node was running');
  expect(node.log.join('\n')).not.toContain('already in use');
});

test('the doctor names a connected client whose certificate expires tomorrow, until it is renewed', async () => {
  await using cluster = await startCluster({ tls: true, nodes: 1 });
  const certs = path.join(cluster.backend.clientKeys ?? '', '..');
  const doctor = () =>
    quorate(['doctor', ...PATIENT, '--endpoints', cluster.endpoints, '--tls', `${certs}/root`]);
  const connectFor = async (days: string) => {
    expect(await quorate(['certs', '--dir', certs, '--renew', 'client', '--days', days])).toMatchObject({
      code: 0,
    });
    const db = await cluster.connect();
    await db.get('a');
    return db;
  };
  const db = await connectFor('1');
  expect(await doctor()).toMatchObject({
    code: 7,
    out: expect.stringMatching(/the certificate of client client at \S+ expires in 23 h 5\d min/u),
  });
  await db.close();
  await connectFor('90');
  expect((await doctor()).out).not.toContain('client-certificate-expiring');
});
