/** The faults that a drill (a failover test that an operator requests) can inject into a node. */

import type { FaultName } from '../../admin/faults.ts';
import type { Millis } from '../../base/clock.ts';

export interface FaultInjector {
  /**
   * Injects the fault. For leader-pause this blocks until the fault is over; for leader-isolate it returns
   * immediately.
   */
  inject(this: void, fault: FaultName, forMs: Millis): void;
  /**
   * Closes the connections that this node has dialed to these peers, and dials them in vain until the next
   * call.
   */
  isolateFrom(this: void, peers: readonly string[]): void;
  readonly now: () => Millis;
  /** Returns the time of day for the record of a drill, in milliseconds since 1970. */
  readonly wallNow: () => number;
  /**
   * A follower counts as down, which prevents a drill, if the leader has not heard from it for longer than
   * this.
   */
  readonly maxSilentMs: Millis;
}
