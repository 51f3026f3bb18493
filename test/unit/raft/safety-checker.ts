import type { DurableState, Entry, MemberId } from '../../../src/raft/index.ts';
import { createClusterModel } from '../../simulator/invariants/all-invariants.ts';
import { FsyncBeforeSend } from '../../simulator/invariants/disks/fsync-before-send.ts';
import type { Invariant, Observation } from '../../simulator/invariants/model/invariant.ts';
import { ElectionSafety } from '../../simulator/invariants/raft/election-safety.ts';
import { LeaderAppendOnly } from '../../simulator/invariants/raft/leader-append-only.ts';
import { LeaderCompleteness } from '../../simulator/invariants/raft/leader-completeness.ts';
import { LogMatching } from '../../simulator/invariants/raft/log-matching.ts';
import { StateMachineSafety } from '../../simulator/invariants/raft/state-machine-safety.ts';

/**
 * Checks the five safety properties of the Raft paper's Figure 3 across the nodes of a cluster, with the
 * simulator's invariants. Also checks that a message promises only durable state, because a violation of that
 * rule breaks the five properties only after a crash at the right moment.
 */
export class SafetyChecker {
  readonly #model = createClusterModel();
  readonly #invariants: readonly Invariant[];
  /** The entries that any node has applied, at position index - 1. They stand in for compacted entries. */
  readonly #applied: Entry[] = [];

  constructor() {
    const { shadows, history, hashes } = this.#model;
    this.#invariants = [
      new ElectionSafety(shadows),
      new LeaderAppendOnly(shadows),
      new LogMatching(shadows, hashes),
      new LeaderCompleteness(shadows, history),
      new StateMachineSafety(history, hashes),
      new FsyncBeforeSend(shadows),
    ];
  }

  /**
   * Checks the log that a node starts with. `entries` are those after `recovered.base`.
   * @throws InvariantViolation
   */
  observeStart(node: MemberId, recovered: DurableState, entries: readonly Entry[], nowMs: number): void {
    const compacted = this.#applied.slice(0, recovered.base.index);
    this.observe({ type: 'started', node, recovered, entries: [...compacted, ...entries] }, nowMs);
  }

  /** Checks one event of a node. @throws InvariantViolation */
  observe(observation: Observation, nowMs: number): void {
    this.#model.shadows.observe(observation);
    this.#model.history.observe(observation);
    for (const invariant of this.#invariants) {
      if (invariant.eventTypes.includes(observation.type)) invariant.observe(observation, nowMs);
    }
    if (observation.type === 'applied') this.#applied[observation.entry.index - 1] = observation.entry;
  }
}
