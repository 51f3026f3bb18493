/**
 * The faults that a drill can inject into the leader:
 *
 *   leader-pause     blocks the event loop. The other nodes need a timeout to notice, as when a host freezes
 *   leader-isolate   closes and rejects peer connections. The other nodes notice immediately, as when a process dies
 */
export const FAULTS = ['leader-pause', 'leader-isolate'] as const;

export type FaultName = (typeof FAULTS)[number];

/**
 * The allowed and the default duration of a fault: long enough for an election, and too short to harm a
 * cluster.
 */
export const FAULT_DURATION_MS = { min: 100, default: 2_000, max: 5_000 } as const;

export interface DrillRequest {
  readonly fault: FaultName;
  readonly forMs: number;
}
