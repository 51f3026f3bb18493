/**
 * A map whose keys are numbers that clients choose, such as the ids of leases and requests. V8 hashes numbers
 * and bigints without a seed, so a client can compute thousands of ids that share one bucket of a built-in
 * Map. Every lookup then compares with all of them. V8 does seed the hash of strings, so this map stores each
 * id as a string.
 *
 * It iterates like a Map: in the order of insertion, and without the entries that are deleted meanwhile.
 */
export class IdMap<Id extends bigint | number, Value> {
  readonly #entries = new Map<string, readonly [Id, Value]>();

  get size(): number {
    return this.#entries.size;
  }

  has(id: Id): boolean {
    return this.get(id) !== undefined;
  }

  get(id: Id): Value | undefined {
    return this.#entries.size === 0 ? undefined : this.#entries.get(toMapKey(id))?.[1];
  }

  set(id: Id, value: Value): this {
    this.#entries.set(toMapKey(id), [id, value]);
    return this;
  }

  delete(id: Id): boolean {
    return this.#entries.size > 0 && this.#entries.delete(toMapKey(id));
  }

  clear(): void {
    this.#entries.clear();
  }

  *values(): Generator<Value> {
    for (const [, value] of this.#entries.values()) yield value;
  }

  [Symbol.iterator](): IterableIterator<readonly [Id, Value]> {
    return this.#entries.values();
  }
}

/** The first character is not a digit, because older versions of V8 hash a string of digits as its number. */
function toMapKey(id: bigint | number): string {
  return `#${id}`;
}
