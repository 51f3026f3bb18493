/**
 * The measured figures that README.md quotes. Each stands in one page of docs, with its method.
 * This file reads it there, and has the words around it in the README.
 */
import { readText } from '../../tidy/repository.ts';

/** A passage of the README: its words, and the figures between them. */
interface Quote {
  readonly words: readonly string[];
  readonly figures: readonly string[];
}

const FIGURE = String.raw`\d(?:[\d.,-]*\d)?`;

function quotes(): readonly Quote[] {
  const tunedFailover = "leader failover, etcd with Quorate's timeouts";
  const [millions, gib] = find(
    'docs/reference/limits.md',
    /\*\*(\d+) million keys\*\* and \*\*(\d+) GiB of values/u,
  );
  return [
    quote`writers reach ${ratio('64 concurrent puts')}×`,
    quote`writes pause ${ratio(tunedFailover, 'write downtime after SIGKILL')}×`,
    quote`one writer reaches ${ratio('sequential puts')}×`,
    quote`under load takes ${ratio('maintenance under load', 'node replacement, duration')}×`,
    quote`needs ${ratio('idle cluster, 100,000 keys', 'RSS')}× the memory`,
    quote`64 writers get ${cloudRatio('64 concurrent puts')}× etcd's throughput, and one gets ${cloudRatio('sequential puts')}×`,
    quote`[${millions} million keys or ${gib} GiB of values]`,
  ];
}

/** Returns the README with the present figures. Throws if it lacks the words around one. */
export function withPresentFigures(readme: string): string {
  return quotes().reduce((text, each) => {
    const present = each.words.map((words, at) => `${words}${each.figures[at] ?? ''}`).join('');
    if (!patternOf(each).test(text)) throw new Error(`README.md does not say: ${present}`);
    return text.replace(patternOf(each), () => present);
  }, readme);
}

/** Finds times, sizes and ratios that come from no page. */
export function untiedFigures(readme: string): readonly string[] {
  const rest = quotes().reduce((text, each) => text.replace(patternOf(each), ''), readme);
  return rest.match(new RegExp(`${FIGURE}(?:×| (?:ms|s|writes/s|[KMG]iB|million|%))(?!\\w)`, 'gu')) ?? [];
}

function quote(words: readonly string[], ...figures: readonly (string | undefined)[]): Quote {
  return { words, figures: figures.map(String) };
}

function patternOf({ words }: Quote): RegExp {
  return new RegExp(words.map((each) => RegExp.escape(each)).join(FIGURE), 'u');
}

function find(page: string, pattern: RegExp): readonly string[] {
  const found = pattern.exec(readText(page));
  if (found === null) throw new Error(`${page} has no ${pattern.source}`);
  return found.slice(1);
}

/** Returns the rounded ratio to etcd in a row of the results of docs/reference/benchmarks.md. */
function ratio(workload: string, metric = '', column = 'quorate / etcd'): string {
  const [, results = ''] = readText('docs/reference/benchmarks.md').split('## Results');
  const rows = results
    .split('\n')
    .filter((line) => line.startsWith('|'))
    .map((line) => line.split('|').map((cell) => cell.trim()));
  const row = rows.find(([, name, figure = '']) => name === workload && figure.startsWith(metric));
  const [, median] = /^([\d.]+)/u.exec(row?.[rows[0]?.indexOf(column) ?? -1] ?? '') ?? [];
  if (median === undefined) throw new Error(`docs/reference/benchmarks.md lacks a ratio for "${workload}"`);
  return Number(median).toFixed(1);
}

function cloudRatio(workload: string): string {
  return ratio(workload, '', 'cloud: quorate / etcd');
}
