/** Finds problems with the disks, processors, memory and clocks of the nodes. */
import { freeOf, isShort, sizeOf } from '../cluster/status-table.ts';
import type { Finding } from './causes.ts';
import { COMPACT_LINE, DATA, onMachine } from './commands.ts';
import { duration } from './figures.ts';
import type { ClusterFacts, Present } from './cluster-facts.ts';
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
  const { id, facts } = node;
  const slowestMs = facts.recent?.syncs.slowestMs ?? ms;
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
  const syncs = node.facts.recent?.syncs;
  if (syncs === undefined || syncs.count < threshold('samplesMin')) return 0;
  return Math.max(0, syncs.medianMs - LATE_FOR_A_SYNC * lateMsOf(node));
}

function lateMsOf({ facts: { recent } }: Present): number {
  return recent === null || recent.wakes.count < threshold('samplesMin') ? 0 : recent.wakes.medianMs;
}

export function space(patient: ClusterFacts): readonly Finding[] {
  const { present } = patient;
  const refuses = isRefusing(patient);
  const short = present.filter(({ facts }) => isShort(facts));
  const listed = short.map(({ id, facts }) => `${id} (${freeOf(facts)} left)`).join(', ');
  const nodes = short.map(({ id }) => id);
  if (refuses && short.length > 0) {
    const what = `writes that grow the store are refused: disks are full, ${listed}. Free space there, or delete keys and then their history:`;
    return [{ cause: 'disk-full', nodes, what, command: COMPACT_LINE }, ...damage(patient)];
  }
  const shortage = short.map(({ id, facts }): Finding => {
    const what = `the disk of ${id} has ${freeOf(facts)} left, less than its reserve of ${sizeOf(facts.reserveBytes)}`;
    return { cause: 'disk-short', nodes: [id], what, command: onMachine(id, `df -h ${DATA}`) };
  });
  return [...shortage, ...filling(present.filter((node) => !short.includes(node))), ...damage(patient)];
}

function isRefusing({ present }: ClusterFacts): boolean {
  return present.some(({ facts }) => facts.role === 'leader' && facts.refusesGrowth);
}

/** Finds nodes that are short of memory for keys. Keys are always kept in memory, so free disk space does not help. */
export function memory(patient: ClusterFacts): readonly Finding[] {
  const short = patient.present.filter(({ id, facts }) => facts.shortOfMemory.includes(id));
  const listed = short.map(({ id, facts }) => `${id} (${heapOf(facts)})`).join(', ');
  if (isRefusing(patient) && short.length > 0) {
    const nodes = short.map(({ id }) => id);
    const what = `writes that grow the store are refused: memory is full of keys, ${listed}. Add memory, or delete keys and then their history:`;
    return [{ cause: 'memory-full', nodes, what, command: COMPACT_LINE }];
  }
  return short.map(({ id, facts }): Finding => {
    const what = `${id} has little memory left for more keys: ${heapOf(facts)}`;
    return { cause: 'memory-short', nodes: [id], what, command: onMachine(id, 'free -m') };
  });
}

function heapOf({ heap }: Pick<Present['facts'], 'heap'>): string {
  return heap === null
    ? 'unknown'
    : `${sizeOf(heap.survivedBytes)} of a heap of ${sizeOf(heap.limitBytes)} in use`;
}

function filling(nodes: readonly Present[]): readonly Finding[] {
  return nodes.flatMap(({ id, facts }): readonly Finding[] => {
    const { freeBytes, reserveBytes } = facts;
    if (freeBytes === null || freeBytes >= threshold('fillingReserves') * reserveBytes) return [];
    const what = `the disk of ${id} is filling up: ${freeOf(facts)} left, near its reserve of ${sizeOf(reserveBytes)}`;
    return [{ cause: 'disk-filling', nodes: [id], what, command: onMachine(id, `df -h ${DATA}`) }];
  });
}

function damage({ present }: ClusterFacts): readonly Finding[] {
  return present.flatMap(({ id, facts: { integrity } }): readonly Finding[] => {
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
  const told = present.flatMap(({ id, clock, facts }) => (clock === null ? [] : [{ id, ...clock, facts }]));
  const middle = told.toSorted((a, b) => a.aheadMs - b.aheadMs)[Math.floor(told.length / 2)];
  if (middle === undefined) return [];
  return told.flatMap(({ id, aheadMs, withinMs, facts }): readonly Finding[] => {
    const offMs = aheadMs - middle.aheadMs;
    if (Math.abs(offMs) - withinMs - middle.withinMs < threshold('clockOffMs')) return [];
    const setMs = facts.wallClock?.setByMs ?? 0;
    const wasSet = Math.abs(setMs) >= threshold('clockOffMs');
    const why = wasSet ? 'it was set while the node was running' : 'check that NTP is running';
    const what = `the clock of ${id} is ${duration(Math.abs(offMs))} ${offMs > 0 ? 'ahead of' : 'behind'} the others: ${why}`;
    return [{ cause: 'clock-off', nodes: [id], what, command: onMachine(id, 'chronyc makestep') }];
  });
}
