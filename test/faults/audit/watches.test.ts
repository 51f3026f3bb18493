/**
 * @module-tag long
 * @module-tag linux
 */
import { expect, test } from 'vitest';

import { startCluster } from '../../support/cluster.ts';
import { report } from '../../support/report.ts';
import { costOfWatches } from './cost.ts';
import type { Outcome } from './scenarios.ts';
import { farBehind, manyWatches, servingNodesFail, snapshotInstalled } from './scenarios.ts';

/** Rarely takes snapshots, because the history is large and a snapshot would only copy it. */
const SNAPSHOTS_SELDOM = ['--snapshot-log-bytes', String(1024 * 1024 * 1024)];

function expectNoMismatches(what: string, { revisions, watchMismatches, figures }: Outcome): void {
  const shown = Object.entries(figures).map(([name, value]) => `${name}: ${Math.round(value)}`);
  report([what, `${revisions} revisions`, ...shown].join('; '));
  expect(watchMismatches).toEqual([]);
}

test('ten thousand watches on one node receive their events', async () => {
  await using cluster = await startCluster();
  expectNoMismatches('a crowd', await manyWatches(cluster, 10, 1_000));
});

test('the effect of watches on the speed of writes', async () => {
  await using cluster = await startCluster();
  for (const { watches, writesPerSecond, share } of await costOfWatches(cluster)) {
    report(`${watches}: ${Math.round(writesPerSecond)} writes a second, ${Math.round(share * 100)} %`);
  }
});

test('a paused node that needs a snapshot serves its watches correctly', async () => {
  await using cluster = await startCluster({ args: ['--snapshot-log-bytes', String(1024 * 1024)] });
  expectNoMismatches('a snapshot was installed', await snapshotInstalled(cluster));
});

test('a loop is paused while 200 MiB are written and the history is compacted', async () => {
  await using cluster = await startCluster({ args: SNAPSHOTS_SELDOM });
  expectNoMismatches('far behind', await farBehind(cluster, 200));
});

test('nodes that serve watches are killed and paused ten times each', async () => {
  await using cluster = await startCluster();
  expectNoMismatches('serving nodes fail', await servingNodesFail(cluster, 10));
});
