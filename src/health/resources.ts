/** Finds problems with the disks, processors, memory and clocks of the nodes. */

import { isLowOnDisk, type NodeStatus } from '../admin/status.ts';
import { formatDuration, formatSize } from '../base/format.ts';
import { LOW_SPACE_CLEAR_FACTOR, UNLIMITED_HEAP_FLAG } from '../wire/node-defaults.ts';
import type { Finding } from './finding-causes.ts';
import type { HealthCheckInput, RespondingNode } from './health-check-input.ts';
import { withHostComment } from './suggested-commands.ts';
import { threshold } from './thresholds.ts';

export function checkLatencies({ responding }: HealthCheckInput): readonly Finding[] {
  const times = responding.map((node) => medianDiskSyncMs(node)).toSorted((a, b) => a - b);
  const middleMs = times[Math.floor((times.length - 1) / 2)] ?? 0;
  return responding.flatMap((node) => [...checkDiskLatency(node, middleMs), ...checkEventLoopDelay(node)]);
}

function checkDiskLatency(node: RespondingNode, middleMs: number): readonly Finding[] {
  const ms = medianDiskSyncMs(node);
  const isSlower = ms >= threshold('slowSyncMs') && ms >= threshold('slowerThanOthers') * middleMs;
  const { id, status } = node;
  if (!status.isDiskDegraded && !isSlower && ms < threshold('verySlowSyncMs')) return [];
  // The node can find its disk degraded before the median of its recent syncs has risen.
  const evidence = status.isDiskDegraded
    ? 'degraded, so leadership and SDK watches avoid this node; maximum fsync latency'
    : `median fsync latency ${ms} ms, maximum`;
  const what = `slow disk on ${id}: ${evidence} ${status.recent.syncs.slowestMs} ms`;
  return [{ cause: 'disk-slow', nodes: [id], what, command: withHostComment(id, 'iostat -x 1 5') }];
}

function checkEventLoopDelay(node: RespondingNode): readonly Finding[] {
  const { id } = node;
  const lateMs = eventLoopDelayMsOf(node);
  if (lateMs < threshold('eventLoopLagMs')) return [];
  const what = `median event loop lag on ${id} is ${lateMs} ms: the host is starved of CPU`;
  return [
    { cause: 'event-loop-lag', nodes: [id], what, command: withHostComment(id, 'top -b -n 1 | head -20') },
  ];
}

/**
 * The number of scheduling delays that are included in the measured time of a disk sync. Three threads must
 * each wait for a CPU: the thread that calls sync, the kernel's I/O thread, and the node's event loop.
 */
const SCHEDULING_DELAYS_PER_SYNC = 3;

/**
 * Returns a node's median sync time in milliseconds, minus scheduling delays; 0 if there are too few samples.
 */
function medianDiskSyncMs(node: RespondingNode): number {
  const syncs = node.status.recent.syncs;
  if (syncs === undefined || syncs.count < threshold('minSamples')) return 0;
  return Math.max(0, syncs.medianMs - SCHEDULING_DELAYS_PER_SYNC * eventLoopDelayMsOf(node));
}

function eventLoopDelayMsOf({ status: { recent } }: RespondingNode): number {
  return recent.timerDelays.count < threshold('minSamples') ? 0 : recent.timerDelays.medianMs;
}

