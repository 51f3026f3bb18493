/** @module-tag long */
import { expect, test } from 'vitest';

import { QuorateError } from '../../src/client/index.ts';
import { startCluster } from '../support/cluster.ts';
import { withFaults } from '../support/faults/with-faults.ts';
import { Cluster } from '../support/harness/cluster.ts';
import { report } from '../support/report.ts';
import { testScenario } from './scenarios/scenario-test.ts';
import { exactlyOnce } from './scenarios/sessions.ts';

const WRITERS = 16;
const KILLS = 3;
const WRITES_BETWEEN = 150;

testScenario(exactlyOnce(1_000), (plan) => Cluster.start(withFaults(plan)));

test('with default settings, writers see a killed leader as a pause and get no error', async () => {
  await using cluster = await startCluster({ nodes: 3 });
  const db = await cluster.connect();
  const errors: string[] = [];
  let acknowledged = 0;
  const end = new AbortController();
  const writers = Array.from({ length: WRITERS }, async () => {
    while (!end.signal.aborted) {
      try {
        await db.increment('hits', 1n);
        acknowledged += 1;
      } catch (error) {
        if (!QuorateError.is(error)) throw error;
        errors.push(`${error.code} ${error.outcome}`);
      }
    }
  });
  for (let kill = 0; kill < KILLS; kill += 1) {
    const enough = acknowledged + WRITES_BETWEEN;
    await expect.poll(() => acknowledged, { timeout: 20_000 }).toBeGreaterThan(enough);
    const leader = await cluster.leader();
    await leader.kill9();
    await leader.start();
  }
  end.abort();
  await Promise.all(writers);
  report(
    `${acknowledged} increments by ${WRITERS} writers, ${KILLS} leaders killed, ${errors.length} errors`,
  );
  expect(errors).toEqual([]);
  expect(Number((await db.get('hits'))?.text())).toBe(acknowledged);
});
