/** Formats runs as Markdown: the comparison that is published, and a report with all figures. */
import { figure, median, spread as spreadOf, table } from '../../test/support/trials/figures.ts';
import {
  COSTS,
  FAILURE_COUNTS,
  FIGURE_NAMES,
  FIGURES,
  type FigureName,
  type Figures,
  MAINTENANCE_PHASES,
} from './figure-names.ts';
import { EARLY_MS } from './generator.ts';
import type { Run } from './results.ts';
import type { Workload } from './scenarios/contract.ts';
import { MAINTENANCE, WORKLOADS } from './workloads.ts';

interface RepeatFigures {
  readonly repeat: number;
  readonly value: Figures;
}

/** One run's part of a table. The parts of several runs are joined by the labels of their rows. */
interface Columns {
  readonly head: readonly string[];
  readonly rows: readonly { readonly labels: readonly string[]; readonly cells: readonly string[] }[];
}

/** Ratios are relative to this contender. */
const PEER = 'etcd';
/** Above this share of the processors for other processes, figures are unreliable. */
const MAX_OTHERS_PERCENT = 10;

export function report(run: Run): string {
  return [
    `${run.date}, commit ${run.commit}`,
    ...ofEarlierRuns(run),
    comparison([run]),
    ...measuredWorkloads(run).map(
      (each) =>
        `### ${each.name}: ${each.about}\n\n${each === MAINTENANCE ? maintenanceDetails(run) : details(run, each)}`,
    ),
  ].join('\n\n');
}

/** Formats the conditions of the runs, and their figures side by side. */
export function comparison(runs: readonly Run[]): string {
  const section = (title: string, labels: readonly string[], columnsOf: (run: Run) => Columns) => {
    const [head = [], ...rows] = sideBySide(runs, labels, columnsOf);
    return rows.length === 0 ? [] : [`### ${title}\n\n${table([head, ...rows])}`];
  };
  const metrics = ['workload', 'metric'];
  const contenders = runs.flatMap((run) =>
    Object.entries(run.contenders).map(([name, about]) => `* **${name}**: ${about}`),
  );
  return [
    [...new Set(contenders)].join('\n'),
    ...runs.flatMap((run) => [aboutRun(run), ...warnings(run)]),
    ...section('Throughput (higher is better)', metrics, (run) => overview(run, (name) => !(name in COSTS))),
    ...section('Times and resource usage (lower is better)', metrics, (run) =>
      overview(run, (name) => name in COSTS),
    ),
    ...section('Latency (p99, ms)', ['workload'], (run) => ofSteadyWorkloads(run, 'p99Ms')),
    ...section(`Warm-up (ops/s in the first ${EARLY_MS / 1_000} s)`, ['workload'], (run) =>
      ofSteadyWorkloads(run, 'earlyPerSecond'),
    ),
    ...section('Failures in each repeat', metrics, (run) => failureCounts(run, runs)),
    ...section('The cost of mTLS and RBAC', ['workload', 'system'], securityCost),
  ].join('\n\n');
}

/** Returns the header and the rows of a table. */
function sideBySide(runs: readonly Run[], labels: readonly string[], columnsOf: (run: Run) => Columns) {
  const parts = runs.map((run) => ({ ...columnsOf(run), prefix: run.cloud === undefined ? '' : 'cloud: ' }));
  const allLabels = new Map(parts.flatMap(({ rows }) => rows.map((row) => [row.labels.join(), row.labels])));
  return [
    [...labels, ...parts.flatMap(({ head, prefix }) => head.map((name) => `${prefix}${name}`))],
    ...allLabels
      .entries()
      .map(([key, ofRow]) => [
        ...ofRow,
        ...parts.flatMap(
          ({ head, rows }) => rows.find((row) => row.labels.join() === key)?.cells ?? head.map(() => '-'),
        ),
      ]),
  ];
}

export function measuredWorkloads(...runs: readonly Run[]): Workload[] {
  const samples = runs.flatMap((run) => run.samples);
  return WORKLOADS.filter(({ name }) => samples.some((sample) => sample.workload === name));
}

