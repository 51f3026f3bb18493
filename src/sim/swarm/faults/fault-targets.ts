/** The parts of the simulation that the fault injector (`Nemesis`) acts on. */
import type { MemberId } from '../../../raft/contract/types.ts';
import type { Kernel } from '../../kernel/kernel.ts';
import type { Network } from '../../network/network.ts';
import type { Climate } from '../../network/weather.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';
import type { Hosts } from '../plan/blocked-pairs.ts';

export interface FaultTargets {
  readonly kernel: Kernel;
  readonly network: Network;
  readonly nodes: readonly SimulatedNode[];
  readonly hosts: Hosts;
  /** The network's normal delays and losses. */
  readonly climate: Climate;
  note(this: void, line: () => string): void;
  /**
   * Asks for permission to damage this node's data. Permission is refused if, for example, no majority would stay
   * intact. If it is granted, the node is recorded as damaged, and may then refuse to open its directory.
   */
  mayDestroy(this: void, node: SimulatedNode): boolean;
  /** Returns whether a majority of the voters would still have their data after this node's removal. */
  mayRemove(this: void, node: SimulatedNode): boolean;
  /** Reports that the node's directory was rolled back to an older copy, which belongs to `member`. */
  putBack(this: void, node: SimulatedNode, member: MemberId): void;
  /** Starts the node unless it is running. */
  revive(this: void, node: SimulatedNode): void;
  /** Makes the overload clients send a burst of requests every `everyMs`; null stops the bursts. */
  flood(this: void, everyMs: number | null): void;
  /** Called whenever a fault has begun or ended. */
  changed(this: void): void;
}
