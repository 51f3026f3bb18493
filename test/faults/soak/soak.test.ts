import { appendFile } from 'node:fs/promises';
import { expect, test } from 'vitest';

import { containerCapabilities } from '../../containers/support/capabilities.ts';
import { startInContainers } from '../../containers/support/cluster.ts';
import { SUPPORTED } from '../../support/faults/faultable-cluster.ts';
import { processCapabilities } from '../../support/faults/process-capabilities.ts';
import { withFaults } from '../../support/faults/with-faults.ts';
import { Cluster } from '../../support/harness/cluster.ts';
import { reportLines } from '../scenarios/report-lines.ts';
import { runScenario } from '../scenarios/run-scenario.ts';
import type { StartCluster } from '../scenarios/scenario.ts';
import { failuresIn } from '../scenarios/scenario.ts';
import { generatePlan, planLines } from './plan.ts';
import { soakResultOf } from './soak-result.ts';
import { soakScenario } from './soak-scenario.ts';

/** The options of a lane, set by scripts/campaigns/soak.ts. */
interface Lane {
  readonly cluster: 'processes' | 'containers';
  readonly nodes?: 3 | 5;
  readonly firstSeed: number;
  readonly seedStep: number;
  /** No scenario begins after this time. */
  readonly untilMs: number;
  readonly maxScenarios: number;
  readonly file: string;
}

const CLUSTERS = {
  processes: {
    capabilities: processCapabilities(SUPPORTED),
    start: (plan) => Cluster.start(withFaults(plan)),
  },
  containers: {
    capabilities: containerCapabilities(SUPPORTED),
    start: (plan) => startInContainers({ ...plan, ownDisks: true }),
  },
} as const satisfies Record<
  Lane['cluster'],
  { readonly start: StartCluster; readonly capabilities: unknown }
>;

test('acknowledged writes survive all generated faults', { timeout: 24 * 3_600_000 }, async () => {
  const lane = laneFrom(process.env['QUORATE_SOAK']);
  const { capabilities, start } = CLUSTERS[lane.cluster];
  const broken: string[] = [];
  for (let count = 0; count < lane.maxScenarios && Date.now() < lane.untilMs; count += 1) {
    const plan = generatePlan(lane.firstSeed + count * lane.seedStep, capabilities, lane.nodes);
    if (lane.maxScenarios === 1) process.stdout.write(`${planLines(plan).join('\n')}\n`);
    const soak = soakScenario(plan);
    const report = await runScenario(soak.scenario, start);
    if (report.type === 'skipped') throw new Error(report.why);
    await appendFile(lane.file, `${JSON.stringify(soakResultOf(plan, lane.cluster, soak, report))}\n`);
    if (failuresIn(report).length > 0) broken.push(reportLines(report));
  }
  expect(broken, broken.join('\n')).toEqual([]);
});

function laneFrom(text: string | undefined): Lane {
  if (text === undefined) {
    throw new Error('a lane of a soak is started by npm run soak (scripts/campaigns/soak.ts)');
  }
  const lane: Lane = JSON.parse(text);
  return lane;
}