/** In the order of the run. */
function contendersOf(run: Run) {
  return Object.keys(run.contenders);
}

/** One value for each repeat that has one. */
function valuesOf(run: Run, workload: Workload, contender: string, name: FigureName) {
  return samplesOf(run, workload, contender).flatMap(({ value }) => value[name] ?? []);
}

/** Relative to the peer's figure of the same repeat. There are none if it is zero in any repeat. */
export function ratiosOf(run: Run, workload: Workload, contender: string, name: FigureName): number[] {
  return divide(samplesOf(run, workload, contender), samplesOf(run, workload, PEER), name);
}

function divide(samples: readonly RepeatFigures[], divisors: readonly RepeatFigures[], name: FigureName) {
  if (divisors.some(({ value }) => value[name] === 0)) return [];
  const byRepeat = new Map(divisors.map(({ repeat, value }) => [repeat, value[name]]));
  return samples
    .map(({ repeat, value }) => (value[name] ?? Number.NaN) / (byRepeat.get(repeat) ?? Number.NaN))
    .filter((ratio) => Number.isFinite(ratio));
}

/** Compares each secured workload with the plain one of the same round. */
function securityCost(run: Run): Columns {
  const measured = measuredWorkloads(run);
  const rows = measured.flatMap((secured) => {
    const { plain } = secured;
    if (plain === undefined || !measured.includes(plain)) return [];
    return contendersOf(run).map((contender) => {
      const ratios = (name: FigureName) =>
        spread(divide(samplesOf(run, secured, contender), samplesOf(run, plain, contender), name));
      return { labels: [plain.about, contender], cells: [ratios('opsPerSecond'), ratios('serverCpuUs')] };
    });
  });
  return { head: ['secured / plain: ops/s', 'secured / plain: server CPU/op'], rows };
}

function samplesOf({ samples }: Run, { name, forEtcd = name }: Workload, contender: string): RepeatFigures[] {
  const workload = contender === PEER ? forEtcd : name;
  return samples.flatMap((sample) =>
    'figures' in sample && sample.workload === workload && sample.contender === contender
      ? [{ repeat: sample.repeat, value: sample.figures }]
      : [],
  );
}

function spread(values: readonly number[]) {
  return values.length === 1 ? figure(median(values)) : spreadOf(values);
}

function aboutRun({ machine, cloud, node, repeats, rounds, warmUpSeconds, scale }: Run) {
  const scaled = scale === 1 ? '' : ` Workloads that count keys ran at ${scale} of their size.`;
  const setup = cloud === undefined ? '**Local disk.**' : `**Cloud:** ${cloud}.`;
  return `${setup} The host had ${machine} and Node.js ${node}. Steady-state throughput was measured in ${rounds} rounds after a ${warmUpSeconds} s warm-up, and the other workloads in ${repeats} alternating repeats.${scaled}`;
}

function ofEarlierRuns({ samples }: Run): string[] {
  const dates = [...new Set(samples.flatMap(({ earlier }) => earlier ?? []))];
  return dates.map((date) => {
    const workloads = samples.flatMap(({ earlier, workload }) => (earlier === date ? [workload] : []));
    return `From an earlier run, ${date}: ${[...new Set(workloads)].join(', ')}.`;
  });
}

/** The share that other processes used, for each window that reports it. */
function othersIn(run: Run) {
  return run.samples.flatMap((sample) => ('figures' in sample ? (sample.figures.othersPercent ?? []) : []));
}

function countBusy(others: readonly number[]) {
  return others.filter((each) => each > MAX_OTHERS_PERCENT).length;
}

/** The share of windows with unreliable figures. */
export function utilization(run: Run): number {
  const others = othersIn(run);
  return countBusy(others) / Math.max(1, others.length);
}

