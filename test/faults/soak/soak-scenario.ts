/** Runs a generated plan as a scenario, and counts which faults had an effect. */
import type { FaultNode, Proof } from '../../support/faults/faultable-cluster.ts';
import type { Scenario } from '../scenarios/scenario.ts';
import type { ScenarioContext } from '../scenarios/scenario-context.ts';
import type { FaultKind } from './faults.ts';
import { faultOf, traceIn } from './faults.ts';
import type { Injection, Round, SoakPlan } from './plan.ts';

export interface Counted {
  /** How often the fault was requested. */
  made: number;
  /** How often the cluster's counters show it. */
  shown: number;
}

export interface SoakScenario {
  readonly scenario: Scenario;
  readonly counts: ReadonlyMap<FaultKind, Counted>;
  /** The duration so far, with the time between faults. */
  readonly seconds: () => number;
}

/** A third of the matrix's rate, so that the history of a minute can be checked in seconds. */
const LOAD = { rate: 6, roaming: 2, valueBytes: 500 };
/** A minute of rounds has several hundred, even with long interruptions. */
const MIN_OPERATIONS = 100;

export function soakScenario(plan: SoakPlan): SoakScenario {
  const counts = new Map<FaultKind, Counted>();
  let seconds = 0;
  const scenario: Scenario = {
    row: 0,
    name: `soak, seed ${plan.seed}`,
    guarantee: 'no acknowledged write lost, no stale read, one leader a term; served again after each round',
    nodes: plan.nodes,
    needs: [],
    minOperations: MIN_OPERATIONS,
    load: LOAD,
    async run(context) {
      const sinceMs = context.now;
      context.prove('at least half of the faults', () => mostShown(counts));
      try {
        for (const round of plan.rounds) await runRound(context, round, counts);
      } finally {
        seconds = (context.now - sinceMs) / 1_000;
      }
      context.measure('rounds', plan.rounds.length);
    },
  };
  return { scenario, counts, seconds: () => seconds };
}

function mostShown(counts: ReadonlyMap<FaultKind, Counted>): boolean {
  const all = [...counts.values()];
  const made = all.reduce((sum, each) => sum + each.made, 0);
  return all.reduce((sum, each) => sum + each.shown, 0) * 2 >= made;
}

async function runRound(
  context: ScenarioContext,
  round: Round,
  counts: Map<FaultKind, Counted>,
): Promise<void> {
  const { cluster } = context;
  const before = await cluster.proof();
  const struck: Injection[] = [];
  let mayEnd: readonly FaultNode[] = [];
  for (const injection of round.injections) {
    await context.sleep(injection.afterMs);
    const order = orderOf(context, injection);
    const { make, ends } = faultOf(injection.kind);
    mayEnd = [...mayEnd, ...order.slice(0, ends?.(injection.amount) ?? 0)];
    await make({ cluster, order, amount: injection.amount });
    struck.push(injection);
  }
  await context.sleep(round.holdMs);
  const after = await cluster.proof();
  for (const { kind } of struck) count(counts, kind, before, after);
  await repair(context, mayEnd);
  context.measureMs('time from healing until writes resume', await context.timeToService(context.now));
  await context.sleep(round.restMs);
}

/** The last known leader of the highest term. A soak run does not wait for a confirmation. */
function orderOf(context: ScenarioContext, { leaderFirst, order }: Injection): readonly FaultNode[] {
  const nodes = order.flatMap((place) => context.cluster.nodes.slice(place, place + 1));
  const leader = context.trace.newestLeader();
  const led = leaderFirst ? nodes.filter(({ id }) => id === leader) : [];
  return [...led, ...nodes.filter((node) => !led.includes(node))];
}

function count(counts: Map<FaultKind, Counted>, kind: FaultKind, before: Proof, after: Proof): void {
  const counted = counts.get(kind) ?? { made: 0, shown: 0 };
  const { trace } = faultOf(kind);
  counted.made += 1;
  if (traceIn(after, trace) > traceIn(before, trace)) counted.shown += 1;
  counts.set(kind, counted);
}

/** Repairs all faults and restarts all nodes. A node that exited without being killed is a violation. */
async function repair(context: ScenarioContext, mayEnd: readonly FaultNode[]): Promise<void> {
  await context.cluster.heal();
  // Read after the repair, because a full disk can end its node until then.
  const { nodes } = await context.cluster.proof();
  const down = context.cluster.nodes.filter(({ id }) =>
    nodes.some((each) => each.id === id && each.state === 'down'),
  );
  for (const node of down) {
    if (mayEnd.includes(node)) continue;
    const code = nodes.find(({ id }) => id === node.id)?.exitCode ?? null;
    context.addViolation(`${node.id} exited unexpectedly (exit code ${code})`);
  }
  await Promise.all(down.map((node) => context.cluster.restart(node)));
}
