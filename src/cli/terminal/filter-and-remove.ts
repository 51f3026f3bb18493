/** Helpers to select and remove all sessions, leases or fences of one principal. It may own thousands. */
import { ChangeTracker } from '../../admin/failures.ts';
import type { ProgressTask } from './progress-task.ts';

/** Yields the rows that belong to `principal`, or all rows if `principal` is undefined. */
export async function* filterByPrincipal<Row extends { readonly principal: string }>(
  rows: AsyncIterable<Row>,
  principal: string | undefined,
): AsyncGenerator<Row> {
  for await (const row of rows) if (principal === undefined || row.principal === principal) yield row;
}

const BATCH_SIZE = 64;

/**
 * Calls `end` for each row, `BATCH_SIZE` at a time. Returns how many calls returned true, meaning that the
 * row existed. `task` counts them.
 */
export async function removeInBatches<Row>(
  rows: AsyncIterable<Row>,
  end: (row: Row) => Promise<boolean>,
  task: ProgressTask,
): Promise<number> {
  const changes = new ChangeTracker();
  let ended = 0;
  let batch: Row[] = [];
  const flush = async (): Promise<void> => {
    ended += (await changes.all(batch.map(end))).filter(Boolean).length;
    task.update(ended);
    batch = [];
  };
  try {
    for await (const row of rows) if (batch.push(row) === BATCH_SIZE) await flush();
    await flush();
  } catch (error) {
    throw changes.errorFor(error);
  }
  task.finish();
  return ended;
}
