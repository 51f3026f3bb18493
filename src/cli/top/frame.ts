/** Formats one screen of `quorate top`. */
import { type Column, fittingColumns } from '../terminal/columns.ts';
import { duration, sizeOf } from '../../health/figures.ts';
import { findingLines } from '../cluster/finding-lines.ts';
import { paint } from '../terminal/failure.ts';
import { paintedState } from '../cluster/status-table.ts';
import { columnWidths, tableLine } from '../terminal/table.ts';
import type { Figures, LeaderChange, NodeFigures } from './look.ts';

const COLUMNS: readonly Column[] = [
  { name: 'NODE' },
  { name: 'STATE' },
  { name: 'LAG', rank: 2 },
  { name: 'READS/S', rank: 1 },
  { name: 'WRITES/S', rank: 0 },
  { name: 'P50 MS', rank: 5 },
  { name: 'P99 MS', rank: 3 },
  { name: 'SYNC MS', rank: 4 },
  { name: 'BUSY', rank: 6 },
  { name: 'MEMORY', rank: 7 },
  { name: 'CLIENT', rank: 8 },
];

export interface Style {
  readonly color: boolean;
  readonly width: number;
}

export function frameOf(figures: Figures, { color, width }: Style): readonly string[] {
  const { cluster, leader, term, revision, keys, nodes, findings, leaderChanges } = figures;
  const voters = nodes.filter(({ hasVote }) => hasVote);
  const up = voters.filter(({ state }) => state !== 'down').length;
  const leads = leader === null ? paint(color, 'red', 'no leader') : `${leader} leads term ${term}`;
  const rows = [...nodes.map((node) => cellsOf(node, color)), totalsOf(figures)];
  const places = fittingColumns(COLUMNS, rows, width);
  const pick = (cells: readonly string[]): readonly string[] => places.map((place) => cells[place] ?? '');
  const head = pick(COLUMNS.map(({ name }) => name));
  const lines = rows.map(pick);
  const widths = columnWidths([head, ...lines]);
  return [
    `${paint(color, 'bold', cluster)}  ${up} of ${voters.length} nodes up, ${leads}, revision ${revision}, ${keys} keys`,
    '',
    paint(color, 'bold', tableLine(head, widths)),
    ...lines.map((cells) => tableLine(cells, widths)),
    ...(findings.length === 0 ? [] : ['', ...findingLines(findings, color)]),
    ...(leaderChanges.length === 0
      ? []
      : ['', paint(color, 'bold', 'LEADERS'), ...leaderChanges.map(changeLine)]),
  ];
}

function cellsOf(
  { id, client, state, lag, rates, syncMs, memoryBytes }: NodeFigures,
  color: boolean,
): readonly string[] {
  return [
    id,
    paintedState(state, color),
    text(lag),
    text(rates?.readsPerSecond),
    text(rates?.writesPerSecond),
    atMost(rates?.p50Ms),
    atMost(rates?.p99Ms),
    text(syncMs),
    rates === null ? '-' : `${Math.round(100 * rates.busy)} %`,
    memoryBytes === null ? '-' : sizeOf(memoryBytes),
    client === '' ? '-' : client,
  ];
}

function totalsOf({ nodes, readsPerSecond, writesPerSecond }: Figures): readonly string[] {
  const hasRates = nodes.some(({ rates }) => rates !== null);
  return ['all', '', '', hasRates ? text(readsPerSecond) : '-', hasRates ? text(writesPerSecond) : '-'];
}

function changeLine({ leader, term, msAgo, withoutMs }: LeaderChange): string {
  const before = withoutMs === 0 ? '' : `, after ${duration(withoutMs)} without a leader`;
  return `${leader} took over ${duration(msAgo)} ago, term ${term}${before}`;
}

function text(figure: number | null | undefined): string {
  return figure === null || figure === undefined ? '-' : String(Math.round(figure));
}

/** Formats a latency as `≤5`, because it is known only as the upper bound of a histogram bucket. */
function atMost(ms: number | null | undefined): string {
  if (ms === null || ms === undefined) return '-';
  return ms === Number.POSITIVE_INFINITY ? '>10000' : `≤${ms}`;
}
