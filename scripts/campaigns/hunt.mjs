/**
 * Plants the bugs of test/sim/planted one at a time, and prints what finds each: `npm run hunt -- [NAME...]`
 *
 *   NAME            only the bugs whose names begin with this; default: all
 *   --budget N      the most seeds for one bug; default: 200 of the simulator, 20 of a file of property tests
 *   --finder JSON   tries this finder instead of the one in the table, for example '{"simulator":{"load":"heavy"}}'
 *   --jobs N        number of parallel hunts; default 2
 *
 * QUORATE_SEED sets the first seed; default: the bug's `firstSeed`, or 1. Exits with 1 if a finder misses its bug.
 */
import { parseArgs } from 'node:util';

import { BUGS } from '../../test/sim/planted/bugs.mjs';
import { Build } from '../../test/support/planted/build.mjs';
import { Hunter, lineOf, summaryOf } from '../../test/support/planted/hunter.mjs';
import { numberOf } from '../../test/support/number-of.mjs';

/** @typedef {import('../../test/support/planted/hunter.mjs').Result} Result */

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { budget: { type: 'string' }, finder: { type: 'string' }, jobs: { type: 'string', default: '2' } },
});
const budget = values.budget === undefined ? undefined : numberOf('--budget', values.budget);
const unknown = positionals.find((start) => !BUGS.some(({ name }) => name.startsWith(start)));
if (unknown !== undefined)
  throw new Error(`no planted bug begins with "${unknown}"; test/sim/planted lists them`);
const bugs = BUGS.filter(
  ({ name }) => positionals.length === 0 || positionals.some((start) => name.startsWith(start)),
);

const sound = await Build.sound();
const hunter = new Hunter(sound.entry);
const waiting = [...bugs];
/** @type {Result[]} */
const results = [];
try {
  await Promise.all(Array.from({ length: numberOf('--jobs', values.jobs) }, work));
} finally {
  await hunter.close();
  await sound.dispose();
}
process.stdout.write(`${summaryOf(results, bugs.length)}\n`);
process.exitCode = results.some(({ type }) => type === 'missed') ? 1 : 0;

async function work() {
  for (let bug = waiting.shift(); bug !== undefined; bug = waiting.shift()) {
    const finder = values.finder === undefined ? bug.finder : JSON.parse(values.finder);
    /** @type {Result} */
    const result = await hunter
      .hunt({ ...bug, finder }, budget)
      .catch((/** @type {Error} */ error) => ({ type: 'missed', why: error.message }));
    results.push(result);
    process.stdout.write(`${lineOf(bug.name, result)}\n`);
  }
}
