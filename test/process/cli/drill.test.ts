/** @module-tag long */
import { expect, test } from 'vitest';

import { type Cluster, startCluster } from '../../support/cluster.ts';
import { eventLogOf } from '../../support/event-log.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { quorate, RunningCommand } from './cli-process.ts';

const ALLOWED = { env: { QUORATE_DRILLS: 'true' } };
const PROBES = { prefix: '~drill-probe/' };

async function drill(cluster: Cluster, ...flags: readonly string[]) {
  return await quorate(['drill', 'leader-pause', '--for', '1s', '--endpoints', cluster.endpoints, ...flags]);
}

/** Any client that reaches the port can do this. */
async function order(client: string, query = 'fault=leader-pause&forMs=500') {
  const response = await fetch(`http://${client}/v1/drill?${query}`, {
    method: 'POST',
    headers: { 'quorate-request': '1' },
  });
  return { status: response.status, body: await response.text() };
}

async function countOf(cluster: Cluster, range: { readonly prefix: string }): Promise<number> {
  await using db = await cluster.connect();
  return await db.count(range);
}

test('nodes that do not allow drills reject them, and report that setting', async () => {
  await using cluster = await startCluster();
  const { code, out, err } = await drill(cluster);
  expect({ code, out }).toEqual({ code: 1, out: '' });
  expect(err).toMatch(
    /^error\[DRILL_REJECTED\]: cannot start a drill: drills are disabled on n\d\nhint: .*--drills/,
  );
  expect(await order((await cluster.leader()).client)).toMatchObject({ status: 409 });
});

test('a drill that would cause quorum loss is rejected by the command and by the node', async () => {
  await using cluster = await startCluster(ALLOWED);
  const dry = await drill(cluster, '--dry-run');
  // On a busy machine the leader can change while the command starts, so the test looks it up afterwards.
  const leader = await cluster.leader();
  const [one, other] = cluster.nodes.filter((node) => node !== leader);
  if (one === undefined || other === undefined) throw new Error('there are two followers');

  expect(dry).toMatchObject({ code: 0, out: '' });
  expect(dry.err).toBe(
    `ready for a drill: the leader ${leader.id} is paused for 1000 ms, and the other nodes elect a new leader\n`,
  );

  const follower = await order(one.client, 'fault=leader-pause&dryRun');
  expect(follower).toEqual({ status: 200, body: expect.stringContaining(`"node":"${leader.id}"`) });
  expect(await order(leader.client, 'fault=leader-pause&forMs=5001')).toMatchObject({ status: 400 });
  expect(await order(leader.client, 'fault=fire')).toMatchObject({ status: 400 });

  one.pause();
  const silent = await waitFor('the leader misses it', async () => {
    const told = await order(leader.client, 'fault=leader-pause&dryRun');
    return told.status === 409 ? told : undefined;
  });
  expect(silent.body).toContain(`${leader.id} is not connected to ${one.id}`);
  const { code, err } = await drill(cluster);
  expect(code).toBe(1);
  expect(err).toMatch(new RegExp(`${one.id} (?:is not reachable|is not responding)`, 'u'));
  one.resume();
  expect((await eventLogOf(cluster)).drill, 'nothing was done').toEqual([]);
});

test('a cluster of one node has no drill, because it cannot lose a node', async () => {
  await using cluster = await startCluster({ nodes: 1, ...ALLOWED });
  const { code, err } = await drill(cluster);
  expect(code).toBe(1);
  expect(err).toContain('a 1-node cluster cannot tolerate a node failure');
  const [node] = cluster.nodes;
  expect((await order(node?.client ?? '')).body).toContain('cannot tolerate a failure');
});

test('a lost acknowledged write is detected, and the command exits with 7', async () => {
  await using cluster = await startCluster(ALLOWED);
  const db = await cluster.connect();
  await using running = new RunningCommand([
    'drill',
    'leader-isolate',
    '-o',
    'json',
    '--endpoints',
    cluster.endpoints,
  ]);
  // Another client deletes one of the drill's keys, to simulate a store that loses it.
  for await (const { events } of db.watch(PROBES)) {
    await db.delete(events[0]?.key ?? '');
    break;
  }
  const { code, out } = await running.ended;
  expect(code).toBe(7);
  const record = JSON.parse(out);
  expect(record).toMatchObject({ fault: 'leader-isolate', forMs: 2_000, measured: { lostWrites: 1 } });
  expect(record.measured.writes.answered).toBeGreaterThan(10);
  expect(record.measured.leader).toMatch(/^n\d$/);
  expect(record.measured.leader).not.toBe(record.node);
  expect(await countOf(cluster, PROBES), 'it leaves nothing behind').toBe(0);

  const report = await quorate(['report', '-o', 'json', '--endpoints', cluster.endpoints]);
  expect(JSON.parse(report.out)).toMatchObject({ count: 1, measured: 1, lostWrites: 1, drills: [record] });
});

test('a command that is killed during a drill leaves a cluster that recovers by itself', async () => {
  await using cluster = await startCluster(ALLOWED);
  const db = await cluster.connect();
  const args = ['drill', 'leader-isolate', '--for', '3s', '--endpoints', cluster.endpoints];
  await using running = new RunningCommand(args);
  const [, id = ''] = await running.waitForStderr(/^starting in 1 s: the leader (\S+) /mu);
  const struck = cluster.node(id);
  await waitFor('it is cut off', async () => {
    const { members } = await struck.status();
    return members.filter(({ linked }) => linked).length === 1 ? true : undefined;
  });
  running.signal('SIGKILL');
  await running.ended;

  const second = await drill(cluster);
  expect(second.code).toBe(1);
  expect(second.err).toContain('DRILL_REJECTED');

  await cluster.fullyRecovered();
  expect((await eventLogOf(cluster)).drill).toHaveLength(1);
  await waitFor('its keys gone', async () => ((await db.count(PROBES)) === 0 ? true : undefined), 40_000);
  const report = await quorate(['report', '-o', 'raw', '--endpoints', cluster.endpoints]);
  // Real failovers can follow on a busy machine, but the one that the drill caused must not be listed.
  const unmeasured = `\\tleader-isolate\\t${id}\\t-\\t-\\t-\\t-\\n`;
  expect(report.out).toMatch(new RegExp(`${unmeasured}(?!\\S+\\tleader-lost\\t${id}\\t)`));
  const metrics = await (await fetch(`http://${struck.client}/metrics`)).text();
  expect(metrics).toMatch(/^quorate_last_drill_timestamp_seconds 1\d{9}\.?\d*$/m);
});
