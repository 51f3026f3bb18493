/** Formats a run as Markdown: first the comparison, then all figures. */
import { figure, median, spread as spreadOf, table } from '../../test/support/trials/figures.ts';
import {
  COSTS,
  FIGURE_NAMES,
  FIGURES,
  type FigureName,
  type Figures,
  MAINTENANCE_PHASES,
} from './figure-names.ts';
import { EARLY_MS } from './generator.ts';
import type { Run } from './run.ts';
import { MAINTENANCE, WORKLOADS, type Workload } from './workloads.ts';

interface RepeatFigures {
  readonly repeat: number;
  readonly value: Figures;
}

/** Ratios are relative to this contender. */
const PEER = 'etcd';
/** Above this share of the processors for other processes, figures are unreliable. */
const MAX_OTHERS_PERCENT = 10;

export function report(run: Run): string {
  return [
    aboutRun(run),
    ...ofEarlierRuns(run),
    ...warnings(run),
    overview(run),
    ...securityCost(run),
    ...measuredWorkloads(run).map(
      (each) =>
        `### ${each.name}: ${each.about}\n\n${each === MAINTENANCE ? maintenanceDetails(run) : details(run, each)}`,
    ),
  ].join('\n\n');
}

/** The label, workload, figure and unit of each row. */
const SUMMARY_ROWS: readonly (readonly [string, string, FigureName, string])[] = [
  ['Failover after the leader is killed', 'F1', 'killMs', ' ms'],
  ["The same, etcd with Quorate's timeouts", 'F1t', 'killMs', ' ms'],
  ['Failover after the leader freezes', 'F1', 'freezeMs', ' ms'],
  ["The same, etcd with Quorate's timeouts", 'F1t', 'freezeMs', ' ms'],
  ["64 concurrent writers, each store's own client", 'W2', 'opsPerSecond', ' writes/s'],
  ["64 concurrent writers, etcd's client", 'W2go', 'opsPerSecond', ' writes/s'],
  ['64 concurrent writers, 16 KiB values', 'V1', 'opsPerSecond', ' writes/s'],
  ['One writer', 'W1', 'opsPerSecond', ' writes/s'],
  ['One writer, in the first seconds of a new cluster', 'W1new', 'opsPerSecond', ' writes/s'],
  ['2,000 quiet clients: CPU usage of all nodes', 'N2000', 'nodesCpuPercent', '% of a core'],
  ['2,000 quiet clients: time until all see a change', 'N2000', 'changeMs', ' ms'],
  ['Idle memory of the largest node, 100,000 keys', 'I1', 'rssMib', ' MiB'],
  ['Follower catch-up after 100,000 writes', 'S1', 'caughtUpMs', ' ms'],
  ['Replacing a node under load, 500,000 keys', 'U1', 'replacementSeconds', ' s'],
  ['The longest call during that replacement', 'U1', 'replacementMaxMs', ' ms'],
];

/** Formats the medians of the main workloads as a table. */
export function summary(run: Run): string {
  const rows = SUMMARY_ROWS.flatMap(([label, workloadName, name, unit]) => {
    const workload = measuredWorkloads(run).find((each) => each.name === workloadName);
    if (workload === undefined) return [];
    const columns = ['quorate', PEER].map((contender) => valuesOf(run, workload, contender, name));
    return [[label, ...columns.map((values) => (values.length === 0 ? '-' : figure(median(values)) + unit))]];
  });
  return table([['Three nodes on one machine', 'Quorate', 'etcd'], ...rows]);
}

export function measuredWorkloads(run: Run): Workload[] {
  return WORKLOADS.filter(({ name }) => run.samples.some((sample) => sample.workload === name));
}

/** In the order of the run. */
function contendersOf(run: Run) {
  return Object.keys(run.contenders);
}

/** One value for each repeat that has one. */
function valuesOf(run: Run, workload: Workload, contender: string, name: FigureName) {
  return samplesOf(run, workload, contender).flatMap(({ value }) => value[name] ?? []);
}

/** Relative to the peer's figure of the same repeat. There is no ratio to a figure of zero. */
export function ratiosOf(run: Run, workload: Workload, contender: string, name: FigureName): number[] {
  return divide(samplesOf(run, workload, contender), samplesOf(run, workload, PEER), name);
}

function divide(samples: readonly RepeatFigures[], divisors: readonly RepeatFigures[], name: FigureName) {
  const byRepeat = new Map(divisors.map(({ repeat, value }) => [repeat, value[name]]));
  return samples
    .map(({ repeat, value }) => (value[name] ?? Number.NaN) / (byRepeat.get(repeat) ?? Number.NaN))
    .filter((ratio) => Number.isFinite(ratio));
}

/** Compares each secured workload with the plain one of the same round. */
function securityCost(run: Run) {
  const measured = measuredWorkloads(run);
  const rows = measured.flatMap((secured) => {
    const { plain } = secured;
    if (plain === undefined || !measured.includes(plain)) return [];
    return contendersOf(run).map((contender) => {
      const ratios = (name: FigureName) =>
        spread(divide(samplesOf(run, secured, contender), samplesOf(run, plain, contender), name));
      return [plain.about, contender, ratios('opsPerSecond'), ratios('serverCpuUs')];
    });
  });
  const head = ['workload', 'system', 'secured / plain: ops/s', 'secured / plain: server CPU/op'];
  return rows.length === 0 ? [] : [`### The cost of mTLS and RBAC\n\n${table([head, ...rows])}`];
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

function aboutRun({ date, machine, node, commit, contenders, repeats, rounds, warmUpSeconds, scale }: Run) {
  const scaled = scale === 1 ? '' : ` Workloads that count keys ran at ${scale} of their size.`;
  const names = Object.entries(contenders).map(([name, about]) => `* **${name}**: ${about}`);
  return `${names.join('\n')}

${date}, commit ${commit}: ${machine}, Node ${node}. ${repeats} alternating repeats. Steady-state throughput was measured in ${rounds} rounds after a ${warmUpSeconds} s warm-up; "new cluster" rows have no warm-up. Results are shown as median [min..max].${scaled}`;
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

function overview(run: Run) {
  const contenders = contendersOf(run);
  const rows = measuredWorkloads(run).flatMap((workload) =>
    workload.compared.map((name) => [
      workload.about,
      `${FIGURES[name]}${name in COSTS ? ' (lower is better)' : ''}`,
      ...contenders.map((contender) => cell(run, workload, contender, name)),
      ...contenders.map((contender) =>
        name === 'opsPerSecond' ? cell(run, workload, contender, 'earlyPerSecond') : '-',
      ),
    ]),
  );
  const early = contenders.map((contender) => `${contender}, first ${EARLY_MS / 1_000} s`);
  return table([
    ['workload', 'metric: median (median of per-run ratios to etcd)', ...contenders, ...early],
    ...rows,
  ]);
}

function cell(run: Run, workload: Workload, contender: string, name: FigureName) {
  const values = valuesOf(run, workload, contender, name);
  if (values.length === 0) return '-';
  const ratios = ratiosOf(run, workload, contender, name);
  const ratio = contender === PEER || ratios.length === 0 ? '' : ` (${figure(median(ratios))}x)`;
  return `${figure(median(values))}${ratio}`;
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
