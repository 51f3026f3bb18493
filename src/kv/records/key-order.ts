/**
 * The order of the current keys. While a state is loaded from snapshot and log, the keys are only counted.
 * They are sorted once afterwards, which is several times faster than inserting them one by one:
 *
 *   sorted ── defer ──► deferred ── sortIncrementally ──► sorting ──► sorted
 *
 * No response depends on the phase, because `sorted` first does whatever is left.
 */
import { invariant } from '../../base/assert.ts';
import { COST_US, type WorkMeter } from '../cost/meter.ts';
import type { RecordRows } from '../rows/record-rows.ts';
import { OrderedKeys } from '../tables/ordered-keys.ts';
import { sortKeys } from '../tables/sort-keys.ts';

type Phase =
  | { readonly type: 'sorted'; readonly keys: OrderedKeys }
  | { readonly type: 'deferred'; size: number }
  | { readonly type: 'sorting'; readonly size: number; readonly work: Generator<void> };

export class KeyOrder {
  readonly #meter: WorkMeter;
  readonly #rows: RecordRows;
  #phase: Phase;

  constructor(meter: WorkMeter, rows: RecordRows) {
    this.#meter = meter;
    this.#rows = rows;
    this.#phase = { type: 'sorted', keys: new OrderedKeys(meter) };
  }

  get size(): number {
    return this.#phase.type === 'sorted' ? this.#phase.keys.size : this.#phase.size;
  }

  get isSorted(): boolean {
    return this.#phase.type === 'sorted';
  }

  /** The sorted keys. This may block for long, so a node runs `sortIncrementally` first. */
  get sorted(): OrderedKeys {
    while (this.#phase.type !== 'sorted') this.#sortOneStep();
    return this.#phase.keys;
  }

  insert(text: string): void {
    if (this.#phase.type === 'deferred') this.#phase.size += 1;
    else this.sorted.insert(text);
  }

  remove(text: string): void {
    if (this.#phase.type === 'deferred') this.#phase.size -= 1;
    else this.sorted.remove(text);
  }

  defer(): void {
    this.#phase = { type: 'deferred', size: this.size };
  }

  /** Sorts the keys unless they are sorted. No record may be created or deleted between two steps. */
  *sortIncrementally(): Generator<void> {
    while (!this.isSorted) {
      this.#sortOneStep();
      if (this.#meter.isStepFull) yield;
    }
  }

  #sortOneStep(): void {
    if (this.#phase.type === 'sorting') this.#phase.work.next();
    else this.#phase = { type: 'sorting', size: this.size, work: this.#sort() };
  }

  *#sort(): Generator<void> {
    const texts: string[] = [];
    for (const page of this.#rows.keyPages()) {
      texts.push(...page);
      this.#meter.charge(COST_US.element * page.length);
      yield;
    }
    const keys = new OrderedKeys(this.#meter);
    yield* sortKeys(texts, this.#meter, (text) => keys.insert(text));
    invariant(keys.size === this.size, 'every record must be in the ordered key set');
    this.#phase = { type: 'sorted', keys };
  }
}
