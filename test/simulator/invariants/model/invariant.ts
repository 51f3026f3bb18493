/**
 * Defines the node events that an invariant observes, and the error
 * that reports a violation.
 *
 * An invariant sees the events of all nodes in the order in which they happened, so it can check the cluster
 * as a whole. It relies on stored data and sent messages rather than on what a node reports about itself.
 */
import type {
  DurableState,
  Entry,
  LogIndex,
  LogPosition,
  LogWrite,
  MemberId,
  Message,
  RaftStatus,
  WriteSeq,
} from '../../../../src/raft/index.ts';

/** An event on one node, which the simulator reports to the invariant checks. */
export type Observation =
  /**
   * The node has opened a data directory. `cluster` is the cluster id stored in it, or null if there is none
   * yet.
   */
  | {
      readonly type: 'opened';
      readonly node: MemberId;
      readonly directory: string;
      readonly cluster: string | null;
      /** The clusters whose data the node keeps in `lost/`, and reports to the operator. */
      readonly retainedClusters?: readonly (string | null)[];
    }
  /** The node's data directory has become part of the cluster with the id `cluster`. */
  | {
      readonly type: 'bootstrapped';
      readonly node: MemberId;
      readonly directory: string;
      readonly cluster: string;
    }
  /**
   * The node has opened its log. `entries` is the whole log from index 1: the simulator fills in compacted
   * entries from its own record of the committed log.
   */
  | {
      readonly type: 'started';
      readonly node: MemberId;
      readonly recovered: DurableState;
      readonly entries: readonly Entry[];
    }
  /** The node has restored its state machine from a snapshot that contains all entries up to `last`. */
  | {
      readonly type: 'restored';
      readonly node: MemberId;
      readonly last: LogPosition;
      readonly digest: string;
    }
  /**
   * The node's process has crashed or stopped, and its memory is lost. A prefix of the writes that were not
   * yet durable may survive, each write as a whole or not at all.
   */
  | { readonly type: 'ended'; readonly node: MemberId }
  /** The node has issued a disk write, which is not durable yet. */
  | { readonly type: 'persist'; readonly node: MemberId; readonly write: LogWrite }
  /**
   * All of the node's writes up to the sequence number `through` are synced. The invariant checks receive
   * this event before the node itself is notified.
   */
  | { readonly type: 'durable'; readonly node: MemberId; readonly through: WriteSeq }
  /** The node has read its log from index `from` on and got these entries. */
  | {
      readonly type: 'read';
      readonly node: MemberId;
      readonly from: LogIndex;
      readonly entries: readonly Entry[];
    }
  /** The node has sent a Raft message. */
  | { readonly type: 'sent'; readonly node: MemberId; readonly message: Message }
  /**
   * The node has applied an entry. `digest` is the hash of its state afterwards, or null if none was
   * calculated.
   */
  | {
      readonly type: 'applied';
      readonly node: MemberId;
      readonly entry: Entry;
      readonly digest: string | null;
    }
  /**
   * The node has answered a bounded-staleness read from its state at log index `applied`. The response claims
   * that this state is at most `ageMs` old.
   */
  | { readonly type: 'answered'; readonly node: MemberId; readonly applied: LogIndex; readonly ageMs: number }
  /** The node has finished one iteration of its event loop. `status` is its Raft status afterwards. */
  | { readonly type: 'turned'; readonly node: MemberId; readonly status: RaftStatus };

export type ObservationType = Observation['type'];

export interface Invariant {
  readonly name: string;
  /**
   * The event types that this invariant check subscribes to. Filtering saves time, because `turned` and
   * `sent` events are very frequent.
   */
  readonly eventTypes: readonly ObservationType[];
  /** Checks one node event against the invariant. @throws InvariantViolation */
  observe(observation: Observation, nowMs: number): void;
}

/** Reports a violated invariant. The message names the invariant, node and time, and says what happened. */
export class InvariantViolation extends Error {
  readonly invariant: string;
  /** The member id or name of the node that violated the invariant; null if no single node is responsible. */
  readonly node: string | null;
  readonly atMs: number;
  /**
   * A description of the violation: the error message without the invariant's name, the node and the time.
   */
  readonly detail: string;

  constructor(invariant: string, node: string | null, atMs: number, detail: string) {
    super(`${invariant} is broken${node === null ? '' : ` by ${node}`} at ${atMs.toFixed(1)} ms: ${detail}`);
    this.name = 'InvariantViolation';
    this.invariant = invariant;
    this.node = node;
    this.atMs = atMs;
    this.detail = detail;
  }
}
