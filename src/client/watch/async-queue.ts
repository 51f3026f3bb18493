/**
 * An async queue between a watch and the loop that reads it. The queue needs no size limit, because the
 * watch's flow control limits how much the node sends.
 */
import type { QuorateError } from '../../wire/errors.ts';

type QueueEnd = { readonly error: QuorateError | null };

export class AsyncQueue<T> {
  readonly #items: T[] = [];
  #end: QueueEnd | null = null;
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

  /** Replaces the newest item in the queue, which must not be empty. */
  replaceLast(item: T): void {
    this.#items[this.#items.length - 1] = item;
  }

  /** Ends the feed with an error, which `next` throws after the remaining items were read. */
  fail(error: QuorateError): void {
    this.#end ??= { error };
    this.#wake();
  }

  /** Discards all queued items and stops the feed, so that `next` returns undefined. */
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
