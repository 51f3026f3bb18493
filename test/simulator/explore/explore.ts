import { EVENT_BUDGETS, type ExplorationBounds } from './bounds.ts';
import { Coverage, type CoverageCounts } from './coverage.ts';
import { describeEvent, enabledEvents } from './events.ts';
import { checkCommit, checkElection, checkLogMatching, EMPTY_HISTORY } from './invariants.ts';
import { runSetup } from './setup.ts';
import type { ExploredClusterEvent, GlobalState, NodeState, NodeTransition } from './states.ts';
import { SymmetryReducer } from './symmetry.ts';
import { Topology } from './topology.ts';
import { TransitionTable } from './transition-table.ts';

export interface StopConditions {
  /** The maximum number of states to explore. */
  readonly states: number;
  /** Called regularly; returning true ends the exploration early, for example after a time limit. */
  readonly shouldStop?: () => boolean;
  readonly onProgress?: (report: ExplorationReport) => void;
}

export interface ExplorationReport {
  /** The number of cluster states visited. States that differ only in node names count once. */
  readonly states: number;
  /** The number of events that lead to the deepest visited state. */
  readonly depth: number;
  /** True if all states within the limits were explored. */
  readonly complete: boolean;
  readonly transitions: number;
  /** The number of distinct single-node states. */
  readonly nodeStates: number;
  /** The number of distinct messages. */
  readonly messages: number;
  /** The number of times that a node's events were replayed on a fresh Raft core to compute a transition. */
  readonly replays: number;
  /**
   * The number of visited states that have a committed entry. 0 means that the exploration's bounds were too
   * tight to test commits.
   */
  readonly committing: number;
  /** How many transitions reached each coverage goal, not counting the setup. */
  readonly coverage: CoverageCounts;
  readonly finding: Counterexample | null;
}

/**
 * A violated invariant (`invariant`), and a shortest sequence of events that leads to the violation
 * (`trace`).
 */
export interface Counterexample {
  readonly invariant: string;
  readonly depth: number;
  readonly trace: readonly string[];
}

const STOP_CHECK_INTERVAL = 4_096;

/**
 * Explores all states of a small Raft cluster within `bounds`. The search is breadth-first, so a violation is
 * reported with a shortest sequence of events. The same limits always give the same report.
 * @throws if a step of `bounds.setup` has no effect or violates an invariant.
 */
export function explore(bounds: ExplorationBounds, stop: StopConditions): ExplorationReport {
  return new Exploration(bounds).run(stop);
}

class Exploration {
  readonly #bounds: ExplorationBounds;
  readonly #table: TransitionTable;
  readonly #symmetry: SymmetryReducer;
  readonly #topology: Topology;
  readonly #coverage = new Coverage();
  readonly #seen = new Set<number>();
  readonly #matched = new Set<number>();
  #depth = 0;
  #transitions = 0;
  #committing = 0;
  #finding: Counterexample | null = null;

  constructor(bounds: ExplorationBounds) {
    this.#bounds = bounds;
    this.#topology = new Topology(bounds);
    this.#table = new TransitionTable(this.#topology.initialMembership);
    this.#symmetry = new SymmetryReducer(this.#table, this.#topology.interchangeable);
  }

