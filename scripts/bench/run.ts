/** `npm run bench` measures several systems in one run; see README.md. */
import { cpus, release, totalmem } from 'node:os';
import { parseArgs } from 'node:util';

import { commitOf, THIS_CHECKOUT } from './checkout.ts';
import { etcdGenerator } from './contenders/etcd.ts';
import {
  CONTENDER_HELP,
  CONTENDER_OPTIONS,
  type NamedContender,
  prepareContenders,
} from './contenders/list.ts';
import { measure } from './measure.ts';
import { publish, publishedFileOf } from './publish.ts';
import { report, utilization } from './report.ts';
import { type Run, readRun, writeRun } from './results.ts';
import type { Workload } from './scenarios/contract.ts';
import { ROUNDS_PER_REPEAT, takeTurns } from './take-turns.ts';
import { DEFAULT_WORKLOADS, WORKLOADS } from './workloads.ts';

/** The largest share of busy windows. A single busy window does not change a median. */
const MAX_BUSY_SHARE = 0.1;

const HELP = `npm run bench -- [options]

${CONTENDER_HELP}
  --workloads LIST     those with * below; or all
  --repeats N          3; throughput is measured in ${ROUNDS_PER_REPEAT} rounds for each
  --seconds S          measurement duration: 3; a turn of a throughput workload lasts at most 1
  --warm-up S          before each workload: 20
  --scale X            size of the workloads that count keys: 1
  --cloud TEXT         describes the volumes and the link of the options above, and marks the figures as a cloud's
  --json FILE          saves the results after each workload; with --publish: in docs/reference/benchmarks
  --from FILE          uses saved results instead of measuring
  --rest FILE          uses saved results for the workloads that are not measured
  --publish            writes docs/reference/benchmarks.md with its chart, unless the host was busy
  --even-busy          publishes even if the host was busy

${WORKLOADS.map((each) => `  ${DEFAULT_WORKLOADS.includes(each) ? '*' : ' '} ${each.name.padEnd(7)} ${each.about}`).join('\n')}
`;

const { values: flags } = parseArgs({
  options: {
    ...CONTENDER_OPTIONS,
    workloads: { type: 'string', default: DEFAULT_WORKLOADS.map((each) => each.name).join(',') },
    repeats: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '3' },
    'warm-up': { type: 'string', default: '20' },
    scale: { type: 'string', default: '1' },
    cloud: { type: 'string' },
    json: { type: 'string' },
    from: { type: 'string' },
    rest: { type: 'string' },
    publish: { type: 'boolean', default: false },
    'even-busy': { type: 'boolean', default: false },
    help: { type: 'boolean', short: 'h', default: false },
  },
});
if (flags.help) {
  process.stdout.write(HELP);
  process.exit(0);
}
if (flags.publish && flags.baseline !== undefined) {
  throw new Error('the published page has no column for --baseline');
}
if (flags.publish && (flags.cloud === undefined) !== (flags.volumes === undefined)) {
  throw new Error('with --publish, --cloud and --volumes need each other');
}

const jsonFile =
  flags.json ?? (flags.publish && flags.from === undefined ? publishedFileOf(flags) : undefined);
// Read first, because the run may overwrite this file.
const kept = flags.rest === undefined ? undefined : await readRun(flags.rest);
const run = flags.from === undefined ? await measureAll() : await readRun(flags.from);
if (kept !== undefined) addRest(run, kept);
keep(run);
process.stdout.write(`${report(run)}\n`);
if (flags.publish && run.samples.every((sample) => 'error' in sample)) {
  process.stderr.write('not published: there are no figures\n');
  process.exit(1);
}
if (flags.publish) {
  const busy = utilization(run);
  if (busy > MAX_BUSY_SHARE && !flags['even-busy']) {
    const advice = `Run it again when nothing else runs, or add --from ${jsonFile ?? flags.from} --even-busy.`;
    process.stderr.write(
      `not published: others ran in ${Math.round(100 * busy)} % of the windows. ${advice}\n`,
    );
    process.exit(1);
  }
  await publish(run);
}
if (run.samples.some((sample) => 'error' in sample)) process.exitCode = 1;

