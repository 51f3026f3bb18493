import { expect, type TestOptions } from 'vitest';

import { report as print } from '../../support/report.ts';
import { testOverTrials } from '../../support/trials/trials.ts';
import { reportLines } from './report-lines.ts';
import { runScenario } from './run-scenario.ts';
import type { Report, Scenario, StartCluster } from './scenario.ts';

interface ScenarioTest extends Pick<TestOptions, 'tags'> {
  /** Receives the report of each trial. */
  readonly onReport?: (report: Report) => void;
}

/** Defines the test of a scenario. A violation fails it at once; missed bounds are checked over trials. */
export function testScenario(
  scenario: Scenario,
  start: StartCluster,
  { onReport, ...options }: ScenarioTest = {},
): void {
  const { name, guarantee, maxSeconds } = scenario;
  const limit = maxSeconds === undefined ? {} : { timeout: maxSeconds * 1_000 };
  testOverTrials(
    `Fault: ${name}. Guarantee: ${guarantee}`,
    { ...options, ...limit },
    async (bound, context) => {
      const report = await runScenario(scenario, start);
      if (report.type === 'skipped') return context.skip(report.why);
      onReport?.(report);
      print(reportLines(report));
      expect(report.violations, reportLines(report)).toEqual([]);
      for (const miss of report.misses) bound(() => expect.fail(miss));
    },
  );
}
