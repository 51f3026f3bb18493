/**
 * Supports the real-time order check: of the operations that had returned by a given time, finds the one that
 * comes last in log order.
 */
import type { ClientOperation } from '../history/history.ts';
import { lowerBoundOf } from './lower-bound.ts';

export interface PositionedOperation {
  readonly operation: ClientOperation;
  readonly position: number;
}

export interface LastInLogOrder {
  readonly position: number;
  readonly operation: ClientOperation | null;
}

const NOTHING: LastInLogOrder = { position: -Infinity, operation: null };

export class CompletedOperations {
  readonly #returns: Float64Array;
  /**
   * `#furthest[i]` is the operation that comes last in log order among those that had returned by
   * `#returns[i]`.
   */
  readonly #furthest: readonly LastInLogOrder[];

  constructor(placed: readonly PositionedOperation[]) {
    const byReturn = placed.toSorted((a, b) => a.operation.returnMs - b.operation.returnMs);
    this.#returns = Float64Array.from(byReturn, ({ operation }) => operation.returnMs);
    let furthest: LastInLogOrder = NOTHING;
    this.#furthest = byReturn.map((next) => {
      if (next.position > furthest.position) furthest = next;
      return furthest;
    });
  }

  /**
   * Returns the operation that comes last in log order among those that returned strictly before `callMs`.
   */
  before(callMs: number): LastInLogOrder {
    return this.#furthest[lowerBoundOf(this.#returns, callMs) - 1] ?? NOTHING;
  }
}
