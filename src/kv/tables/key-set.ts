import { MAX_HASHED_LENGTH } from './key-text.ts';
import { OrderedKeys } from './ordered-keys.ts';

/** Keys in no particular order. */
export interface ReadonlyKeySet extends Iterable<string> {
  readonly size: number;
}

/** A set of keys that stays fast with keys that are too long for a `Set`; see `MAX_HASHED_LENGTH`. */
export class KeySet implements ReadonlyKeySet {
  readonly #short = new Set<string>();
  #long: OrderedKeys | null = null;

  get size(): number {
    return this.#short.size + (this.#long?.size ?? 0);
  }

  add(text: string): void {
    if (text.length <= MAX_HASHED_LENGTH) this.#short.add(text);
    else if (!this.#hasLong(text)) (this.#long ??= new OrderedKeys()).insert(text);
  }

  delete(text: string): void {
    if (text.length <= MAX_HASHED_LENGTH) this.#short.delete(text);
    else if (this.#hasLong(text)) this.#long?.remove(text);
  }

  #hasLong(text: string): boolean {
    return this.#long?.keys({ start: text, end: null }, 1)[0] === text;
  }

  [Symbol.iterator](): Iterator<string> {
    if (this.#long === null) return this.#short.values();
    return [...this.#short, ...this.#long.each({ start: '', end: null })].values();
  }
}
