/**
 * @module-tag long
 * @module-tag earlier-builds
 */
import { expect, test } from 'vitest';

import { connect } from '../../../src/client/index.ts';
import { startCluster } from '../../support/cluster.ts';
import { provideEarlierBuild } from '../../support/versions/earlier-builds.ts';
import { quorate } from '../cli/cli-process.ts';

test('a pause at a leader of 0.3 asks to finish the upgrade, and later writes succeed', async () => {
  const { main } = await provideEarlierBuild('format-10');
  await using cluster = await startCluster({ main, nodes: 1 });
  const { client } = cluster.node('n1');
  await using db = await connect(client);
  const advice = 'finish the upgrade, then wait ten seconds';
  await expect(db.queue('mails').pause()).rejects.toMatchObject({
    code: 'PROTOCOL_MISMATCH',
    outcome: 'not-applied',
    message: expect.stringContaining(advice),
  });
  expect(await db.put('k', 'v')).toMatchObject({ revision: 2 });
  await db.queue('mails').push('hello');
  expect((await quorate(['queue', 'pause', 'mails', '--endpoints', client])).err).toContain(advice);
}, 300_000);
