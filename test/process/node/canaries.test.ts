/** @module-tag long */

import type { TestContext } from 'vitest';
import { expect, test } from 'vitest';

import { powerCutAfterFakeSyncs } from '../../faults/scenarios/machines.ts';
import { leaderInboundBlocked, leaderIsolated } from '../../faults/scenarios/partitions.ts';
import type { RunOptions } from '../../faults/scenarios/run-scenario.ts';
import { runScenario } from '../../faults/scenarios/run-scenario.ts';
import type { Scenario, StartCluster } from '../../faults/scenarios/scenario.ts';
import { LOCAL_READS, NO_CHECK_QUORUM } from '../../simulator/mutants/canaries.ts';
import { editsOf } from '../../simulator/mutants/mutant.ts';
import { Build } from '../../support/edited-build.ts';
import { withFaults } from '../../support/faults/with-faults.ts';
import { Cluster } from '../../support/harness/cluster.ts';

/**
 * Proves that the scenarios can fail: each of these unsafe variants must make its scenario fail for the
 * expected reason.
 */
const UNSAFE = [
  {
    variant: 'local reads that pass for linearizable',
    mutant: LOCAL_READS,
    scenario: { ...leaderIsolated, load: { readers: true } },
    reason: /not linearizable/,
  },
  {
    variant: 'a leader without CheckQuorum',
    mutant: NO_CHECK_QUORUM,
    scenario: leaderInboundBlocked,
    reason: /steps down: not within/,
  },
] as const;

test.for(UNSAFE)('the scenario detects $variant', async ({ mutant, scenario, reason }, context) => {
  const build = await Build.edited(editsOf(mutant));
  try {
    expect(await complaintsOf(context, scenario, { main: build.main })).toMatch(reason);
  } finally {
    await build.dispose();
  }
});

test('after a power cut, the audit reports acknowledged writes that were never synced', {
  tags: ['cc'],
}, async (context) => {
  // Nodes that have detected the loss never elect a leader, so the run must not wait for one.
  expect(await complaintsOf(context, powerCutAfterFakeSyncs, { endAfter: LOST })).toMatch(LOST);
});

/** Either the nodes themselves detect the lost data, or they restart and the audit detects it. */
const LOST = /acknowledged \d+ times, in the log 0 times|nodes have lost acknowledged entries/;

async function complaintsOf(
  context: TestContext,
  scenario: Scenario,
  { main, ...run }: RunOptions & { readonly main?: string },
): Promise<string> {
  const options = main === undefined ? {} : { main };
  const start: StartCluster = (plan) => Cluster.start(withFaults({ ...plan, ...options }));
  const report = await runScenario(scenario, start, { ...run, evidence: false });
  if (report.type === 'skipped') return context.skip(report.why);
  return report.violations.join('\n');
}
