/** @module-tag long */
import { expect } from 'vitest';

import { startCluster } from '../support/cluster.ts';
import { milliseconds, report } from '../support/report.ts';
import { ElectionTrial } from '../support/trials/election-trial.ts';
import { testOverTrials } from '../support/trials/trials.ts';

const TTL_MS = 1_000;
/** Twice the longest election timeout. */
const FAILOVER_MS = 2 * 600;

testOverTrials(
  'one candidate leads at a time while leaders die or pause, and a leader that was paused too long is rejected',
  {},
  async (bound) => {
    await using cluster = await startCluster({ nodes: 3 });
    const trial = new ElectionTrial(cluster, { programs: 3, candidates: 3, ttlMs: TTL_MS });
    try {
      await trial.begin();
      const tookMs = [
        await trial.round('killed', false),
        await trial.round('paused', false),
        await trial.round('paused', true),
        await trial.round('killed', true),
      ];
      report(
        `from the end of one leader to the first write of the next: ${tookMs.map(milliseconds).join(', ')}`,
      );
      expect(await trial.violations()).toEqual([]);
      for (const each of tookMs) bound(() => expect(each).toBeLessThan(TTL_MS + FAILOVER_MS));
    } finally {
      await trial.end();
    }
  },
);
