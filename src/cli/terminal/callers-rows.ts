/** Helpers to select and remove all sessions, leases or fences of one client (`caller`). A client may own thousands. */

/** Yields the rows that belong to the client `caller`, or all rows if `caller` is undefined. */
export async function* ofCaller<Row extends { readonly caller: string }>(
  rows: AsyncIterable<Row>,
  caller: string | undefined,
): AsyncGenerator<Row> {
  for await (const row of rows) if (caller === undefined || row.caller === caller) yield row;
}

const AT_ONCE = 64;

/**
 * Calls `end` for each row, `AT_ONCE` at a time. Returns how many calls returned true, meaning that the row existed.
 */
export async function endAll<Row>(
  rows: AsyncIterable<Row>,
  end: (row: Row) => Promise<boolean>,
): Promise<number> {
  let ended = 0;
  let batch: Row[] = [];
  const flush = async (): Promise<void> => {
    ended += (await Promise.all(batch.map(end))).filter(Boolean).length;
    batch = [];
  };
  for await (const row of rows) if (batch.push(row) === AT_ONCE) await flush();
  await flush();
  return ended;
}
