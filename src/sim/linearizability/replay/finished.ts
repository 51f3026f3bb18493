/** Finds, for any time, the operation with the highest position in the log's order among those that had returned. */
import type { ClientOperation } from '../history/history.ts';
import { lowerBoundOf } from './lower-bound.ts';

export interface Placed {
  readonly operation: ClientOperation;
  readonly position: number;
}

export interface Furthest {
  readonly position: number;
  readonly operation: ClientOperation | null;
}

const NOTHING: Furthest = { position: -Infinity, operation: null };

export class Finished {
  readonly #returns: Float64Array;
  /** For each entry of `#returns`, the operation with the highest position among all that had returned by then. */
  readonly #furthest: readonly Furthest[];

  constructor(placed: readonly Placed[]) {
    const byReturn = placed.toSorted((a, b) => a.operation.returnMs - b.operation.returnMs);
    this.#returns = Float64Array.from(byReturn, ({ operation }) => operation.returnMs);
    let furthest: Furthest = NOTHING;
    this.#furthest = byReturn.map((next) => {
      if (next.position > furthest.position) furthest = next;
      return furthest;
    });
  }

  /** Returns the operation with the highest position among those that returned strictly before `callMs`. */
  before(callMs: number): Furthest {
    return this.#furthest[lowerBoundOf(this.#returns, callMs) - 1] ?? NOTHING;
  }
}
