/** Prints the nodes of a cluster as a table, then the reason for each node that is not serving, then the findings. */
import type { Finding } from '../../health/causes.ts';
import { freeOf, sizeOf } from '../../health/figures.ts';
import { type ClusterReport, type NodeReport, stateOf } from '../../health/report.ts';
import { isShort, type KnownStatus } from '../../health/status.ts';
import { findingLines } from './finding-lines.ts';
import { type Column, fittingColumns } from '../terminal/columns.ts';
import { paint } from '../terminal/failure.ts';
import type { Output, Shown } from '../terminal/output.ts';

/** Formats the size of a node's values in memory, followed by the size of those that are only on disk, if any. */
function valuesOf({ values: { memoryBytes, coldBytes } }: KnownStatus): string {
  return coldBytes === 0 ? sizeOf(memoryBytes) : `${sizeOf(memoryBytes)} + ${sizeOf(coldBytes)} on disk`;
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

export async function showStatus(
  out: Output,
  report: ClusterReport,
  findings: readonly Finding[],
): Promise<void> {
  const { nodes } = report;
  const rows = nodes.map((node) => nodeForms(node, stateOf(report, node), out.color));
  const places = fittingColumns(
    COLUMNS,
    rows.map(({ cells }) => cells),
    out.width,
  );
  const pick = (cells: readonly string[]): readonly string[] => places.map((place) => cells[place] ?? '');
  await out.many(
    pick(COLUMNS.map(({ name }) => name)),
    rows.map((row) => ({ ...row, cells: pick(row.cells) })),
    // Set no width limit, so that the address in the last column is never truncated and can be copied.
    Number.POSITIVE_INFINITY,
  );
  if (out.format !== 'table') return;
  for (const node of nodes) {
    const reason = reasonOf(node);
    if (reason !== null) await out.write(`${node.id}: ${reason}\n`);
  }
  if (findings.length > 0) await out.write(`\n${findingLines(findings, out.color).join('\n')}\n`);
}

/** Returns why a node is unreachable or not serving yet; null if it serves or gives no reason. */
function reasonOf({ status, error }: NodeReport): string | null {
  if (status === null) return error;
  return status.phase === 'serving' || status.waitingFor === '' ? null : status.waitingFor;
}

function nodeForms({ id, client, status, error }: NodeReport, state: string, color: boolean): Shown {
  const painted = paintedState(state, color);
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
          valuesOf(status),
          isShort(status) ? paint(color, 'yellow', `${freeOf(status)} (short)`) : freeOf(status),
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
export function paintedState(state: string, color: boolean): string {
  if (state === 'follower') return state;
  return paint(color, state === 'leader' ? 'green' : state === 'down' ? 'red' : 'yellow', state);
}
