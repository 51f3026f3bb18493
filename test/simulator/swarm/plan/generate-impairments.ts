/**
 * Generates combinations of slow, stalling, hanging and stopped nodes. They must last much longer than a
 * round of ordinary faults, so a combination gets a further run of its own, and the first run of a seed stays
 * unchanged.
 *
 *   slow and stalling disks, stopped nodes   ├───────────────────────────────────────────────┤ all faults end
 *   a hang of all or most disks                     ├─ 12 to 30 s ─┤── longer than the bound ─┤
 */

import type { RandomSource, RandomStream } from '../../../../src/base/seeded-random.ts';
import { STATE_LIMITS } from '../../../../src/kv/cost/limits.ts';
import { FEATURE_LEVELS } from '../../../../src/wire/versions.ts';
import { HEALTHY_DISK } from '../../disk/index.ts';
import { impairedServiceBoundMs } from '../../invariants/service/impaired-availability.ts';
import { maxWriteMs } from './fault-effects.ts';
import type { FaultKind, FaultSpec, FaultTarget, ScheduledFault } from './faults.ts';
import { generateFaultSpec } from './generate-fault.ts';
import { NO_HEAVY_LOAD } from './heavy-load.ts';
import type { RaftTiming, RunPlan } from './plan.ts';

/** The percentage of seeds that get this run. */
const PERCENT = 40;
/** Shorter seeds get it only on request, because they would take several times as long. */
const MIN_SEED_MS = 60_000;
/** The start of the first fault. By then the cluster has formed and the leases are granted. */
const START_MS = 5_000;
/** The faults of a combination begin within this time, in any order. */
const STAGGER_MS = 2_000;
/** How much longer than the bound on requests the faults stay unchanged. */
const MARGIN_MS = 6_000;
/** The fault-free end of the run. It covers the slowest sync, and eight election timeouts after it. */
const RECOVERY_MS = 18_000;
const SYNC_MS = [600, 1_500, 2_500, 2_500, 4_000, 5_000] as const;
const STALL_CYCLES = [
  { stuckMs: 1_500, everyMs: 2_000 },
  { stuckMs: 3_000, everyMs: 3_500 },
  { stuckMs: 2_500, everyMs: 6_000 },
  { stuckMs: 4_500, everyMs: 5_000 },
] as const;
const STOP_KINDS: readonly FaultKind[] = ['crash', 'crash', 'stop', 'sleep', 'isolate'];
const HANG_PERCENT = 60;

type Impairment = Extract<FaultSpec, { kind: 'impaired nodes' }>;

interface SeedShape {
  readonly durationMs: number;
  readonly timing: RaftTiming;
  /** The number of nodes, if the user has chosen it. */
  readonly size: number | undefined;
}

/** Returns one fault of the kind 'impaired nodes', or none. If `wanted` is given, it decides which. */
export function generateImpairments(
  source: RandomSource,
  wanted: readonly FaultKind[] | undefined,
  { durationMs, timing, size }: SeedShape,
): readonly ScheduledFault[] {
  const draws = source.stream('impaired nodes');
  const isDrawn = draws.chance(PERCENT) && durationMs >= MIN_SEED_MS;
  if (!(wanted?.includes('impaired nodes') ?? isDrawn)) return [];
  return [
    { atMs: 0, forMs: 0, spec: generateImpairment(draws, size ?? draws.pick([1, 3, 3, 3, 3, 5]), timing) },
  ];
}

/**
 * Returns the plan of the further run. It has fixed members, a light load, the default replication window and
 * no snapshots, so that only the latency of log writes limits the cluster.
 */
