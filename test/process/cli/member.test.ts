/** @module-tag long */
import { expect, test } from 'vitest';

import { startCluster } from '../../support/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { PutLoad } from '../../support/put-load.ts';
import { quorate } from './cli-process.ts';

test('a new host replaces a failed one, the leader is removed too, and no call fails in the meantime', async () => {
  await using cluster = await startCluster();
  const { endpoints } = cluster;
  const member = async (...args: readonly string[]) =>
    await quorate(['member', ...args, '--endpoints', endpoints]);
  const db = await cluster.connect();
  const load = new PutLoad(db);

  // The node is allowed to join before it is started, and gets a vote later.
  expect(await member('add', 'n4')).toMatchObject({ code: 0, out: 'n1,n2,n3\n' });
  const n4 = await cluster.backend.addNode('n4');
  await n4.start();
  expect(await member('add', 'n4')).toMatchObject({ code: 0, out: 'n1,n2,n3,n4\n' });

  const [dead] = await cluster.followers();
  if (dead === undefined) throw new Error('there are two');
  await dead.kill9();
  expect(await member('remove', dead.id)).toMatchObject({ code: 0, err: '' });
  const leader = await cluster.leader();
  const left = ['n1', 'n2', 'n3', 'n4'].filter((id) => id !== dead.id && id !== leader.id);
  expect(await member('remove', leader.id)).toMatchObject({ code: 0, out: `${left.join()}\n` });
  await waitFor('the removed node waits to be added again', async () => {
    const { waitingFor } = await leader.status();
    return waitingFor.includes(`quorate member add ${leader.id}`) ? true : undefined;
  });

  const before = load.acknowledged.size;
  await waitFor(
    'more writes',
    async () => await Promise.resolve(load.acknowledged.size > before + 10 ? true : undefined),
  );
  await load.stop();
  expect(load.failures).toEqual([]);
  expect((await cluster.leader()).id).not.toBe(leader.id);
});
