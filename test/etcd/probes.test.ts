/**
 * The HTTP probes beside those of etcd 3.5.
 * @module-tag long
 * @module-tag newest-etcd
 */
import { expect, test } from 'vitest';

import { NO_SPONTANEOUS_ELECTION, startCluster } from '../support/cluster.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { etcdToCompareAccess } from '../support/programs/newest-etcd.ts';
import { EtcdProcess } from './support/etcd-process.ts';

const CHECKS = ['data_corruption', 'serializable_read', 'linearizable_read', 'non_learner', 'unknown', ''];
const PATHS = ['/livez', '/readyz'].flatMap((root) =>
  [root].concat(CHECKS.map((check) => `${root}/${check}`)),
);
const QUERIES = [
  '',
  '?verbose',
  '?verbose=false&unknown=1',
  '?verbose&exclude=linearizable_read&exclude=serializable_read',
  '?verbose&exclude=unknown&exclude=',
  '?serializable=true&exclude=NOSPACE',
];

test('a healthy node responds to every probe as etcd does', async () => {
  await using etcd = await EtcdProcess.start(await etcdToCompareAccess());
  await using cluster = await startCluster({ nodes: 1 });
  const node = await cluster.leader();
  for (const target of [...PATHS, '/health'].flatMap((path) => QUERIES.map((query) => path + query))) {
    expect(sorted(await probe(node, target)), target).toEqual(sorted(await probe(etcd, target)));
  }
});

test('a node without a quorum fails only the checks that need one', async () => {
  await using cluster = await startCluster();
  const node = await cluster.leader();
  for (const follower of await cluster.followers()) await follower.kill9();
  await waitFor('no leader', async () => ((await node.status()).leader === null ? true : undefined));
  const expected = {
    '/livez': '200\nok',
    '/readyz':
      '503\n[+]data_corruption ok\n[+]serializable_read ok\n[-]linearizable_read failed: no leader\n[+]non_learner ok',
    '/readyz?exclude=linearizable_read': '200\nok',
    '/readyz/linearizable_read': '503\n[-]linearizable_read failed: no leader',
    '/readyz/serializable_read': '200\nok',
    '/health': '503\n{"health":"false","reason":"RAFT NO LEADER"}',
    '/health?serializable=true&exclude=NOSPACE': '200\n{"health":"true","reason":""}',
  };
  for (const [target, response] of Object.entries(expected)) {
    expect(await probe(node, target), target).toBe(response);
  }
});

test('no probe fails because a node is busy with writes', async () => {
  await using cluster = await startCluster({ args: NO_SPONTANEOUS_ELECTION });
  const db = await cluster.connect();
  const probed = new AbortController();
  const writers = Array.from({ length: 64 }, async (_, at) => {
    while (!probed.signal.aborted) await db.put(String(at), 'x'.repeat(1_000));
  });
  const responses = new Set<string>();
  for (let round = 0; round < 50; round += 1) {
    for (const node of cluster.nodes) responses.add(await probe(node, '/readyz'));
  }
  probed.abort();
  await Promise.all(writers);
  expect([...responses]).toEqual(['200\nok']);
});

async function probe({ client }: { readonly client: string }, target: string): Promise<string> {
  const response = await fetch(`http://${client}${target}`);
  const body = (await response.text()).trim();
  return response.status === 404 ? '404' : `${response.status}\n${body}`;
}

/** etcd lists its checks in any order. */
function sorted(text: string): readonly string[] {
  return text.split('\n').toSorted();
}
