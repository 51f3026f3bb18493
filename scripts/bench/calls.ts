/**
 * Times every feature through each interface, one call at a time, and compares each call with the commits and
 * reads that it needs. README.md has the method.
 *
 *   npm run --silent build
 *   node scripts/bench/calls.ts --help
 */
import { writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';

import { numberOf } from '../../test/support/number-of.ts';
import { type Measured, report } from './calls/report.ts';
import { type Entrant, measureRow, warmUp } from './calls/rounds.ts';
import { ROWS } from './calls/rows.ts';
import { CONTENDER_HELP, CONTENDER_OPTIONS, prepareContenders } from './contenders/list.ts';

const HELP = `node scripts/bench/calls.ts [options]

${CONTENDER_HELP}
  --rows PATTERN       the rows whose names match this regular expression: all
  --seconds S          the least time for each row: 0.3
  --rounds N           the least number of rounds for each row: 5
  --warm-up S          of plain puts and gets, before the first row: 3
  --json FILE          saves the results after each row

${ROWS.map(({ name }) => `  ${name}`).join('\n')}
`;

const { values: flags } = parseArgs({
  options: {
    ...CONTENDER_OPTIONS,
    rows: { type: 'string', default: '' },
    seconds: { type: 'string', default: '0.3' },
    rounds: { type: 'string', default: '5' },
    'warm-up': { type: 'string', default: '3' },
    json: { type: 'string' },
    help: { type: 'boolean', short: 'h', default: false },
  },
});
if (flags.help) {
  process.stdout.write(HELP);
  process.exit(0);
}
const rows = ROWS.filter(({ name }) => new RegExp(flags.rows, 'u').test(name));
if (rows.length === 0) throw new Error(`no row matches ${flags.rows}; --help lists them`);
const duration = {
  minRounds: numberOf('--rounds', flags.rounds),
  minMs: 1_000 * numberOf('--seconds', flags.seconds),
};
const warmUpMs = 1_000 * numberOf('--warm-up', flags['warm-up']);

await using clusters = new AsyncDisposableStack();
const entrants: Entrant[] = [];
for (const each of await prepareContenders(flags)) {
  const instance = clusters.adopt(await each.contender.start(3), (started) => started.stop());
  entrants.push({ ...each, instance });
}
for (const entrant of entrants) await warmUp(entrant, warmUpMs);

const measured: Measured[] = [];
const failures: string[] = [];
for (const row of rows) {
  process.stderr.write(`${Math.round(process.uptime())} s: ${row.name}\n`);
  try {
    measured.push({ name: row.name, needs: row.needs, latencies: await measureRow(row, entrants, duration) });
  } catch (error) {
    failures.push(`**Failed**: ${row.name}: ${String(error).slice(0, 300)}`);
    process.exitCode = 1;
  }
  if (flags.json !== undefined) writeFileSync(flags.json, `${JSON.stringify(measured, null, 1)}\n`);
}
const about = entrants.map(({ name, contender }) => `* **${name}**: ${contender.about}`).join('\n');
const names = entrants.map(({ name }) => name);
process.stdout.write(`${[about, report(measured, names), ...failures].join('\n\n')}\n`);