/** All figures of a table must be of one machine, with the same settings. */
function assertSameSettings(to: Run, rest: Run) {
  for (const key of ['machine', 'cloud', 'node', 'seconds', 'warmUpSeconds', 'repeats', 'scale'] as const) {
    if (to[key] !== rest[key]) {
      throw new Error(`${flags.rest}: ${key} is ${rest[key]} there, ${to[key]} here`);
    }
  }
}

function addRest(to: Run, rest: Run) {
  assertSameSettings(to, rest);
  to.contenders = { ...rest.contenders, ...to.contenders };
  const measured = new Set(to.samples.map(({ workload }) => workload));
  const others = rest.samples.filter(({ workload }) => !measured.has(workload));
  to.samples.push(...others.map((sample) => ({ earlier: rest.date, ...sample })));
}

function keep(result: Run) {
  if (jsonFile !== undefined) writeRun(jsonFile, result);
}

async function measureAll() {
  const workloads = chooseWorkloads();
  const contenders = await prepareContenders(flags);
  // Compiled now, so that no cluster waits for it.
  await etcdGenerator();
  const result: Run = {
    date: new Date().toISOString().slice(0, 10),
    machine: `${cpus().length} cores (${cpus()[0]?.model ?? 'unknown'}), ${Math.round(totalmem() / 2 ** 30)} GiB, Linux ${release()}`,
    ...(flags.cloud !== undefined && { cloud: flags.cloud }),
    node: process.version,
    commit: await commitOf(THIS_CHECKOUT),
    contenders: Object.fromEntries(contenders.map(({ name, contender }) => [name, contender.about])),
    seconds: Number(flags.seconds),
    warmUpSeconds: Number(flags['warm-up']),
    repeats: 0,
    rounds: ROUNDS_PER_REPEAT * Number(flags.repeats),
    scale: Number(flags.scale),
    samples: [],
  };
  // A mismatch must show before the run spends its time and overwrites the saved results.
  if (kept !== undefined) assertSameSettings({ ...result, repeats: Number(flags.repeats) }, kept);
  await addSamples(result, contenders, workloads);
  return result;
}

/**
 * Measures throughput on warm clusters that take turns. The other workloads get fresh clusters in each
 * repeat, with the contenders in alternating order.
 */
async function addSamples(
  result: Run,
  contenders: readonly NamedContender[],
  workloads: readonly Workload[],
) {
  const settings = {
    warmupMs: result.warmUpSeconds * 1_000,
    measureMs: result.seconds * 1_000,
    scale: result.scale,
  };
  const add = async (contender: NamedContender, repeat: number, chosen: readonly Workload[]) => {
    for await (const sample of measure({ ...contender, ...settings, repeat }, chosen)) {
      result.samples.push(sample);
      keep(result);
    }
  };
  const repeated = workloads.filter((each) => !each.isSteady);
  const steady = workloads.filter((each) => each.isSteady);
  const entrants = contenders.map((each) => ({ ...each, ...settings }));
  for await (const sample of takeTurns(entrants, steady, result.rounds)) {
    result.samples.push(sample);
    keep(result);
  }
  for (let repeat = 1; repeat <= Number(flags.repeats); repeat += 1) {
    for (const cluster of new Set(repeated.map((each) => each.cluster))) {
      const chosen = repeated.filter((each) => each.cluster === cluster);
      for (const each of repeat % 2 === 1 ? contenders : contenders.toReversed()) {
        await add(each, repeat, chosen);
      }
    }
    result.repeats = repeat;
    keep(result);
  }
}

function chooseWorkloads() {
  if (flags.workloads === 'all') return WORKLOADS;
  const names = flags.workloads.split(',');
  const unknown = names.find((name) => !WORKLOADS.some((each) => each.name === name));
  if (unknown !== undefined) throw new Error(`no workload ${unknown}; --help lists them`);
  const ofEtcd = WORKLOADS.flatMap(({ name, forEtcd }) => (names.includes(name) ? (forEtcd ?? []) : []));
  return WORKLOADS.filter(({ name }) => names.includes(name) || ofEtcd.includes(name));
}
