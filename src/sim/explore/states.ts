/** The states of nodes and of the cluster, and the events between them. */
import type { Entry, HardState, MemberId, Message, Position } from '../../raft/index.ts';
import type { Budget } from './bounds.ts';

/** An event that can happen to one node. */
export type Happening =
  /**
   * An election timeout, after which the pre-vote succeeds. Messages of a pre-vote promise nothing, so they are left
   * out.
   */
  | { readonly type: 'campaign' }
  /** The clock advances to the next time at which a leader sends a heartbeat or steps down. */
  | { readonly type: 'heartbeat' }
  | { readonly type: 'message'; readonly message: Message }
  | { readonly type: 'propose'; readonly value: number }
  /** The oldest open write becomes durable and is acknowledged. */
  | { readonly type: 'persist' }
  /** The node crashes and restarts. The first `kept` of its unfinished writes have reached the disk. */
  | { readonly type: 'crash'; readonly kept: number }
  /** The node's pre-vote fails twice, and the peer `by` refuses it because the peer's log ends later, at `ahead`. */
  | { readonly type: 'refused'; readonly by: MemberId; readonly ahead: Position };

/** The durable state of a node, which survives a crash. */
export interface DiskImage {
  readonly hardState: HardState;
  readonly entries: readonly Entry[];
  readonly commitHint: number;
}

export const EMPTY_DISK: DiskImage = { hardState: { term: 0, votedFor: null }, entries: [], commitHint: 0 };

/** The state of one node, found by running the real core. States with the same fingerprint are treated as one. */
export interface NodeState {
  readonly number: number;
  readonly id: MemberId;
  readonly fingerprint: string;
  readonly term: number;
  readonly leads: boolean;
  readonly openWrites: number;
  readonly committed: number;
  readonly last: { readonly index: number; readonly term: number };
  /**
   * The node's log in memory, with each entry as the text of `nameOf`. `onDisk` is the durable log in the same form.
   */
  readonly log: readonly string[];
  readonly onDisk: readonly string[];
  /** The disk at the node's last start. Starting from it and replaying `history` reproduces this state. */
  readonly origin: DiskImage;
  readonly history: readonly Happening[];
  readonly next: Map<number, Change>;
}

/** The effect of one event on one node. */
export interface Change {
  readonly to: NodeState;
  /** The messages that the node sent, by their numbers in the `Automaton`. */
  readonly sent: readonly number[];
  /** The terms in which the node became leader during this event. */
  readonly elected: readonly number[];
}

/** A possible next event in the cluster. `at` is the index of the affected node in `GlobalState.nodes`. */
export interface Event {
  readonly at: number;
  readonly what: Happening;
  /** The key of this event in the node state's transition table, `NodeState.next`. */
  readonly key: number;
  readonly costs: Budget | null;
  /** The number of the message that the event removes from the network; null if it removes none. */
  readonly takes: number | null;
}

/** What the laws must remember about earlier states: past leaders and committed entries. */
export interface Memory {
  /** Terms that have had a leader. */
  readonly led: readonly number[];
  /** The committed entries from index 1 on, each as the text of `nameOf`. */
  readonly committed: readonly string[];
  /** For each entry of `committed`, the term in which it was committed. */
  readonly committedIn: readonly number[];
}

/** The state of the whole cluster, and how it was reached. */
export interface GlobalState {
  readonly nodes: readonly NodeState[];
  /**
   * The numbers of the messages in transit, ascending and without duplicates. Equal messages in transit are merged; a
   * second delivery is explored through the `repeats` budget.
   */
  readonly flying: readonly number[];
  /** How many events of each limited kind may still happen, in the order of BUDGETS. */
  readonly left: readonly number[];
  readonly memory: Memory;
  readonly depth: number;
  readonly before: GlobalState | null;
  /** The event that led here from `before`. */
  readonly event: Event | null;
}