export function checkDiskSpace(facts: HealthCheckInput): readonly Finding[] {
  const { responding } = facts;
  // A node that waits for space to open its data has not listed itself as low on disk space yet.
  const low = responding.filter(
    ({ status }) =>
      isLowOnDisk(status) ||
      (status.phase === 'starting' && (status.freeBytes ?? Infinity) < status.reserveBytes),
  );
  const nodes = votersBlockingGrowth(facts, 'lowDiskMembers');
  if (nodes.length > 0) {
    const listed = formatNodesWithDetail(
      facts,
      nodes,
      (status) => `${formatFreeSpace(status)} left, needs ${formatNeededSpace(status)}`,
    );
    const what = `writes that grow the store are rejected: low disk space on ${listed}. Free up space, or lower --disk-reserve-bytes if it is too high. As a last resort, if the data directory fills the disk, delete keys and discard all history with quorate compact --all`;
    return [
      { cause: 'disk-full', nodes, what, command: withHostComment(nodes.join(', '), 'df -h') },
      ...checkCorruptFiles(facts),
    ];
  }
  const warnings = low.map(({ id, status }): Finding => {
    const what = `low disk space on ${id}: ${formatFreeSpace(status)} left, needs ${formatNeededSpace(status)} after falling below its reserve of ${formatSize(status.reserveBytes)}. Free up space, or lower --disk-reserve-bytes if it is too high`;
    return {
      cause: 'disk-low',
      nodes: [id],
      what,
      command: withHostComment(id, 'df -h'),
    };
  });
  return [
    ...warnings,
    ...checkDiskFilling(responding.filter((node) => !low.includes(node))),
    ...checkCorruptFiles(facts),
  ];
}

/** Leaves out the nodes that are low on disk space, because `checkDiskSpace` names that cause. */
export function checkSnapshots({ responding }: HealthCheckInput): readonly Finding[] {
  return responding.flatMap(({ id, status }): readonly Finding[] => {
    if (status.snapshotFailure === null || isLowOnDisk(status)) return [];
    const what = `${id} reports: ${status.snapshotFailure}. Its log will grow until a snapshot succeeds. Check its disk, and report a bug if the disk is healthy:`;
    const command = withHostComment(id, 'df -h; dmesg --level err,warn | tail');
    return [{ cause: 'snapshot-failing', nodes: [id], what, command }];
  });
}

function formatNeededSpace({ reserveBytes }: NodeStatus): string {
  return formatSize(LOW_SPACE_CLEAR_FACTOR * reserveBytes, Math.ceil);
}

/** Returns the voters that are low on space or memory, if the leader rejects writes that grow the store. */
function votersBlockingGrowth(
  { present, absent }: HealthCheckInput,
  field: 'lowDiskMembers' | 'lowMemoryMembers',
): readonly string[] {
  const leader = present.find(({ status }) => status.role === 'leader' && status.rejectsGrowth)?.status;
  if (leader === undefined) return [];
  return [...present, ...absent].flatMap(({ id, status }) =>
    (status ?? leader)[field].includes(id) ? id : [],
  );
}

function formatNodesWithDetail(
  { responding }: HealthCheckInput,
  ids: readonly string[],
  figure: (status: NodeStatus) => string,
): string {
  const named = ids.map((id) => {
    const status = responding.find((node) => node.id === id)?.status;
    return status === undefined ? id : `${id} (${figure(status)})`;
  });
  return named.join(', ');
}

/**
 * Finds nodes that are low on memory for keys. Keys are always kept in memory, so free disk space does not
 * help.
 */
export function checkMemory(facts: HealthCheckInput): readonly Finding[] {
  const nodes = votersBlockingGrowth(facts, 'lowMemoryMembers');
  if (nodes.length > 0) {
    const listed = formatNodesWithDetail(facts, nodes, formatHeapUsage);
    const statuses = facts.responding.flatMap(({ id, status }) => (nodes.includes(id) ? [status] : []));
    const what = `writes that grow the store are rejected: memory pressure on ${listed}. ${describeHeapRemedy(statuses)}, or delete keys and discard all history with quorate compact --all`;
    return [{ cause: 'memory-full', nodes, what, command: withHostComment(nodes.join(', '), 'free -m') }];
  }
  return facts.responding.flatMap(({ id, status }): Finding | readonly Finding[] => {
    if (!status.lowMemoryMembers.includes(id)) return checkMemoryHigh(status);
    const what = `memory pressure on ${id}: ${formatHeapUsage(status)}. ${describeHeapRemedy([status])}, or delete keys`;
    return { cause: 'memory-pressure', nodes: [id], what, command: withHostComment(id, 'free -m') };
  });
}

function checkMemoryHigh(status: NodeStatus): readonly Finding[] {
  const { id, heap } = status;
  if (heap === null || heap.liveBytes <= threshold('heapShare') * heap.limitBytes) return [];
  const what = `high memory usage on ${id}: ${formatHeapUsage(status)}. ${describeHeapRemedy([status])}, or delete keys before writes are rejected`;
  return [{ cause: 'memory-high', nodes: [id], what, command: null }];
}

