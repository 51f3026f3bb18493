/**
 * Writes `docs/internals/fault-matrix.md`: what each row requires, and the newest verdict of each row on each
 * kind of cluster.
 */
import { writeFile } from 'node:fs/promises';

import { exceedsTimeLimit } from './report-lines.ts';
import type { ClusterKind, Result, Results } from './results.ts';
import { CLUSTERS, isCountOfMissedTrials, nameOf } from './results.ts';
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
    ...playable.flatMap((each) => narrowPasses(each, published.results)),
    `- ${waiting.length} rows are [not tested yet](#not-tested-yet)`,
    '',
    '## How a row is checked',
    '',
    '**Every row must pass the same safety checks**, and a single violation fails it:',
    '',
    "- The clients' history is linearizable, so no read is stale.",
    '- Every acknowledged write is in the Raft log exactly once.',
    '- All nodes end with the same digest (state hash), and no term has two leaders.',
    '- Watches receive each change once and in order (not checked in row 65).',
    '',
    'A row also fails if its fault did not take effect. A healthy cluster sometimes misses a limit on time, throughput',
    'or counts by chance, so the row is then run again. It passes as soon as most of its runs have met all limits',
    '(1 of 1, 2 of 3, and so on up to 5 of 9), and fails at the fifth miss.',
    '',
    "Most time limits are multiples of the maximum election timeout, 600 ms. If the test machine's timers were late,",
    'each time limit is extended by four times their longest delay.',
    '',
    'In the table:',
    '',
    '- *Killed* means SIGKILL, and *paused* means frozen with open connections, as by SIGSTOP.',
    '- Network faults affect only traffic between nodes, except in row 63. In rows 10 to 19, every node must also serve',
    '  requests within 1200 ms after the partition heals.',
    '- The proxies emulate packet loss by delaying data, as TCP retransmissions would.',
    '- A row is *skipped* if the test harness cannot inject or measure its fault on that kind of cluster.',
    '- Writes *stall* while no client gets a write acknowledged.',
    '- A lease expires *on time* if it is never early, and at most 2200 ms late: one failover plus a second. Rows 29',
    '  and 64 allow another 3500 ms for the [grace period](../reference/limits.md#grace-period), in which clients reconnect to a restarted node.',
    '',
    '## Scenarios',
    '',
    'The time in parentheses is the longest write stall of the run, including any time without a quorum.',
    '[results.json](../../test/faults/matrix/results.json) has all measurements, with their limits, date and commit.',
    '',
    '| row | nodes | fault | guarantee | on processes | on containers |',
    '|---|---|---|---|---|---|',
    ...playable.map((each) => verdictRow(each, published.results)),
    '',
    ...waitingTable(waiting),
  ];
}

function summary(kind: ClusterKind, { playable, results }: Published): string {
  const able = playable.filter(({ unableOn }) => unableOn[kind] === undefined);
  const runs = able.flatMap(({ scenario }) => results[nameOf(scenario)]?.[kind] ?? []);
  const held = runs.filter(({ complaints }) => complaints.length === 0).length;
  const machines = [...new Set(runs.map(({ machine }) => machine))].join('; ');
  return `- on ${kind}: ${held} of ${able.length} scenarios passed (${runs.length === 0 ? 'no run yet' : machines})`;
}

/** Lists the limits that a row has missed although it passed, because of late timers or repeated runs. */
function narrowPasses({ scenario }: RunnableRow, results: Results): readonly string[] {
  return CLUSTERS.flatMap((kind) => {
    const result = results[nameOf(scenario)]?.[kind];
    if (result === undefined || result.complaints.length > 0) return [];
    const passed = `- row ${scenario.row} passed on ${kind}`;
    const exceeded = result.seen.filter(exceedsTimeLimit);
    return [
      ...exceeded.map((measure) => `${passed} only with the allowance for late timers; ${measure}`),
      ...result.seen.filter(isCountOfMissedTrials).map((count) => `${passed}, but ${count}`),
    ];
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
  if (result.complaints.length > 0) return `**failed**: ${result.complaints.join('; ')}`;
  return `passed (${result.longestGapMs} ms)`;
}

function waitingTable(rows: readonly PendingRow[]): readonly string[] {
  const lines = rows.map(({ row, name, waitsFor }) => line([row, name, waitsFor]));
  return ['## Not tested yet', '', '| row | fault | needs |', '|---|---|---|', ...lines];
}

function line(cells: readonly (string | number)[]): string {
  return `| ${cells.map((cell) => String(cell).replaceAll('|', '\\|')).join(' | ')} |`;
}
