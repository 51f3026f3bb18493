/** Writes a run to docs/benchmarks.md, with its charts and raw figures in the folder beside it. */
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

const DOCS = new URL('../../docs/', import.meta.url);

const CHARTS = /** @type {const} */ ([
  { file: 'throughput', title: 'Operations a second', figure: 'opsPerSecond', workloads: 'steady' },
  { file: 'latency', title: 'Latency, 99th percentile', figure: 'p99Ms', workloads: 'steady' },
  { file: 'faults', title: 'Faults, growth and overload', figure: 'main', workloads: 'others' },
]);

/** @param {Run} run */
export async function publish(run) {
  await mkdir(new URL('benchmarks/', DOCS), { recursive: true });
  const images = [];
  for (const { file, title, figure, workloads } of CHARTS) {
    const chosen = measuredWorkloads(run).filter((each) => each.ownInstance === (workloads === 'others'));
    const panels = chosen
      .map((each) => panelOf(run, each, figure === 'main' ? each.main : figure))
      .filter((panel) => panel.bars.length > 0);
    if (panels.length === 0) continue;
    await writeFile(new URL(`benchmarks/${file}.svg`, DOCS), chart(title, panels, 'quorate'));
    images.push(`![${title}](benchmarks/${file}.svg)`);
  }
  await writeFile(new URL('benchmarks/results.json', DOCS), `${JSON.stringify(run, null, 1)}\n`);
  await writeFile(new URL('benchmarks.md', DOCS), page(run, images));
  process.stderr.write(`written: ${fileURLToPath(new URL('benchmarks.md', DOCS))}\n`);
}

/** @param {Run} run @param {Workload} workload @param {import('./figure-names.mjs').FigureName} name */
function panelOf(run, workload, name) {
  const bars = contendersOf(run)
    .filter((contender) => CONTENDERS[contender]?.isBaseline !== true)
    .map((contender) => ({ name: contender, values: valuesOf(run, workload.name, contender, name) }))
    .filter((bar) => bar.values.length > 0);
  return { title: `${workload.name}: ${workload.about}`, unit: FIGURES[name], bars };
}

/** @param {Run} run @param {readonly string[]} images */
function page(run, images) {
  const measured = contendersOf(run).map(
    (name) => `* **${name}**: ${CONTENDERS[name]?.about ?? 'no longer measured'}`,
  );
  return `# Benchmarks

Measured and written by \`npm run bench -- --publish\`; [its README](../scripts/bench/README.md) describes the method.
[performance.md](performance.md) explains the results and the weak points.
All nodes and the load generator share one machine and talk over loopback, so read ratios, not absolute numbers.

${measured.join('\n')}

${images.join('\n\n')}

${report(run)}

Raw figures: [results.json](benchmarks/results.json).
`;
}
