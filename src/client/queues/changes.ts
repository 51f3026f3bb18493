/** Retries and deletes the jobs of a queue, one at a time or in batches. */
import { encoder } from '../../wire/bytes/text-coders.ts';
import { QuorateError } from '../../wire/errors.ts';
import { type JobStatus, STATE_DIRECTORIES } from '../../wire/keys/queue-keys.ts';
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

/** A change of all jobs with some statuses. */
export interface BatchChange {
  /** Names the change in an error message. */
  readonly title: string;
  readonly statuses: readonly JobStatus[];
  /** Changes one job, and returns whether it still had one of the statuses. */
  readonly apply: (id: string, call: Call) => Promise<boolean>;
}

/** The number of jobs that are changed concurrently, so that they share log entries. */
const BATCH_JOBS = 256;

/** Requeues the job if it is dead, and returns whether it was. */
export async function retryJob(queue: QueueStore<unknown>, id: string, call: Call): Promise<boolean> {
  const retry = { type: 'queueRetry', key: queue.prefixBytes, job: encoder.encode(id) } as const;
  return unwrapWriteResponse('queueRetry', await call.write(retry)).wasDead;
}

/**
 * Deletes the job if it has one of these statuses, and returns whether it had. `release` says when its
 * `dedupId` is released before `dedupMs` has passed.
 */
export async function deleteJob(
  queue: QueueStore<unknown>,
  id: string,
  statuses: readonly JobStatus[],
  release: 'always' | 'unlessDead',
  call: Call,
): Promise<boolean> {
  const dirs = directoriesOf(statuses);
  const link = queue.key('dedupId', id);
  const others = STATE_DIRECTORIES.filter((dir) => !dirs.includes(dir));
  const when = others.map((dir) => ({ key: queue.key(dir, id), version: 0 }));
  const steps = ['item' as const, ...dirs].map((dir) => ({ delete: queue.key(dir, id) }));
  const store = queue.context.store(call);
  const withoutDedupId = [...when, { key: link, version: 0 }];
  const first = await store.txn({ when: withoutDedupId, do: steps, otherwise: [{ get: link }] });
  if (first.succeeded) return first.results.some(({ deleted }) => deleted > 0);
  const [dedupId] = first.results;
  if (dedupId === undefined) return false;
  const key = queue.key('dedup', keyText(dedupId.value));
  const releaseIfNewerThan = (modRevision: number): readonly TxnStep[] => {
    const isReleasable = [
      { key, value: id },
      { key, operator: '>', modRevision },
    ] as const;
    return [{ txn: { when: isReleasable, do: [{ delete: key }] } }];
  };
  // The job can change its status between the two requests, so the transaction itself selects the rule.
  const releasing = {
    when: release === 'always' ? [] : [{ key: queue.key('dead', id), version: 0 }],
    do: releaseIfNewerThan(0),
    // The cluster rewrites the key when `dedupMs` has passed. Until then, it has the revision of the push.
    otherwise: releaseIfNewerThan(dedupId.modRevision),
  };
  const all = [...steps, { delete: link }, { txn: releasing }];
  const withDedupId = [...when, { key: link, version: dedupId.version }];
  return (await store.txn({ when: withDedupId, do: all })).succeeded;
}

/**
 * Applies a change to each job once, and returns the number of changed jobs. Skips later pushes, so that it
 * always terminates.
 */
export async function changeJobs(
  queue: QueueStore<unknown>,
  { title, statuses, apply }: BatchChange,
  { onProgress = () => {} }: JobBatchOptions,
  call: Call,
): Promise<number> {
  checkFunction('onProgress', onProgress);
  const prefix = queue.key('item');
  const range = { after: '', before: '0', size: BATCH_JOBS, keysOnly: true };
  const newest = queue.context.store(call).scan({ prefix }, { reverse: true, limit: 1, keysOnly: true });
  for await (const { key } of newest) range.before = `${key.slice(prefix.length)}~`;
  // Unlike its state, the payload of a job cannot move between two scans.
  const dirs = statuses.length > 1 ? ['item' as const] : directoriesOf(statuses);
  let count = 0;
  try {
    for await (const page of queue.pages(dirs, range, call)) {
      const changes = page.map(async ({ id }) => {
        if (await apply(id, call)) count += 1;
      });
      await Promise.allSettled(changes);
      onProgress(count);
      await Promise.all(changes);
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
