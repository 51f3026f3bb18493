/** Prints the nodes of a cluster as a table, then the reason for each node that is not serving, then the findings. */
import type { Finding } from '../../health/finding-causes.ts';
import { formatFreeSpace, formatSize } from '../../health/format.ts';
import { type ClusterReport, type NodeReport, displayStateOf } from '../../health/report.ts';
import { isLowOnDisk, type ParsedStatus } from '../../health/status.ts';
import { formatFindings } from './format-findings.ts';
import { type Column, selectFittingColumns } from '../terminal/columns.ts';
import { colorize } from '../terminal/format-error.ts';
import type { Output, OutputRow } from '../terminal/output.ts';

/** Formats the size of a node's values in memory, followed by the size of those that are only on disk, if any. */
function formatValueSizes({ values: { memoryBytes, coldBytes } }: ParsedStatus): string {
  return coldBytes === 0
    ? formatSize(memoryBytes)
    : `${formatSize(memoryBytes)} + ${formatSize(coldBytes)} on disk`;
}

const COLUMNS: readonly Column[] = [
  { name: 'NODE' },
  { name: 'STATE' },
  { name: 'TERM', rank: 1 },
  { name: 'COMMIT', rank: 6 },
  { name: 'APPLIED', rank: 4 },
  { name: 'REVISION', rank: 2 },
  { name: 'KEYS', rank: 3 },
  { name: 'VALUES', rank: 5 },
  { name: 'DISK FREE', rank: 0 },
  { name: 'CLIENT' },
];

export async function printStatus(
  out: Output,
  report: ClusterReport,
  findings: readonly Finding[],
): Promise<void> {
  const { nodes } = report;
  const rows = nodes.map((node) => toNodeRow(node, displayStateOf(report, node), out.color));
  const indexes = selectFittingColumns(
    COLUMNS,
    rows.map(({ cells }) => cells),
    out.width,
  );
  const pick = (cells: readonly string[]): readonly string[] => indexes.map((index) => cells[index] ?? '');
  await out.printMany(
    pick(COLUMNS.map(({ name }) => name)),
    rows.map((row) => ({ ...row, cells: pick(row.cells) })),
    // Set no width limit, so that the address in the last column is never truncated and can be copied.
    Number.POSITIVE_INFINITY,
  );
  if (out.format !== 'table') return;
  for (const node of nodes) {
    const reason = notServingReason(node);
    if (reason !== null) await out.write(`${node.id}: ${reason}\n`);
  }
  if (findings.length > 0) await out.write(`\n${formatFindings(findings, out.color).join('\n')}\n`);
}

/** Returns why a node is unreachable or not serving yet; null if it serves or gives no reason. */
function notServingReason({ status, error }: NodeReport): string | null {
  if (status === null) return error;
  return status.phase === 'serving' || status.waitingFor === '' ? null : status.waitingFor;
}

function toNodeRow({ id, client, status, error }: NodeReport, state: string, color: boolean): OutputRow {
  const painted = colorState(state, color);
  // A forked node keeps its data, but has not loaded it. Its zeros would make it look empty.
  const cells =
    status === null || status.phase === 'forked'
      ? [id, painted, '-', '-', '-', '-', '-', '-', '-', client === '' ? '-' : client]
      : [
          id,
          painted,
          ...[status.term, status.commitIndex, status.appliedIndex, status.revision, status.keyCount].map(
            String,
          ),
          formatValueSizes(status),
          isLowOnDisk(status)
            ? colorize(color, 'yellow', `${formatFreeSpace(status)} (short)`)
            : formatFreeSpace(status),
          client,
        ];
  const plain = status === null ? [id, state] : [id, state, status.term, status.revision];
  return {
    json: status === null ? { id, client, reachable: false, error } : { ...status, client, reachable: true },
    raw: [...plain, client].join('\t'),
    cells,
  };
}

/** Colors a node's state: the leader green, a node that is down red, a follower plain, and all others yellow. */
export function colorState(state: string, color: boolean): string {
  if (state === 'follower') return state;
  return colorize(color, state === 'leader' ? 'green' : state === 'down' ? 'red' : 'yellow', state);
}
