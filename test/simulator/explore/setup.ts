import { memberIdsOf, type NodeLetters, type SetupStep } from './bounds.ts';
import type {
  ExploredClusterEvent,
  ExploredNodeEvent,
  GlobalState,
  NodeState,
  NodeTransition,
} from './states.ts';
import type { TransitionTable } from './transition-table.ts';

type Successor = (
  state: GlobalState,
  node: NodeState,
  event: ExploredClusterEvent,
  transition: NodeTransition,
) => GlobalState;

/**
 * Returns the prepared state that `steps` lead to.
 * @throws if a step has no effect, which means that the steps no longer match the behavior of the core.
 */
export function runSetup(
  initial: GlobalState,
  steps: readonly SetupStep[],
  table: TransitionTable,
  successor: Successor,
): GlobalState {
  const setup = new Setup(initial, table, successor);
  for (const step of steps) {
    const before = setup.state;
    setup.run(step);
    if (setup.state === before) throw new Error(`setup step "${step.join(' ')}" has no effect`);
  }
  return setup.state;
}

class Setup {
  state: GlobalState;
  readonly #table: TransitionTable;
  readonly #successor: Successor;

  constructor(state: GlobalState, table: TransitionTable, successor: Successor) {
    this.state = state;
    this.#table = table;
    this.#successor = successor;
  }

  run(step: SetupStep): void {
    switch (step[0]) {
      case 'campaign':
      case 'heartbeat':
      case 'persist':
        return this.#applyToEach(step[1], { type: step[0] });
      case 'propose':
        return this.#applyToEach(step[1], { type: 'propose', value: 0 });
      case 'reconfigure':
        return this.#applyToEach(step[1], { type: 'reconfigure', voters: memberIdsOf(step[2]) });
      case 'transfer':
        for (const to of memberIdsOf(step[2])) this.#applyToEach(step[1], { type: 'transfer', to });
        return;
      case 'deliver':
        return this.#deliver(step[1], step[2]);
      case 'settle':
        return this.#settle(step[1]);
      case 'dropMessages':
        this.state = { ...this.state, inFlight: [] };
    }
  }

  #settle(nodes: NodeLetters): void {
    const before = this.state;
    this.#applyToEach(nodes, { type: 'persist' });
    this.#deliver(nodes, nodes);
    if (this.state !== before) this.#settle(nodes);
  }

  #deliver(from: NodeLetters, to: NodeLetters): void {
    for (const number of this.state.inFlight) {
      const message = this.#table.message(number);
      if (memberIdsOf(from).includes(message.from) && memberIdsOf(to).includes(message.to)) {
        this.#apply(message.to, { type: 'message', message }, number);
      }
    }
  }

  #applyToEach(nodes: NodeLetters, what: ExploredNodeEvent): void {
    for (const id of memberIdsOf(nodes)) this.#apply(id, what, null);
  }

  #apply(id: NodeState['id'], what: ExploredNodeEvent, takes: number | null): void {
    const at = this.state.nodes.findIndex((each) => each.id === id);
    const node = this.state.nodes[at];
    if (node === undefined) throw new Error(`the setup names ${id}, which does not exist`);
    const transition = this.#table.computeTransition(node, what);
    if (transition.to === node && takes === null) return;
    // The transition is not cached, so its key is never used.
    this.state = this.#successor(this.state, node, { at, what, key: 0, costs: null, takes }, transition);
  }
}
