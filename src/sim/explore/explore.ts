import { asMemberId } from '../../wire/names/member-id.ts';
import { Automaton } from './automaton.ts';
import type { NodeState } from './states.ts';
import { BUDGETS, type Bounds } from './bounds.ts';
import { eventsOf, tellEvent } from './events.ts';
import type { Event } from './states.ts';
import type { GlobalState } from './states.ts';
import { checkLogMatching, commit, elect, NOTHING } from './laws.ts';
import type { Memory } from './states.ts';
import { Symmetry } from './symmetry.ts';

export interface Stop {
  /** The maximum number of states to explore. */
  readonly states: number;
  /** Called regularly; returning true ends the exploration early, for example after a time limit. */
  readonly isEnough?: () => boolean;
  readonly onProgress?: (report: Report) => void;
}

export interface Report {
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
   * The number of visited states that have a committed entry. 0 means that the exploration's bounds were too tight to
   * test commits.
   */
  readonly committing: number;
  readonly finding: Finding | null;
}

/** A violated invariant (`law`), and a shortest sequence of events that leads to the violation (`story`). */
export interface Finding {
  readonly law: string;
  readonly depth: number;
  readonly story: readonly string[];
}

const IDS = ['nodeA', 'nodeB', 'nodeC'];
const LOOK_UP_EVERY = 4_096;

/**
 * Explores all states of a small Raft cluster within `bounds`. The search is breadth-first, so a violation is reported
 * with a shortest sequence of events. The same limits always give the same report.
 */
export function explore(bounds: Bounds, stop: Stop): Report {
  return new Exploration(bounds).run(stop);
}

class Exploration {
  readonly #bounds: Bounds;
  readonly #automaton: Automaton;
  readonly #symmetry: Symmetry;
  readonly #seen = new Set<number>();
  readonly #matched = new Set<number>();
  #depth = 0;
  #transitions = 0;
  #committing = 0;
  #finding: Finding | null = null;

  constructor(bounds: Bounds) {
    this.#bounds = bounds;
    const ids = IDS.slice(0, bounds.nodes).map(asMemberId);
    this.#automaton = new Automaton(ids);
    this.#symmetry = new Symmetry(this.#automaton, ids);
  }

  run(stop: Stop): Report {
    let layer = [this.#first()];
    while (layer.length > 0 && this.#finding === null) {
      const next: GlobalState[] = [];
      for (const state of layer) {
        this.#expand(state, next);
        if (this.#finding !== null || this.#seen.size >= stop.states) return this.#report(false);
        if (this.#transitions % LOOK_UP_EVERY === 0 && stop.isEnough?.() === true) return this.#report(false);
      }
      layer = next;
      stop.onProgress?.(this.#report(false));
    }
    return this.#report(this.#finding === null);
  }

  #first(): GlobalState {
    const nodes = IDS.slice(0, this.#bounds.nodes).map((id) => this.#automaton.initial(asMemberId(id)));
    const left = BUDGETS.map((budget) => this.#bounds[budget]);
    const state = { nodes, flying: [], left, memory: NOTHING, depth: 0, before: null, event: null };
    this.#seen.add(this.#symmetry.keyOf(state));
    return state;
  }

  #expand(state: GlobalState, next: GlobalState[]): void {
    for (const event of eventsOf(state, this.#automaton)) {
      const after = this.#take(state, event);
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
   * Returns the cluster state after the event. Returns null if the event changes nothing, exceeds the term limit, or
   * violates an invariant. A violation is stored in `#finding`.
   */
  #take(state: GlobalState, event: Event): GlobalState | null {
    const node = state.nodes[event.at];
    if (node === undefined) return null;
    try {
      const { to, sent, elected } = this.#automaton.change(node, event.key, event.what);
      if (to.term > this.#bounds.termMax) return null;
      if (to === node && event.takes === null) return null;
      const nodes = state.nodes.with(event.at, to);
      const memory = this.#judge(state.memory, nodes, to, elected);
      return {
        nodes,
        flying: flyingAfter(state.flying, event.takes, sent),
        left: event.costs === null ? state.left : spend(state.left, BUDGETS.indexOf(event.costs)),
        memory,
        depth: state.depth + 1,
        before: state,
        event,
      };
    } catch (error) {
      this.#finding = {
        law: String(error),
        depth: state.depth + 1,
        story: [...storyOf(state), tellEvent(node.id, event)],
      };
      return null;
    }
  }

  #judge(
    before: Memory,
    nodes: readonly NodeState[],
    changed: NodeState,
    elected: readonly number[],
  ): Memory {
    for (const other of nodes) {
      if (other === changed) continue;
      const pair = other.number * 2 ** 26 + changed.number;
      if (this.#matched.has(pair)) continue;
      checkLogMatching(other.log, changed.log);
      checkLogMatching(other.onDisk, changed.log);
      this.#matched.add(pair);
    }
    return elect(commit(before, changed, nodes), changed, elected);
  }

  #report(complete: boolean): Report {
    return {
      states: this.#seen.size,
      depth: this.#depth,
      complete,
      transitions: this.#transitions,
      nodeStates: this.#automaton.nodeStates,
      messages: this.#automaton.messages,
      replays: this.#automaton.replays,
      committing: this.#committing,
      finding: this.#finding,
    };
  }
}

function flyingAfter(
  flying: readonly number[],
  takes: number | null,
  sent: readonly number[],
): readonly number[] {
  const left = takes === null ? flying : flying.filter((number) => number !== takes);
  const fresh = sent.filter((number) => !left.includes(number));
  return fresh.length === 0 ? left : [...left, ...fresh].toSorted((a, b) => a - b);
}

function spend(left: readonly number[], place: number): readonly number[] {
  return left.with(place, (left[place] ?? 0) - 1);
}

function storyOf(state: GlobalState): readonly string[] {
  const story: string[] = [];
  for (let at: GlobalState | null = state; at !== null; at = at.before) {
    const id = at.event === null ? undefined : at.nodes[at.event.at]?.id;
    if (at.event !== null && id !== undefined) story.push(tellEvent(id, at.event));
  }
  return story.toReversed();
}
