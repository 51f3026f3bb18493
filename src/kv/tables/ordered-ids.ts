/** A sorted set of lease or session ids, for paginated listing. */

import type { WorkMeter } from '../cost/meter.ts';
import { keyToLatin1, latin1ToBytes } from './key-text.ts';
import { OrderedKeys } from './ordered-keys.ts';

export class OrderedIds {
  readonly #order: OrderedKeys;

  constructor(meter: WorkMeter) {
    this.#order = new OrderedKeys(meter);
  }

  insert(id: bigint): void {
    this.#order.insert(toSortKey(id));
  }

  remove(id: bigint): void {
    this.#order.remove(toSortKey(id));
  }

  /** Returns at most `max` ids above `after`, in order. `after` is null for the first page. */
  after(after: bigint | null, max: number): bigint[] {
    // Appending a zero byte gives the smallest string above `after`, which makes the start exclusive.
    const start = after === null ? '' : `${toSortKey(after)}\0`;
    return this.#order.keys({ start, end: null }, max).map(fromSortKey);
  }
}

const SIGN = 2n ** 63n;

/** Encodes an id as an 8-byte string, so that the strings sort in the numeric order of the signed ids. */
function toSortKey(id: bigint): string {
  const bytes = new Uint8Array(8);
  new DataView(bytes.buffer).setBigUint64(0, id + SIGN);
  return keyToLatin1(bytes);
}

function fromSortKey(text: string): bigint {
  return new DataView(Uint8Array.from(latin1ToBytes(text)).buffer).getBigUint64(0) - SIGN;
}
