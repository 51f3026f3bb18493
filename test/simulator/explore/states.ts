/** The types of the state-space exploration: node states, cluster states, and the events that change them. */
import type {
  Entry,
  HardState,
  LogPosition,
  MemberId,
  Membership,
  Message,
} from '../../../src/raft/index.ts';
import type { EventBudget } from './bounds.ts';

/** An event that can happen to one node. */
export type ExploredNodeEvent =
  /**
   * The node's election timeout fires and its pre-vote succeeds. The pre-vote messages are not simulated,
   * because they change no persistent state.
   */
  | { readonly type: 'campaign' }
  /**
   * The clock advances to the next time at which a leader sends a heartbeat, ends a transfer or steps down.
   */
  | { readonly type: 'heartbeat' }
  | { readonly type: 'message'; readonly message: Message }
  | { readonly type: 'propose'; readonly value: number }
  /** A linearizable read starts. `minIndex` is the highest index that any node has committed by then. */
  | { readonly type: 'read'; readonly minIndex: number }
  | { readonly type: 'reconfigure'; readonly voters: readonly MemberId[] }
  /** An operator asks the leader to transfer leadership to the node `to`. */
  | { readonly type: 'transfer'; readonly to: MemberId }
  /** The node's oldest pending disk write becomes durable, and the Raft core is notified. */
  | { readonly type: 'persist' }
  /** The node crashes and restarts. The first `kept` of its unfinished writes have reached the disk. */
  | { readonly type: 'crash'; readonly kept: number }
  /**
   * The node learns that its log is behind. Its first pre-vote gets no response. The peer `by` rejects its
   * second pre-vote and reports that the peer's own log ends at the position `ahead`.
   */
  | { readonly type: 'rejected'; readonly by: MemberId; readonly ahead: LogPosition };

/** The durable state of a node, which survives a crash. */
export interface ExploredDisk {
  readonly hardState: HardState;
  readonly entries: readonly Entry[];
  readonly commitHint: number;
}

export const EMPTY_DISK: ExploredDisk = {
  hardState: { term: 0, votedFor: null },
  entries: [],
  commitHint: 0,
};

/**
 * The state of one node, computed by running the real Raft core. States with equal `fingerprint` count as
 * one.
 */
export interface NodeState {
  readonly number: number;
  readonly id: MemberId;
  readonly fingerprint: string;
  readonly term: number;
  readonly leads: boolean;
  /** Whether a leadership transfer that this node started is in progress. */
  readonly isTransferring: boolean;
  readonly openWrites: number;
  readonly commitIndex: number;
  /** The newest membership in the node's log. */
  readonly membership: Membership;
  readonly last: { readonly index: number; readonly term: number };
  /** The node's log in memory. Each entry is a short string of its term and value (see `entryLabel`). */
  readonly log: readonly string[];
  /** The node's durable log, in the same form as `log`. */
  readonly onDisk: readonly string[];
  /**
   * The disk contents at the node's last start. Starting a node from this disk and replaying the events in
   * `history` reproduces this node state.
   */
  readonly origin: ExploredDisk;
  readonly history: readonly ExploredNodeEvent[];
  readonly next: Map<number, NodeTransition>;
}

/** The effect of one event on one node. */
export interface NodeTransition {
  readonly to: NodeState;
  /** The ids of the messages that the node sent. `TransitionTable.message` returns the message for an id. */
  readonly sent: readonly number[];
  /** The terms in which the node became leader during this event. */
  readonly elected: readonly number[];
  /** The number of reads that the node confirmed during this event. */
  readonly confirmedReads: number;
}

/** A possible next event in the cluster. `at` is the index of the affected node in `GlobalState.nodes`. */
export interface ExploredClusterEvent {
  readonly at: number;
  readonly what: ExploredNodeEvent;
  /** The key of this event in the node state's transition table, `NodeState.next`. */
  readonly key: number;
  readonly costs: EventBudget | null;
  /** The id of the message that this event removes from the network; null if the event removes no message. */
  readonly takes: number | null;
}

/** The facts about earlier states that the invariant checks need: past leaders and committed entries. */
export interface HistoryVariables {
  /** Terms that have had a leader. */
  readonly led: readonly number[];
  /**
   * The committed entries from index 1 on. Each entry is a short string of its term and value (see
   * `entryLabel`).
   */
  readonly committed: readonly string[];
  /** For each entry of `committed`, the term in which it was committed. */
  readonly committedIn: readonly number[];
}

/** The state of the whole cluster, and how it was reached. */
export interface GlobalState {
  readonly nodes: readonly NodeState[];
  /**
   * The ids of the messages in transit, in ascending order. Identical messages are listed once. The
   * exploration covers duplicate deliveries separately, up to `ExplorationBounds.repeats` times.
   */
  readonly inFlight: readonly number[];
  /**
   * How many more events of each limited kind (proposals, crashes, …) may happen, in the order of `BUDGETS`.
   */
  readonly left: readonly number[];
  readonly memory: HistoryVariables;
  readonly depth: number;
  readonly before: GlobalState | null;
  /** The event that led from the state `before` to this state; null for the initial state. */
  readonly event: ExploredClusterEvent | null;
}
