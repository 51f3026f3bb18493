import { expect, test } from 'vitest';

import { connect } from '../../../src/client/index.ts';
import { caughtUp, stateOf } from '../../support/agreement.ts';
import { startCluster } from '../../support/cluster.ts';
import { Nodes, until } from '../../support/in-process-nodes.ts';
import { differences, loadRecords, MIME_RECORDS } from '../../support/record-load.ts';

/** The smallest allowed value, so that a test sees several snapshots. */
const OFTEN = ['--snapshot-log-bytes', '65536'];
const LOAD = { inFlight: 64, milestones: [] };

test('a node that was down while the others compacted their logs gets a snapshot, and then has the same state', {
  tags: ['long'],
}, async () => {
  await using cluster = await startCluster({ args: OFTEN });
  const db = await cluster.connect();
  const [away] = await cluster.followers();
  if (away === undefined) expect.unreachable('there are followers');
  await away.kill9();
  const { commitIndex } = await (await cluster.leader()).status();
  const load = await loadRecords(db, MIME_RECORDS, LOAD);
  // A snapshot may still be on its way to the disk.
  const others = cluster.nodes.filter((node) => node !== away);
  await until('the others let go of what it lacks', async () => {
    const statuses = await Promise.all(others.map((node) => node.status()));
    return statuses.every(({ logBaseIndex }) => logBaseIndex > commitIndex);
  });

  await away.start();
  const states = (await caughtUp(cluster)).map(stateOf);
  expect(new Set(states).size, states.join('\n')).toBe(1);
  // The status comes over HTTP and the log line through a pipe, so the line may arrive later.
  await until('it says that a snapshot is installed', async () =>
    away.log.some((line) => line.includes('installed a snapshot')),
  );
  const own = await cluster.connect({ only: [away] });
  expect(await differences(own, load)).toEqual([]);
});

test('after all nodes are killed concurrently, they start from their snapshots with every acknowledged record', {
  tags: ['long'],
}, async () => {
  await using cluster = await startCluster({ args: OFTEN });
  const db = await cluster.connect();
  const load = await loadRecords(db, MIME_RECORDS, LOAD);
  await until('all have compacted their logs', async () => {
    const statuses = await Promise.all(cluster.nodes.map((node) => node.status()));
    return statuses.every(({ logBaseIndex }) => logBaseIndex > 0);
  });
  await Promise.all(cluster.nodes.map((node) => node.kill9()));
  await cluster.startAll();
  for (const node of cluster.nodes) expect((await node.status()).logBaseIndex).toBeGreaterThan(0);
  await caughtUp(cluster);
  expect(await differences(db, load)).toEqual([]);
});

test('a node that is stopped right after it has installed a snapshot exits', async () => {
  await using nodes = await Nodes.start();
  await using db = await connect(nodes.plan.endpoints);
  const away = nodes.all.find((node) => node.status().role !== 'leader') ?? expect.unreachable();
  const { lastIndex } = away.status();
  await away.stop();
  const others = nodes.all.filter((node) => node !== away);
  await until('logs without what it lacks', async () => {
    await db.put('key', crypto.getRandomValues(new Uint8Array(20_000)));
    return others.every((node) => node.status().logBaseIndex > lastIndex + 1);
  });
  const stopping: Promise<void>[] = [];
  const back = await nodes.launch(away.id, (message) => {
    if (message.startsWith('installed a snapshot')) stopping.push(back.stop());
  });
  await until('the snapshot', () => stopping.length > 0);
  await Promise.all(stopping);
});
