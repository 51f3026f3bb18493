/** @module-tag long */
import { expect, test } from 'vitest';

import { quorate } from '../process/cli/cli-process.ts';
import { type LocalNode, startCluster } from '../support/cluster.ts';
import { EtcdConnection } from '../support/etcd/connection.ts';
import { MEMBER_LIST } from '../support/etcd/methods.ts';

async function urlsOfN3({ client }: LocalNode): Promise<readonly string[] | undefined> {
  using connection = new EtcdConnection(client);
  const { members } = await connection.call(MEMBER_LIST, {});
  return members.find(({ name }) => name === 'n3')?.clientURLs;
}

test('a member that is down keeps its client URL on a node that restarts, and on one that joins', async () => {
  await using cluster = await startCluster();
  const n1 = cluster.node('n1');
  const n3 = cluster.node('n3');
  await n3.stop();
  await n1.stop();
  await n1.start();
  expect.soft(await urlsOfN3(n1)).toEqual([`http://${n3.client}`]);
  expect.soft((await quorate(['member', 'list', '--endpoints', n1.client])).out).toContain(n3.client);

  const n4 = await cluster.backend.addNode('n4');
  await Promise.all([n4.start(), quorate(['member', 'add', 'n4', '--endpoints', n1.client])]);
  expect(await urlsOfN3(n4)).toEqual([`http://${n3.client}`]);
});
