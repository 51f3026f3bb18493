/**
 * Generates a run's plan (its cluster, load and faults) from a seed. Each seed enables only a random subset of the
 * fault kinds, because some faults hide the effects of others (swarm testing, Groce et al. 2012).
 */
import { SESSION_LIMITS } from '../../../kv/sessions/session-table.ts';
import type { SessionLimits } from '../../../kv/sessions/session-table.ts';
import type { CoreTuning } from '../../../server/contract/core-tuning.ts';
import type { NodeLimits } from '../../../server/config/settings.ts';
import { RandomSource } from '../../kernel/random.ts';
import type { RandomStream } from '../../kernel/random.ts';
import { CALM } from '../../network/weather.ts';
import { BOUNDED } from '../../workload/requests/levels.ts';
import { withAbsence } from './draw-absence.ts';
import { drawEdges, EDGE_KINDS } from './draw-edges.ts';
import { drawCrowds, drawExtras, EXTRA_KINDS } from './draw-extras.ts';
import { drawHarm } from './draw-harm.ts';
import { HARM_KINDS, SPARES } from './faults.ts';
import type { Fault, HarmKind } from './faults.ts';
import { drawHeavyLoad, HEAVY_KINDS, NOT_HEAVY } from './heavy-load.ts';
import type { Plan, Round, Timing } from './plan.ts';

export interface PlanOptions {
  /** The initial number of nodes. @default 1, 3 or 5, chosen at random */
  readonly size?: number;
  /** The length of the run in virtual milliseconds, excluding the final checks. @default 120,000 */
  readonly durationMs?: number;
  /**
   * The client load.
   * - `light`: few requests and slow heartbeats. It takes a quarter of the CPU time of `full`.
   * - `full`: about 50 requests a second.
   * - `heavy`: adds requests with a hundred keys, clients that do not read their sockets, and disks with little
   *   space (heavy-load.ts).
   * @default 'full'
   */
  readonly load?: 'full' | 'light' | 'heavy';
  /**
   * `never` turns snapshots off, to reproduce seeds that were recorded before the simulator had snapshots.
   * @default 'often'
   */
  readonly snapshots?: 'often' | 'never';
  /**
   * The consistency levels of reads. `plain` uses only linearizable and local reads, and `every` adds reads with
   * bounded staleness. `plain` reproduces seeds that were recorded before bounded staleness existed.
   * @default 'every' in 30 % of the seeds; 'plain' if `extras` is 'never'
   */
  readonly reads?: 'every' | 'plain';
  /**
   * `never` leaves out the watchers, to reproduce seeds that were recorded before the simulator had watches.
   * @default 'often'; 'never' if `snapshots` is 'never'
   */
  readonly watches?: 'often' | 'never';
  /**
   * `never` leaves out the lock clients, to reproduce seeds that were recorded before the simulator had locks.
   * @default 'often'; 'never' if `watches` is 'never'
   */
  readonly locks?: 'often' | 'never';
  /**
   * `never` omits the fault kinds in draw-extras.ts and draw-edges.ts, to reproduce seeds that were recorded before
   * these kinds existed.
   * @default 'often'; 'never' if `locks` is 'never'
   */
  readonly extras?: 'often' | 'never';
  /**
   * `all` adds clients of the HTTP and etcd APIs. It does not change the faults of a seed.
   * @default 'websocket'
   */
  readonly protocols?: Plan['protocols'];
  /** The kinds of faults that the plan may contain. @default all kinds */
  readonly kinds?: readonly HarmKind[];
}

const DURATION_MS = 120_000;
const ROUNDS = 3;
const CALM_SHARE = 0.3;

const TIMINGS: readonly Timing[] = [
  { heartbeatMs: 50, electionTimeoutMinMs: 300, electionTimeoutMaxMs: 600 },
  { heartbeatMs: 50, electionTimeoutMinMs: 300, electionTimeoutMaxMs: 600 },
  { heartbeatMs: 30, electionTimeoutMinMs: 150, electionTimeoutMaxMs: 300 },
  { heartbeatMs: 100, electionTimeoutMinMs: 400, electionTimeoutMaxMs: 1_000 },
];

