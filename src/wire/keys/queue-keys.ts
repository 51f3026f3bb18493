/** The records and limits of queues. The SDK imports them from here. */
export * from '../../ops/queue-records.ts';
export { MAX_CLAIMS, MAX_JOBS_PER_TAKE } from '../../ops/queues.ts';
export type { JobCompletion } from '../../ops/spec.ts';