  run(stop: StopConditions): ExplorationReport {
    let layer = [this.#initialState()];
    while (layer.length > 0 && this.#finding === null) {
      const next: GlobalState[] = [];
      for (const state of layer) {
        this.#expand(state, next);
        if (this.#finding !== null || this.#seen.size >= stop.states) return this.#report(false);
        if (this.#transitions % STOP_CHECK_INTERVAL === 0 && stop.shouldStop?.() === true) {
          return this.#report(false);
        }
      }
      layer = next;
      stop.onProgress?.(this.#report(false));
    }
    return this.#report(this.#finding === null);
  }

  #initialState(): GlobalState {
    const nodes = this.#topology.ids.map((id) => this.#table.initialNodeState(id));
    const left = EVENT_BUDGETS.map((budget) => this.#bounds[budget]);
    const empty = { nodes, inFlight: [], left, memory: EMPTY_HISTORY, depth: 0, before: null, event: null };
    const prepared = runSetup(empty, this.#bounds.setup ?? [], this.#table, (...step) =>
      this.#successor(...step),
    );
    const state = {
      ...prepared,
      inFlight: this.#deliverable(prepared.inFlight),
      depth: 0,
      before: null,
      event: null,
    };
    this.#seen.add(this.#symmetry.keyOf(state));
    return state;
  }

  #expand(state: GlobalState, next: GlobalState[]): void {
    for (const event of enabledEvents(state, this.#table, this.#topology)) {
      const after = this.#applyEvent(state, event);
      if (this.#finding !== null) return;
      if (after === null) continue;
      this.#transitions += 1;
      const key = this.#symmetry.keyOf(after);
      if (this.#seen.has(key)) continue;
      this.#seen.add(key);
      this.#depth = after.depth;
      if (after.memory.committed.length > 0) this.#committing += 1;
      next.push(after);
    }
  }

  /**
   * Returns the cluster state after the event. Returns null if the event changes nothing, exceeds the term
   * limit, or violates an invariant. A violation is stored in `#finding`.
   */
  #applyEvent(state: GlobalState, event: ExploredClusterEvent): GlobalState | null {
    const node = state.nodes[event.at];
    if (node === undefined) return null;
    try {
      const transition = this.#table.transition(node, event.key, event.what);
      const { to, sent } = transition;
      if (to.term > this.#bounds.maxTerm) return null;
      this.#coverage.record(node, event.what, transition);
      if (to === node && event.takes === null) return null;
      return this.#successor(state, node, event, { ...transition, sent: this.#deliverable(sent) });
    } catch (error) {
      this.#finding = {
        invariant: String(error),
        depth: state.depth + 1,
        trace: [...traceOf(state), describeEvent(node.id, event)],
      };
      return null;
    }
  }

  #deliverable(messages: readonly number[]): readonly number[] {
    return messages.filter((number) => {
      const { from, to } = this.#table.message(number);
      return this.#topology.connects(from, to);
    });
  }

  /** Returns the cluster state after a transition of `node`. Throws if that state violates an invariant. */
  #successor(
    state: GlobalState,
    node: NodeState,
    event: ExploredClusterEvent,
    { to, sent, elected }: NodeTransition,
  ): GlobalState {
    const nodes = state.nodes.with(event.at, to);
    this.#checkLogMatching(nodes, to);
    return {
      nodes,
      inFlight: inFlightAfter(state.inFlight, event.takes, sent),
      left: event.costs === null ? state.left : spendBudget(state.left, EVENT_BUDGETS.indexOf(event.costs)),
      memory: checkElection(checkCommit(state.memory, to, nodes, node), to, elected),
      depth: state.depth + 1,
      before: state,
      event,
    };
  }

  #checkLogMatching(nodes: readonly NodeState[], changed: NodeState): void {
    for (const other of nodes) {
      if (other === changed) continue;
      const pair = other.number * 2 ** 26 + changed.number;
      if (this.#matched.has(pair)) continue;
      checkLogMatching(other.log, changed.log);
      checkLogMatching(other.onDisk, changed.log);
      this.#matched.add(pair);
    }
  }

  #report(complete: boolean): ExplorationReport {
    return {
      states: this.#seen.size,
      depth: this.#depth,
      complete,
      transitions: this.#transitions,
      nodeStates: this.#table.nodeStateCount,
      messages: this.#table.messageCount,
      replays: this.#table.replays,
      committing: this.#committing,
      coverage: this.#coverage.counts(),
      finding: this.#finding,
    };
  }
}

function inFlightAfter(
  inFlight: readonly number[],
  takes: number | null,
  sent: readonly number[],
): readonly number[] {
  const left = takes === null ? inFlight : inFlight.filter((number) => number !== takes);
  const fresh = sent.filter((number) => !left.includes(number));
  return fresh.length === 0 ? left : [...left, ...fresh].toSorted((a, b) => a - b);
}

function spendBudget(left: readonly number[], position: number): readonly number[] {
  return left.with(position, (left[position] ?? 0) - 1);
}

function traceOf(state: GlobalState): readonly string[] {
  const trace: string[] = [];
  for (let at: GlobalState | null = state; at !== null; at = at.before) {
    const id = at.event === null ? undefined : at.nodes[at.event.at]?.id;
    if (at.event !== null && id !== undefined) trace.push(describeEvent(id, at.event));
  }
  return trace.toReversed();
}
