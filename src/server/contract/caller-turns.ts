/**
 * A round-robin queue of work. Callers (client identities) take turns, and all connections of a caller share that
 * caller's turns. So a caller with a hundred connections gets as many turns as a caller with one. A caller with weight
 * N gets N turns in a row (kv/contract/caller.ts).
 */
import { type Caller, type CallerWeights, weightOf } from '../../kv/contract/caller.ts';

interface Group<Key, Work> {
  /** The queued work of one caller, the oldest first. */
  readonly works: Map<Key, Work>;
  /** How many more items this caller may take before the next caller has its turn. It starts at the caller's weight. */
  turnsLeft: number;
}

export class CallerTurns<Key, Work> {
  readonly #weights: CallerWeights | undefined;
  /** The callers that have queued work, in round-robin order: the caller whose turn is next comes first. */
  readonly #callers = new Map<Caller, Group<Key, Work>>();

  constructor(weights: CallerWeights | undefined) {
    this.#weights = weights;
  }

  get isEmpty(): boolean {
    return this.#callers.size === 0;
  }

  /**
   * Returns the next caller in round-robin order for which `mayHaveTurn` is true, and the key of its oldest work item.
   */
  firstOf(mayHaveTurn: (caller: Caller) => boolean): { readonly caller: Caller; readonly key: Key } | null {
    for (const [caller, { works }] of this.#callers) {
      if (!mayHaveTurn(caller)) continue;
      for (const key of works.keys()) return { caller, key };
    }
    return null;
  }

  takeFirst(): Work | undefined {
    const first = this.firstOf(() => true);
    return first === null ? undefined : this.take(first.caller, first.key);
  }

  find(caller: Caller, key: Key): Work | undefined {
    return this.#callers.get(caller)?.works.get(key);
  }

  /** Appends work to the caller's queue. */
  add(caller: Caller, key: Key, work: Work): void {
    let group = this.#callers.get(caller);
    if (group === undefined) {
      group = { works: new Map(), turnsLeft: weightOf(this.#weights, caller) };
      this.#callers.set(caller, group);
    }
    group.works.set(key, work);
  }

  /**
   * Removes the work item from the queue and returns it. This uses up one of the caller's round-robin turns. A caller
   * that has no turns left moves to the end of the round-robin order.
   */
  take(caller: Caller, key: Key): Work | undefined {
    const group = this.#callers.get(caller);
    const work = group?.works.get(key);
    if (group === undefined || work === undefined) return undefined;
    group.works.delete(key);
    group.turnsLeft -= 1;
    if (group.turnsLeft > 0 && group.works.size > 0) return work;
    this.#callers.delete(caller);
    group.turnsLeft = weightOf(this.#weights, caller);
    if (group.works.size > 0) this.#callers.set(caller, group);
    return work;
  }
}
