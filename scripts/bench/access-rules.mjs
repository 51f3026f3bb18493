/**
 * Measures the cost of access rules. Two clusters, one with rules and one without, get the same load alternately, so that
 * changes of the machine's speed affect both.
 *
 *   npm run --silent build && node scripts/bench/access-rules.mjs
 */
import { median } from '../../test/support/trials/figures.mjs';
import { contenderNamed } from './contenders/list.mjs';
import { generate } from './generator.mjs';
import { KEY_COUNT } from './keys.mjs';
import { WORKLOADS } from './workloads.mjs';

const PAIRS = 10;
const WINDOW = { warmupMs: 700, measureMs: 1_500 };
const NAMES = ['rules', 'quorate'];

const clusters = await Promise.all(NAMES.map((name) => contenderNamed(name).start(3)));
try {
  for (const cluster of clusters)
    await perSecond(cluster, { keys: 'sequential', count: KEY_COUNT, outstanding: 1_000 });
  for (const { name, order } of WORKLOADS.filter((each) => ['W3', 'R2'].includes(each.name))) {
    const ratios = [];
    for (let pair = 0; pair < PAIRS; pair += 1) {
      const rates = new Map();
      for (const cluster of pair % 2 === 0 ? clusters : clusters.toReversed())
        rates.set(cluster, await perSecond(cluster, { ...order, ...WINDOW }));
      ratios.push(rates.get(clusters[0]) / rates.get(clusters[1]));
    }
    const all = ratios.map((ratio) => ratio.toFixed(2)).join(' ');
    process.stdout.write(`${name}, with rules / without: median ${median(ratios).toFixed(2)} of ${all}\n`);
  }
} finally {
  await Promise.all(clusters.map((cluster) => cluster.stop()));
}

/** @param {import('./contenders/list.mjs').Instance} cluster @param {Partial<import('./load.mjs').Order>} order */
async function perSecond(cluster, order) {
  const targets = [cluster.addressOf(await cluster.leader())];
  const name = cluster === clusters[0] ? 'rules' : 'quorate';
  const { result } = await (await generate(contenderNamed(name), name, targets, order)).measured;
  return result.done / result.seconds;
}
