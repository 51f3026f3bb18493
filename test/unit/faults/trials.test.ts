import { expect, test } from 'vitest';

import { evaluateTrials, missesOf } from '../../support/trials/trials.ts';

/** Plays trials that meet (`+`) or miss (`-`) their bound. Says `open` if the rule asks for a further one. */
async function verdictOn(outcomes: string): Promise<'passed' | 'failed' | 'open'> {
  let trials = 0;
  const verdict = await evaluateTrials(async () => (outcomes[trials++] === '+' ? [] : ['too slow'])).then(
    () => 'passed' as const,
    () => 'failed' as const,
  );
  return trials > outcomes.length ? 'open' : verdict;
}

async function chanceOfFailure(missChance: number, outcomes = ''): Promise<number> {
  const verdict = await verdictOn(outcomes);
  if (verdict !== 'open') return verdict === 'failed' ? 1 : 0;
  const afterMiss = await chanceOfFailure(missChance, `${outcomes}-`);
  return missChance * afterMiss + (1 - missChance) * (await chanceOfFailure(missChance, `${outcomes}+`));
}

test.each([
  ['+', 'passed'],
  ['-+', 'open'],
  ['-++', 'passed'],
  ['----+++++', 'passed'],
  ['-----', 'failed'],
  ['-+-+-+-+-', 'failed'],
])('after the trials %s the verdict is: %s', async (outcomes, verdict) => {
  expect(await verdictOn(outcomes)).toBe(verdict);
});

test.each([
  [0.05, 1 / 88_000],
  [0.1, 1 / 3_200],
  [0.2, 1 / 137],
  [0.5, 0.25],
  [0.9, 0.89],
])(
  'trials that miss with the chance %f fail as often as the table in trials.ts says',
  async (miss, failure) => {
    expect((await chanceOfFailure(miss)) / failure).toBeCloseTo(1, 1);
  },
);

test('a missed bound lets the trial continue, and any other failure aborts all trials', async () => {
  let trials = 0;
  const judged = evaluateTrials(() =>
    missesOf((bound) => {
      trials += 1;
      bound(() => expect(2, 'leader changes').toBe(0));
      expect(trials, 'safety').toBe(1);
    }),
  );
  await expect(judged).rejects.toThrow(/^safety/u);
  expect(trials).toBe(2);
});
