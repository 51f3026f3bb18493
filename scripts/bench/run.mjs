/** `npm run bench` measures several systems in one run; see README.md. */
import { readFile, writeFile } from 'node:fs/promises';
import { cpus, release, totalmem } from 'node:os';
import { parseArgs } from 'node:util';

import { howToInstall, provide } from '../engine/system-packages.mjs';
import { CONTENDERS, contenderNamed } from './contenders/list.mjs';
import { generate } from './generator.mjs';
import { KEY_COUNT } from './keys.mjs';
import { publish } from './publish.mjs';
import { busyShare, report } from './report.mjs';
import { WORKLOADS } from './workloads.mjs';

/**
 * @typedef {{ contender: string, workload: string, repeat: number, earlier?: string }} About `earlier`: of a run of that date
 * @typedef {About & ({ figures: import('./figure-names.mjs').Figures } | { error: string })} Sample
 * @typedef {{ date: string, machine: string, node: string, seconds: number, repeats: number, scale: number, samples: Sample[] }} Run
 */

/** The largest share of busy windows. A single busy window does not change a median. */
const MAX_BUSY_SHARE = 0.1;
const WARM_UP_MS = 12_000;

const HELP = `npm run bench -- [options]

  --contenders LIST  of ${Object.keys(CONTENDERS).join(', ')}
  --workloads LIST   of ${WORKLOADS.map((each) => each.name).join(', ')}
  --repeats N        3
  --seconds S        of each window: 4
  --scale X          size of the workloads that count keys: 1
  --json FILE        keeps the figures
  --from FILE        takes kept figures instead of measuring
  --rest FILE        takes kept figures for the workloads that are not measured
  --publish          writes docs/benchmarks.md with charts, unless others used the machine
  --even-busy        publishes even if others used the machine

`;

