/**
 * Deletes keys whose lease or TTL has expired. If they belong to a queue, its jobs move on in the same
 * revision.
 */
import { ABANDONED_ERROR, parseQueueKey } from '../../ops/queue-records.ts';
import { MAX_JOBS_PER_TAKE } from '../../ops/queues.ts';
import { findSchedule, recordCompletion } from './last-jobs.ts';
import { type QueueState, StoredQueue } from './stored-queue.ts';

/**
 * Deletes the keys, which must exist, in one revision. The deletion runs in steps, as deferred work of
 * `state`.
 */
export function deleteExpiredKeys(state: QueueState, texts: readonly string[]): void {
  const { records } = state.tables;
  // `endDedupWindow` handles `dedup/`. The keys of a lease have no TTL, and can be too many to filter in one
  // step.
  const haveTtl = texts[0] !== undefined && records.deadlineMs(records.rowOf(texts[0])) !== undefined;
  const removed = haveTtl ? texts.filter((text) => parseQueueKey(text)?.dir !== 'dedup') : texts;
  const removal = records.removeKeys(removed, state.allocateRevision());
  state.deferWork(moveJobsAndRemove(state, texts, removal));
}

function* moveJobsAndRemove(
  state: QueueState,
  texts: readonly string[],
  removal: Iterable<unknown>,
): Generator<unknown, void> {
  const { records } = state.tables;
  const queues = new Map<string, StoredQueue>();
  const finished: {
    readonly queue: StoredQueue;
    readonly id: string;
    readonly schedule?: string | undefined;
  }[] = [];
  for (const text of texts) {
    const key = text.startsWith('~') ? parseQueueKey(text) : null;
    if (key === null) continue;
    yield* records.order.sortIncrementally();
    yield;
    const { dir, id } = key;
    const queue = queues.getOrInsertComputed(key.queue, () => new StoredQueue(state, key.queue));
    // Workers often die together, so waking only the next one could take as long again for each of them.
    if (dir === 'woken') queue.wakeCount += MAX_JOBS_PER_TAKE;
    if (dir === 'dedup' && queue.isInDedupWindow(id)) queue.endDedupWindow(id);
    if (!queue.hasJob(id)) {
      if (dir === 'running') finished.push({ queue, id, schedule: findSchedule(state, queue, id) });
      if (dir === 'delayed') finished.push({ queue, id });
      continue;
    }
    if (dir === 'delayed') queue.endDelay(id);
    if (dir === 'running') {
      const worker = queue.worker(records.lease(records.rowOf(text)));
      queue.fail(id, 'abandoned', { error: ABANDONED_ERROR }, worker);
    }
  }
  yield* removal;
  for (const { queue, id, schedule } of finished) {
    recordCompletion(queue, id, schedule);
    queue.finish(id);
    yield;
  }
  for (const queue of queues.values()) {
    yield* queue.wakeWorkers();
    yield;
  }
}
