/** The statistics of a simulation run that violated no invariant. */
import type { LimitEvent } from '../invariants/service/byte-limits.ts';
import type { LeaseExpiryStats } from '../invariants/service/lease-expiry.ts';
import type { ImpairmentEvent } from './checks/impairment-audit.ts';
import { RECOVERY_EVENTS } from './recoveries/recoveries.ts';

export interface RunResult {
  readonly seed: number;
  /** A hash of the run's network traffic. Two runs with the same seed and options have the same hash. */
  readonly hash: string;
  readonly simulatedMs: number;
  readonly events: number;
  readonly operations: number;
  readonly unknown: number;
  readonly failed: number;
  /** The number of calls that ended with OVERLOADED. */
  readonly rejected: number;
  readonly committed: number;
  /** The number of revisions that watchers received. */
  readonly watched: number;
  readonly terms: number;
  readonly leases: LeaseExpiryStats;
  readonly locks: LockStats;
  /** How often each kind of fault had an effect. */
  readonly faults: Readonly<Record<string, number>>;
  /** How often each situation came up. */
  readonly situations: Readonly<Partial<Record<LifecycleEvent | LimitEvent | ImpairmentEvent, number>>>;
}

/** The situations at the edges of a cluster's life that a run can reach. */
export const LIFECYCLE_EVENTS = [
  'clusters bootstrapped by one node',
  'clusters that grew',
  'clusters that lost their majority',
  'runs beyond what Raft tolerates',
  'directories emptied or corrupt',
  'older copies put back',
  'backups restored',
  'restored clusters that served',
  'upgrades during faults',
  'upgrades between faults',
  'second histories',
  ...RECOVERY_EVENTS,
  'nodes stopped by a fork',
  'restores from a log archive',
  'gaps in a log archive',
] as const;

export type LifecycleEvent = (typeof LIFECYCLE_EVENTS)[number];

export interface LockStats {
  /** The number of different fencing tokens that were granted to clients. */
  readonly grants: number;
  /** The number of writes of lock holders that were rejected because their token was stale. */
  readonly rejections: number;
}
