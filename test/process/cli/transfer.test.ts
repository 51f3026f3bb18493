/** @module-tag long */
import { expect, test } from 'vitest';

import { NO_SPONTANEOUS_ELECTION, startCluster } from '../../support/cluster.ts';
import { PutLoad } from '../../support/put-load.ts';
import { testOverTrials } from '../../support/trials/trials.ts';
import { quorate } from './cli-process.ts';

testOverTrials(
  'transfer moves the leadership back and forth under load, and no call fails',
  {},
  async (bound) => {
    await using cluster = await startCluster({ args: NO_SPONTANEOUS_ELECTION });
    const { endpoints } = cluster;
    const db = await cluster.connect();
    const load = new PutLoad(db);
    for (const to of ['n3', 'n1', 'n2']) {
      const before = load.acknowledged.size;
      const { code, out, err } = await quorate([
        'transfer',
        '--to',
        to,
        '-o',
        'json',
        '--endpoints',
        endpoints,
      ]);
      expect({ code, err }).toEqual({ code: 0, err: '' });
      expect(JSON.parse(out)).toMatchObject({ leader: to, leaderlessMs: expect.any(Number) });
      expect((await cluster.leader()).id).toBe(to);
      bound(() => expect(load.acknowledged.size).toBeGreaterThan(before));
    }
    await load.stop();
    expect(load.acknowledged.size).toBeGreaterThan(0);
    expect(load.failures).toEqual([]);
  },
);

testOverTrials(
  'transfer prints the reason if it cannot move the leadership, and changes nothing',
  {},
  async (bound) => {
    await using cluster = await startCluster();
    const leader = await cluster.leader();
    const [stopped, killed] = await cluster.followers();
    if (stopped === undefined || killed === undefined) throw new Error('there are two');
    const transfer = async (...args: readonly string[]) =>
      await quorate(['transfer', ...args, '--endpoints', cluster.endpoints]);
    expect(await transfer('--to', 'n9')).toMatchObject({
      code: 2,
      err: expect.stringContaining('unknown node "n9"'),
    });
    stopped.pause();
    expect(await transfer('--to', stopped.id)).toMatchObject({
      code: 5,
      err: expect.stringContaining('error[TRANSFER_REJECTED]: '),
    });
    stopped.resume();
    // The leader has closed its connection to the paused node, and needs that node for a majority after the
    // kill. A write that all nodes have applied proves that the two are connected again.
    const db = await cluster.connect();
    await db.put('resumed', stopped.id);
    await cluster.fullyRecovered();
    await killed.kill9();
    const { code, err } = await transfer('--to', killed.id);
    expect({ code, err }).toEqual({ code: 5, err: expect.stringContaining('error[TRANSFER_REJECTED]: ') });
    // A busy machine can cause an election.
    bound(() =>
      expect(err).toContain(`error[TRANSFER_REJECTED]: ${killed.id} is not reachable from ${leader.id}`),
    );
    const { id } = await cluster.leader();
    bound(() => expect(id).toBe(leader.id));
  },
);

test('a transfer that times out has an unknown outcome, because its target can still take over', async () => {
  await using cluster = await startCluster({ args: NO_SPONTANEOUS_ELECTION });
  const leader = await cluster.leader();
  const [target = expect.unreachable()] = await cluster.followers();
  await cluster.fullyRecovered();
  target.pause();
  const response = await fetch(`http://${leader.client}/v1/transfer?to=${target.id}`, {
    method: 'POST',
    headers: { 'quorate-request': '1' },
  });
  target.resume();
  expect(await response.json()).toMatchObject({ code: 'TIMEOUT', outcome: 'unknown' });
});
