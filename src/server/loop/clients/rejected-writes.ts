import { MAX_ORDERED_WRITES, peekOrder } from '../../../wire/operations/session-prefix.ts';

/**
 * Remembers which recent writes of a connection this node has rejected. The state machine would reject the
 * writes that follow them, so the node keeps those out of the log. A stale flag only causes a retry.
 */
export class RejectedWrites {
  /** One flag for each sequence number, modulo the length. Null until the first rejection. */
  #flags: Uint8Array | null = null;

  record(sequence: number, result: 'admitted' | 'rejected'): void {
    if (result === 'rejected') this.#flags ??= new Uint8Array(MAX_ORDERED_WRITES);
    if (this.#flags !== null) this.#flags[sequence % MAX_ORDERED_WRITES] = Number(result === 'rejected');
  }

  /** `operation` must be valid. */
  includesPredecessorOf(sequence: number, operation: Uint8Array): boolean {
    if (this.#flags === null) return false;
    const distances = peekOrder(operation)?.predecessors ?? [];
    return distances.some((distance) => this.#flags?.[(sequence - distance) % MAX_ORDERED_WRITES] === 1);
  }
}
