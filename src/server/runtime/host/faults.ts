/** The faults that a drill (a failover test that an operator requests) can inject into a node. */
import type { Millis } from '../../../raft/contract/types.ts';

/**
 * The faults that a drill can inject into the leader:
 *
 *   leader-pause     blocks the event loop. The other nodes need a timeout to notice, as when a machine freezes
 *   leader-isolate   closes and refuses peer connections. The other nodes notice at once, as when a process dies
 */
export const FAULTS = ['leader-pause', 'leader-isolate'] as const;

export type FaultName = (typeof FAULTS)[number];

/** The allowed and the default duration of a fault: long enough for an election, and too short to harm a cluster. */
export const FAULT_MS = { min: 100, default: 2_000, max: 5_000 } as const;

export interface FaultInjector {
  /** Injects the fault. For leader-pause this blocks until the fault is over; for leader-isolate it returns at once. */
  inject(this: void, fault: FaultName, forMs: Millis): void;
  /** Closes the connections that this node has dialled to these peers, and dials them in vain until the next call. */
  cutOff(this: void, peers: readonly string[]): void;
  readonly now: () => Millis;
  /** Returns the time of day for the record of a drill, in milliseconds since 1970. */
  readonly wallNow: () => number;
  /** A follower counts as down, which prevents a drill, if the leader has not heard from it for longer than this. */
  readonly maxSilentMs: Millis;
}
