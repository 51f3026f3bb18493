/** @module-tag long */
import { symlink } from 'node:fs/promises';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

import { RunningCommand } from '../process/cli/cli-process.ts';
import { startCluster } from '../support/cluster.ts';
import { MAIN } from '../support/harness/local-node.ts';
import { waitFor } from '../support/harness/wait-for.ts';

const SCRIPT = fileURLToPath(new URL('../../examples/dns-record/publish-name.sh', import.meta.url));

test('the record that CoreDNS reads names the leader, and expires with the last candidate', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const db = await cluster.connect();
  const { dir } = cluster.backend;
  await symlink(MAIN, path.join(dir, 'quorate'));
  const env = { PATH: `${dir}:${process.env['PATH']}`, QUORATE_ENDPOINTS: cluster.endpoints };
  const candidate = (host: string): RunningCommand =>
    new RunningCommand(['elect', 'db', '--', SCRIPT, 'DB.example.test', host], env);
  const record = async (): Promise<unknown> => (await db.get('/skydns/test/example/db'))?.json();

  await using first = candidate('192.0.2.1');
  expect(await waitFor('a record', record)).toEqual({ host: '192.0.2.1', ttl: 2 });
  await using second = candidate('192.0.2.2');
  first.signal('SIGTERM');
  await first.ended;
  expect(await waitFor('the next record', record)).toEqual({ host: '192.0.2.2', ttl: 2 });
  second.signal('SIGKILL');
  await waitFor('no record', async () => ((await record()) === undefined ? true : undefined));
});

test('the record survives a leader crash, and a restarted candidate publishes it after an outage', async () => {
  await using cluster = await startCluster({ nodes: 3 });
  const db = await cluster.connect();
  const { dir } = cluster.backend;
  await symlink(MAIN, path.join(dir, 'quorate'));
  const env = { PATH: `${dir}:${process.env['PATH']}`, QUORATE_ENDPOINTS: cluster.endpoints };
  const args = ['elect', 'db', '--ttl', '6s', '--', SCRIPT, 'db.test', '192.0.2.1'];
  const revision = async (): Promise<number> => (await db.get('/skydns/test/db'))?.modRevision ?? 0;

  await using first = new RunningCommand(args, env);
  const published = await waitFor('a record', async () => (await revision()) || undefined);
  const crashed = await cluster.leader();
  await cluster.kill9(crashed);
  expect(await revision()).toBe(published);
  await cluster.kill9(await cluster.leader());
  expect((await first.ended).code).toBe(8);
  await using _ = new RunningCommand(args, env);
  await cluster.restart(crashed);
  await waitFor('a new record', async () => (await revision()) > published || undefined);
});
