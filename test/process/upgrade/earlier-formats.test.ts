/**
 * This version takes over from nodes of the directory formats 8 and 9, which have all stopped.
 * @module-tag long
 */
import { rm } from 'node:fs/promises';
import path from 'node:path';
import { describe, expect, test, vi } from 'vitest';

import { fingerprint } from '../../property/storage/corrupt-files.ts';
import { type Cluster, type Database, type LocalNode } from '../../support/cluster.ts';
import { withFaults } from '../../support/faults/with-faults.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { contentsOf } from '../../support/store-contents.ts';
import { ArchiveJob } from '../../support/versions/archive-job.ts';
import { agreedState, reportOf, untilLevel } from '../../support/versions/cluster-report.ts';
import {
  FIRST_RELEASE,
  provideEarlierBuild,
  runQuorate,
  THIS_BUILD,
} from '../../support/versions/earlier-builds.ts';
import { ScriptedQueue } from '../../support/versions/scripted-queue.ts';
import { incrementAfterManyKeys, runWorkload, withWire } from '../../support/versions/workload.ts';
import { expectOneRange, expectToRefuse, LEVEL, startWorkloadCluster } from './fixtures.ts';
import { Recording, restoredEntries } from './recording.ts';

vi.setConfig({ testTimeout: 600_000 });

const OLD_BUILD = { tags: ['earlier-builds'] };

