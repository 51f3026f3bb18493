/**
 * Measures the latency of single calls in a cluster with one node and one client in each of three zones.
 * docs/reference/benchmarks.md has the method.
 *
 *   npm run --silent build
 *   node scripts/bench/zones.ts --help
 */
import { writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';

import { numberOf } from '../../test/support/number-of.ts';
import { commitOf, THIS_CHECKOUT } from './checkout.ts';
import { CONTENDER_HELP, CONTENDER_OPTIONS, prepareContenders } from './contenders/list.ts';
import { writePage, ZONES_FILE } from './publish.ts';
import { measureZones } from './zones/measure.ts';
import { type ZoneRun, zoneReport } from './zones/report.ts';

const HELP = `node scripts/bench/zones.ts [options]

${CONTENDER_HELP}
  --round-trips LIST   the round trips between zones, in milliseconds: 20,60
  --rounds N           how often each client makes each call: 15
  --publish            also writes the results into docs/reference/benchmarks.md
`;

const { values: flags } = parseArgs({
  options: {
    ...CONTENDER_OPTIONS,
    'round-trips': { type: 'string', default: '20,60' },
    rounds: { type: 'string', default: '15' },
    publish: { type: 'boolean', default: false },
    help: { type: 'boolean', short: 'h', default: false },
  },
});
if (flags.help) {
  process.stdout.write(HELP);
  process.exit(0);
}
const roundTripsMs = flags['round-trips'].split(',').map((each) => numberOf('--round-trips', each));
const rounds = numberOf('--rounds', flags.rounds);
const contenders = await prepareContenders(flags);

const run: ZoneRun = {
  date: new Date().toISOString(),
  commit: await commitOf(THIS_CHECKOUT),
  contenders: Object.fromEntries(contenders.map(({ name, contender }) => [name, contender.about])),
  rounds,
  medians: [],
};
for (const roundTripMs of roundTripsMs) {
  process.stderr.write(`${Math.round(process.uptime())} s: a round trip of ${roundTripMs} ms\n`);
  // The calls mostly wait, so the clusters can run at the same time.
  const medians = await Promise.all(contenders.map((each) => measureZones(each, roundTripMs, rounds)));
  run.medians.push(...medians.flat());
}
process.stdout.write(`${zoneReport(run)}\n`);
if (flags.publish) {
  writeFileSync(ZONES_FILE, `${JSON.stringify(run, null, 1)}\n`);
  await writePage();
}
