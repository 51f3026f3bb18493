import { expect, test } from 'vitest';

import { startCluster } from '../support/cluster.ts';
import { EtcdConnection } from '../support/etcd/connection.ts';
import { HEALTH_WATCH, PUT } from '../support/etcd/methods.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { put } from './support/requests.ts';

test('a health watch reports quorum loss, recovery and shutdown, but no writes', {
  tags: ['long'],
}, async () => {
  await using cluster = await startCluster();
  const [node = expect.unreachable('two followers')] = await cluster.followers();
  const others = cluster.nodes.filter((each) => each !== node);
  using connection = new EtcdConnection(node.client);
  const stream = connection.open(HEALTH_WATCH);
  stream.send({});
  const seen: unknown[] = [];
  const reading = (async () => {
    for await (const { status } of stream.responses) seen.push(status);
  })();
  const untilLastIs = (status: string) => waitFor(status, () => seen.at(-1) === status || undefined);

  await untilLastIs('SERVING');
  const terms = new Set<unknown>();
  for (let count = 0; count < 20; count += 1) {
    terms.add((await connection.call(PUT, put('a'))).header?.raft_term);
  }
  // Each unplanned election may add two messages.
  expect(seen.length).toBeLessThan(2 * terms.size);
  await Promise.all(others.map((each) => cluster.pause(each)));
  await untilLastIs('NOT_SERVING');
  await Promise.all(others.map((each) => cluster.resume(each)));
  await untilLastIs('SERVING');
  await Promise.all([node.stop(), reading]);

  expect(seen).toEqual(seen.map((_, at) => (at % 2 === 0 ? 'SERVING' : 'NOT_SERVING')));
  expect(seen.at(-1)).toBe('NOT_SERVING');
  expect(await stream.status).toEqual({ code: 14, message: 'etcdserver: server stopped' });
});
