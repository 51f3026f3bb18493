/** The default history retention on whole nodes, with scaled-down limits. */
import { describe, expect, test } from 'vitest';

import { DEFAULT_HISTORY } from '../../../src/wire/node-defaults.ts';
import { FRESH_SEED } from '../../support/runs.ts';
import { LinkedCluster } from './connectivity/linked-cluster.ts';

const SOFT_LIMIT = { bytes: 16 * 1_024, minAgeMs: 30_000 };
/** The minimum age, plus the intervals of time samples and of the leader's checks. */
const SETTLE_MS = SOFT_LIMIT.minAgeMs + 25_000;
const VALUE = Buffer.alloc(900);

function startCluster(seed: number, size: number): LinkedCluster {
  return new LinkedCluster(seed, size, {
    isIdle: true,
    timing: { heartbeatMs: 200, minElectionTimeoutMs: 600, maxElectionTimeoutMs: 1_200 },
    history: { ...DEFAULT_HISTORY, softLimit: SOFT_LIMIT },
    realSizes: { snapshotLogBytes: 32 * 1_024 },
  });
}

async function overwrite(cluster: LinkedCluster, times: number): Promise<void> {
  await cluster.put(Array.from({ length: times }, () => ({ key: 'key', value: VALUE })));
}

/** Returns the highest value among the running nodes. */
function highest(cluster: LinkedCluster, field: 'revision' | 'compactRevision' | 'eventCount'): number {
  return Math.max(...cluster.nodes.map(({ running }) => running?.runtime?.machine.history[field] ?? 0));
}

for (let run = 0; run < 20; run += 1) {
  const seed = (FRESH_SEED ?? 1) + run;
  const size = run % 2 === 0 ? 3 : 1;
  describe(`seed ${seed}, ${size} nodes`, { tags: run < 2 ? [] : ['long'] }, () => {
    // Guarantees: DATA-4
    test('recent history survives restarts and leader changes, and then shrinks without writes', async () => {
      const cluster = startCluster(seed, size);
      const revisions = [{ atMs: -Infinity, revision: 0 }];
      for (let round = 1; round <= 20; round += 1) {
        const atMs = cluster.nowMs;
        await overwrite(cluster, 10);
        revisions.push({ atMs, revision: highest(cluster, 'revision') });
        if (round === seed % 20 || round === 20) {
          const victims = round === 20 ? cluster.nodes : cluster.leaders;
          for (const node of victims) node.crash('kill');
          await cluster.run(2_000);
          for (const node of victims) node.start();
        }
        await cluster.run(4_000);
        const floor = revisions.findLast((each) => each.atMs <= cluster.nowMs - SOFT_LIMIT.minAgeMs);
        expect(highest(cluster, 'compactRevision')).toBeLessThanOrEqual(floor?.revision ?? 0);
      }
      await cluster.run(SETTLE_MS);
      // A change counts as about 1,000 bytes.
      expect(highest(cluster, 'eventCount')).toBeGreaterThanOrEqual(15);
      expect(highest(cluster, 'eventCount')).toBeLessThanOrEqual(17);
    });

    test('one deletion above the limit leaves the history of an idle store', async () => {
      const cluster = startCluster(seed, size);
      await cluster.put([{ key: 'key', value: Buffer.alloc(4 * SOFT_LIMIT.bytes) }]);
      cluster.send({
        type: 'delete',
        target: { start: Buffer.from('key'), end: null },
        conditions: [],
        returnPrevious: false,
      });
      await cluster.run(SOFT_LIMIT.minAgeMs - 1_000);
      expect(highest(cluster, 'compactRevision')).toBe(0);
      await cluster.run(SETTLE_MS - SOFT_LIMIT.minAgeMs);
      expect(highest(cluster, 'eventCount')).toBe(0);
    });
  });
}
