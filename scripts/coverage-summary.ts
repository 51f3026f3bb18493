/** The last step of `npm run coverage`: sums vitest's per-file report by top-level directory of `src`. */
import { readFileSync } from 'node:fs';
import path from 'node:path';

const ROOT = path.resolve(import.meta.dirname, '..');
const METRICS = ['lines', 'branches', 'functions'] as const;

type Metric = (typeof METRICS)[number];
type FileCoverage = Readonly<Record<Metric, { readonly total: number; readonly covered: number }>>;

const { total: _, ...files }: Readonly<Record<string, FileCoverage>> = JSON.parse(
  readFileSync(path.join(ROOT, 'coverage/coverage-summary.json'), 'utf8'),
);

function directoryOf(file: string) {
  return path.relative(path.join(ROOT, 'src'), file).split(path.sep)[0] ?? '';
}

function percentOf(directory: string, metric: Metric) {
  let covered = 0;
  let total = 0;
  for (const [file, counts] of Object.entries(files)) {
    if (directory !== 'all' && directoryOf(file) !== directory) continue;
    covered += counts[metric].covered;
    total += counts[metric].total;
  }
  return total === 0 ? '-' : `${((100 * covered) / total).toFixed(1)}%`;
}

function printRow(label: string, cells: readonly string[]) {
  process.stdout.write(`${label.padEnd(10)}${cells.map((cell) => cell.padStart(11)).join('')}\n`);
}

printRow('directory', METRICS);
for (const directory of [...new Set(Object.keys(files).map(directoryOf).toSorted()), 'all']) {
  printRow(
    directory,
    METRICS.map((metric) => percentOf(directory, metric)),
  );
}
process.stdout.write('Unit tests only; child processes are not measured. Details: coverage/index.html\n');
