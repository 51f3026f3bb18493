/** Chooses among 100,000 keys of 16 bytes. The Go generator chooses in the same way. */
import type { Order } from './load-protocol.ts';

export const KEY_COUNT = 100_000;

/** The exponent that YCSB uses: a tenth of the keys gets four fifths of the requests. */
const ZIPF = 0.99;
const DRAWS = 1 << 18;
/** Both are below the default limits of a request, also in etcd. */
const MAX_TXN = { puts: 100, bytes: 512 * 1_024 };

/**
 * Created once. In an overload this would be a tenth of the generator's work, and the nodes need the
 * processors.
 */
const KEYS: string[] = [];

/** Always returns the same key for a number. */
export function keyOf(number: number): string {
  const known = KEYS[number];
  if (known !== undefined) return known;
  const key = `key-${String(number).padStart(12, '0')}`;
  if (number < KEY_COUNT) KEYS[number] = key;
  return key;
}

/** Maps consecutive numbers to distinct ones that are far apart (Fibonacci hashing). */
export function scattered(number: number): number {
  return Math.imul(number, 0x9e_37_79_b1) >>> 0;
}

/** Returns the size of the transactions that load a large store. */
export function putsPerTxn(valueBytes: number): number {
  return Math.max(1, Math.min(MAX_TXN.puts, Math.floor(MAX_TXN.bytes / valueBytes)));
}

/**
 * Returns a function that chooses the number of the next key. Sequential keys begin at `first`, and uniform
 * keys are below `keySpace`.
 */
export function keyChooser(kind: Order['keys'], first: number, keySpace = KEY_COUNT): () => number {
  switch (kind) {
    case 'sequential': {
      let next = first;
      return () => next++;
    }
    case 'scattered': {
      let next = 0;
      return () => scattered(next++);
    }
    case 'uniform':
      return () => Math.floor(Math.random() * keySpace);
    case 'zipf':
      return zipf();
  }
}

/** Drawn before the measurement, so that choosing a key costs nothing during it. */
function zipf() {
  const cumulated = new Float64Array(KEY_COUNT);
  let sum = 0;
  for (let rank = 0; rank < KEY_COUNT; rank += 1) cumulated[rank] = sum += 1 / (rank + 1) ** ZIPF;
  const draws = Uint32Array.from({ length: DRAWS }, () => firstAbove(cumulated, Math.random() * sum));
  let at = 0;
  return () => draws[at++ % DRAWS] ?? 0;
}

function firstAbove(sorted: Float64Array, value: number) {
  let low = 0;
  let high = sorted.length - 1;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((sorted[middle] ?? 0) > value) high = middle;
    else low = middle + 1;
  }
  return low;
}