const SLOW_TIMINGS: readonly Timing[] = [
  { heartbeatMs: 100, electionTimeoutMinMs: 400, electionTimeoutMaxMs: 1_000 },
  { heartbeatMs: 200, electionTimeoutMinMs: 800, electionTimeoutMaxMs: 1_600 },
];
/** Under a light load, clients pause this many times longer between requests. */
const LIGHT = 8;

/**
 * The Raft tunings from which each run picks one at random. `checkInvariants: 'all'` scans all log entries in memory
 * after every step, so it is used only with a small in-memory log (`tailBytesMax`).
 */
const TUNINGS: readonly Partial<CoreTuning>[] = [
  {},
  { tailBytesMax: 2_048, budgets: { apply: { maxUs: 2 }, longReads: { maxUs: 2 } }, checkInvariants: 'all' },
  { windowMessages: 1, appendBytesMax: 256, entryBytesMax: 256, tailBytesMax: 1_024, checkInvariants: 'all' },
  {
    windowMessages: 3,
    windowBytes: 1_024,
    appendBytesMax: 512,
    entryBytesMax: 128,
    budgets: { apply: { maxUs: 4 }, longReads: { maxUs: 4 } },
  },
];

const PAGES: readonly Partial<NodeLimits>[] = [{}, { pageRecordsMax: 4, pageBytesMax: 100 }];

/** Each run picks one of these session limits: the default of 10,000, or so few that some clients get no session. */
const FEW_SESSIONS: readonly Partial<SessionLimits>[] = [{}, { sessionsMax: 8 }, { sessionsMax: 5 }];

const WATCHERS = 2;

const EVERY_LEVEL_PERCENT = 30;

const NO_SNAPSHOTS = Number.MAX_SAFE_INTEGER;
/**
 * Each run picks one of these log sizes as its snapshot threshold. An entry has about 100 bytes, so snapshots are
 * frequent in every run.
 */
const SNAPSHOT_LOG_BYTES: readonly number[] = [1_000, 3_000, 10_000];

export function drawPlan(seed: number, options: PlanOptions = {}): Plan {
  const source = new RandomSource(seed);
  const shape = source.stream('shape');
  // A single founder grows to `size` nodes.
  const size = options.size === undefined || options.size === 1 ? shape.pick([3, 3, 5]) : options.size;
  const rounds = roundsOf(options.durationMs ?? DURATION_MS);
  const kinds = drawKinds(source.stream('kinds'), kindsFor(options));
  const isLight = options.load === 'light';
  const clients = shape.between(2, isLight ? 2 : 4);
  const { watches = options.snapshots, locks = watches, extras = locks } = options;
  const drawnReads = extras !== 'never' && source.stream('extra reads').chance(EVERY_LEVEL_PERCENT);
  const { reads = drawnReads ? 'every' : 'plain' } = options;
  const timing = shape.pick(isLight ? SLOW_TIMINGS : TIMINGS);
  const drawn = [
    ...drawFaults(source.stream('faults'), kinds, rounds, size),
    ...(extras === 'never' ? [] : drawExtras(source, options.kinds, { rounds, size })),
  ];
  const edges = drawEdges(source, extras === 'never' ? [] : options.kinds, {
    rounds,
    size,
    founders: options.size,
  });
  const faults = [
    ...withAbsence(drawn, source.stream('absence'), kinds, { rounds, size, timing }),
    ...edges.faults,
  ];
  const nodes = faults.some(({ harm }) => harm.kind === 'other members') ? size + SPARES : edges.grown;
  return {
    ...(options.load === 'heavy' ? drawHeavyLoad(source.stream('heavy load')) : NOT_HEAVY),
    seed,
    size: edges.founders,
    spares: nodes - edges.founders,
    timing,
    clients,
    watchers: watches === 'never' ? 0 : WATCHERS,
    locks: locks !== 'never',
    protocols: options.protocols ?? 'websocket',
    // The longest pause between a client's requests. It is scaled so that all clients together (about two on each
    // machine) send about 50 requests a second.
    thinkMsMax: 2 * clients * shape.pick([20, 40, 40, 80]) * (isLight ? LIGHT : 1),
    climate: { ...CALM, delayLeastMs: shape.pick([0.1, 0.3, 2]), delaySpreadMs: shape.pick([0.2, 1, 8]) },
    ...drawCrowds(source.stream('crowds'), faults, source.stream('tuning').pick(TUNINGS)),
    pages: source.stream('pages').pick(PAGES),
    sessionLimits: { ...SESSION_LIMITS, ...source.stream('sessions').pick(FEW_SESSIONS) },
    snapshotLogBytes:
      options.snapshots === 'never' ? NO_SNAPSHOTS : source.stream('snapshots').pick(SNAPSHOT_LOG_BYTES),
    rounds,
    readLevels: reads === 'every' ? BOUNDED : [],
    faults,
  };
}

