/** Prints the nodes of a cluster as a table, then why nodes do not serve, then the zones and the findings. */

import { isLowOnDisk, type NodeStatus } from '../../admin/status.ts';
import { formatDuration, formatSize } from '../../base/format.ts';
import type { ClusterHealth } from '../../health/diagnose.ts';
import {
  type ClusterReport,
  currentMembers,
  displayStateOf,
  type NodeReport,
  progressOf,
} from '../../health/report.ts';
import { formatFreeSpace } from '../../health/resources.ts';
import { type Cell, styledCell } from '../terminal/cell.ts';
import { type Column, selectFittingColumns } from '../terminal/columns.ts';
import type { Output, OutputRow } from '../terminal/output.ts';
import { formatFindings } from './format-findings.ts';
import { formatZones } from './format-zones.ts';

/**
 * Formats the size of a node's values in memory, followed by the size of those that are only on disk, if any.
 */
function formatValueSizes({ values: { memoryBytes, coldBytes } }: NodeStatus): string {
  return coldBytes === 0
    ? formatSize(memoryBytes)
    : `${formatSize(memoryBytes)} + ${formatSize(coldBytes)} on disk`;
}

const COLUMNS: readonly Column[] = [
  { name: 'NODE' },
  { name: 'ZONE' },
  { name: 'STATE' },
  { name: 'LAG' },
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
  { findings, zones }: Pick<ClusterHealth, 'findings' | 'zones'>,
): Promise<void> {
  const { nodes } = report;
  const rows = nodes.map((node) => toNodeRow(report, node, out.color));
  const indexes = selectFittingColumns(
    COLUMNS,
    rows.map(({ cells }) => cells),
    out.width,
  );
  const pick = <T extends Cell>(cells: readonly T[]): readonly T[] =>
    cells.filter((_, index) => indexes.includes(index));
  await out.printMany(
    pick(COLUMNS.map(({ name }) => name)),
    rows.map((row) => ({ ...row, cells: pick(row.cells) })),
    // Set no width limit, so that the address in the last column is never truncated and can be copied.
    Number.POSITIVE_INFINITY,
  );
  if (out.format !== 'table') return;
  for (const node of nodes) {
    const reason = notServingReason(node);
    if (reason !== null) await out.writeText(`${node.id}: ${reason}\n`);
    if (node.relayedBy !== undefined) {
      await out.writeText(`${node.id}: no direct connection; status relayed by ${node.relayedBy}\n`);
    }
  }
  if (zones.length > 0) await out.writeText(`\n${formatZones(zones, out).join('\n')}\n`);
  if (findings.length > 0) await out.writeText(`\n${formatFindings(findings, out.color).join('\n')}\n`);
}

/** Returns why a node is unreachable or not serving yet; null if it serves or gives no reason. */
function notServingReason({ status, error }: NodeReport): string | null {
  if (status === null) return error;
  return status.phase === 'serving' || status.waitingFor === '' ? null : status.waitingFor;
}

function progressCells(report: ClusterReport, status: NodeStatus): readonly string[] {
  const { commitIndex, appliedIndex, revision, keyCount } = progressOf(report, status);
  return [status.term, commitIndex, appliedIndex, revision, keyCount].map(String);
}

function toNodeRow(report: ClusterReport, node: NodeReport, color: boolean): OutputRow {
  const { id, client, status, error } = node;
  const state = displayStateOf(report, node);
  const zone = currentMembers(report).find((member) => member.id === id)?.zone ?? '';
  const ageMs = state === 'replica' ? (status?.stalenessMs ?? null) : null;
  const head = [id, zone, colorState(state, color), ageMs === null ? '' : formatDuration(ageMs)];
  // A forked node keeps its data, but has not loaded it. Its zeros would make it look empty.
  const cells =
    status === null || status.phase === 'forked'
      ? [...head, '-', '-', '-', '-', '-', '-', '-', client === '' ? '-' : client]
      : [
          ...head,
          ...progressCells(report, status),
          formatValueSizes(status),
          isLowOnDisk(status)
            ? styledCell(color, 'yellow', `${formatFreeSpace(status)} (low)`)
            : formatFreeSpace(status),
          client,
        ];
  const plain = status === null ? [id, state] : [id, state, status.term, status.revision];
  return {
    json:
      status === null
        ? { id, client, reachable: false, error }
        : { ...status, ...(state === 'stale-leader' && { role: state }), client, reachable: true },
    raw: [...plain, client].join('\t'),
    cells,
  };
}

/**
 * Colors a node's state: the leader green, a node that is down red, a follower or replica plain, and all
 * others yellow.
 */
function colorState(state: string, color: boolean): Cell {
  if (state === 'follower' || state === 'replica') return state;
  return styledCell(color, state === 'leader' ? 'green' : state === 'down' ? 'red' : 'yellow', state);
}
