/**
 * Generates a run's plan (its cluster, load and faults) from a seed. Each seed enables only a random subset
 * of the fault kinds, because some faults hide the effects of others (swarm testing, Groce et al. 2012).
 */

import type { RandomStream } from '../../../../src/base/seeded-random.ts';
import { RandomSource } from '../../../../src/base/seeded-random.ts';
import type { StateLimits } from '../../../../src/kv/cost/limits.ts';
import { STATE_LIMITS } from '../../../../src/kv/cost/limits.ts';
import type { RuntimeTuning } from '../../../../src/server/config/runtime-tuning.ts';
import type { NodeLimits } from '../../../../src/server/config/settings.ts';
import { FEATURE_LEVELS, INITIAL_FEATURE_LEVEL } from '../../../../src/wire/versions.ts';
import { HEALTHY_LINKS } from '../../network/network-conditions.ts';
import { BOUNDED_READ_LEVELS } from '../../workload/requests/read-levels.ts';
import type { FaultKind, ScheduledFault } from './faults.ts';
import { FAULT_KINDS, removesMembers, SPARE_NODE_COUNT } from './faults.ts';
import { EXTRA_FAULT_KINDS, generateExtraFaults, generateFloodSettings } from './generate-extra-faults.ts';
import { generateFaultSpec } from './generate-fault.ts';
import { generateImpairments } from './generate-impairments.ts';
import { generateLifecycleFaults, LIFECYCLE_FAULT_KINDS } from './generate-lifecycle-faults.ts';
import {
  buildZoneLayout,
  generateZoneFaults,
  generateZones,
  scaleReplicationWindow,
  ZONE_FAULT_KINDS,
} from './generate-zones.ts';
import { generateHeavyLoad, HEAVY_LOAD_FAULT_KINDS, NO_HEAVY_LOAD } from './heavy-load.ts';
import { withMinorityOutage } from './minority-outage.ts';
import type { FaultRound, RaftTiming, RunPlan } from './plan.ts';

export interface PlanOptions {
  /** The initial number of nodes. @default 1, 3 or 5, chosen at random; with zones 1 or 4 to 6 */
  readonly size?: number;
  /** The length of the run in virtual milliseconds, excluding the final checks. @default 120,000 */
  readonly durationMs?: number;
  /**
   * The client load.
   * - `light`: few requests and slow heartbeats. It takes a quarter of the CPU time of `full`.
   * - `full`: about 50 requests a second.
   * - `heavy`: adds requests with a hundred keys, clients that do not read their sockets, and disks with
   *   little space (heavy-load.ts).
   * @default 'full'
   */
  readonly load?: 'full' | 'light' | 'heavy';
  /**
   * `never` turns snapshots off, to reproduce seeds that were recorded without them.
   * @default 'often'
   */
  readonly snapshots?: 'often' | 'never';
  /**
   * The consistency levels of reads. `plain` uses only linearizable and local reads, and `every` adds reads
   * with bounded staleness. `plain` reproduces seeds that were recorded without those.
   * @default 'every' in 30 % of the seeds; 'plain' if `extras` is 'never'
   */
  readonly reads?: 'every' | 'plain';
  /**
   * `never` leaves out the watchers, to reproduce seeds that were recorded without them.
   * @default 'often'; 'never' if `snapshots` is 'never'
   */
  readonly watches?: 'often' | 'never';
  /**
   * `never` leaves out the lock clients, to reproduce seeds that were recorded without them.
   * @default 'often'; 'never' if `watches` is 'never'
   */
  readonly locks?: 'often' | 'never';
  /**
   * `never` omits the fault kinds in generate-extra-faults.ts, generate-lifecycle-faults.ts,
   * generate-zones.ts and generate-impairments.ts, to reproduce seeds that were recorded without these kinds.
   * @default 'often'; 'never' if `locks` is 'never'
   */
  readonly extras?: 'often' | 'never';
  /**
   * `all` adds clients of the HTTP and etcd APIs, and the job that archives the log, which otherwise 20 % of
   * the seeds have. It does not change the faults of a seed.
   * @default 'websocket'
   */
  readonly protocols?: RunPlan['protocols'];
  /**
   * `often` adds clients that write keys with a time to live. It does not change the faults of a seed.
   * @default 'often' in a seed with a wrong clock or an upgrade; otherwise 'never'
   */
  readonly expiry?: 'often' | 'never';
  /** The kinds of faults that the plan may contain. @default all kinds */
  readonly kinds?: readonly FaultKind[];
}

