/**
 * Applies the mutants of test/simulator/mutants one at a time, and prints what finds each:
 * `npm run test:mutation -- [NAME...]`
 *
 *   NAME            only the mutants whose names begin with this; default: all
 *   --budget N      the most seeds for one mutant; default: 200 of the simulator, 20 of a file of property tests
 *   --detector JSON   tries this detector instead of the one in the table, for example '{"simulator":{"load":"heavy"}}'
 *   --jobs N        number of mutants tested in parallel; default 2
 *
 * QUORATE_SEED sets the first seed; default: the mutant's `firstSeed`, or 1. Exits with 1 if a detector
 * misses its mutant.
 */
import { parseArgs } from 'node:util';

import { MUTANTS } from '../../test/simulator/mutants/mutants.ts';
import {
  lineOf,
  MutationRunner,
  type Result,
  summaryOf,
} from '../../test/simulator/mutation/mutation-runner.ts';
import { numberOf } from '../../test/support/number-of.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    budget: { type: 'string' },
    detector: { type: 'string' },
    jobs: { type: 'string', default: '2' },
  },
});
const budget = values.budget === undefined ? undefined : numberOf('--budget', values.budget);
const unknown = positionals.find((start) => !MUTANTS.some(({ name }) => name.startsWith(start)));
if (unknown !== undefined) {
  throw new Error(`no mutant begins with "${unknown}"; test/simulator/mutants lists them`);
}
const mutants = MUTANTS.filter(
  ({ name }) => positionals.length === 0 || positionals.some((start) => name.startsWith(start)),
);

const runner = new MutationRunner();
const waiting = [...mutants];
const results: Result[] = [];
try {
  await Promise.all(Array.from({ length: numberOf('--jobs', values.jobs) }, work));
} finally {
  await runner.close();
}
process.stdout.write(`${summaryOf(results, mutants.length)}\n`);
process.exitCode = results.some(({ type }) => type === 'missed') ? 1 : 0;

async function work(): Promise<void> {
  for (let mutant = waiting.shift(); mutant !== undefined; mutant = waiting.shift()) {
    const detector = values.detector === undefined ? mutant.detector : JSON.parse(values.detector);
    const result: Result = await runner
      .testMutant({ ...mutant, detector }, budget)
      .catch((error: Error) => ({ type: 'missed', why: error.message }));
    results.push(result);
    process.stdout.write(`${lineOf(mutant.name, result)}\n`);
  }
}