function warnings(run: Run): string[] {
  const others = othersIn(run);
  const busy = countBusy(others);
  const failures = run.samples.flatMap((sample) =>
    'error' in sample
      ? [`${sample.contender} ${sample.workload}, repeat ${sample.repeat}: ${sample.error.split('\n')[0]}`]
      : [],
  );
  return [
    ...(busy === 0
      ? []
      : [
          `**The machine was busy**: in ${busy} of ${others.length} measurements, other processes used more than ${MAX_OTHERS_PERCENT} % of the CPU (median ${figure(median(others))} %).`,
        ]),
    ...failures.map((failure) => `**Failed**: ${failure}`),
  ];
}

function overview(run: Run, isIncluded: (name: FigureName) => boolean): Columns {
  const contenders = contendersOf(run);
  const rivals = contenders.includes(PEER) ? contenders.filter((each) => each !== PEER) : [];
  const rows = measuredWorkloads(run).flatMap((workload) =>
    workload.compared.filter(isIncluded).map((name) => ({
      labels: [workload.about, FIGURES[name]],
      cells: [
        ...medians(run, workload, name),
        ...rivals.map((contender) => spread(ratiosOf(run, workload, contender, name))),
      ],
    })),
  );
  return { head: [...contenders, ...rivals.map((contender) => `${contender} / ${PEER}`)], rows };
}

function ofSteadyWorkloads(run: Run, name: FigureName): Columns {
  const rows = measuredWorkloads(run)
    .filter(({ isSteady }) => isSteady === true)
    .map((workload) => ({ labels: [workload.about], cells: medians(run, workload, name) }));
  return { head: contendersOf(run), rows };
}

/** Lists each count of failures that is not always zero. A median would hide the failures of one repeat. */
function failureCounts(run: Run, all: readonly Run[]): Columns {
  const contenders = contendersOf(run);
  const rows = measuredWorkloads(run).flatMap((workload) =>
    FAILURE_COUNTS.flatMap((name) => {
      const countsOf = (each: Run) =>
        contenders.map((contender) => valuesOf(each, workload, contender, name));
      const ofAllRuns = all.flatMap(countsOf).flat();
      if (ofAllRuns.every((count) => count === 0)) return [];
      const cells = countsOf(run).map((counts) => counts.join(', ') || '-');
      return { labels: [workload.about, FIGURES[name]], cells };
    }),
  );
  return { head: contenders, rows };
}

/** One cell for each contender. */
function medians(run: Run, workload: Workload, name: FigureName) {
  return contendersOf(run).map((contender) => figure(median(valuesOf(run, workload, contender, name))));
}

function details(run: Run, workload: Workload) {
  const names = FIGURE_NAMES.filter((name) =>
    contendersOf(run).some((contender) => valuesOf(run, workload, contender, name).length > 0),
  );
  const rows = contendersOf(run)
    .filter((contender) => samplesOf(run, workload, contender).length > 0)
    .map((contender) => [
      contender,
      ...names.map((name) => spread(valuesOf(run, workload, contender, name))),
      spread(ratiosOf(run, workload, contender, workload.compared[0])),
    ]);
  const head = ['', ...names.map((name) => FIGURES[name]), `ratio to etcd: ${FIGURES[workload.compared[0]]}`];
  return table([head, ...rows]);
}

function maintenanceDetails(run: Run) {
  const contenders = contendersOf(run).filter((each) => samplesOf(run, MAINTENANCE, each).length > 0);
  const rows = MAINTENANCE_PHASES.flatMap(({ phase, about }) =>
    contenders.map((contender) => {
      const values = (name: FigureName) => valuesOf(run, MAINTENANCE, contender, name);
      return [
        about,
        contender,
        phase === 'steady' ? '-' : spread(values(`${phase}Seconds`)),
        spread(values(`${phase}P99Ms`)),
        spread(values(`${phase}MaxMs`)),
        values(`${phase}Failed`).join(', '),
      ];
    }),
  );
  return table([
    ['phase', 'system', 'duration, s', 'p99 ms', 'longest call, ms', 'failed calls in each run'],
    ...rows,
  ]);
}
