import { expect, test } from 'vitest';

import { caughtUp, stateOf } from '../../support/agreement.ts';
import { type Cluster, type Database, type NodeStatus, startCluster } from '../../support/cluster.ts';
import { eventLogOf } from '../../support/event-log.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import type { Milestone } from '../../support/milestones.ts';
import { differences, type LoadResult, loadRecords, MIME_RECORDS } from '../../support/record-load.ts';
import { milliseconds, report } from '../../support/report.ts';

const IN_FLIGHT = 64;
/**
 * Sessions are part of the state and are renewed every 20 s. Without them, states can be compared across a
 * restart.
 */
const NO_SESSION = { sessions: false };

test('three nodes keep every acknowledged record at its revision when the leader is killed twice under load', {
  tags: ['long'],
}, async () => {
  await using cluster = await startCluster({ nodes: 3 });
  const db = await cluster.connect(NO_SESSION);
  const terms: number[] = [];
  const load = await loadRecords(db, MIME_RECORDS, {
    inFlight: IN_FLIGHT,
    milestones: [0.3, 0.6].map((share) => killLeader(cluster, share, terms, { restart: true })),
  });
  await verify(cluster, db, load, terms);
});

test('five nodes keep every acknowledged record at its revision when two leaders are killed and stay down', {
  tags: ['long'],
}, async () => {
  await using cluster = await startCluster({ nodes: 5 });
  const db = await cluster.connect(NO_SESSION);
  const terms: number[] = [];
  const load = await loadRecords(db, MIME_RECORDS, {
    inFlight: IN_FLIGHT,
    milestones: [0.3, 0.6].map((share) => killLeader(cluster, share, terms, { restart: false })),
  });
  expect(cluster.alive).toHaveLength(3);
  expect(await differences(db, load)).toEqual([]);
  await cluster.startAll();
  await verify(cluster, db, load, terms);
});

/**
 * Kills the current leader under load. Resolves when another leader exists and, if allowed, the killed node
 * runs again.
 */
function killLeader(
  cluster: Cluster,
  share: number,
  terms: number[],
  { restart }: { readonly restart: boolean },
): Milestone {
  return {
    share,
    async act() {
      const leader = await cluster.leader();
      terms.push((await leader.status()).term);
      await leader.kill9();
      await cluster.leader();
      if (restart) await leader.start();
    },
  };
}

async function verify(
  cluster: Cluster,
  db: Database,
  load: LoadResult,
  terms: readonly number[],
): Promise<void> {
  report(
    `${load.revisions.size} records, ${IN_FLIGHT} in flight, ${milliseconds(load.elapsedMs)}; leaders of terms ` +
      `${terms.join(' and ')} killed at ${load.reachedAt.join(' and ')} acknowledgements; ` +
      `longest gap ${milliseconds(load.longestGapMs)}; ${load.unknown} unknown settled, ${load.rejected} rejected`,
  );
  const total = MIME_RECORDS.size;
  expect(total).toBeGreaterThan(2_400);
  expect(load.reachedAt).toEqual([Math.ceil(0.3 * total), Math.ceil(0.6 * total)]);
  expect(terms[1]).toBeGreaterThan(terms[0] ?? Infinity);
  expect(load.revisions.size).toBe(total);
  expect(new Set(load.revisions.values()).size).toBe(total);
  expect(await differences(db, load)).toEqual([]);
  const before = await commonState(cluster);

  // A power cut: all nodes end without a graceful stop and restart with the data on their disks.
  await Promise.all(cluster.nodes.map((node) => node.kill9()));
  await cluster.startAll();
  expect(await differences(db, load)).toEqual([]);
  const after = await commonState(cluster);
  expect(after).toMatchObject({
    clusterId: before.clusterId,
    revision: before.revision,
    keyCount: before.keyCount,
  });
  await waitFor('the record of the outage, whose start no running node has seen', async () =>
    (await eventLogOf(cluster)).failover.find(
      ({ fromTerm, servedMs }) => fromTerm >= before.term && servedMs === null,
    ),
  );
}

/**
 * Waits until all nodes have caught up, checks that their cluster ids and states are equal, and returns the
 * status of one.
 */
async function commonState(cluster: Cluster): Promise<NodeStatus> {
  const statuses = await caughtUp(cluster);
  expect(new Set(statuses.map(({ clusterId }) => clusterId)).size).toBe(1);
  const states = statuses.map(stateOf);
  expect(new Set(states).size, states.join('\n')).toBe(1);
  return statuses[0] ?? expect.unreachable('a cluster has nodes');
}
