/** Writes a run to docs/reference/benchmarks.md, with its charts and raw figures in the folder beside it. */
import { mkdir, writeFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';

import { chart } from './charts.mjs';
import { CONTENDERS } from './contenders/list.mjs';
import { FIGURES } from './figure-names.mjs';
import { contendersOf, measuredWorkloads, report, valuesOf } from './report.mjs';

/**
 * @typedef {import('./run.mjs').Run} Run
 * @typedef {import('./workloads.mjs').Workload} Workload
 */

const DOCS = new URL('../../docs/reference/', import.meta.url);
export const RESULTS_FILE = fileURLToPath(new URL('benchmarks/results.json', DOCS));

const CHARTS = /** @type {const} */ ([
  { file: 'throughput', title: 'Operations a second', figure: 'opsPerSecond', workloads: 'steady' },
  { file: 'latency', title: 'Latency, 99th percentile', figure: 'p99Ms', workloads: 'steady' },
  { file: 'faults', title: 'Idle cost and faults', figure: 'compared', workloads: 'others' },
]);

/** @param {Run} run */
export async function publish(run) {
  await mkdir(new URL('benchmarks/', DOCS), { recursive: true });
  const images = [];
  for (const { file, title, figure, workloads } of CHARTS) {
    const chosen = measuredWorkloads(run).filter(
      (each) => each.compared.includes('opsPerSecond') === (workloads === 'steady'),
    );
    const panels = chosen
      .flatMap((each) =>
        (figure === 'compared' ? each.compared : [figure]).map((name) => panelOf(run, each, name)),
      )
      .filter((panel) => panel.bars.length > 0);
    if (panels.length === 0) continue;
    await writeFile(new URL(`benchmarks/${file}.svg`, DOCS), chart(title, panels, 'quorate'));
    images.push(`![${title}](benchmarks/${file}.svg)`);
  }
  await writeFile(RESULTS_FILE, `${JSON.stringify(run, null, 1)}\n`);
  await writeFile(new URL('benchmarks.md', DOCS), page(run, images));
  process.stderr.write(`written: ${fileURLToPath(new URL('benchmarks.md', DOCS))}\n`);
}

/** @param {Run} run @param {Workload} workload @param {import('./figure-names.mjs').FigureName} name */
function panelOf(run, workload, name) {
  const bars = contendersOf(run)
    .filter((contender) => CONTENDERS[contender]?.isBound !== true)
    .map((contender) => ({ name: contender, values: valuesOf(run, workload, contender, name) }))
    .filter((bar) => bar.values.length > 0);
  return { title: workload.about, unit: FIGURES[name], bars };
}

/** @param {Run} run @param {readonly string[]} images */
function page(run, images) {
  return `# Benchmarks

Three nodes and the load generator share one machine and talk over loopback, so read ratios, not absolute numbers. All systems run
with their default settings. Gets are linearizable, and values have 256 bytes. A new cluster is first left idle. Its first five seconds
of load are 2.5 s of one put at a time and 2.5 s of 64 puts in flight. Then it gets 100,000 keys and the other loads, so those
describe a cluster that is at most a minute old.

${report(run)}

## Charts

${images.join('\n\n')}

The repository has the raw figures, in \`docs/reference/benchmarks/results.json\`.
`;
}
