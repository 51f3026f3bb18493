/** Finds problems with the disks, processors, memory and clocks of the nodes. */
import type { Finding } from './causes.ts';
import { COMPACT_LINE, DATA, onMachine } from './commands.ts';
import { duration, freeOf, sizeOf } from './figures.ts';
import type { ClusterFacts, Present } from './cluster-facts.ts';
import { isShort, type KnownStatus } from './status.ts';
import { threshold } from './thresholds.ts';

export function speed({ present }: ClusterFacts): readonly Finding[] {
  const times = present.map((node) => syncMsOf(node)).toSorted((a, b) => a - b);
  const middleMs = times[Math.floor((times.length - 1) / 2)] ?? 0;
  return present.flatMap((node) => [...slowDisk(node, middleMs), ...slowLoop(node)]);
}

function slowDisk(node: Present, middleMs: number): readonly Finding[] {
  const ms = syncMsOf(node);
  const isSlower = ms >= threshold('slowSyncMs') && ms >= threshold('slowerThanOthers') * middleMs;
  if (!isSlower && ms < threshold('verySlowSyncMs')) return [];
  const { id, status } = node;
  const slowestMs = status.recent?.syncs.slowestMs ?? ms;
  const what = `the disk of ${id} is slow: half of its syncs take ${ms} ms or more, the slowest took ${slowestMs} ms`;
  return [{ cause: 'disk-slow', nodes: [id], what, command: onMachine(id, 'iostat -x 1 5') }];
}

function slowLoop(node: Present): readonly Finding[] {
  const { id } = node;
  const lateMs = lateMsOf(node);
  if (lateMs < threshold('lateWakeMs')) return [];
  const what = `the process of ${id} is scheduled ${lateMs} ms late (median): its machine is short of CPU`;
  return [{ cause: 'loop-slow', nodes: [id], what, command: onMachine(id, 'top -b -n 1 | head -20') }];
}

/**
 * The number of scheduling delays that are included in the measured time of a disk sync. Three threads must each wait
 * for a CPU: the thread that calls sync, the kernel's I/O thread, and the node's event loop.
 */
const LATE_FOR_A_SYNC = 3;

/** Returns a node's median sync time in milliseconds, minus scheduling delays; 0 if there are too few samples. */
function syncMsOf(node: Present): number {
  const syncs = node.status.recent?.syncs;
  if (syncs === undefined || syncs.count < threshold('samplesMin')) return 0;
  return Math.max(0, syncs.medianMs - LATE_FOR_A_SYNC * lateMsOf(node));
}

function lateMsOf({ status: { recent } }: Present): number {
  return recent === null || recent.wakes.count < threshold('samplesMin') ? 0 : recent.wakes.medianMs;
}

export function space(facts: ClusterFacts): readonly Finding[] {
  const { present } = facts;
  const short = present.filter(({ status }) => isShort(status));
  const nodes = fullIn(facts, 'shortOfSpace');
  if (nodes.length > 0) {
    const listed = withFigures(facts, nodes, (status) => `${freeOf(status)} left`);
    const what = `writes that grow the store are refused: disks are full, ${listed}. Free space there, or delete keys and then their history:`;
    return [{ cause: 'disk-full', nodes, what, command: COMPACT_LINE }, ...damage(facts)];
  }
  const shortage = short.map(({ id, status }): Finding => {
    const what = `the disk of ${id} has ${freeOf(status)} left, less than its reserve of ${sizeOf(status.reserveBytes)}`;
    return { cause: 'disk-short', nodes: [id], what, command: onMachine(id, `df -h ${DATA}`) };
  });
  return [...shortage, ...filling(present.filter((node) => !short.includes(node))), ...damage(facts)];
}

/** Returns the voters that are short of space or memory, if the leader refuses writes that grow the store. */
function fullIn(
  { present, absent }: ClusterFacts,
  shortOf: 'shortOfSpace' | 'shortOfMemory',
): readonly string[] {
  const leader = present.find(({ status }) => status.role === 'leader' && status.refusesGrowth)?.status;
  if (leader === undefined) return [];
  return [...present, ...absent].flatMap(({ id, status }) =>
    (status ?? leader)[shortOf].includes(id) ? id : [],
  );
}

