/**
 * Measures the cost of mTLS and RBAC for Quorate and etcd, in about six minutes:
 *
 *   npm run --silent build && node scripts/bench/security-cost.mjs
 *
 * A shared host can change its speed twofold within minutes, which hides this cost in `npm run bench`. Here
 * all four clusters keep running, and take turns with one second of load each.
 */
import { newestEtcd } from '../../test/support/programs/newest-etcd.mjs';
import { figure, median, spread, table } from '../../test/support/trials/figures.mjs';
import { contenderNamed, contendersOfEtcd } from './contenders/list.mjs';
import { WarmGenerator } from './generator.mjs';
import { KEY_COUNT } from './keys.mjs';
import { fill } from './scenarios/fill.mjs';
import { assertSecured } from './scenarios/secured.mjs';
import { PHASES, WORKLOADS } from './workloads.mjs';

/**
 * @typedef {import('./workloads.mjs').Trial} Trial
 * @typedef {import('./workloads.mjs').Figures} Figures
 * @typedef {{ plain: Trial, secured: Trial }} Pair
 */

/** Even, because the plain and the secured cluster swap places after each round. */
const ROUNDS = 8;
const FIRST_WARMUP_MS = 8_000;
const TURN = { warmupMs: 200, measureMs: 1_000, scale: 1 };

const ofEtcd = contendersOfEtcd(await newestEtcd());
const workloads = WORKLOADS.flatMap(({ plain }) => plain ?? []).toSorted(
  (a, b) => PHASES.indexOf(a.phase) - PHASES.indexOf(b.phase),
);
/** @type {Trial[]} */
const trials = [];
try {
  const pairs = [];
  for (const name of ['quorate', 'etcd']) {
    pairs.push({ name, plain: await start(name, false), secured: await start(name, true) });
  }
  const rows = [
    ['workload', 'system', 'plain ops/s', 'secured / plain: ops/s', 'secured / plain: server CPU/op'],
  ];
  for (const workload of workloads) {
    const results = await takeTurns(workload, pairs);
    for (const { name, plain, secured } of pairs) {
      rows.push([workload.about, name, ...compare(results.get(plain) ?? [], results.get(secured) ?? [])]);
    }
  }
  process.stdout.write(`${table(rows)}\n`);
} finally {
  await Promise.all(trials.flatMap(({ generator, instance }) => [generator.close(), instance.stop()]));
}

/** @param {string} name of the contender @param {boolean} isSecured */
async function start(name, isSecured) {
  const contender = ofEtcd[name] ?? contenderNamed(name);
  process.stderr.write(`starting ${contender.about}\n`);
  const instance = await contender.start(3, { canDelayFsync: false, hasQuorateTimeouts: false, isSecured });
  const trial = { ...TURN, name, contender, instance, generator: new WarmGenerator(name) };
  trials.push(trial);
  await fill(trial, KEY_COUNT);
  if (isSecured) await assertSecured(trial);
  return trial;
}

/**
 * Returns each cluster's figures, by round. Background work can outlast a turn, so both clusters of a pair
 * follow the other system equally often.
 * @param {import('./workloads.mjs').Workload} workload @param {readonly Pair[]} pairs
 */
async function takeTurns({ about, run }, pairs) {
  process.stderr.write(`${Math.round(process.uptime())} s: ${about}\n`);
  for (const trial of trials) await run({ ...trial, warmupMs: FIRST_WARMUP_MS });
  /** @type {Map<Trial, Figures[]>} */
  const results = new Map(trials.map((trial) => [trial, []]));
  for (let round = 0; round < ROUNDS; round += 1) {
    const order = pairs.flatMap(({ plain, secured }) =>
      round % 2 === 0 ? [plain, secured] : [secured, plain],
    );
    for (const trial of order) {
      const figures = await run(trial);
      if (figures.failed !== undefined) throw new Error(`${figures.failed} calls to ${trial.name} failed`);
      results.get(trial)?.push(figures);
    }
  }
  return results;
}

/** Returns the plain rate, and the ratios of secured to plain. @param {Figures[]} plain @param {Figures[]} secured */
function compare(plain, secured) {
  const ratios = (/** @type {keyof Figures} */ name) =>
    spread(secured.map((each, round) => Number(each[name]) / Number(plain[round]?.[name])));
  const plainRate = median(plain.map(({ opsPerSecond }) => Number(opsPerSecond)));
  return [figure(plainRate), ratios('opsPerSecond'), ratios('serverCpuUs')];
}
