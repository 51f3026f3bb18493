/** The interface through which other modules use a node's runtime. `node/node-runtime.ts` implements it. */
import type { Millis } from '../../base/clock.ts';
import type { StateMachine } from '../../kv/state-machine.ts';
import type { MemberId } from '../../raft/contract/types.ts';
import type { Raft } from '../../raft/raft.ts';
import type { NodeMetrics } from '../metrics/node-metrics.ts';
import type { LeaderView } from './leader-view.ts';
import type { LoopEvent } from './loop-types.ts';

export interface ActiveRuntime {
  readonly raft: Raft;
  readonly machine: StateMachine;
  readonly meters: NodeMetrics;
  readonly loop: { readonly view: LeaderView; isCaughtUp(peer: MemberId, now: Millis): boolean };
  post(event: LoopEvent): void;
}

/**
 * Where the parts that outlast a runtime find the current one. They must not keep it, because a replaced
 * runtime would keep its whole state in memory.
 */
export interface CurrentRuntime<Runtime = ActiveRuntime> {
  /** Null until the node has opened its log, and while it installs a snapshot or joins its cluster again. */
  readonly running: Runtime | null;
  /** The same, but also null while its state is known to be wrong or its disk is stalled. It still votes. */
  readonly serving: Runtime | null;
}

/** Returns the newest cluster time that the node knows. Heartbeats carry a newer one than the log. */
export function knownClusterTimeOf(runtime: Record<'raft' | 'machine', { clusterTimeMs: Millis }>): Millis {
  return Math.max(runtime.raft.clusterTimeMs, runtime.machine.clusterTimeMs);
}