const DURATION_MS = 120_000;
const ROUNDS = 3;
/**
 * `quorate recover` waits several times for nodes that are cut off. A short run with it has fewer and longer
 * rounds.
 */
const MIN_RECOVER_ROUND_MS = 40_000;
const RECOVERY_SHARE = 0.3;

const TIMINGS: readonly RaftTiming[] = [
  { heartbeatMs: 50, minElectionTimeoutMs: 300, maxElectionTimeoutMs: 600 },
  { heartbeatMs: 50, minElectionTimeoutMs: 300, maxElectionTimeoutMs: 600 },
  { heartbeatMs: 30, minElectionTimeoutMs: 150, maxElectionTimeoutMs: 300 },
  { heartbeatMs: 100, minElectionTimeoutMs: 400, maxElectionTimeoutMs: 1_000 },
];

const SLOW_TIMINGS: readonly RaftTiming[] = [
  { heartbeatMs: 100, minElectionTimeoutMs: 400, maxElectionTimeoutMs: 1_000 },
  { heartbeatMs: 200, minElectionTimeoutMs: 800, maxElectionTimeoutMs: 1_600 },
];
/** Under a light load, clients pause this many times longer between requests. */
const LIGHT_LOAD_FACTOR = 8;

/**
 * The Raft tunings from which each run picks one at random. `checkInvariants: 'all'` scans all log entries in
 * memory after every step, so it is used only with a small in-memory log (`maxTailBytes`).
 */
const TUNINGS: readonly Partial<RuntimeTuning>[] = [
  {},
  { maxTailBytes: 2_048, budgets: { apply: { maxUs: 2 }, longReads: { maxUs: 2 } }, checkInvariants: 'all' },
  { windowMessages: 1, maxAppendBytes: 256, maxEntryBytes: 256, maxTailBytes: 1_024, checkInvariants: 'all' },
  {
    windowMessages: 3,
    windowBytes: 1_024,
    maxAppendBytes: 512,
    maxEntryBytes: 128,
    budgets: { apply: { maxUs: 4 }, longReads: { maxUs: 4 } },
  },
];

const PAGES: readonly Partial<NodeLimits>[] = [{}, { maxPageRecords: 4, maxPageBytes: 100 }];

/**
 * Each run picks one of these session limits: the default of 10,000, or so few that some clients get no
 * session.
 */
const FEW_SESSIONS: readonly Partial<StateLimits>[] = [{}, { maxSessions: 8 }, { maxSessions: 5 }];

const NEAR_LIMITS_PERCENT = 20;
/**
 * The limits of a run with data near them. Only the requests of bulk clients are meant to be too large: the
 * reserve of a session is 2 KiB, which holds the responses for locks and leases. With the first row a
 * principal's share is often used up.
 */
const SCALED_LIMITS: readonly Partial<StateLimits>[] = [
  {
    maxResponseBytes: 16_384,
    maxTxnReadBytes: 32_768,
    maxSessions: 8,
    maxSessionBytes: 8_192,
    maxAllBytes: 32_768,
  },
  {
    maxResponseBytes: 24_576,
    maxTxnReadBytes: 49_152,
    maxSessions: 16,
    maxSessionBytes: 4_096,
    maxAllBytes: 65_536,
  },
];

const WATCHERS = 2;

const EVERY_LEVEL_PERCENT = 30;
const ARCHIVE_PERCENT = 20;

const NO_SNAPSHOTS = Number.MAX_SAFE_INTEGER;
/**
 * Each run picks one of these log sizes as its snapshot threshold. An entry has about 100 bytes, so snapshots
 * are frequent in every run.
 */
const SNAPSHOT_LOG_BYTES: readonly number[] = [1_000, 3_000, 10_000];

