/** @module-tag long */
import { expect, test } from 'vitest';

import { startCluster } from '../../support/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { type CommandResult, quorate } from './cli-process.ts';

test('a placement is checked, set, kept through changes of members, and cleared', async () => {
  await using cluster = await startCluster({ nodes: 4, zones: ['a', 'a', 'b', 'b'] });
  const run = (line: string): Promise<CommandResult> =>
    quorate([...line.split(' '), '--endpoints', cluster.endpoints]);

  const rejected = {
    'placement set --voters a=1,x=1': 'zone "x" has no members (a: n1, n2; b: n3, n4)',
    'placement set --voters a=3 --dry-run': 'zone "a" has too few members for 3 voters',
    'placement set --voters a=2 --leader b': 'the leader cannot be in zone "b"',
    'placement set --voters a=2 --replace-after 30': 'a duration (ms, s, m, h, d) from 1s to 1d',
  };
  for (const [line, message] of Object.entries(rejected)) {
    expect(await run(line)).toMatchObject({ code: 2, out: '', err: expect.stringContaining(message) });
  }
  expect((await run('placement set --voters b=2 --dry-run')).out).toBe(
    'a\t\tn1,n2\tminority\nb\tn3,n4\t\tmajority\n',
  );
  expect((await run('placement')).out).toBe('a\tn1,n2\t\thalf\nb\tn3,n4\t\thalf\n');

  const set = await run('placement set --voters a=2,b=1 --leader b --replace-after 5m -o json');
  expect(JSON.parse(set.out)).toMatchObject({
    placement: { leaderZones: ['b'], replaceAfterMs: 300_000 },
    zones: [{ voters: ['n1', 'n2'] }, { voters: [expect.any(String)], replicas: [expect.any(String)] }],
  });
  expect(await run('member remove n1')).toMatchObject({
    code: 2,
    err: expect.stringContaining('placement policy a=2'),
  });

  const n5 = await cluster.backend.addNode('n5');
  n5.launch([...n5.args, '--zone', 'a']);
  expect(await run('member add n5')).toMatchObject({ code: 0 });
  await n5.ready();
  expect((await fetch(`http://${n5.client}/readyz?maxLagMs=60000`)).status).toBe(200);
  expect(await (await fetch(`http://${n5.client}/metrics`)).text()).toMatch(
    /^quorate_staleness_seconds \d/mu,
  );
  expect(await run('member remove n1')).toMatchObject({ code: 0 });
  await waitFor(
    'the vote of n5',
    async () => (await run('placement')).out.startsWith('a\tn2,n5\t') || undefined,
  );

  expect((await run('placement clear')).out).toBe('a\tn2,n5\t\thalf\nb\tn3,n4\t\thalf\n');
});

test('a replica that is partitioned from the voters reports no leader, and its staleness grows', async () => {
  await using cluster = await startCluster({ nodes: 2, zones: ['a', 'b'] });
  expect(
    await quorate(['placement', 'set', '--voters', 'a=1', '--endpoints', cluster.endpoints]),
  ).toMatchObject({ code: 0 });
  const replica = cluster.node('n2');
  await waitFor('an age', async () => (await replica.status()).stalenessMs ?? undefined);
  await cluster.pause(cluster.node('n1'));
  await waitFor('an old state without a leader', async () => {
    const { leader, stalenessMs } = await replica.status();
    return (leader === null && (stalenessMs ?? 0) > 1_000) || undefined;
  });
  expect((await fetch(`http://${replica.client}/readyz`)).status).toBe(503);
});
