/**
 * @module-tag linux
 * @module-tag long
 */

import type { FaultName } from '../support/faults/faultable-cluster.ts';
import { withFaults } from '../support/faults/with-faults.ts';
import { Cluster } from '../support/harness/cluster.ts';
import { ROWS } from './matrix/rows.ts';
import { testScenario } from './scenarios/scenario-test.ts';

/**
 * The scenarios that do not run in containers (test/containers/fault-matrix.test.ts), a failing sync, jumping
 * clocks and a wrong state. `npm run matrix` runs all of them.
 */
const SAMPLE = new Set([3, 7, 8, 17, 20, 26, 32, 39, 51]);
const FAULTS_OF_THE_SHIM = new Set<FaultName>(['clockJump', 'failSync']);

const scenarios = ROWS.flatMap((row) => (row.type === 'scenario' ? [row.scenario] : []));

for (const scenario of scenarios.filter(
  ({ row, maxSeconds }) => SAMPLE.has(row) && maxSeconds === undefined,
)) {
  const needsShim = scenario.needs.some((fault) => FAULTS_OF_THE_SHIM.has(fault));
  testScenario(scenario, (plan) => Cluster.start(withFaults(plan)), {
    tags: needsShim ? ['cc'] : [],
  });
}