export function generatePlan(seed: number, options: PlanOptions = {}): RunPlan {
  const source = new RandomSource(seed);
  const shape = source.stream('shape');
  const { watches = options.snapshots, locks = watches, extras = locks } = options;
  const zones = generateZones(source, extras === 'never' ? [] : options.kinds);
  // A single initial member grows to `size` nodes.
  const size =
    options.size === undefined || options.size === 1 ? (zones?.size ?? shape.pick([3, 3, 5])) : options.size;
  const { durationMs = DURATION_MS } = options;
  const rounds = splitIntoFaultRounds(durationMs, zones?.kinds ?? []);
  const kinds = randomKinds(source.stream('kinds'), allowedFaultKinds(options));
  const isLight = options.load === 'light';
  const clients = shape.between(2, isLight ? 2 : 4);
  const drawnReads = extras !== 'never' && source.stream('extra reads').chance(EVERY_LEVEL_PERCENT);
  const { reads = drawnReads ? 'every' : 'plain' } = options;
  const timing = shape.pick(isLight ? SLOW_TIMINGS : TIMINGS);
  const drawn = [
    ...generateFaults(source.stream('faults'), kinds, rounds, size),
    ...(extras === 'never' ? [] : generateExtraFaults(source, options.kinds, { rounds, size })),
  ];
  const edges = generateLifecycleFaults(source, extras === 'never' ? [] : options.kinds, {
    rounds,
    size,
    initialMembers: options.size,
  });
  const all = [
    ...withMinorityOutage(drawn, source.stream('absence'), kinds, { rounds, size, timing }),
    ...edges.faults,
    ...(zones === null ? [] : generateZoneFaults(source, zones, { rounds, size })),
    ...generateImpairments(source, extras === 'never' ? [] : options.kinds, {
      durationMs,
      timing,
      size: options.size,
    }),
  ];
  const nodes = all.some(removesMembers) ? size + SPARE_NODE_COUNT : edges.grown;
  // A cluster that can be left with a single voter must trust that voter's clock.
  const keepsVoters =
    nodes >= 3 && nodes === edges.initialMembers && zones === null && !hasKind(all, 'restored backup');
  const faults = all.filter(({ spec }) => keepsVoters || spec.kind !== 'wrong clock');
  const { expiry = hasKind(faults, 'wrong clock') || hasKind(faults, 'other version') ? 'often' : 'never' } =
    options;
  const zoning = zones === null ? null : buildZoneLayout(zones, { timing });
  const tuning = scaleReplicationWindow(zoning, source.stream('tuning').pick(TUNINGS));
  const scaling = source.stream('near the byte limits');
  const isOrdinary = extras !== 'never' && options.load !== 'heavy' && options.kinds === undefined;
  const isNearLimits = isOrdinary && scaling.chance(NEAR_LIMITS_PERCENT);
  const limits = isNearLimits ? scaling.pick(SCALED_LIMITS) : source.stream('sessions').pick(FEW_SESSIONS);
  return {
    ...(options.load === 'heavy' ? generateHeavyLoad(source.stream('heavy load')) : NO_HEAVY_LOAD),
    seed,
    size: edges.initialMembers,
    spares: nodes - edges.initialMembers,
    zoning,
    firstMaxLevel: hasKind(faults, 'other version') ? INITIAL_FEATURE_LEVEL : FEATURE_LEVELS.max,
    timing,
    clients,
    watchers: watches === 'never' ? 0 : WATCHERS,
    locks: locks !== 'never',
    hasExpiringKeys: expiry === 'often',
    protocols: options.protocols ?? 'websocket',
    hasArchive:
      options.protocols === 'all' || (extras !== 'never' && source.stream('archive').chance(ARCHIVE_PERCENT)),
    auditsImpairedNodes: false,
    // The longest pause between a client's requests. It is scaled so that all clients together (about two on
    // each machine) send about 50 requests a second.
    maxThinkMs: 2 * clients * shape.pick([20, 40, 40, 80]) * (isLight ? LIGHT_LOAD_FACTOR : 1),
    linkQuality: {
      ...HEALTHY_LINKS,
      minDelayMs: shape.pick([0.1, 0.3, 2]),
      delaySpreadMs: shape.pick([0.2, 1, 8]),
    },
    ...generateFloodSettings(source.stream('crowds'), faults, tuning),
    pages: source.stream('pages').pick(PAGES),
    isNearLimits,
    stateLimits: { ...STATE_LIMITS, ...limits },
    snapshotLogBytes:
      options.snapshots === 'never' ? NO_SNAPSHOTS : source.stream('snapshots').pick(SNAPSHOT_LOG_BYTES),
    rounds,
    readLevels: reads === 'every' ? BOUNDED_READ_LEVELS : [],
    faults,
  };
}

function hasKind(faults: readonly ScheduledFault[], kind: FaultKind): boolean {
  return faults.some(({ spec }) => spec.kind === kind);
}