/** Where V8 sets the limit, more memory alone may not help: its default is about 2 GiB with 4 to 12 GiB. */
function describeHeapRemedy(statuses: readonly NodeStatus[]): string {
  return statuses.some(({ heap }) => heap?.limitedBy === 'v8')
    ? `Restart with NODE_OPTIONS=${UNLIMITED_HEAP_FLAG}, which lets the heap limit follow the memory. If that is not enough, add memory`
    : 'Add memory';
}

function formatHeapUsage({ heap }: NodeStatus): string {
  return heap === null
    ? 'unknown'
    : `${formatSize(heap.liveBytes)} of ${formatSize(heap.limitBytes)} heap in use`;
}

function checkDiskFilling(nodes: readonly RespondingNode[]): readonly Finding[] {
  return nodes.flatMap(({ id, status }): readonly Finding[] => {
    const { freeBytes, projectedFreeBytes, reserveBytes } = status;
    const isNear = (freeBytes ?? Infinity) < threshold('fillingReserves') * reserveBytes;
    if (!isNear && (projectedFreeBytes ?? Infinity) >= reserveBytes) return [];
    const relation = isNear ? 'near' : 'projected (six-hour trend) to fall within a day to';
    const what = `the disk on ${id} is filling up: ${formatFreeSpace(status)} left, ${relation} its reserve of ${formatSize(reserveBytes)}`;
    return [
      {
        cause: 'disk-filling',
        nodes: [id],
        what,
        command: withHostComment(id, 'df -h'),
      },
    ];
  });
}

function checkCorruptFiles({ responding }: HealthCheckInput): readonly Finding[] {
  return responding.flatMap(({ id, status: { integrity } }): readonly Finding[] => {
    if (integrity.corrupt.length === 0) return [];
    const what = `${id} is replacing corrupt data: ${integrity.corrupt.join(', ')}. Check whether the disk is failing:`;
    return [
      {
        cause: 'disk-corrupt',
        nodes: [id],
        what,
        command: withHostComment(id, 'dmesg --level err,warn | tail'),
      },
    ];
  });
}

/**
 * Finds nodes whose wall clock differs from the median of all nodes. The local clock is not used as the
 * reference, because it may be wrong too.
 */
export function checkClockSkew({ responding }: HealthCheckInput): readonly Finding[] {
  const offsets = responding.flatMap(({ id, status, requestTime }) => {
    if (status.wallClock === null || requestTime === undefined) return [];
    // How far the node's clock is ahead of the observer's, and the error margin of that estimate.
    const withinMs = (requestTime.untilMs - requestTime.fromMs) / 2;
    return [{ id, status, withinMs, aheadMs: status.wallClock.nowMs - (requestTime.fromMs + withinMs) }];
  });
  const middle = offsets.toSorted((a, b) => a.aheadMs - b.aheadMs)[Math.floor(offsets.length / 2)];
  if (middle === undefined) return [];
  return offsets.flatMap(({ id, aheadMs, withinMs, status }): readonly Finding[] => {
    const offMs = aheadMs - middle.aheadMs;
    if (Math.abs(offMs) - withinMs - middle.withinMs < threshold('clockSkewMs')) return [];
    const setMs = status.wallClock?.adjustedByMs ?? 0;
    const wasSet = Math.abs(setMs) >= threshold('clockSkewMs');
    const why = wasSet ? 'it was adjusted while the node was running' : 'check that NTP is running';
    const what = `the clock on ${id} is ${formatDuration(Math.abs(offMs))} ${offMs > 0 ? 'ahead of' : 'behind'} the other nodes: ${why}`;
    return [{ cause: 'clock-skew', nodes: [id], what, command: withHostComment(id, 'date -u') }];
  });
}

/** Formats a node's free disk space; `-` if it is unknown. */
export function formatFreeSpace({ freeBytes }: NodeStatus): string {
  return freeBytes === null ? '-' : formatSize(freeBytes);
}
