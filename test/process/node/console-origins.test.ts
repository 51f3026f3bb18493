/** Tests which consoles of other nodes may read a node's status. */
import { expect, test } from 'vitest';

import { startCluster } from '../../support/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { quorate } from '../cli/cli-process.ts';

test('a restarted node allows the console of a disconnected member, but not of a removed one', {
  tags: ['long'],
}, async () => {
  await using cluster = await startCluster({ nodes: 3, tls: false });
  const node = cluster.node('n1');
  const disconnected = cluster.node('n2');
  const removed = cluster.node('n3');
  await cluster.fullyRecovered();
  expect(await quorate(['member', 'remove', 'n3', '--endpoints', node.client])).toMatchObject({ code: 0 });
  await waitFor(
    'n1 knows of the removal',
    async () => (await node.status()).members.length === 2 || undefined,
  );
  await Promise.all(cluster.nodes.map((each) => cluster.stop(each)));
  node.launch();
  const allows = async (client: string): Promise<boolean> => {
    const response = await fetch(`http://${node.client}/v1/status`, {
      headers: { origin: `http://${client}` },
    });
    return response.headers.has('access-control-allow-origin');
  };
  await waitFor(
    'n1 allows the console of n2',
    async () => (await allows(disconnected.client).catch(() => false)) || undefined,
  );
  expect(await allows(removed.client)).toBe(false);
});
