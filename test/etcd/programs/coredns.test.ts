/**
 * @module-tag long
 * @module-tag clients-of-etcd
 */
import { Resolver } from 'node:dns/promises';
import path from 'node:path';
import { expect } from 'vitest';

import { startCluster } from '../../support/cluster.ts';
import { freePorts } from '../../support/harness/free-ports.ts';
import { testOverTrials } from '../../support/trials/trials.ts';
import { ROOT } from '../../tidy/repository.ts';
import { pathOf, startProgram, workThroughKills } from './support.ts';

const COREFILE = path.join(ROOT, 'examples/dns-record/coredns.conf');

testOverTrials('CoreDNS answers with the newest record through kills of the leader', {}, async (bound) => {
  await using cluster = await startCluster();
  const db = await cluster.connect();
  const [port = 0] = await freePorts(1);
  const resolver = new Resolver({ timeout: 5_000, tries: 1 });
  resolver.setServers([`127.0.0.1:${port}`]);
  const publish = async (host: string): Promise<unknown> =>
    await db.put('/skydns/test/example/db', JSON.stringify({ host }));
  const resolve = async (): Promise<string> => (await resolver.resolve4('db.example.test')).join();
  const [N1 = '', N2 = '', N3 = ''] = cluster.nodes.map(({ client }) => client);
  const env = { DNS_PORT: String(port), N1, N2, N3 };
  await publish('192.0.2.1');
  const command = { program: await pathOf('coredns'), args: ['-conf', COREFILE], env };
  await startProgram(command, async () => (await resolve()) === '192.0.2.1');

  const wrong: string[] = [];
  const { failures } = await workThroughKills(cluster, async (number) => {
    const host = `192.0.2.${number % 256}`;
    await publish(host);
    const answer = await resolve();
    if (answer !== host) wrong.push(`${answer} instead of ${host}`);
  });
  expect(wrong).toEqual([]);
  bound(() => expect(failures).toEqual([]));
  await db.delete('/skydns/test/example/db');
  await expect(resolve()).rejects.toMatchObject({ code: 'ENOTFOUND' });
});