export function planOfImpairment(plan: RunPlan, { seed, size, faults }: Impairment): RunPlan {
  const healAtMs = Math.max(...faults.map(({ atMs, forMs }) => atMs + forMs));
  return {
    ...plan,
    ...NO_HEAVY_LOAD,
    seed,
    size,
    spares: 0,
    zoning: null,
    firstMaxLevel: FEATURE_LEVELS.max,
    clients: 2,
    maxThinkMs: 1_500,
    floodMachines: 0,
    hasArchive: false,
    protocols: 'websocket',
    runtimeTuning: {},
    isNearLimits: false,
    stateLimits: STATE_LIMITS,
    snapshotLogBytes: Number.MAX_SAFE_INTEGER,
    auditsImpairedNodes: true,
    rounds: [{ fromMs: 0, healAtMs, untilMs: healAtMs + RECOVERY_MS }],
    faults,
  };
}

function generateImpairment(draws: RandomStream, size: number, timing: RaftTiming): Impairment {
  const nodes = Array.from({ length: size }, (_, node) => node);
  const hang = draws.chance(HANG_PERCENT) ? generateHang(draws, nodes) : [];
  const slow = hang.length > 0 && draws.chance(30) ? [] : generateSlowDisks(draws, nodes);
  const stopped = Array.from({ length: draws.chance(70) ? (size - 1) >> 1 : 0 }, () =>
    generateFaultSpec(draws.pick(STOP_KINDS), draws, size, draws.pick(['follower', 'follower', 'leader'])),
  ).map((spec): FaultSpec => (spec.kind === 'isolate' ? { ...spec, way: 'both' } : spec));
  const slowestMs = Math.max(HEALTHY_DISK.syncMs.maxMs, ...slow.map((spec) => maxWriteMs([spec])));
  const steadyFromMs = Math.max(START_MS + STAGGER_MS, ...hang.map(({ atMs, forMs }) => atMs + forMs));
  const endMs = steadyFromMs + impairedServiceBoundMs(slowestMs, timing.maxElectionTimeoutMs) + MARGIN_MS;
  const lasting = [...slow, ...stopped].map((spec): ScheduledFault => {
    const atMs = START_MS + draws.below(STAGGER_MS);
    return { atMs, forMs: endMs - atMs, spec };
  });
  return { kind: 'impaired nodes', seed: draws.uint32(), size, faults: [...lasting, ...hang] };
}

/** Slows down the leader's disk, one follower's, all disks equally, or some disks in different ways. */
function generateSlowDisks(draws: RandomStream, nodes: readonly number[]): readonly FaultSpec[] {
  const which =
    nodes.length === 1 ? 'all' : draws.pick(['leader', 'leader', 'follower', 'all', 'some'] as const);
  if (which === 'some') {
    const spared = draws.pick(nodes);
    return nodes.filter((node) => node !== spared).map((node) => generateSlowDisk(draws, node));
  }
  if (which !== 'all') return [generateSlowDisk(draws, which)];
  const spec = generateSlowDisk(draws, 0);
  return nodes.map((target) => ({ ...spec, target }));
}

function generateSlowDisk(
  draws: RandomStream,
  target: FaultTarget,
): Extract<FaultSpec, { kind: 'slow disk' | 'stuck disk' }> {
  if (draws.chance(30)) return { kind: 'stuck disk', target, cycle: draws.pick(STALL_CYCLES) };
  const maxMs = draws.pick(SYNC_MS);
  const slowSyncMs = { minMs: draws.pick([maxMs, maxMs, maxMs / 2, 5]), maxMs };
  return { kind: 'slow disk', target, faults: { slowSyncPercent: 100, slowSyncMs } };
}

/** Hangs all disks at once, or all but one, as when shared storage fails over. */
function generateHang(draws: RandomStream, nodes: readonly number[]): readonly ScheduledFault[] {
  const atMs = START_MS + draws.below(15_000);
  const forMs = draws.between(12_000, 30_000);
  const spared = nodes.length > 1 && draws.chance(40) ? draws.pick(nodes) : null;
  return nodes
    .filter((node) => node !== spared)
    .map((target) => ({ atMs, forMs, spec: { kind: 'stuck disk', target, leavesNodeDown: true } }));
}
