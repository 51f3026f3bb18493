/**
 * The linearizability search of Wing and Gong (1993) with Lowe's cache (2017), as in porcupine's checker.go.
 * It looks for an order of the calls that respects real time and that the model accepts. Each step appends
 * ("places") one call to the order. A call is a candidate if it began before any of the remaining calls
 * returned. If the model accepts no candidate, the search backtracks.
 *
 * The order in which candidates are tried affects only the running time. With a good hint, such as the
 * position in the committed log, a legal history needs almost no backtracking, even with many concurrent
 * calls.
 */

import type { Model, TimedCall } from './models/model.ts';
import { Timeline } from './timeline.ts';
import type { VisitedCache } from './visited.ts';
import { ExactVisitedCache, HashedVisitedCache } from './visited.ts';

/**
 * The number of search steps left, which several searches may share. At 0 a search gives up with `unknown`.
 */
export interface SearchBudget {
  steps: number;
}

export type SearchResult<State> =
  | { readonly type: 'legal' }
  | { readonly type: 'unknown' }
  | { readonly type: 'illegal'; readonly deadEnd: DeadEnd<State> };

/**
 * The furthest point that a failed linearizability search reached. The search found a valid order for all
 * calls that returned earlier than the call `blocked`, but could not add `blocked` to it. The shortest
 * non-linearizable prefix of the history therefore ends when `blocked` returns. Each call is given as its
 * index in the search's input.
 */
export interface DeadEnd<State> {
  readonly blocked: number;
  /** The number of calls in the longest valid order that the search found. */
  readonly placedCount: number;
  /** The last few calls of the longest valid order. */
  readonly lastPlaced: readonly number[];
  /** The model's state after the longest valid order of calls that the search found. */
  readonly state: State;
  /**
   * The calls that began before the call `blocked` returned but are missing from the longest valid order.
   * Includes `blocked`. Sorted by call time.
   */
  readonly open: readonly number[];
}

export interface SearchOptions {
  /**
   * Returns a call's expected position in the linearization order. Calls with smaller positions are tried
   * first.
   */
  readonly hint?: (call: number) => number;
  /**
   * For tests: creates the hashed cache of visited states, for example with a weak hash that causes
   * collisions.
   */
  readonly hashed?: (callCount: number) => VisitedCache;
}

const NONE = -1;
const MAX_LAST_PLACED = 12;

export function searchLinearization<Input, Output, State>(
  model: Model<Input, Output, State>,
  calls: readonly TimedCall<Input, Output>[],
  budget: SearchBudget,
  options: SearchOptions = {},
): SearchResult<State> {
  const hint = options.hint ?? ((call: number): number => calls[call]?.returnMs ?? Infinity);
  const ranks = rankBy(calls.length, hint);
  const hashed = options.hashed?.(calls.length) ?? new HashedVisitedCache(calls.length);
  const result = new Search(model, calls, ranks, hashed).run(budget);
  if (result.type !== 'illegal') return result;
  return new Search(model, calls, ranks, new ExactVisitedCache(calls)).run(budget);
}

/**
 * Returns the rank of each call when the calls are sorted by `hint`. Calls with equal hints keep their order.
 */
function rankBy(count: number, hint: (call: number) => number): Int32Array {
  const hints = Float64Array.from({ length: count }, (_, call) => hint(call));
  const order = Int32Array.from({ length: count }, (_, call) => call);
  order.sort((a, b) => compare(hints[a] ?? 0, hints[b] ?? 0) || a - b);
  const ranks = new Int32Array(count);
  for (const [rank, call] of order.entries()) ranks[call] = rank;
  return ranks;
}

/** Compares two numbers for sorting. `a - b` is not used, because it is NaN if both are Infinity. */
function compare(a: number, b: number): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}

class Search<Input, Output, State> {
  readonly #model: Model<Input, Output, State>;
  readonly #calls: readonly TimedCall<Input, Output>[];
  readonly #ranks: Int32Array;
  readonly #visited: VisitedCache;
  readonly #timeline: Timeline;
  readonly #stateNumbers = new Map<string | number, number>();
  /**
   * The calls that are linearized so far, in order, each with the model's state before it, for backtracking.
   */
  readonly #placed: { readonly call: number; readonly before: State }[] = [];
  #state: State;
  #remainingCompleted: number;
  #deadEnd: DeadEnd<State> | null = null;
  #deadEndPosition = NONE;

