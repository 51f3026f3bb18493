/**
 * Invariant: a process applies every entry exactly once and in log order (Raft §5.3). The state machine is
 * kept in memory, so a restarted process begins again at index 1, or after the last entry of its snapshot.
 *
 *   n1 applies 1, 2, 2                       <- broken: an increment counts twice
 *   n1 applies 1, 3                          <- broken: a write is missing
 *   n1 applies 1, 2, restarts, applies 1     allowed
 */
import { type Invariant, InvariantViolation, type Observation } from '../model/invariant.ts';
import { PerNode } from '../model/per-node.ts';

export class AppliedInOrder implements Invariant {
  readonly name = 'applied once and in order';
  readonly eventTypes = ['started', 'restored', 'applied'] as const;
  readonly #nodes = new PerNode(() => ({ applied: 0 }));

  observe(observation: Observation, nowMs: number): void {
    const reached = this.#nodes.of(observation.node);
    if (observation.type === 'started') reached.applied = 0;
    if (observation.type === 'restored') reached.applied = observation.last.index;
    if (observation.type !== 'applied') return;
    const { index } = observation.entry;
    if (index !== reached.applied + 1) {
      const fault = index <= reached.applied ? 'a second time' : `without ${reached.applied + 1} before it`;
      throw new InvariantViolation(this.name, observation.node, nowMs, `it applies ${index} ${fault}`);
    }
    reached.applied = index;
  }
}
