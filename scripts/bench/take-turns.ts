/**
 * Measures throughput on warm clusters that take turns. A shared host can change its speed twofold within
 * minutes, so only figures that were measured seconds apart can be compared. Outside its turn a cluster is
 * paused with SIGSTOP, so that its snapshots and garbage collection cannot slow down another cluster.
 */
import { Cluster, type Entrant } from './cluster.ts';
import type { Sample } from './results.ts';
import type { Workload } from './scenarios/contract.ts';
import { inPhaseOrder, isSupported } from './workloads.ts';

interface Turn {
  readonly entrant: Entrant;
  readonly cluster: Cluster;
  readonly workload: Workload;
}

/** Even, because the order of the turns is reversed after each round. */
export const ROUNDS_PER_REPEAT = 4;
const MAX_TURN_MS = 1_000;
/** Lets a resumed cluster and the new connections settle. */
const TURN_WARMUP_MS = 300;
/** A pause does not stop the election timers, so a cluster sometimes elects a new leader when it resumes. */
const MAX_TURN_ATTEMPTS = 2;

/** Yields one sample for each turn, with the number of its round as `repeat`. */
export async function* takeTurns(
  entrants: readonly Entrant[],
  workloads: readonly Workload[],
  rounds: number,
): AsyncGenerator<Sample> {
  for (const group of groupBy(inPhaseOrder(workloads), (each) => (each.plain ?? each).cluster)) {
    const pairs = entrants.map((entrant) => ({
      entrant,
      plain: new Cluster(entrant),
      secured: new Cluster(entrant),
    }));
    // A workload shares its rounds with the variants that it is compared with: secured, and with etcd's
    // client.
    for (const variants of groupBy(group, (each) => each.forEtcd ?? (each.plain ?? each).name)) {
      const turns = pairs.flatMap(({ entrant, plain, secured }) =>
        variants
          .filter((workload) => isSupported(workload, entrant.contender))
          .map((workload) => ({
            entrant,
            workload,
            cluster: workload.plain === undefined ? plain : secured,
          })),
      );
      const names = variants.map(({ name }) => name).join(', ');
      process.stderr.write(`${Math.round(process.uptime())} s, taking turns: ${names}\n`);
      yield* runRounds(turns, rounds);
    }
    for (const cluster of pairs.flatMap(({ plain, secured }) => [plain, secured])) {
      cluster.resume();
      await cluster.close();
    }
  }
}

async function* runRounds(turns: readonly Turn[], rounds: number): AsyncGenerator<Sample> {
  const warm: Turn[] = [];
  for (const turn of turns) {
    const sample = await runTurn(turn, 0, turn.entrant.warmupMs);
    if ('error' in sample) {
      yield sample;
      continue;
    }
    warm.push(turn);
    const { earlyPerSecond } = sample.figures;
    if (earlyPerSecond !== undefined) yield { ...sample, figures: { earlyPerSecond } };
  }
  for (let round = 1; round <= rounds; round += 1) {
    for (const turn of warm) yield await runTurn(turn, round, TURN_WARMUP_MS);
    warm.reverse();
  }
}

async function runTurn(
  { entrant, cluster, workload }: Turn,
  round: number,
  warmupMs: number,
): Promise<Sample> {
  const about = { contender: entrant.name, workload: workload.name, repeat: round };
  const measureMs = Math.min(MAX_TURN_MS, entrant.measureMs);
  try {
    cluster.resume();
    const trial = await cluster.prepare(workload);
    for (let attempt = 1; attempt <= MAX_TURN_ATTEMPTS; attempt += 1) {
      const leader = await trial.instance.leader();
      const figures = await workload.run({ ...trial, warmupMs, measureMs });
      // After a leader change, the load has gone through a follower.
      if ((await trial.instance.leader()).id === leader.id) return { ...about, figures };
    }
    throw new Error('the leader changed during the turn');
  } catch (error) {
    process.stderr.write(`  ${entrant.name} ${workload.name} failed: ${String(error)}\n`);
    return { ...about, error: String(error) };
  } finally {
    cluster.pause();
  }
}

function groupBy(workloads: readonly Workload[], keyOf: (workload: Workload) => string) {
  return [...new Set(workloads.map(keyOf))].map((key) => workloads.filter((each) => keyOf(each) === key));
}
