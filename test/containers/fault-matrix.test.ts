/**
 * @module-tag docker
 * @module-tag long
 */
import { ROWS } from '../faults/matrix/rows.ts';
import { testScenario } from '../faults/scenarios/scenario-test.ts';
import { startInContainers } from './support/cluster.ts';

/**
 * A sample with both cluster sizes and every kind of fault that containers simulate better than processes:
 * pause, isolation, one-way links, ring, constrained election, packet loss, leases and power cut.
 * test/faults/matrix/README.md says how to run all rows.
 */
const SAMPLE = new Set([6, 10, 13, 16, 18, 22, 29, 35]);

const scenarios = ROWS.flatMap((row) =>
  row.type === 'scenario' && row.only?.on !== 'processes' ? [row.scenario] : [],
);

for (const scenario of scenarios.filter(
  ({ row, maxSeconds }) => SAMPLE.has(row) && maxSeconds === undefined,
)) {
  testScenario(scenario, startInContainers, {
    tags: scenario.needs.includes('powerCut') ? ['cc'] : [],
  });
}
