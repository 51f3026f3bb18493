import type { SimulatedNode } from '../../node/simulated-node.ts';
import type { ScheduledFault } from '../plan/faults.ts';

/** A fault that is in progress. */
export interface ActiveFault {
  readonly fault: ScheduledFault;
  /**
   * The node that the fault affects, selected when the fault began; null if the fault has no single target.
   */
  readonly node: SimulatedNode | null;
  readonly sinceMs: number;
  /**
   * Whether this fault is blocking its network links or its disk right now. A periodic fault toggles this
   * value.
   */
  down: boolean;
  /** Functions that remove the fault's event handlers and timers. They are called when the fault ends. */
  readonly cleanups: (() => void)[];
}
