/**
 * The input of a law, and the error for a broken law. A law is an invariant that the simulator checks.
 *
 * A law sees the events of all nodes in their true order and judges the cluster as a whole. It relies on stored data
 * and sent messages rather than on what a node reports about itself.
 */
import type {
  DurableState,
  Entry,
  LogIndex,
  Message,
  MemberId,
  Position,
  RaftStatus,
  Write,
  WriteSeq,
} from '../../../raft/index.ts';

/** An event of one node. */
export type Observation =
  /** The node has opened a data directory. `cluster` is the cluster id stored in it, or null if there is none yet. */
  | {
      readonly type: 'opened';
      readonly node: MemberId;
      readonly directory: string;
      readonly cluster: string | null;
    }
  /** The node's data directory belongs to this cluster from now on. */
  | {
      readonly type: 'founded';
      readonly node: MemberId;
      readonly directory: string;
      readonly cluster: string;
    }
  /**
   * The node has opened its log. `entries` is the whole log from index 1: the simulator fills in compacted entries from
   * its own record of the committed log.
   */
  | {
      readonly type: 'started';
      readonly node: MemberId;
      readonly recovered: DurableState;
      readonly entries: readonly Entry[];
    }
  /** The node has restored its state machine from a snapshot that contains all entries up to `last`. */
  | { readonly type: 'restored'; readonly node: MemberId; readonly last: Position; readonly digest: string }
  /**
   * The node's process has crashed or stopped, and its memory is lost. A prefix of the writes that were not yet durable
   * may survive, each write as a whole or not at all.
   */
  | { readonly type: 'ended'; readonly node: MemberId }
  /** A write was passed to the disk. */
  | { readonly type: 'persist'; readonly node: MemberId; readonly write: Write }
  /** All writes up to the sequence number `through` are synced. The laws learn this before the node does. */
  | { readonly type: 'durable'; readonly node: MemberId; readonly through: WriteSeq }
  /** The node has read its log from index `from` on and got these entries. */
  | {
      readonly type: 'read';
      readonly node: MemberId;
      readonly from: LogIndex;
      readonly entries: readonly Entry[];
    }
  /** A raft message was sent. */
  | { readonly type: 'sent'; readonly node: MemberId; readonly message: Message }
  /** The node has applied an entry. `digest` is the hash of its state afterwards, or null if none was calculated. */
  | {
      readonly type: 'applied';
      readonly node: MemberId;
      readonly entry: Entry;
      readonly digest: string | null;
    }
  /** The node has answered a bounded read from its state at index `applied`, claiming an age of at most `ageMs`. */
  | { readonly type: 'answered'; readonly node: MemberId; readonly applied: LogIndex; readonly ageMs: number }
  /** A turn of the node's event loop has ended, with this Raft status. */
  | { readonly type: 'turned'; readonly node: MemberId; readonly status: RaftStatus };

export type ObservationType = Observation['type'];

export interface Law {
  readonly name: string;
  /** The types of observations that the law gets. Filtering saves time, as `turned` and `sent` are very frequent. */
  readonly hears: readonly ObservationType[];
  /** Checks one observation. @throws LawBroken */
  observe(observation: Observation, nowMs: number): void;
}

/** The cluster has broken a law. The message names the law, the node and the time, and describes the event. */
export class LawBroken extends Error {
  readonly law: string;
  /** The member id or name of the node that broke the law; null if no single node did. */
  readonly node: string | null;
  readonly atMs: number;
  /** What happened: the error message without the law, the node and the time. */
  readonly sentence: string;

  constructor(law: string, node: string | null, atMs: number, sentence: string) {
    super(`${law} is broken${node === null ? '' : ` by ${node}`} at ${atMs.toFixed(1)} ms: ${sentence}`);
    this.name = 'LawBroken';
    this.law = law;
    this.node = node;
    this.atMs = atMs;
    this.sentence = sentence;
  }
}
