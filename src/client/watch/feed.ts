/**
 * An async queue from a producer to one consuming loop. It has no bound of its own: watch credit limits the producer.
 */
import type { QuorateError } from '../../wire/errors.ts';

type End = { readonly error: QuorateError | null };

export class Feed<T> {
  readonly #items: T[] = [];
  #end: End | null = null;
  /** Wakes the reader that waits for an item. */
  #wake: () => void = () => {};

  get last(): T | undefined {
    return this.#items.at(-1);
  }

  push(item: T): void {
    if (this.#end !== null) return;
    this.#items.push(item);
    this.#wake();
  }

  /** Replaces the last item, which was not read yet. */
  replaceLast(item: T): void {
    this.#items[this.#items.length - 1] = item;
  }

  /** Ends the feed with an error, which `next` throws after the remaining items were read. */
  fail(error: QuorateError): void {
    this.#end ??= { error };
    this.#wake();
  }

  /** Drops all items and ends the loop. */
  stop(): void {
    this.#items.length = 0;
    this.#end = { error: null };
    this.#wake();
  }

  /** Waits for the next item; returns undefined once the feed has stopped. Calls must not overlap. */
  async next(): Promise<T | undefined> {
    while (this.#items.length === 0 && this.#end === null) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    const item = this.#items.shift();
    if (item !== undefined) return item;
    if (this.#end !== null && this.#end.error !== null) throw this.#end.error;
    return undefined;
  }
}
