import { expect, test } from 'vitest';

import { explore, SCENARIOS } from '../../../simulator/explore/index.ts';

for (const scenario of SCENARIOS) {
  test(`the setup of ${scenario.name} runs on the Raft core`, () => {
    expect(explore(scenario, { states: 1 }).finding).toBeNull();
  });

  // The nightly workflow explores the remaining states.
  test(`${scenario.name} reaches its coverage goals without a violation in up to 60,000 states`, {
    tags: ['long'],
    timeout: 120_000,
  }, () => {
    const { finding, coverage } = explore(scenario, { states: 60_000 });
    expect(finding).toBeNull();
    expect(scenario.goals.filter((goal) => coverage[goal] === undefined)).toEqual([]);
  });
}
