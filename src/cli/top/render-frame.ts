/** Formats one screen of `quorate top`. */
import { type Column, selectFittingColumns } from '../terminal/columns.ts';
import { formatDuration, formatSize } from '../../health/format.ts';
import { formatFindings } from '../cluster/format-findings.ts';
import { colorize } from '../terminal/format-error.ts';
import { colorState } from '../cluster/status-table.ts';
import { columnWidths, formatTableRow } from '../terminal/table.ts';
import type { ClusterStats, ObservedLeaderChange, NodeStats } from './cluster-stats.ts';

const COLUMNS: readonly Column[] = [
  { name: 'NODE' },
  { name: 'STATE' },
  { name: 'LAG', rank: 2 },
  { name: 'READS/S', rank: 1 },
  { name: 'WRITES/S', rank: 0 },
  { name: 'ERRORS/S', rank: 3 },
  { name: 'P50 MS', rank: 6 },
  { name: 'P99 MS', rank: 4 },
  { name: 'SYNC MS', rank: 5 },
  { name: 'BUSY', rank: 7 },
  { name: 'MEMORY', rank: 8 },
  { name: 'CLIENT', rank: 9 },
];

export interface FrameStyle {
  readonly color: boolean;
  readonly width: number;
}

export function renderFrame(stats: ClusterStats, { color, width }: FrameStyle): readonly string[] {
  const { cluster, leader, term, revision, keys, nodes, findings, leaderChanges } = stats;
  const voters = nodes.filter(({ hasVote }) => hasVote);
  const up = voters.filter(({ state }) => state !== 'down').length;
  const leads = leader === null ? colorize(color, 'red', 'no leader') : `leader ${leader}, term ${term}`;
  const rows = [...nodes.map((node) => nodeCells(node, color)), totalCells(stats)];
  const indexes = selectFittingColumns(COLUMNS, rows, width);
  const pick = (cells: readonly string[]): readonly string[] => indexes.map((index) => cells[index] ?? '');
  const head = pick(COLUMNS.map(({ name }) => name));
  const lines = rows.map(pick);
  const widths = columnWidths([head, ...lines]);
  return [
    `${colorize(color, 'bold', cluster)}  ${up} of ${voters.length} nodes up, ${leads}, revision ${revision}, ${keys} keys`,
    ...(stats.partition === null ? [] : [colorize(color, 'red', stats.partition)]),
    '',
    colorize(color, 'bold', formatTableRow(head, widths)),
    ...lines.map((cells) => formatTableRow(cells, widths)),
    ...(findings.length === 0 ? [] : ['', ...formatFindings(findings, color)]),
    ...(leaderChanges.length === 0
      ? []
      : ['', colorize(color, 'bold', 'LEADERS'), ...leaderChanges.map(formatLeaderChange)]),
  ];
}

function nodeCells(
  { id, client, state, lag, rates, syncMs, memoryBytes }: NodeStats,
  color: boolean,
): readonly string[] {
  return [
    id,
    colorState(state, color),
    formatNumber(lag),
    formatNumber(rates?.readsPerSecond),
    formatNumber(rates?.writesPerSecond),
    formatNumber(rates?.errorsPerSecond),
    formatUpperBound(rates?.p50Ms),
    formatUpperBound(rates?.p99Ms),
    formatNumber(syncMs),
    rates === null ? '-' : `${Math.round(100 * rates.busy)} %`,
    memoryBytes === null ? '-' : formatSize(memoryBytes),
    client === '' ? '-' : client,
  ];
}

function totalCells({
  nodes,
  readsPerSecond,
  writesPerSecond,
  errorsPerSecond,
}: ClusterStats): readonly string[] {
  const hasRates = nodes.some(({ rates }) => rates !== null);
  const totals = [readsPerSecond, writesPerSecond, errorsPerSecond];
  return ['all', '', '', ...totals.map((total) => formatNumber(hasRates ? total : null))];
}

function formatLeaderChange({ leader, term, msAgo, leaderlessMs }: ObservedLeaderChange): string {
  const before = leaderlessMs === 0 ? '' : `, after ${formatDuration(leaderlessMs)} without a leader`;
  return `${leader} elected ${formatDuration(msAgo)} ago, term ${term}${before}`;
}

function formatNumber(figure: number | null | undefined): string {
  return figure === null || figure === undefined ? '-' : String(Math.round(figure));
}

/** Formats a latency as `≤5`, because it is known only as the upper bound of a histogram bucket. */
function formatUpperBound(ms: number | null | undefined): string {
  if (ms === null || ms === undefined) return '-';
  return ms === Number.POSITIVE_INFINITY ? '>10000' : `≤${ms}`;
}
