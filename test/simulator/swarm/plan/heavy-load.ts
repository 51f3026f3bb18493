/** The settings of a run with heavy load: large requests, slow nodes, and little disk space. */
import type { RandomStream } from '../../../../src/base/seeded-random.ts';
import type { FaultKind } from './faults.ts';

/**
 * The disk space that every simulated node must keep free. It matters only in runs with heavy load, because
 * only there do the simulated disks report their free space.
 */
export const DISK_RESERVE_BYTES = 1_000_000;

export interface HeavyLoad {
  /** The number of client machines that also send large requests, with about a hundred keys each. */
  readonly bulkClients: number;
  /**
   * The virtual time that one event-loop iteration of a node takes. If it is above 0, a request that needs
   * many iterations delays other requests.
   */
  readonly turnMs: number;
  /**
   * A factor for the size of frames to clients, so that a few frames fill the send buffer if a client stops
   * reading.
   */
  readonly socketScale: number;
  /** The free space that every disk reports; null if disks do not report it. */
  readonly freeBytes: number | null;
  readonly snapshotChunkBytes: number;
}

export const NO_HEAVY_LOAD: HeavyLoad = {
  bulkClients: 0,
  turnMs: 0,
  socketScale: 1,
  freeBytes: null,
  snapshotChunkBytes: 2_048,
};

/** The kinds of faults that have an effect only under a heavy load. */
export const HEAVY_LOAD_FAULT_KINDS: readonly FaultKind[] = ['stalled clients', 'low disk'];

export function generateHeavyLoad(draws: RandomStream): HeavyLoad {
  return {
    bulkClients: draws.between(1, 2),
    turnMs: draws.pick([0.02, 0.1, 0.5]),
    socketScale: draws.pick([1, 512, 4_096]),
    freeBytes: 2 * DISK_RESERVE_BYTES,
    snapshotChunkBytes: draws.pick([256, 2_048]),
  };
}
