/** The interface through which other modules use a node's runtime. `node/node-runtime.ts` implements it. */
import type { Millis } from '../../../base/clock.ts';
import type { StateMachine } from '../../../kv/state-machine.ts';
import type { LogIndex, MemberId } from '../../../raft/contract/types.ts';
import type { Raft } from '../../../raft/raft.ts';
import type { NodeMetrics } from '../metrics/node-metrics.ts';
import type { LeaderView } from './leader-view.ts';
import type { LoopEvent } from './loop-types.ts';

export interface ActiveRuntime {
  readonly raft: Raft;
  readonly machine: StateMachine;
  readonly meters: NodeMetrics;
  readonly loop: { readonly view: LeaderView; isCaughtUp(peer: MemberId, now: Millis): boolean };
  post(event: LoopEvent): void;
  /**
   * Marks the contents of this node's state machine as incorrect. From then on, they are neither saved as a
   * snapshot nor sent to other nodes.
   */
  markStateCorrupt(): void;
  /** Fetches a snapshot from node `from` that includes at least the log entry `minIndex`. */
  refetchSnapshot(from: MemberId, minIndex: LogIndex): void;
}