  constructor(
    model: Model<Input, Output, State>,
    calls: readonly TimedCall<Input, Output>[],
    ranks: Int32Array,
    visited: VisitedCache,
  ) {
    this.#model = model;
    this.#calls = calls;
    this.#ranks = ranks;
    this.#visited = visited;
    this.#timeline = new Timeline(calls);
    this.#state = model.initial;
    this.#remainingCompleted = calls.reduce((count, call) => count + (call.response === null ? 0 : 1), 0);
  }

  /**
   * Searches for a valid order that contains every answered call. Unanswered calls may be left out, because
   * they may never have taken effect.
   */
  run(budget: SearchBudget): SearchResult<State> {
    let triedRank = NONE;
    while (this.#remainingCompleted > 0) {
      if (budget.steps <= 0) return { type: 'unknown' };
      budget.steps -= 1;
      const call = this.#nextCandidate(triedRank);
      if (call === NONE) {
        this.#noteDeadEnd();
        const undone = this.#rollBack();
        if (undone === NONE) return this.#illegalResult();
        triedRank = this.#rank(undone);
      } else {
        triedRank = this.#tryLinearize(call) ? NONE : this.#rank(call);
      }
    }
    return { type: 'legal' };
  }

  /**
   * Returns the next call that the search should try to append to its order, or NONE. A call is a candidate
   * if it began before the earliest return among the calls not yet ordered. Candidates are tried by ascending
   * rank, so this returns the one with the lowest rank above `triedRank`.
   */
  #nextCandidate(triedRank: number): number {
    const { head } = this.#timeline;
    let best = NONE;
    let bestRank = Infinity;
    let event = this.#timeline.next(head);
    while (event !== head && !this.#timeline.isReturn(event)) {
      const rank = this.#rank(event);
      if (rank > triedRank && rank < bestRank) {
        best = event;
        bestRank = rank;
      }
      event = this.#timeline.next(event);
    }
    return best;
  }

  #tryLinearize(call: number): boolean {
    const after = this.#after(call);
    if (after === null) return false;
    this.#visited.toggle(call);
    if (!this.#visited.add(this.#stateNumber(after))) {
      this.#visited.toggle(call);
      return false;
    }
    this.#placed.push({ call, before: this.#state });
    this.#state = after;
    this.#timeline.remove(call);
    if (this.#calls[call]?.response !== null) this.#remainingCompleted -= 1;
    return true;
  }

  #after(index: number): State | null {
    const call = this.#calls[index];
    if (call === undefined) throw new RangeError(`no call ${index}`);
    return call.response === null
      ? this.#model.stepUnknown(this.#state, call.input)
      : this.#model.step(this.#state, call.input, call.response.output);
  }

  #rollBack(): number {
    const last = this.#placed.pop();
    if (last === undefined) return NONE;
    this.#state = last.before;
    this.#visited.toggle(last.call);
    this.#timeline.reinsert(last.call);
    if (this.#calls[last.call]?.response !== null) this.#remainingCompleted += 1;
    return last.call;
  }

  #noteDeadEnd(): void {
    const { head, count } = this.#timeline;
    const open: number[] = [];
    let event = this.#timeline.next(head);
    while (!this.#timeline.isReturn(event)) {
      open.push(event);
      event = this.#timeline.next(event);
    }
    const position = this.#timeline.positionOf(event);
    if (position <= this.#deadEndPosition) return;
    this.#deadEndPosition = position;
    this.#deadEnd = {
      blocked: event - count,
      placedCount: this.#placed.length,
      lastPlaced: this.#placed.slice(-MAX_LAST_PLACED).map(({ call }) => call),
      state: this.#state,
      open,
    };
  }

  #illegalResult(): SearchResult<State> {
    if (this.#deadEnd === null) throw new Error('the search failed without recording a dead end');
    return { type: 'illegal', deadEnd: this.#deadEnd };
  }

  #stateNumber(state: State): number {
    const identity = this.#model.identity(state);
    const known = this.#stateNumbers.get(identity);
    if (known !== undefined) return known;
    const number = this.#stateNumbers.size;
    this.#stateNumbers.set(identity, number);
    return number;
  }

  #rank(call: number): number {
    return this.#ranks[call] ?? NONE;
  }
}
