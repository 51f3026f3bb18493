/**
 * Tests with bounds on real time, throughput or counts, such as leader changes. A healthy cluster misses such
 * a bound now and then, because the machine stalls or packets are lost at random. So one trial decides
 * nothing.
 *
 * - An ordinary assertion (safety, progress) fails the test at once, in any trial. It is never tried again.
 * - These tests have the tag `long`, because `npm test` must pass on a busy machine.
 * - The test repeats the trial. It passes as soon as more trials have met all their bounds than have
 *   missed one, and fails at the fifth trial that misses one. That is at most nine trials.
 *
 * If each trial misses independently with the chance p, and q = 1 - p, the test passes after k misses with
 * the chance C(k) p^k q^(k+1), where C = 1, 1, 2, 5, 14 are the Catalan numbers. The sum over k from 0 to 4
 * gives:
 *
 * | p    | the test fails      | mean trials |                                                       |
 * |------|---------------------|-------------|-------------------------------------------------------|
 * | 0.05 | once in 88,000 runs | 1.1         | false alarm; with 60 such tests, once in 1,500 runs   |
 * | 0.1  | once in 3,200 runs  | 1.2         | false alarm                                           |
 * | 0.2  | once in 137 runs    | 1.6         | the bound is too tight, or the machine is busy        |
 * | 0.5  | 25 %                | 3.4         | a regression that three of four runs overlook         |
 * | 0.9  | 89 %                | 5.0         | a regression; one trial alone would find it with 90 % |
 * | 1    | always              | 5           | a regression                                          |
 *
 * Trials are not independent on a machine that stays busy, so the full command needs a quiet one.
 */
import { chai, type TestContext, type TestOptions, test } from 'vitest';

import { report } from '../report.ts';

const MISSES_TO_FAIL = 5;
const MAX_TRIALS = 2 * MISSES_TO_FAIL - 1;
const TRIAL_TIMEOUT_MS = 90_000;

/**
 * Runs an assertion that a healthy cluster may fail by chance. A failure does not end the trial, but counts
 * as a miss.
 */
export type Bound = (assertion: () => void) => void;

/** Defines a long test whose body is one trial. `options.timeout` is the time for one trial. */
export function testOverTrials(
  title: string,
  options: Pick<TestOptions, 'tags' | 'timeout'>,
  trial: (bound: Bound, context: TestContext) => void | Promise<void>,
): void {
  const timeout = MAX_TRIALS * (options.timeout ?? TRIAL_TIMEOUT_MS);
  const tags = ['long', options.tags ?? []].flat();
  test(title, { tags, timeout }, async (context) => {
    const run = async (): Promise<readonly string[]> => {
      const misses = await missesOf((bound) => trial(bound, context));
      for (const miss of misses) report(`a trial missed a bound: ${miss}`);
      return misses;
    };
    await evaluateTrials(run);
  });
}

/** Runs one trial and returns the messages of the bounds that it missed. */
export async function missesOf(trial: (bound: Bound) => void | Promise<void>): Promise<readonly string[]> {
  const misses: string[] = [];
  await trial((assertion) => {
    try {
      assertion();
    } catch (error) {
      if (!(error instanceof chai.AssertionError)) throw error;
      misses.push(error.message);
    }
  });
  return misses;
}

/**
 * Repeats a trial, which returns its misses, until the rule at the top of this file decides. Rejects if it
 * fails.
 */
export async function evaluateTrials(trial: () => Promise<readonly string[]>): Promise<void> {
  const missed: string[] = [];
  let met = 0;
  while (missed.length < MISSES_TO_FAIL) {
    const misses = await trial();
    if (misses.length > 0) missed.push(misses.join('; '));
    else met += 1;
    if (met > missed.length) return;
  }
  throw new Error(`${missed.length} of ${missed.length + met} trials missed a bound:\n${missed.join('\n')}`);
}