describe.each(['format-8', 'format-9'] as const)('a cluster of %s', (version) => {
  test('opens whole after a kill, uses the new rules, and continues its archive', OLD_BUILD, async () => {
    const old = await provideEarlierBuild(version);
    await using cluster = await startWorkloadCluster(old);
    const { dir } = cluster.backend;
    const quorate = (...args: string[]) => runQuorate(old, ...args, '--endpoints', cluster.endpoints);
    const archive = path.join(dir, 'archive');
    await using oldJob = await ArchiveJob.start(old, archive, cluster.endpoints);
    const restorePoint = await runWorkload(cluster, old);
    // One node keeps the snapshot of this backup, and the others replay their whole log.
    await quorate('snapshot', 'save', path.join(dir, 'backup.snapshot'));
    const n4 = await cluster.backend.addNode('n4');
    await quorate('member', 'add', 'n4');
    await n4.start();
    await waitFor('the removal of n1', () => quorate('member', 'remove', 'n1'));
    await cluster.node('n1').stop();
    const nodes = cluster.alive;
    const db = await cluster.connect({ only: nodes });
    await oldJob.stop();
    // The new job must fetch this entry from a node of this version, and archive it with its old rules.
    await pushScheduledJob(db, n4);
    const before = await waitFor('n4 to vote', async () => {
      const report = await reportOf(db, n4);
      expect(report.members).toEqual(['n2 voter', 'n3 voter', 'n4 voter']);
      return report;
    });

    await killAll(cluster);
    await Promise.all(nodes.map((node) => node.start()));
    expect(await reportOf(db, n4)).toEqual(before);
    await untilLevel(nodes, LEVEL);

    await using newJob = await ArchiveJob.start(THIS_BUILD, archive, cluster.endpoints);
    expect(await withWire(n4, incrementAfterManyKeys)).toBe(false);
    await pushScheduledJob(db, n4);
    expect(await schedulesOfJobs(db)).toEqual([undefined, 'nightly']);
    await agreedState(nodes);
    await newJob.stop();
    await expectOneRange(archive);
    expect(await restoredEntries(archive)).toEqual((await contentsOf(db)).entries);
    const revision = String(restorePoint.revision);
    expect(await restoredEntries(archive, '--revision', revision)).toEqual(restorePoint.entries);
  });

  test(
    'replays an entry by the old rules on every node, though no survivor knows that it is committed',
    OLD_BUILD,
    async () => {
      const old = await provideEarlierBuild(version);
      await using cluster = await startWorkloadCluster(old);
      await runWorkload(cluster, old);
      const leader = cluster.node((await agreedState(cluster.nodes)).leader);
      const [holder, stale] = cluster.nodes.filter((node) => node !== leader);
      if (holder === undefined || stale === undefined) throw new Error('the cluster lacks two followers');
      await stale.kill9();
      const db = await cluster.connect({ only: [leader] });
      await withWire(leader, incrementAfterManyKeys);
      await pushScheduledJob(db, leader);
      const before = await reportOf(db, leader);
      await killAll(cluster);
      const { committedIndex, lastIndex } = JSON.parse(
        await runQuorate(old, 'inspect', 'state', holder.dataDir, '-o', 'json'),
      );
      expect(committedIndex, 'the survivor must not know of the commit').toBeLessThan(lastIndex);

      await Promise.all([holder.start(), stale.start()]);
      expect(await reportOf(db, stale)).toEqual(before);
      // A higher level needs the support of the member that is down.
      await untilLevel([holder, stale], '0.4');
      await agreedState([holder, stale]);
      await pushScheduledJob(db, holder);

      // The old leader returns when the log has entries of both kinds.
      await leader.start();
      await untilLevel(cluster.nodes, LEVEL);
      await agreedState(cluster.nodes);
      // The stale node has stored old entries that it received from this version, and now replays them.
      await cluster.restart(stale);
      await agreedState(cluster.nodes);
      expect(await schedulesOfJobs(db)).toEqual([undefined, 'nightly']);
    },
  );

  test('gives its old log to an empty node, which replays it by the old rules', async () => {
    const recording = new Recording(version);
    await using cluster = await recording.planCluster();
    await cluster.startAll();
    const empty = cluster.node('n3');
    await cluster.wipe(empty);
    await empty.start();
    await waitFor('n3 to vote again', async () => {
      await recording.expectDataIn(cluster);
      return true;
    });
    await cluster.restart(empty);
    await recording.expectDataIn(cluster);
    expect((await empty.status()).snapshotIndex, 'a snapshot would hide the rules').toBe(0);
  });

  test('loses nothing if its first start is killed before or after any sync', {
    tags: ['cc'],
    timeout: 1_800_000,
  }, async () => {
    const recording = new Recording(version);
    let nth = 0;
    for (let hasCrashed = true; hasCrashed;) {
      nth += 1;
      await using cluster = await recording.planCluster(withFaults());
      for (const node of cluster.nodes) node.launch();
      // If one of these crashes, the other still has a majority with n3, and so reaches its own sync.
      await cluster.crashAtSync(cluster.node('n1'), nth, 'before');
      await cluster.crashAtSync(cluster.node('n2'), nth, 'after');
      await waitFor('two crashes, or the end of the first start', async () =>
        cluster.alive.length === 1 || (await isFirstStartOver(cluster.alive)) ? true : undefined,
      );
      hasCrashed = cluster.alive.length < cluster.nodes.length;
      await killAll(cluster);
      await cluster.startAll();
      await recording.expectDataIn(cluster);
    }
    // The identity, the vote and the first entries each need at least one.
    expect(nth).toBeGreaterThan(3);
  });

  test('rejects a node of 0.3.0, with its directory or with an empty one', OLD_BUILD, async () => {
    const first = await provideEarlierBuild(FIRST_RELEASE);
    const recording = new Recording(version);
    await using cluster = await recording.planCluster();
    await cluster.startAll();
    const n3 = cluster.node('n3');
    await n3.stop();
    const before = await fingerprint(n3.dataDir);
    await expectToRefuse(n3, first);
    expect(await fingerprint(n3.dataDir)).toEqual(before);
    await rm(n3.dataDir, { recursive: true });
    await expectToRefuse(n3, first);
    const db = await cluster.connect();
    expect(await contentsOf(db)).toEqual(await recording.contents());
  });
});

/** Kills the running nodes. Every node runs this version from its next start. */
async function killAll(cluster: Cluster): Promise<void> {
  await Promise.all(cluster.alive.map((node) => node.kill9()));
  for (const node of cluster.nodes) node.use();
}

/** Whether every node has applied an entry of this version, and no entry is in flight. */
async function isFirstStartOver(nodes: readonly LocalNode[]): Promise<boolean> {
  const statuses = await Promise.all(nodes.map((node) => node.status()));
  return statuses.every(
    ({ level, leader, lastIndex, appliedIndex }) =>
      level === LEVEL && leader !== null && appliedIndex === lastIndex,
  );
}

/** Pushes a job whose stored state depends on the rules: the old ones drop its schedule. */
async function pushScheduledJob(db: Database, node: LocalNode): Promise<void> {
  await withWire(node, (wire) => new ScriptedQueue(db, wire, 'scheduled').push(1, { schedule: 'nightly' }));
}

async function schedulesOfJobs(db: Database): Promise<unknown[]> {
  const states = db.scan({ prefix: '~queue/scheduled#waiting/', includeInternal: true });
  return await Array.fromAsync(states, (state) => JSON.parse(state.text()).schedule);
}
