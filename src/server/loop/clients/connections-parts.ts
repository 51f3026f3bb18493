/** What `ClientConnections` needs from the rest of the node. */
import type { AccessState } from '../../../kv/access/access-state.ts';
import type { StateMachine } from '../../../kv/state-machine.ts';
import type { LeaderView } from '../../runtime/core/leader-view.ts';
import type { LoopPorts, NodeLoopOptions } from '../../runtime/core/loop-types.ts';
import type { ReadPath } from '../reads/read-path.ts';
import type { TimerQueue } from '../../scheduling/timer-queue.ts';
import type { WritePath } from '../writes/write-path.ts';
import type { MemberDirectory } from './member-directory.ts';

interface ClientConnectionsOptions
  extends Pick<
    NodeLoopOptions,
    | 'identity'
    | 'limits'
    | 'meters'
    | 'minOpenLimit'
    | 'initialOpenLimit'
    | 'maxOpenRequestBytes'
    | 'auditedWrites'
    | 'auditedReads'
    | 'tap'
  > {
  readonly members: MemberDirectory;
}

export interface ClientConnectionsParts {
  readonly view: LeaderView;
  readonly machine: StateMachine;
  readonly ports: LoopPorts;
  readonly writes: WritePath;
  readonly reads: ReadPath;
  /** Returns the access rules if this node knows that there are no newer ones; otherwise null. */
  readonly newestAccess: () => AccessState | null;
  /** Returns the cluster time that this node has last heard. */
  readonly clusterTimeMs: () => number;
  readonly timers: TimerQueue;
  readonly options: ClientConnectionsOptions;
}
