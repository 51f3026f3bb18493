/**
 * @module-tag etcd
 * @module-tag long
 */
import { expect, test } from 'vitest';

import { startCluster } from '../support/cluster.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { etcdctl, RunningEtcdctl } from './support/etcdctl.ts';

test('etcdctl watches, holds a lock, leads an election and keeps a lease', async () => {
  await using cluster = await startCluster();
  const { nodes } = cluster;

  using watch = new RunningEtcdctl(nodes, 'watch', '--prefix', 'a', '--rev=1', '--prev-kv');
  await etcdctl(nodes, 'put', 'a', '1');
  await etcdctl(nodes, 'del', 'a');
  await watch.waitForOutput('PUT\na\n1\nDELETE\na\n1\na\n\n');

  using holder = new RunningEtcdctl(nodes, 'lock', 'l');
  await waitFor('the lock', () => (holder.output.startsWith('l/') ? true : undefined));
  using waiting = new RunningEtcdctl(nodes, 'lock', 'l', 'echo', 'locked');
  await waitFor('two in the wait queue', async () => ((await linesOf('l/')) === 2 ? true : undefined));
  expect(waiting.output).toBe('');
  holder.interrupt();
  await waiting.waitForOutput('locked\n');

  using leader = new RunningEtcdctl(nodes, 'elect', 'e', 'one');
  await waitFor('the leader', () => (leader.output.endsWith('one\n') ? true : undefined));
  using observer = new RunningEtcdctl(nodes, 'elect', '--listen', 'e');
  await waitFor('the observer', () => (observer.output === leader.output ? true : undefined));

  const [, lease = ''] = /lease (\w+) granted/u.exec(await etcdctl(nodes, 'lease', 'grant', '2')) ?? [];
  await etcdctl(nodes, 'put', 'leased', '1', `--lease=${lease}`);
  using keeper = new RunningEtcdctl(nodes, 'lease', 'keep-alive', lease);
  await waitFor('four renewals', () => (keeper.output.split('\n').length > 4 ? true : undefined));
  expect(await etcdctl(nodes, 'get', 'leased')).toBe('leased\n1\n');
  await etcdctl(nodes, 'lease', 'revoke', lease);
  await waitFor('the end', () => (keeper.output.includes('expired or revoked') ? true : undefined));

  async function linesOf(prefix: string): Promise<number> {
    return (await etcdctl(nodes, 'get', '--prefix', '--keys-only', prefix))
      .split('\n')
      .filter((line) => line !== '').length;
  }
});
