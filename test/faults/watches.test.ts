/**
 * @module-tag long
 * @module-tag linux
 */
import { expect, test } from 'vitest';

import { startCluster } from '../support/cluster.ts';
import { report } from '../support/report.ts';
import { testOverTrials } from '../support/trials/trials.ts';
import type { Outcome } from './audit/scenarios.ts';
import { farBehind, manyWatches, servingNodesFail, snapshotInstalled } from './audit/scenarios.ts';
import { Writers } from './audit/writers.ts';

/** The smallest allowed setting. */
const SNAPSHOTS_OFTEN = ['--snapshot-log-bytes', '65536'];

function expectNoMismatches({ revisions, watchMismatches, figures }: Outcome): void {
  report(`${revisions} revisions; ${JSON.stringify(figures)}`);
  expect(watchMismatches).toEqual([]);
}

// Guarantees: SAFETY-6, WATCH-1
testOverTrials(
  'while serving nodes are killed and paused, each watch receives every revision once, complete and in order',
  {},
  async (bound) => {
    await using cluster = await startCluster();
    const outcome = await servingNodesFail(cluster, 2);
    expectNoMismatches(outcome);
    bound(() => expect(outcome.revisions).toBeGreaterThan(100));
    bound(() => expect(outcome.figures['left a stopped node within, ms']).toBeLessThan(5_000));
  },
);

test('a paused watch gets all events from history; if that was trimmed, it is notified and continues from the compact revision', async () => {
  await using cluster = await startCluster();
  expectNoMismatches(await farBehind(cluster, 10));
});

test('a node that installs a snapshot sends its watches the changes that it contains', async () => {
  await using cluster = await startCluster({ args: SNAPSHOTS_OFTEN });
  expectNoMismatches(await snapshotInstalled(cluster));
});

test('of a thousand watches on one node, each receives only its own events, once', async () => {
  await using cluster = await startCluster();
  expectNoMismatches(await manyWatches(cluster, 10, 100));
});

// Guarantees: WATCH-1
test('a snapshot and the stream after it have no gap between them while writes continue', async () => {
  await using cluster = await startCluster({ nodes: 3 });
  const db = await cluster.connect();
  // Needs several pages.
  for (const part of [1, 2, 3]) {
    await db.transact((tx) => {
      for (let count = 0; count < 100; count += 1) tx.put(`w/before/${part}/${count}`, 'x'.repeat(10_000));
    });
  }
  const writers = new Writers(db, { lanes: 8, valueBytes: 100 });
  const state = new Map<string, number>();
  let last = Number.POSITIVE_INFINITY;
  for await (const batch of db.watch({ prefix: 'w/' }, { from: 'snapshot', progress: 100 })) {
    for (const { key, entry } of batch.events) {
      if (entry === undefined) expect(state.delete(key)).toBe(true);
      else state.set(key, entry.modRevision);
    }
    if (batch.type === 'snapshot' && batch.isLast) last = (await writers.stop()).at(-1)?.revision ?? 0;
    if (batch.revision >= last) break;
  }
  const expected = new Map<string, number>();
  for await (const { key, modRevision } of db.scan({ prefix: 'w/' })) expected.set(key, modRevision);
  expect(state).toEqual(expected);
});
