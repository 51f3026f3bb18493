/**
 * Prints the nodes of a cluster as a table. Below the table, it prints the reason for each node that is not serving.
 */
import { stateOf } from './status.ts';
import type { ClusterReport, KnownStatus, NodeReport } from './status.ts';
import { type Column, fittingColumns } from '../terminal/columns.ts';
import { paint } from '../terminal/failure.ts';
import type { Output, Shown } from '../terminal/output.ts';

const KIB = 1_024;
const MIB = 1_024 * KIB;
const GIB = 1_024 * MIB;

/** Formats a node's free disk space, rounded down; `-` if it is unknown. */
export function freeOf({ freeBytes }: Pick<KnownStatus, 'freeBytes'>): string {
  return freeBytes === null ? '-' : sizeOf(freeBytes);
}

export function sizeOf(bytes: number): string {
  if (bytes < MIB) return `${Math.floor(bytes / KIB)} KiB`;
  if (bytes < GIB) return `${Math.floor(bytes / MIB)} MiB`;
  return `${Math.floor(bytes / GIB)} GiB`;
}

/** Formats the size of a node's values in memory, followed by the size of those that are only on disk, if any. */
function valuesOf({ values: { memoryBytes, coldBytes } }: KnownStatus): string {
  return coldBytes === 0 ? sizeOf(memoryBytes) : `${sizeOf(memoryBytes)} + ${sizeOf(coldBytes)} on disk`;
}

export function isShort({ id, shortOfSpace }: Pick<KnownStatus, 'id' | 'shortOfSpace'>): boolean {
  return shortOfSpace.includes(id);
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

export async function showStatus(out: Output, report: ClusterReport): Promise<void> {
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
