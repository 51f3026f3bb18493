/**
 * Functions that describe what a fault does: which nodes, disks and client responses it affects, and for how
 * long.
 */
import { type DiskFaults, HEALTHY_DISK } from '../../disk/index.ts';
import type { DuplicateRate } from '../../network/network-conditions.ts';
import type { FaultKind, FaultSpec, ScheduledFault } from './faults.ts';

const WAITING_KINDS: readonly FaultKind[] = [
  'crash in truncation',
  'left behind',
  'broken transfer',
  'rolling replacement',
  'replaced peers',
];

/**
 * Whether the fault waits for an event instead of ending after `forMs`. It ends with the fault phase at the
 * latest.
 */
export function waitsForEvent(spec: FaultSpec): boolean {
  return WAITING_KINDS.includes(spec.kind) || (spec.kind === 'corruption' && spec.moment !== 'at once');
}

/**
 * Whether the fault affects the node `target`. Most faults affect only their target, `node`. A 'low disk'
 * fault (low disk space) also affects the first `spec.companions` other nodes in `nodes`.
 */
export function affectsNode<Node>(
  { fault: { spec }, node }: { readonly fault: ScheduledFault; readonly node: Node | null },
  target: Node,
  nodes: readonly Node[],
): boolean {
  if (spec.kind !== 'low disk' || target === node) return target === node;
  return nodes.filter((each) => each !== node).indexOf(target) < spec.companions;
}

/**
 * Whether the fault degrades the whole network, so that no node is required to answer clients in time.
 * Duplicated requests ('late copies') do not count, because the cluster must tolerate them.
 */
export function impairsAllNodes({ kind }: FaultSpec): boolean {
  return ['lossy network', 'slow links', 'slow shutdown', 'lost responses'].includes(kind);
}

/** Returns the percentage of responses to clients that are lost: the highest among the given faults. */
export function responseLossPercent(specs: readonly FaultSpec[]): number {
  const shares = specs.map((spec) => (spec.kind === 'lost responses' ? spec.percent : 0));
  return Math.max(0, ...shares);
}

/**
 * Returns the rate and delay of duplicated client writes, as set by the last 'late copies' fault in `specs`.
 * Returns null if there is no such fault.
 */
export function duplicateRate(specs: readonly FaultSpec[]): DuplicateRate | null {
  return specs.findLast((spec) => spec.kind === 'late copies') ?? null;
}

/** Returns the shortest request interval among the given flood faults, or null if there is no flood. */
export function floodIntervalMs(specs: readonly FaultSpec[]): number | null {
  const times = specs.flatMap((spec) => (spec.kind === 'flood' ? [spec.everyMs] : []));
  return times.length === 0 ? null : Math.min(...times);
}

/**
 * Returns the lowest free disk space that the given faults impose, as a fraction of the space that a node
 * must keep free. Returns null if no fault limits disk space.
 */
export function freeSpaceRatio(specs: readonly FaultSpec[]): number | null {
  const shares = specs.flatMap((spec) => (spec.kind === 'low disk' ? [spec.share] : []));
  return shares.length === 0 ? null : Math.min(...shares);
}

/**
 * How long the cluster may still act on low disk space after space is available again. Nodes check their free
 * space once a second and then report it to their peers.
 */
const SPACE_REPORT_MS = 2_500;

/** Returns for how many milliseconds the effects of a fault may continue after the fault has ended. */
export function lingeringEffectMs(spec: FaultSpec): number {
  if (spec.kind === 'low disk') return SPACE_REPORT_MS;
  return 'lateMs' in spec ? spec.lateMs : (diskFaultsOf(spec).slowSyncMs?.maxMs ?? 0);
}

/**
 * Returns the longest time that a disk write can take on a node with these faults. Returns Infinity unless
 * all of them are slow or periodically stalling disks.
 */
export function maxWriteMs(specs: readonly FaultSpec[]): number {
  let syncMs = HEALTHY_DISK.syncMs.maxMs;
  const stallsMs: number[] = [];
  for (const spec of specs) {
    if (spec.kind === 'slow disk') {
      syncMs = Math.max(syncMs, (spec.faults.slowSyncMs ?? HEALTHY_DISK.slowSyncMs).maxMs);
    } else if (spec.kind === 'stuck disk' && spec.cycle !== undefined) {
      stallsMs.push(spec.cycle.stuckMs);
    } else {
      return Infinity;
    }
  }
  // Two cycles may cover each other's gaps.
  return stallsMs.length > 1 ? Infinity : syncMs + (stallsMs[0] ?? 0);
}

export function diskFaultsOf(spec: FaultSpec): Partial<DiskFaults> {
  if (spec.kind === 'stale leader' && spec.slowMs > 0) {
    return { slowSyncPercent: 100, slowSyncMs: { minMs: spec.slowMs / 8, maxMs: spec.slowMs } };
  }
  if (spec.kind === 'slow disk' || spec.kind === 'failing disk') return spec.faults;
  return spec.kind === 'stuck disk' ? { stuck: true } : {};
}
