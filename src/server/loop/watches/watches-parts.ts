/** What `Watches` needs from the rest of the node. */
import type { StateMachine } from '../../../kv/state-machine.ts';
import type { TextRange } from '../../../kv/tables/key-text.ts';
import type { Millis } from '../../../raft/contract/types.ts';
import type { RequestRejection } from '../../access/authorization/rejections.ts';
import type { NodeLimits } from '../../config/settings.ts';
import type { LeaderView } from '../../runtime/core/leader-view.ts';
import type { ConnectionId, LoopPorts } from '../../runtime/core/loop-types.ts';
import type { TimerQueue } from '../../scheduling/timer-queue.ts';

export interface WatchesParts {
  readonly view: LeaderView;
  readonly machine: StateMachine;
  readonly ports: Pick<LoopPorts, 'sendToClient' | 'responseMemory' | 'scheduler'>;
  readonly timers: TimerQueue;
  readonly limits: NodeLimits;
  /** Returns the cluster time that this node has last heard. @default that of the last entry */
  readonly clusterTimeMs?: () => Millis;
  /** Returns why the principal of a connection may not watch these keys, or null if it may. @default () => null */
  readonly authorizeWatch?: (connection: ConnectionId, keys: TextRange) => RequestRejection | null;
}
