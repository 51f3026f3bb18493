/**
 * Sends the writes of a `transact` call, and completes its jobs.
 *
 * A job is completed by deleting its payload, with the job as the fence. The claim stays until the worker
 * reports the end of the attempt or loses its lease. In both cases the cluster finds no payload, so it
 * removes the remaining keys of the job instead of retrying it. A commit with an unknown outcome therefore
 * needs no bookkeeping in the client.
 */
import { QuorateError } from '../../wire/errors.ts';
import type { Compare, Fence, KeyRange, Operation } from '../../wire/messages/client-protocol.ts';
import { withFenceErrorContext } from '../arguments/fence.ts';
import type { CompletionTarget } from '../arguments/job-options.ts';
import { CLEANUP_TIMEOUT_MS } from '../engine/rules/timeouts-and-limits.ts';
import type { Call } from '../requests/call.ts';
import { unwrapWriteResponse } from '../requests/responses.ts';
import { splitStep } from '../requests/split-steps.ts';
import type { BufferedTxn } from './transact.ts';
import { deleteStep } from './write-buffer.ts';

type DeleteStep = Extract<Operation, { type: 'delete' }>;

/**
 * Returns the revision of the commit, or null if a comparison did not hold and nothing was written. `fenced`
 * is the `fence` option of the call.
 */
export async function commitTransaction(
  call: Call,
  { when, do: writes, jobs }: BufferedTxn,
  fenced: { readonly fence?: Fence },
): Promise<number | null> {
  for (const job of jobs) job.checkUnfinished();
  // A step carries one fence. Without writes, a second deletion of a payload carries that of the call.
  const carriers =
    writes.length === 0 && fenced.fence !== undefined ? jobs.slice(0, 1).map(deletionOf) : writes;
  const fencedSteps = carriers.map((step) =>
    splitStep(Array.isArray(step) ? step : [step], (part) => ({ ...part, ...fenced })),
  );
  const steps = [...jobs.map(completionOf), ...fencedSteps];
  const sent = call
    .write({ type: 'txn', when, do: steps, otherwise: [] })
    .then((response) => unwrapWriteResponse('txn', response));
  const { succeeded, revision } = await sent.catch((error: unknown) => {
    if (QuorateError.is(error)) throwIfJobRejected(error, jobs);
    return withFenceErrorContext(fenced.fence, sent);
  });
  if (!succeeded) return null;
  for (const job of jobs) job.onCommit();
  return revision;
}

/**
 * Returns a key or range whose comparison fails, given the comparisons of a rejected commit. The response to
 * the commit does not name it, so this function evaluates each comparison again in a read. Returns undefined
 * if that read fails, or if all comparisons hold again.
 */
export async function findConflict(call: Call, when: readonly Compare[]): Promise<KeyRange | undefined> {
  const first = when[0]?.target;
  if (when.every(({ target }) => target === first)) return first;
  const empty = { type: 'txn', when: [], do: [], otherwise: [] } as const;
  // Nested comparisons count against `maxTxnOps`, so all of them may not fit into one request.
  const middle = Math.floor(when.length / 2);
  const searches = [when.slice(0, middle), when.slice(middle)].map(async (half) => {
    const brief = call.withTimeout(Math.min(call.nextTimeoutMs(), CLEANUP_TIMEOUT_MS));
    const query = { ...empty, do: half.map((compare) => ({ ...empty, when: [compare] })) };
    const { results } = await brief.query(query);
    return half[results.findIndex((result) => result.type === 'txn' && !result.succeeded)]?.target;
  });
  // The caller must get CONFLICT even if the search fails.
  const [lower, upper] = await Promise.all(searches).catch(() => []);
  return lower ?? upper;
}

function deletionOf({ key }: CompletionTarget): DeleteStep {
  return deleteStep({ start: key, end: null });
}

/**
 * The claim outlasts the commit, so only the condition keeps a second transaction from completing the job
 * again.
 */
function completionOf(job: CompletionTarget): DeleteStep {
  return { ...deletionOf(job), conditions: [{ type: 'present' }], fence: job.fence };
}

/** Throws FENCED if `cause` is the rejection of a step that completes a job. These steps come first. */
function throwIfJobRejected(cause: QuorateError, jobs: readonly CompletionTarget[]): void {
  const { code, details } = cause;
  const job = jobs.find((_, index) => details.at === `do[${index}]`);
  if (job === undefined || (code !== 'CONFLICT' && code !== 'FENCED')) return;
  if (code === 'FENCED') {
    throw new QuorateError('FENCED', `this worker no longer holds ${job.title}`, { details, cause });
  }
  job.onCommit();
  throw new QuorateError('FENCED', `another transaction has already completed ${job.title}`, { cause });
}
