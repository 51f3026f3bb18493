import { afterAll } from 'vitest';

import { containerCapabilities } from '../../containers/support/capabilities.ts';
import { startInContainers } from '../../containers/support/cluster.ts';
import type { Capabilities } from '../../support/faults/faultable-cluster.ts';
import { SUPPORTED } from '../../support/faults/faultable-cluster.ts';
import { processCapabilities } from '../../support/faults/process-capabilities.ts';
import { withFaults } from '../../support/faults/with-faults.ts';
import { Cluster } from '../../support/harness/cluster.ts';
import type { RunnableRow } from '../scenarios/publish.ts';
import { publishMatrix } from '../scenarios/publish.ts';
import type { ClusterKind } from '../scenarios/results.ts';
import { addResults, CLUSTERS } from '../scenarios/results.ts';
import type { Report, StartCluster } from '../scenarios/scenario.ts';
import { testScenario } from '../scenarios/scenario-test.ts';
import type { ScenarioRow } from './rows.ts';
import { ROWS } from './rows.ts';

const START: Readonly<Record<ClusterKind, StartCluster>> = {
  processes: (plan) => Cluster.start(withFaults(plan)),
  containers: startInContainers,
};
const CAPABILITIES: Readonly<Record<ClusterKind, Capabilities>> = {
  processes: processCapabilities(SUPPORTED, SUPPORTED),
  containers: containerCapabilities(SUPPORTED),
};

const kind = clusterKind(process.env['QUORATE_CLUSTER'] ?? 'processes');
const wanted = process.env['QUORATE_ROWS']?.split(',').map(Number);
const reports: Report[] = [];
const playable = ROWS.flatMap((row) => (row.type === 'scenario' ? [playableOf(row)] : []));

for (const { scenario, unableOn } of playable) {
  if (unableOn[kind] !== undefined || wanted?.includes(scenario.row) === false) continue;
  testScenario(scenario, START[kind], { onReport: (report) => reports.push(report) });
}

/** A run of some rows updates only these. results.json has the date and commit of each row. */
afterAll(async () => {
  const results = await addResults(new URL('results.json', import.meta.url), kind, reports);
  const waiting = ROWS.filter((row) => row.type === 'waits');
  await publishMatrix(new URL('../../../docs/internals/fault-matrix.md', import.meta.url), {
    playable,
    waiting,
    results,
  });
});

function playableOf({ scenario, only }: ScenarioRow): RunnableRow {
  const reasons = CLUSTERS.flatMap((each) => {
    const missing = scenario.needs.flatMap((word) => {
      const capability = CAPABILITIES[each][word];
      return capability.isSupported ? [] : [`${word}: ${capability.why}`];
    });
    const why = only !== undefined && only.on !== each ? only.why : missing[0];
    return why === undefined ? [] : [[each, why] as const];
  });
  return { scenario, unableOn: Object.fromEntries(reasons) };
}

function clusterKind(text: string): ClusterKind {
  const found = CLUSTERS.find((each) => each === text);
  if (found === undefined) throw new Error(`QUORATE_CLUSTER is one of ${CLUSTERS.join(', ')}, not ${text}`);
  return found;
}
