/** Reads many items of unknown size with few requests. */
import { errorCodeOf } from '../../base/thrown.ts';

/** The most items in one request. Every node accepts a transaction of 128 steps. */
export const MAX_BATCH_ITEMS = 128;

/**
 * Yields what `read` returns for consecutive batches of `items`. If a request or its response is too large,
 * this batch and the later ones have half the size. Only one response is in memory at a time.
 */
export async function* readInBatches<Item, Result>(
  items: readonly Item[],
  read: (batch: readonly Item[]) => Promise<readonly Result[]>,
): AsyncGenerator<Result, void, undefined> {
  let size = MAX_BATCH_ITEMS;
  for (let at = 0; at < items.length;) {
    const batch = items.slice(at, at + size);
    const results = await read(batch).catch((error: unknown) => {
      if (batch.length > 1 && isTooLarge(error)) return null;
      throw error;
    });
    if (results === null) {
      size = Math.ceil(batch.length / 2);
      continue;
    }
    at += batch.length;
    yield* results;
  }
}

function isTooLarge(error: unknown): boolean {
  const code = errorCodeOf(error);
  return code === 'REQUEST_TOO_LARGE' || code === 'RESULT_TOO_LARGE';
}
