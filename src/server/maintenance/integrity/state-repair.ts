/**
 * Repairs a node whose state machine differs from the majority's (state-comparison.ts). The node stops
 * serving immediately, and fetches the state from a node of the majority:
 *
 *   1  disconnect clients, and transfer leadership
 *   2  mark the state as wrong in the data directory, so that the repair resumes after a restart
 *   3  fetch a snapshot from a node of the majority
 *   4  restart Raft and the state machine from that snapshot, then delete the old snapshots and the mark
 *
 * The node's log and votes remain valid, because the state is derived from the log and never the reverse. So
 * the node continues to vote and to acknowledge entries, and the cluster keeps its quorum during the repair.
 */

import type { Cancel, Millis } from '../../../base/clock.ts';
import type { MemberId } from '../../../raft/contract/types.ts';
import { nodeNameOf } from '../../../wire/names/member-id.ts';
import type { HostClock } from '../../host/node-host.ts';

/**
 * How long this node waits for a snapshot from one peer before it asks the next. The peer may have to make
 * the snapshot first.
 */
const NEXT_PEER_AFTER_MS = 15_000;

interface StateRepairParts {
  readonly clock: HostClock;
  readonly reason: string;
  /** The nodes that have the right state. */
  readonly majority: readonly MemberId[];
  readonly linked: ReadonlyMap<MemberId, unknown>;
  readonly retryEveryMs: Millis;
  /** Asks the peer for a snapshot. Called repeatedly. */
  readonly fetchFrom: (peer: MemberId) => void;
}

/** Step 3 of a repair. It ends with the runtime that has the wrong state. */
export class StateRepair {
  readonly #parts: StateRepairParts;
  readonly #startedAt: Millis;
  #from: MemberId | null = null;
  #cancelRetry: Cancel = () => {};

  constructor(parts: StateRepairParts) {
    this.#parts = parts;
    this.#startedAt = parts.clock.now();
  }

  /** The reason for the repair, and what it waits for. */
  get waitingFor(): string {
    const from = this.#from;
    return `${this.#parts.reason}; ${from === null ? 'waiting for a connection to another node' : `fetching the state from ${nodeNameOf(from)}`}`;
  }

  fetchUntilHalted(): void {
    const { clock, retryEveryMs, majority, linked, fetchFrom } = this.#parts;
    this.#cancelRetry = clock.schedule(retryEveryMs, () => this.fetchUntilHalted());
    const connected = majority.filter((id) => linked.has(id));
    const turn = Math.floor((clock.now() - this.#startedAt) / NEXT_PEER_AFTER_MS);
    this.#from = connected[turn % connected.length] ?? null;
    if (this.#from !== null) fetchFrom(this.#from);
  }

  halt(): void {
    this.#cancelRetry();
  }
}
