/** Retries and deletes the jobs of a queue, one at a time or in batches. */
import { encoder } from '../../wire/bytes/text-coders.ts';
import { QuorateError } from '../../wire/errors.ts';
import { type JobStatus, type QueueDirectory, STATE_DIRECTORIES } from '../../wire/keys/queue-keys.ts';
import { checkFunction } from '../arguments/checked-options.ts';
import { keyText } from '../arguments/keys.ts';
import type { CallOptions } from '../arguments/options.ts';
import type { TxnStep } from '../keyspace/txn-types.ts';
import type { Call } from '../requests/call.ts';
import { toPartialChangeError, unwrapWriteResponse } from '../requests/responses.ts';
import { directoriesOf, type QueueStore } from './store.ts';

/** Options of the calls that change the jobs of a queue in batches. `timeoutMs` applies to each batch. */
export interface JobBatchOptions extends CallOptions {
  /** Called after each batch, also a failed one, with the number of jobs that the call has changed so far. */
  readonly onProgress?: ((count: number) => void) | undefined;
}

/** When the deletion of a job releases its `dedupId` before `dedupMs` has passed. */
type DedupRelease = 'always' | 'unlessDead';

/** A change of all jobs with some statuses. */
export interface BatchChange {
  /** Names the change in an error message. */
  readonly title: string;
  readonly statuses: readonly JobStatus[];
  /** Deletes the jobs by this rule. Without it, they are retried. */
  readonly release?: DedupRelease;
}

/** The most jobs that are changed concurrently, so that they share log entries. */
const BATCH_JOBS = 256;
/** A batch that one transaction cannot delete is split into parts of this many jobs, and those into single jobs. */
const PART_JOBS = 16;

/** Requeues the job if it is dead, and returns whether it was. */
export async function retryJob(queue: QueueStore<unknown>, id: string, call: Call): Promise<boolean> {
  const retry = { type: 'queueRetry', key: queue.prefixBytes, job: encoder.encode(id) } as const;
  return unwrapWriteResponse('queueRetry', await call.write(retry)).wasDead;
}

/**
 * Deletes the jobs from ID `first` to ID `last`, and returns their number. Deletes nothing if one of them has
 * another status, or if more than `PART_JOBS` have a `dedupId`.
 */
export async function deleteJobs(
  queue: QueueStore<unknown>,
  statuses: readonly JobStatus[],
  release: DedupRelease,
  call: Call,
  first: string,
  last = first,
): Promise<number> {
  const rangeIn = (dir: QueueDirectory) => ({
    start: queue.key(dir, first),
    end: queue.key(dir, `${last}\0`),
  });
  // The leader lets few transactions with ranges run concurrently, so a single job is named by its keys.
  const isEmpty = (dir: QueueDirectory) => ({
    ...(first === last ? { key: queue.key(dir, first) } : rangeIn(dir)),
    version: 0,
  });
  const deleteIn = (dir: QueueDirectory) => ({
    delete: first === last ? queue.key(dir, first) : rangeIn(dir),
  });
  const dirs = directoriesOf(statuses);
  const when = STATE_DIRECTORIES.filter((dir) => !dirs.includes(dir)).map(isEmpty);
  const steps = [deleteIn('item'), ...dirs.map(deleteIn)] as const;
  const store = queue.context.store(call);
  const plain = await store.txn({
    when: [...when, isEmpty('dedupId')],
    do: steps,
    otherwise: [{ scan: rangeIn('dedupId'), limit: PART_JOBS }],
  });
  if (plain.succeeded) return plain.results[0].deleted;
  const [{ entries, more }] = plain.results;
  if (more || entries.length === 0) return 0;
  const releases = entries.map(({ key: link, value, modRevision }): TxnStep => {
    const id = link.slice(-first.length);
    const key = queue.key('dedup', keyText(value));
    const deletion = [{ delete: key }];
    // The job can change its status between the two requests, so the transaction itself selects the rule.
    const unlessDead = {
      when: [{ key: queue.key('dead', id), version: 0 }],
      do: deletion,
      // The cluster rewrites the key when `dedupMs` has passed. Until then, it has the revision of the push.
      otherwise: [{ txn: { when: [{ key, operator: '>', modRevision }], do: deletion } }],
    } as const;
    // A job that has completed meanwhile has no link, and its ID stays reserved.
    return {
      txn: {
        when: [
          { key: link, modRevision },
          { key, value: id },
        ],
        do: release === 'always' ? deletion : [{ txn: unlessDead }],
      },
    };
  });
  const all = [...steps, deleteIn('dedupId'), ...releases] as const;
  return (await store.txn({ when, do: all })).results[0]?.deleted ?? 0;
}

/**
 * Applies a change to each job once, and returns the number of changed jobs. Skips later pushes, so that it
 * always terminates.
 */
export async function changeJobs(
  queue: QueueStore<unknown>,
  { title, statuses, release }: BatchChange,
  { onProgress = () => {} }: JobBatchOptions,
  call: Call,
): Promise<number> {
  checkFunction('onProgress', onProgress);
  const prefix = queue.key('item');
  const range = { after: '', before: '0', size: BATCH_JOBS, keysOnly: true };
  const newest = queue.context.store(call).scan({ prefix }, { reverse: true, limit: 1, keysOnly: true });
  for await (const { key } of newest) range.before = `${key.slice(prefix.length)}\0`;
  // Unlike its state, the payload of a job cannot move between two scans.
  const dirs = statuses.length > 1 ? ['item' as const] : directoriesOf(statuses);
  let count = 0;
  /** Changes the jobs in one request if possible, and otherwise in concurrent parts. */
  const change = async (jobs: readonly { readonly id: string }[]): Promise<void> => {
    const [first, second] = jobs;
    if (first === undefined) return;
    const changed = release
      ? await deleteJobs(queue, statuses, release, call, first.id, jobs.at(-1)?.id)
      : Number(!second && (await retryJob(queue, first.id, call)));
    count += changed;
    if (changed || !second) return;
    const size = jobs.length > PART_JOBS ? PART_JOBS : 1;
    const parts = jobs.flatMap((_, at) => (at % size === 0 ? change(jobs.slice(at, at + size)) : []));
    await Promise.allSettled(parts);
    await Promise.all(parts);
  };
  try {
    for await (const page of queue.pages(dirs, range, call)) {
      await change(page).finally(() => onProgress(count));
    }
  } catch (cause) {
    if (count === 0 || !QuorateError.is(cause)) throw cause;
    throw toPartialChangeError(
      cause,
      `${title} stopped after ${count} jobs, and can be repeated: ${cause.message}`,
    );
  }
  return count;
}
