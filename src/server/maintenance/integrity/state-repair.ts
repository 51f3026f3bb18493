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

import type { NodeStatus } from '../../../admin/status.ts';
import type { Cancel, Millis } from '../../../base/clock.ts';
import { formatList } from '../../../base/format.ts';
import type { LogIndex, MemberId } from '../../../raft/contract/types.ts';
import { nodeNameOf } from '../../../wire/names/member-id.ts';
import type { ActiveRuntime } from '../../runtime/contract/active-runtime.ts';
import type { LoopEvent } from '../../runtime/contract/loop-types.ts';
import type { HostClock } from '../../runtime/host/node-host.ts';
import { type ComparisonOptions, StateComparison } from './state-comparison.ts';

/**
 * How long this node waits for a snapshot from one peer before it asks the next. The peer may have to make
 * the snapshot first.
 */
const NEXT_PEER_AFTER_MS = 15_000;

export interface StateGuardOptions extends Omit<ComparisonOptions, 'onDiverged'> {
  readonly clock: HostClock;
  /** The interval at which the request for a snapshot is repeated while the state is wrong. */
  readonly retryEveryMs: Millis;
  /** Called when this node's state is found to be wrong. The node must stop serving requests from it. */
  readonly onDiverged: (reason: string) => void;
}

interface Quarantine {
  readonly reason: string;
  readonly runtime: GuardedRuntime;
  /** The snapshot that replaces the wrong state must contain at least the entry with this index. */
  readonly minIndex: LogIndex;
  readonly majority: readonly MemberId[];
  readonly since: Millis;
  from: MemberId | null;
}

type GuardedRuntime = Pick<ActiveRuntime, 'machine' | 'markStateCorrupt' | 'refetchSnapshot'>;

export type ComparisonStatus = Pick<NodeStatus['integrity'], 'agreedIndex' | 'undecided'>;

export class StateGuard {
  readonly #options: StateGuardOptions;
  readonly #comparison: StateComparison;
  readonly #linked = new Set<MemberId>();
  #runtime: GuardedRuntime | null = null;
  #quarantine: Quarantine | null = null;
  #cancelTick: Cancel = () => {};

  constructor(options: StateGuardOptions) {
    this.#options = options;
    this.#comparison = new StateComparison({
      ...options,
      onDiverged: (index, majority) => this.#onDiverged(index, majority),
    });
  }

  get isQuarantined(): boolean {
    return this.#quarantine !== null;
  }

  /**
   * While this node's state is known to be wrong: the reason, and what the node waits for. Otherwise null.
   */
  get waitingFor(): string | null {
    if (this.#quarantine === null) return null;
    const { reason, from } = this.#quarantine;
    return `${reason}; ${from === null ? 'waiting for a connection to another node' : `fetching the state from ${nodeNameOf(from)}`}`;
  }

  /**
   * True if the nodes' states differ and no majority has confirmed this node's state. The node then does not
   * send its current state to peers, because a wrong state could spread to a majority.
   */
  get isUnconfirmed(): boolean {
    return this.#comparison.isUnconfirmed;
  }

  get status(): ComparisonStatus {
    const { agreedIndex, undecided } = this.#comparison;
    return { agreedIndex, undecided };
  }

  /**
   * Starts guarding the state of a newly started `NodeRuntime`. If the state was marked as wrong before a
   * restart, `distrusted` is the reason and the repair resumes. Otherwise `distrusted` is null.
   */
  onRuntimeOpened(runtime: GuardedRuntime, distrusted: string | null): void {
    this.#comparison.resetOwnDigests();
    this.#runtime = runtime;
    const { self, voters } = this.#options;
    const others = voters().filter((id) => id !== self);
    if (distrusted !== null) this.#beginQuarantine(runtime, distrusted, others);
  }

  /**
   * Called when the runtime has stopped. Forgets that its state machine was wrong, because the next runtime
   * loads a new state machine.
   */
  onRuntimeClosed(): void {
    this.halt();
    this.#quarantine = null;
  }

  /** Stops reacting to a wrong state, and stops requesting snapshots. */
  halt(): void {
    this.#runtime = null;
    this.#cancelTick();
  }

  publishDigest: StateComparison['publishDigest'] = (at, digest) => {
    // Skip the comparison with other nodes if this node's state is already known to be wrong.
    if (!this.isQuarantined) this.#comparison.publishDigest(at, digest);
  };

  handleEvent(event: LoopEvent): void {
    if (event.type === 'peerUp') {
      this.#linked.add(event.peer);
      this.#comparison.peerUp(event.peer);
    } else if (event.type === 'peerDown') {
      this.#linked.delete(event.peer);
      this.#comparison.peerDown(event.peer);
    } else if (event.type === 'peerMessages') {
      for (const message of event.messages) {
        if (message.type === 'stateDigest') this.#comparison.receive(event.peer, message);
      }
    }
  }

  #onDiverged(index: LogIndex, majority: readonly MemberId[]): void {
    if (this.#runtime === null || this.isQuarantined) return;
    const reason = `its state at index ${index} differs from that of ${formatList(majority.map(nodeNameOf))}`;
    this.#beginQuarantine(this.#runtime, reason, majority);
    this.#options.onDiverged(reason);
  }

  #beginQuarantine(runtime: GuardedRuntime, reason: string, majority: readonly MemberId[]): void {
    const minIndex = runtime.machine.appliedIndex;
    this.#quarantine = { reason, runtime, minIndex, majority, since: this.#options.clock.now(), from: null };
    runtime.markStateCorrupt();
    this.#retrySnapshotFetch(this.#quarantine);
  }

  #retrySnapshotFetch(quarantine: Quarantine): void {
    const { clock, retryEveryMs } = this.#options;
    this.#cancelTick = clock.schedule(retryEveryMs, () => this.#retrySnapshotFetch(quarantine));
    const { runtime, majority, minIndex, since } = quarantine;
    const connected = majority.filter((id) => this.#linked.has(id));
    const turn = Math.floor((clock.now() - since) / NEXT_PEER_AFTER_MS);
    quarantine.from = connected[turn % connected.length] ?? null;
    if (quarantine.from !== null) runtime.refetchSnapshot(quarantine.from, minIndex);
  }
}
