/** Functions that describe what a fault does: which nodes, disks and client answers it affects, and for how long. */
import type { DiskFaults } from '../../disk/index.ts';
import type { CopyRate } from '../../network/weather.ts';
import type { Fault, Harm } from './faults.ts';

/** Whether the fault waits for an event instead of ending after `forMs`. It ends with the fault phase at the latest. */
export function waits(harm: Harm): boolean {
  if (['crash in truncation', 'left behind', 'broken transfer', 'rolling replacement'].includes(harm.kind))
    return true;
  return harm.kind === 'damage' && harm.moment !== 'at once';
}

/**
 * Whether the fault affects the node `whom`. Most faults affect only their target, `node`. A 'short disk' fault (low
 * disk space) also affects the first `harm.companions` other nodes in `nodes`.
 */
export function befalls<Node>(
  { fault: { harm }, node }: { readonly fault: Fault; readonly node: Node | null },
  whom: Node,
  nodes: readonly Node[],
): boolean {
  if (harm.kind !== 'short disk' || whom === node) return whom === node;
  return nodes.filter((each) => each !== node).indexOf(whom) < harm.companions;
}

/**
 * Whether the fault degrades the whole network, so that no node is required to answer clients in time. Duplicated
 * requests ('late copies') do not count, because the cluster must tolerate them.
 */
export function ailsAll({ kind }: Harm): boolean {
  return ['climate', 'slow links', 'late farewell', 'lost answers'].includes(kind);
}

/** Returns the percentage of answers to clients that are lost: the highest among the given faults. */
export function answersLost(harms: readonly Harm[]): number {
  const shares = harms.map((harm) => (harm.kind === 'lost answers' ? harm.percent : 0));
  return Math.max(0, ...shares);
}

/**
 * Returns the rate and delay of duplicated client writes, as set by the last 'late copies' fault in `harms`. Returns
 * null if there is no such fault.
 */
export function lateCopies(harms: readonly Harm[]): CopyRate | null {
  return harms.findLast((harm) => harm.kind === 'late copies') ?? null;
}

/** Returns the shortest request interval among the given flood faults, or null if there is no flood. */
export function floodEveryMs(harms: readonly Harm[]): number | null {
  const times = harms.flatMap((harm) => (harm.kind === 'flood' ? [harm.everyMs] : []));
  return times.length === 0 ? null : Math.min(...times);
}

/**
 * Returns the lowest free disk space that the given faults impose, as a fraction of the space that a node must keep
 * free. Returns null if no fault limits disk space.
 */
export function shareLeft(harms: readonly Harm[]): number | null {
  const shares = harms.flatMap((harm) => (harm.kind === 'short disk' ? [harm.share] : []));
  return shares.length === 0 ? null : Math.min(...shares);
}

/**
 * How long the cluster may still act on low disk space after space is available again. Nodes check their free space
 * once a second and then report it to their peers.
 */
const SPACE_TOLD_MS = 2_500;

/** Returns for how many milliseconds the effects of a fault may continue after the fault has ended. */
export function lastsMs(harm: Harm): number {
  if (harm.kind === 'short disk') return SPACE_TOLD_MS;
  return 'lateMs' in harm ? harm.lateMs : (diskFaultsOf(harm).slowSyncMs?.maxMs ?? 0);
}

export function diskFaultsOf(harm: Harm): Partial<DiskFaults> {
  if (harm.kind === 'stale leader' && harm.slowMs > 0) {
    return { slowSyncPercent: 100, slowSyncMs: { minMs: harm.slowMs / 8, maxMs: harm.slowMs } };
  }
  if (harm.kind === 'slow disk' || harm.kind === 'failing disk') return harm.faults;
  return harm.kind === 'stuck disk' ? { stuck: true } : {};
}
