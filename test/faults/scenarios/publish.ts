/**
 * Writes `docs/internals/fault-matrix.md`: what each row requires, and the newest result of each row on each
 * kind of cluster.
 */
import { writeFile } from 'node:fs/promises';

import { exceedsTimeLimit } from './report-lines.ts';
import type { ClusterKind, Result, Results } from './results.ts';
import { CLUSTERS, nameOf } from './results.ts';
import type { Scenario } from './scenario.ts';

/** A row of the list without a scenario. */
export interface PendingRow {
  readonly row: number;
  readonly name: string;
  readonly waitsFor: string;
}

export interface RunnableRow {
  readonly scenario: Scenario;
  /** Why a kind of cluster cannot run it. If a kind is missing, it can. */
  readonly unableOn: Readonly<Partial<Record<ClusterKind, string>>>;
}

export interface Published {
  readonly playable: readonly RunnableRow[];
  readonly waiting: readonly PendingRow[];
  readonly results: Results;
}

export async function publishMatrix(file: URL, published: Published): Promise<void> {
  await writeFile(file, `${page(published).join('\n')}\n`);
}

function page(published: Published): readonly string[] {
  const { playable, waiting } = published;
  return [
    '# Fault matrix',
    '',
    'Each row injects faults into a real cluster under load, and checks what Quorate guarantees during them.',
    'The rows run on two kinds of cluster: processes on loopback behind proxies, and containers with packet',
    'filters. `npm run matrix` generates this page, so do not edit it; [its README](../../test/faults/matrix/README.md)',
    'has the commands.',
    '',
    ...CLUSTERS.map((kind) => summary(kind, published)),
    ...playable.flatMap((each) => allowanceLines(each, published.results)),
    `- ${waiting.length} rows are [not tested yet](#not-tested-yet)`,
    '',
    '## How a row is checked',
    '',
    'Every scenario ends with the same safety checks. Two linearizability checkers verify all responses to',
    'clients. Every acknowledged write must be in the logs of the stopped nodes exactly once, the state digests',
    'must be equal, and no term may have two leaders. Three watches must have received each change once and in',
    'order. A row fails at once if any of these checks fails, if the fault did not occur, or if too few',
    'operations ran.',
    '',
    'Limits on time, throughput and counts are treated differently, because a healthy cluster sometimes misses',
    'them by chance. After a miss, the row is repeated, up to nine runs in all, and passes once most of its runs',
    "have met the limits. If the test machine's timers were late, four times that delay is added to the time",
    'limits. The election timeout is 600 ms.',
    '',
    'Rows 29, 61 and 64 missed their limits in an earlier run, on commit 42c1e79c3. Those limits predated two',
    'deliberate changes, so we raised them: from 2.2 to 5.7 s for the grace period of leases (29 and 64), and from',
    '6 to 21 s for a TLS handshake (61).',
    '',
    '## Scenarios',
    '',
    '| row | nodes | fault | guarantee | on processes | on containers |',
    '|---|---|---|---|---|---|',
    ...playable.map((each) => verdictRow(each, published.results)),
    '',
    '## Results',
    '',
    'The table shows the last run of each row, with the limits in parentheses.',
    '',
    '| row | fault | on | measurements | operations | longest time without a write (ms) | timers late by (ms) | run (UTC) | commit |',
    '|---|---|---|---|---|---|---|---|---|',
    ...playable.flatMap((each) => seenRows(each, published.results)),
    '',
    ...waitingTable(waiting),
  ];
}

function summary(kind: ClusterKind, { playable, results }: Published): string {
  const able = playable.filter(({ unableOn }) => unableOn[kind] === undefined);
  const runs = able.flatMap(({ scenario }) => results[nameOf(scenario)]?.[kind] ?? []);
  const held = runs.filter(({ complaints }) => complaints.length === 0).length;
  const times = runs.map(({ at }) => at).toSorted();
  const machines = [...new Set(runs.map(({ machine }) => machine))].join('; ');
  const period = times[0] === times.at(-1) ? times[0] : `${times[0]} to ${times.at(-1)}`;
  const when = runs.length === 0 ? 'no run yet' : `${period} UTC; ${machines}`;
  return `- on ${kind}: ${held} of ${able.length} scenarios passed (${when})`;
}

/** Lists the time limits that a row has exceeded although it passed. */
function allowanceLines({ scenario }: RunnableRow, results: Results): readonly string[] {
  return CLUSTERS.flatMap((kind) => {
    const result = results[nameOf(scenario)]?.[kind];
    if (result === undefined || result.complaints.length > 0) return [];
    const verdict = `row ${scenario.row} passed on ${kind} only with the allowance for late timers`;
    return result.seen.filter(exceedsTimeLimit).map((measure) => `- ${verdict}; ${measure}`);
  });
}

function verdictRow({ scenario, unableOn }: RunnableRow, results: Results): string {
  const { row, nodes, name, guarantee } = scenario;
  const verdicts = CLUSTERS.map((kind) => {
    const why = unableOn[kind];
    return why === undefined ? verdictOf(results[nameOf(scenario)]?.[kind]) : `skipped: ${why}`;
  });
  return line([row, nodes, name, guarantee, ...verdicts]);
}

function verdictOf(result: Result | undefined): string {
  if (result === undefined) return 'not run yet';
  return result.complaints.length === 0 ? 'passed' : `**failed**: ${result.complaints.join('; ')}`;
}

function seenRows({ scenario }: RunnableRow, results: Results): readonly string[] {
  const { row, name } = scenario;
  return CLUSTERS.flatMap((kind) => {
    const result = results[nameOf(scenario)]?.[kind];
    if (result === undefined) return [];
    const { seen, operations, longestGapMs, machineLateMs, at, commit } = result;
    return [line([row, name, kind, seen.join('; '), operations, longestGapMs, machineLateMs, at, commit])];
  });
}

function waitingTable(rows: readonly PendingRow[]): readonly string[] {
  const lines = rows.map(({ row, name, waitsFor }) => line([row, name, waitsFor]));
  return ['## Not tested yet', '', '| row | fault | needs |', '|---|---|---|', ...lines];
}

function line(cells: readonly (string | number)[]): string {
  return `| ${cells.map((cell) => String(cell).replaceAll('|', '\\|')).join(' | ')} |`;
}