function roundsOf(durationMs: number): readonly Round[] {
  const eachMs = durationMs / ROUNDS;
  return Array.from({ length: ROUNDS }, (_, i) => ({
    fromMs: i * eachMs,
    calmFromMs: (i + 1 - CALM_SHARE) * eachMs,
    untilMs: (i + 1) * eachMs,
  }));
}

/**
 * Returns the kinds of faults that the options allow. Without snapshots, 'left behind' is excluded, because that fault
 * waits for a log compaction.
 */
function kindsFor({ snapshots, load, kinds: wanted }: PlanOptions): readonly HarmKind[] {
  const all = (wanted ?? HARM_KINDS).filter(
    (kind) => !EXTRA_KINDS.includes(kind) && !EDGE_KINDS.includes(kind),
  );
  if (wanted !== undefined) return all;
  const kinds = load === 'heavy' ? all : all.filter((kind) => !HEAVY_KINDS.includes(kind));
  return snapshots === 'never' ? kinds.filter((kind) => kind !== 'left behind') : kinds;
}

function drawKinds(draws: RandomStream, all: readonly HarmKind[]): readonly HarmKind[] {
  const kinds = all.filter(() => draws.chance(40));
  return kinds.length > 0 || all.length === 0 ? kinds : [draws.pick(all)];
}

function drawFaults(
  draws: RandomStream,
  kinds: readonly HarmKind[],
  rounds: readonly Round[],
  size: number,
): readonly Fault[] {
  if (kinds.length === 0) return [];
  const everyMs = draws.pick([400, 1_500, 4_000]);
  const lastsMs = draws.pick([300, 2_000, 8_000]);
  const faults: Fault[] = [];
  for (const [i, { fromMs, calmFromMs }] of rounds.entries()) {
    // In 60 % of the runs, the first 3 s have no faults, so that the cluster can form undisturbed.
    const startMs = i === 0 && draws.chance(60) ? fromMs + 3_000 : fromMs;
    if (startMs === 0) faults.push(...drawFounding(draws, kinds, size));
    for (
      let atMs = startMs + draws.below(everyMs * 2);
      atMs < calmFromMs;
      atMs += 1 + draws.below(everyMs * 2)
    ) {
      faults.push({
        atMs,
        // Limit the duration now, so that the fault ends within the fault phase. A 'clog' fault, which delays messages,
        // cannot be ended early at run time, because each message's arrival time is fixed when the message is sent.
        forMs: Math.min(1 + draws.below(lastsMs * 2), calmFromMs - atMs),
        harm: drawHarm(draws.pick(kinds), draws, size),
      });
    }
  }
  return faults;
}

/** Faults that can affect a node before there is a leader. */
const FOUNDING_KINDS: ReadonlySet<HarmKind> = new Set<HarmKind>([
  'crash',
  'crash at step',
  'stop',
  'sleep',
  'slow disk',
  'stuck disk',
  'failing disk',
]);

/** Generates several faults in the first 400 ms of a run, so that they overlap while the cluster is forming. */
function drawFounding(draws: RandomStream, all: readonly HarmKind[], size: number): readonly Fault[] {
  const kinds = all.filter((kind) => FOUNDING_KINDS.has(kind));
  if (kinds.length === 0) return [];
  return Array.from({ length: draws.between(2, 8) }, (): Fault => {
    const kind = draws.pick(kinds);
    const whom = draws.below(size);
    const forMs = draws.between(1, 400);
    // Only the 'crash at step' fault below uses `death`. That fault crashes the node during one of its next disk
    // writes. It starts at time 0, so that it hits the few writes with which the nodes form the cluster.
    const death = draws.pick(['kill', 'power cut'] as const);
    if (kind === 'crash at step')
      return { atMs: 0, forMs, harm: { kind, whom, death, steps: draws.between(1, 20) } };
    const atMs = draws.below(draws.pick([10, 30, 100, 400]));
    return { atMs, forMs, harm: drawHarm(kind, draws, size, whom) };
  });
}