function withFigures(
  { present }: ClusterFacts,
  ids: readonly string[],
  figure: (status: KnownStatus) => string,
): string {
  const named = ids.map((id) => {
    const status = present.find((node) => node.id === id)?.status;
    return status === undefined ? id : `${id} (${figure(status)})`;
  });
  return named.join(', ');
}

/** Finds nodes that are short of memory for keys. Keys are always kept in memory, so free disk space does not help. */
export function memory(facts: ClusterFacts): readonly Finding[] {
  const short = facts.present.filter(({ id, status }) => status.shortOfMemory.includes(id));
  const nodes = fullIn(facts, 'shortOfMemory');
  if (nodes.length > 0) {
    const listed = withFigures(facts, nodes, heapOf);
    const what = `writes that grow the store are refused: memory is full of keys, ${listed}. Add memory, or delete keys and then their history:`;
    return [{ cause: 'memory-full', nodes, what, command: COMPACT_LINE }];
  }
  return short.map(({ id, status }): Finding => {
    const what = `${id} has little memory left for more keys: ${heapOf(status)}`;
    return { cause: 'memory-short', nodes: [id], what, command: onMachine(id, 'free -m') };
  });
}

function heapOf({ heap }: KnownStatus): string {
  return heap === null
    ? 'unknown'
    : `${sizeOf(heap.survivedBytes)} of a heap of ${sizeOf(heap.limitBytes)} in use`;
}

function filling(nodes: readonly Present[]): readonly Finding[] {
  return nodes.flatMap(({ id, status }): readonly Finding[] => {
    const { freeBytes, reserveBytes } = status;
    if (freeBytes === null || freeBytes >= threshold('fillingReserves') * reserveBytes) return [];
    const what = `the disk of ${id} is filling up: ${freeOf(status)} left, near its reserve of ${sizeOf(reserveBytes)}`;
    return [{ cause: 'disk-filling', nodes: [id], what, command: onMachine(id, `df -h ${DATA}`) }];
  });
}

function damage({ present }: ClusterFacts): readonly Finding[] {
  return present.flatMap(({ id, status: { integrity } }): readonly Finding[] => {
    if (integrity.damaged.length === 0) return [];
    const what = `${id} is replacing damaged data: ${integrity.damaged.join(', ')}. Check whether the disk is failing:`;
    return [
      { cause: 'disk-damaged', nodes: [id], what, command: onMachine(id, 'dmesg --level err,warn | tail') },
    ];
  });
}

/**
 * Finds nodes whose wall clock differs from the median of all nodes. The local clock is not used as the reference,
 * because it may be wrong too.
 */
export function clocks({ present }: ClusterFacts): readonly Finding[] {
  const told = present.flatMap(({ id, status, asked }) => {
    if (status.wallClock === null || asked === undefined) return [];
    // How far the node's clock is ahead of the observer's, and the error margin of that estimate.
    const withinMs = (asked.untilMs - asked.fromMs) / 2;
    return [{ id, status, withinMs, aheadMs: status.wallClock.nowMs - (asked.fromMs + withinMs) }];
  });
  const middle = told.toSorted((a, b) => a.aheadMs - b.aheadMs)[Math.floor(told.length / 2)];
  if (middle === undefined) return [];
  return told.flatMap(({ id, aheadMs, withinMs, status }): readonly Finding[] => {
    const offMs = aheadMs - middle.aheadMs;
    if (Math.abs(offMs) - withinMs - middle.withinMs < threshold('clockOffMs')) return [];
    const setMs = status.wallClock?.setByMs ?? 0;
    const wasSet = Math.abs(setMs) >= threshold('clockOffMs');
    const why = wasSet ? 'it was set while the node was running' : 'check that NTP is running';
    const what = `the clock of ${id} is ${duration(Math.abs(offMs))} ${offMs > 0 ? 'ahead of' : 'behind'} the others: ${why}`;
    return [{ cause: 'clock-off', nodes: [id], what, command: onMachine(id, 'chronyc makestep') }];
  });
}
