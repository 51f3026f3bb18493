/** The parts of the simulation that the fault injector acts on. */
import type { MemberId } from '../../../../src/raft/contract/types.ts';
import type { DiskImage } from '../../disk/index.ts';
import type { Kernel } from '../../kernel/kernel.ts';
import type { Network } from '../../network/network.ts';
import type { LinkQuality } from '../../network/network-conditions.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';
import type { FaultSpec } from '../plan/faults.ts';
import type { HostNames } from '../plan/link-faults.ts';
import type { ActiveFault } from './active-fault.ts';
import type { BackupRestorer } from './backup-restorer.ts';
import type { CorruptNodes } from './corrupt-nodes.ts';
import type { InitOperator } from './init-operator.ts';

export interface FaultTargets {
  readonly kernel: Kernel;
  readonly network: Network;
  readonly nodes: readonly SimulatedNode[];
  readonly hosts: HostNames;
  /** The network's normal delays and losses. */
  readonly linkQuality: LinkQuality;
  note(this: void, line: () => string): void;
  readonly corrupt: CorruptNodes;
  readonly inits: InitOperator;
  readonly restores: BackupRestorer;
  recover(this: void, spec: Extract<FaultSpec, { kind: 'recover' }>, active: ActiveFault): void;
  /** Returns the nodes of the last committed membership. */
  members(this: void): readonly SimulatedNode[];
  /** Reports that the node's directory is corrupt or replaced. The node may then fail to open it. */
  onDataLost(this: void, node: SimulatedNode): void;
  /** Reports that the node's directory was rolled back to an older copy, which belongs to `member`. */
  onRollback(this: void, node: SimulatedNode, member: MemberId, copy: DiskImage): void;
  /** Starts the node unless it is running. */
  restart(this: void, node: SimulatedNode): void;
  /** Makes the overload clients send a burst of requests every `everyMs`; null stops the bursts. */
  flood(this: void, everyMs: number | null): void;
  /** Called whenever a fault has begun or ended. */
  onFaultsChanged(this: void): void;
}