function splitIntoFaultRounds(durationMs: number, kinds: readonly FaultKind[]): readonly FaultRound[] {
  const fitting = kinds.includes('recover') ? Math.floor(durationMs / MIN_RECOVER_ROUND_MS) : ROUNDS;
  const length = Math.max(1, Math.min(ROUNDS, fitting));
  const eachMs = durationMs / length;
  return Array.from({ length }, (_, i) => ({
    fromMs: i * eachMs,
    healAtMs: (i + 1 - RECOVERY_SHARE) * eachMs,
    untilMs: (i + 1) * eachMs,
  }));
}

/**
 * Returns the kinds of faults that the options allow. Without snapshots, 'left behind' is excluded, because
 * that fault waits for a log compaction.
 */
function allowedFaultKinds({ snapshots, load, kinds: wanted }: PlanOptions): readonly FaultKind[] {
  const all = (wanted ?? FAULT_KINDS).filter(
    (kind) =>
      !EXTRA_FAULT_KINDS.includes(kind) &&
      !LIFECYCLE_FAULT_KINDS.includes(kind) &&
      !ZONE_FAULT_KINDS.includes(kind) &&
      kind !== 'impaired nodes',
  );
  if (wanted !== undefined) return all;
  const kinds = load === 'heavy' ? all : all.filter((kind) => !HEAVY_LOAD_FAULT_KINDS.includes(kind));
  return snapshots === 'never' ? kinds.filter((kind) => kind !== 'left behind') : kinds;
}

function randomKinds(draws: RandomStream, all: readonly FaultKind[]): readonly FaultKind[] {
  const kinds = all.filter(() => draws.chance(40));
  return kinds.length > 0 || all.length === 0 ? kinds : [draws.pick(all)];
}

function generateFaults(
  draws: RandomStream,
  kinds: readonly FaultKind[],
  rounds: readonly FaultRound[],
  size: number,
): readonly ScheduledFault[] {
  if (kinds.length === 0) return [];
  const everyMs = draws.pick([400, 1_500, 4_000]);
  const lastsMs = draws.pick([300, 2_000, 8_000]);
  const faults: ScheduledFault[] = [];
  for (const [i, { fromMs, healAtMs }] of rounds.entries()) {
    // In 60 % of the runs, the first 3 s have no faults, so that the cluster can form undisturbed.
    const startMs = i === 0 && draws.chance(60) ? fromMs + 3_000 : fromMs;
    if (startMs === 0) faults.push(...generateBootstrapFaults(draws, kinds, size));
    for (
      let atMs = startMs + draws.below(everyMs * 2);
      atMs < healAtMs;
      atMs += 1 + draws.below(everyMs * 2)
    ) {
      faults.push({
        atMs,
        // Limit the duration now, so that the fault ends within the fault phase. A 'clog' fault, which delays
        // messages, cannot be ended early at run time, because each message's arrival time is fixed when the
        // message is sent.
        forMs: Math.min(1 + draws.below(lastsMs * 2), healAtMs - atMs),
        spec: generateFaultSpec(draws.pick(kinds), draws, size),
      });
    }
  }
  return faults;
}

/** Faults that can affect a node before there is a leader. */
const BOOTSTRAP_KINDS: ReadonlySet<FaultKind> = new Set<FaultKind>([
  'crash',
  'crash at step',
  'stop',
  'sleep',
  'slow disk',
  'stuck disk',
  'failing disk',
]);

/**
 * Generates several faults in the first 400 ms of a run, so that they overlap while the cluster is forming.
 */
function generateBootstrapFaults(
  draws: RandomStream,
  all: readonly FaultKind[],
  size: number,
): readonly ScheduledFault[] {
  const kinds = all.filter((kind) => BOOTSTRAP_KINDS.has(kind));
  if (kinds.length === 0) return [];
  return Array.from({ length: draws.between(2, 8) }, (): ScheduledFault => {
    const kind = draws.pick(kinds);
    const target = draws.below(size);
    const forMs = draws.between(1, 400);
    // Only the 'crash at step' fault below uses `crashKind`. That fault crashes the node during one of its
    // next disk writes. It starts at time 0, so that it hits the few writes with which the nodes form the
    // cluster.
    const crashKind = draws.pick(['kill', 'power cut'] as const);
    if (kind === 'crash at step') {
      return { atMs: 0, forMs, spec: { kind, target, crashKind, steps: draws.between(1, 20) } };
    }
    const atMs = draws.below(draws.pick([10, 30, 100, 400]));
    return { atMs, forMs, spec: generateFaultSpec(kind, draws, size, target) };
  });
}