const { values: flags } = parseArgs({
  options: {
    contenders: { type: 'string', default: Object.keys(CONTENDERS).join(',') },
    workloads: { type: 'string', default: WORKLOADS.map((each) => each.name).join(',') },
    repeats: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '4' },
    scale: { type: 'string', default: '1' },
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

/** @type {Run} */
const run = flags.from === undefined ? await measureAll() : await readRun(flags.from);
if (flags.rest !== undefined) addRest(run, await readRun(flags.rest));
if (flags.json !== undefined) await writeFile(flags.json, `${JSON.stringify(run, null, 1)}\n`);
process.stdout.write(`${report(run)}\n`);
if (flags.publish && run.samples.every((sample) => 'error' in sample)) {
  process.stderr.write('not published: there are no figures\n');
  process.exit(1);
}
if (flags.publish) {
  const busy = busyShare(run);
  if (busy > MAX_BUSY_SHARE && !flags['even-busy']) {
    const kept = flags.json ?? flags.from;
    const advice = `Run it again when nothing else runs${kept === undefined ? '' : `, or publish ${kept} with --even-busy`}.`;
    process.stderr.write(
      `not published: others ran in ${Math.round(100 * busy)} % of the windows. ${advice}\n`,
    );
    process.exit(1);
  }
  await publish(run);
}

/** @param {string} file @returns {Promise<Run>} */
async function readRun(file) {
  return JSON.parse(await readFile(file, 'utf8'));
}

/** All figures of a table must be of one machine, with the same settings. @param {Run} to @param {Run} rest */
function addRest(to, rest) {
  for (const key of /** @type {const} */ (['machine', 'node', 'seconds', 'repeats', 'scale'])) {
    if (to[key] !== rest[key])
      throw new Error(`${flags.rest}: ${key} is ${rest[key]} there, ${to[key]} here`);
  }
  const measured = new Set(to.samples.map(({ workload }) => workload));
  const others = rest.samples.filter(({ workload }) => !measured.has(workload));
  to.samples.push(...others.map((sample) => ({ earlier: rest.date, ...sample })));
}

/** Interleaves the repeats, so that changes of the machine's speed affect all contenders. */
async function measureAll() {
  const chosen = flags.contenders.split(',').map((name) => ({ name, contender: contenderNamed(name) }));
  const names = flags.workloads.split(',');
  const unknown = names.find((name) => !WORKLOADS.some((each) => each.name === name));
  if (unknown !== undefined) throw new Error(`no workload ${unknown}`);
  const required = chosen.flatMap(({ contender }) => contender.requires);
  const missing = await provide(required, (line) => process.stderr.write(`${line}\n`));
  if (missing.length > 0) throw new Error(`${howToInstall(missing)} Or choose other --contenders.`);
  const repeats = Number(flags.repeats);
  /** @type {Sample[]} */
  const samples = [];
  for (let repeat = 1; repeat <= repeats; repeat += 1) {
    for (const { name, contender } of repeat % 2 === 1 ? chosen : chosen.toReversed()) {
      const mine = WORKLOADS.filter(
        (each) =>
          names.includes(each.name) &&
          (contender.workloads === 'all' || contender.workloads.includes(each.name)),
      );
      await measure(name, contender, mine, repeat, samples);
    }
  }
  return {
    date: new Date().toISOString().slice(0, 10),
    machine: `${cpus().length} cores (${cpus()[0]?.model ?? 'unknown'}), ${Math.round(totalmem() / 2 ** 30)} GiB, Linux ${release()}`,
    node: process.version,
    seconds: Number(flags.seconds),
    repeats,
    scale: Number(flags.scale),
    samples,
  };
}

/**
 * Uses one fresh cluster of each size for the steady workloads, and one for each workload that disturbs the cluster.
 * @param {string} name @param {import('./contenders/list.mjs').Contender} contender
 * @param {readonly import('./workloads.mjs').Workload[]} workloads @param {number} repeat @param {Sample[]} samples
 */
async function measure(name, contender, workloads, repeat, samples) {
  const steady = workloads.filter((each) => !each.ownInstance);
  const groups = [
    ...[3, 5].map((nodes) => steady.filter((each) => each.nodes === nodes)),
    ...workloads.filter((each) => each.ownInstance).map((each) => [each]),
  ];
  for (const group of groups) {
    const [first] = group;
    if (first === undefined) continue;
    const ready = readyFor(name, contender, first);
    for (const workload of group) {
      process.stderr.write(`repeat ${repeat}: ${name} ${workload.name}\n`);
      const common = { contender: name, workload: workload.name, repeat };
      const settings = { measureMs: Number(flags.seconds) * 1_000, scale: Number(flags.scale) };
      try {
        const instance = await ready;
        samples.push({ ...common, figures: await workload.run({ name, contender, instance, ...settings }) });
      } catch (error) {
        // One failed workload does not discard the other figures. The report names it.
        process.stderr.write(`  failed: ${String(error)}\n`);
        samples.push({ ...common, error: String(error) });
      }
    }
    await ready.then(
      (instance) => instance.stop(),
      () => undefined,
    );
  }
}

/**
 * Starts a cluster for a workload and its group. If it rejects, it has cleaned up.
 * @param {string} name @param {import('./contenders/list.mjs').Contender} contender
 * @param {import('./workloads.mjs').Workload} first
 */
async function readyFor(name, contender, first) {
  const instance = await contender.start(first.nodes);
  if (first.ownInstance || contender.isBaseline) return instance;
  try {
    await fill(name, contender, instance);
    return instance;
  } catch (error) {
    await instance.stop();
    throw error;
  }
}

/**
 * Writes every key first, so that reads find a value and puts replace one. Then sends single and concurrent requests
 * until the JIT compilers are done: clusters run for months, so the first seconds are not representative.
 * @param {string} name @param {import('./contenders/list.mjs').Contender} contender
 * @param {import('./contenders/list.mjs').Instance} instance
 */
async function fill(name, contender, instance) {
  const targets = [instance.addressOf(await instance.leader())];
  /** @type {readonly Partial<import('./load.mjs').Order>[]} */
  const orders = [
    { keys: 'sequential', count: KEY_COUNT },
    { operation: 'put', outstanding: 1, measureMs: WARM_UP_MS / 2 },
    { operation: 'get', outstanding: 1, measureMs: WARM_UP_MS / 4 },
    { operation: 'put', outstanding: 64, measureMs: WARM_UP_MS },
  ];
  for (const order of orders) await (await generate(contender, name, targets, order)).measured;
}
