/**
 * Tests the audit trail of a real node with TLS and access rules.
 * @module-tag long
 */
import { readFile, stat } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import path from 'node:path';
import { expect, test } from 'vitest';

import { connect } from '../../../src/client/index.ts';
import { derivePasswordKey } from '../../../src/server/access/authentication/passwords.ts';
import { ADMIN_REQUEST_HEADER } from '../../../src/wire/http/headers.ts';
import { planCluster } from '../../support/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { quorate } from '../cli/cli-process.ts';

test('the audit log names the principals that logged in, wrote, read, were rejected or administered, and contains no values', async () => {
  await using cluster = await planCluster({ nodes: 1, tls: true });
  const [node] = cluster.nodes;
  const { dir, clientKeys } = cluster.backend;
  if (node === undefined || clientKeys === null) expect.unreachable('there is a node with TLS');
  const fileAt = (name: string): string => path.join(dir, name);
  const trail = fileAt('audit.log');
  await node.start([
    ...node.args,
    '--audit-file',
    trail,
    '--audit-writes',
    'builds/*',
    '--audit-reads',
    'builds/1',
  ]);
  const hash = (await derivePasswordKey('a password')).hash;
  const input = `user client all\nuser app readwrite builds/* password ${hash}`;
  await quorate(['access', 'apply', '-', '--endpoints', node.client, '--tls', clientKeys], { input });

  const readKey = (name: string): Promise<string> => readFile(path.join(clientKeys, name), 'utf8');
  const [ca, cert, key] = await Promise.all(['ca.crt', 'tls.crt', 'tls.key'].map(readKey));
  const url = `quorates://${node.client}`;
  await using app = await connect(url, { tls: { ca }, user: 'app', password: 'a password' });
  await using ops = await connect(url, { tls: clientKeys });
  const { revision } = await app.put('builds/1', 'a secret');
  await expect(app.put('config/db', 'a secret')).rejects.toMatchObject({ code: 'PERMISSION_DENIED' });
  await app.get('builds/1');
  await app.get('builds/2');
  await ops.compact(revision);
  const post = async (where: string, credentials: object): Promise<number | undefined> => {
    const headers = { [ADMIN_REQUEST_HEADER]: '1' };
    const options = { method: 'POST', ca, headers, ...credentials };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request(`https://${node.client}${where}`, options, resolve).on('error', reject).end();
    });
    response.resume();
    return response.statusCode;
  };
  expect(await post('/v1/members?add=n9', { cert, key })).toBe(200);
  expect(await post('/v1/members?remove=n1', {})).toBe(401);

  const text = await waitFor('all records', async () => {
    const written = await readFile(trail, 'utf8');
    return written.includes('UNAUTHENTICATED') ? written : undefined;
  });
  const records: unknown[] = text
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));
  const address = '127.0.0.1';
  const byApp = { principal: 'user:app', address };
  const byOps = { principal: 'user:client', address };
  expect(records).toMatchObject([
    {
      node: 'n1',
      audit: 'admin',
      principal: 'user:root',
      address,
      operation: 'init',
      target: 'test',
      outcome: 'applied',
    },
    {
      audit: 'admin',
      ...byOps,
      operation: 'accessChange',
      changes: expect.arrayContaining(['+ role app  readwrite builds/*']),
    },
    { audit: 'login', ...byApp, outcome: 'applied' },
    { audit: 'write', ...byApp, operation: 'put', keys: ['builds/1'], outcome: 'applied', revision },
    { audit: 'rejected', ...byApp, operation: 'put', keys: ['config/db'], code: 'PERMISSION_DENIED' },
    { audit: 'read', ...byApp, operation: 'get', keys: ['builds/1'] },
    { audit: 'admin', ...byOps, operation: 'compact', target: `revision ${revision}`, outcome: 'applied' },
    { audit: 'admin', ...byOps, operation: 'members', target: 'add n9', outcome: 'applied' },
    { audit: 'rejected', principal: `address:${address}`, operation: 'connect', code: 'UNAUTHENTICATED' },
  ]);
  for (const secret of ['a secret', 'a password', hash]) expect(text).not.toContain(secret);
  expect((await stat(trail)).mode & 0o777).toBe(0o600);
});
