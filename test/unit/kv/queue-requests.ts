/** Builds the operations of one queue. */
import type { OperationOf } from '../../../src/ops/index.ts';
import type { JobCompletion } from '../../../src/ops/spec.ts';
import { bytes } from './store.ts';

export const QUEUE = '~queue/q#';

type Push = OperationOf<'queuePush'>;
type Take = OperationOf<'queueTake'>;

export function push(fields: Partial<Push> = {}): Push {
  const plain = { settings: bytes(''), delayMs: 0, dedupId: bytes(''), dedupMs: 0 };
  return { type: 'queuePush', key: bytes(QUEUE), value: bytes('job'), ...plain, ...fields };
}

export function take(lease: bigint, number: number, fields: Partial<Take> = {}): Take {
  const plain = { worker: bytes(''), ends: [], maxJobs: 1, mayRunAlone: true, prefersRegular: false };
  return { type: 'queueTake', key: bytes(QUEUE), lease, number, ...plain, ...fields };
}

export function pause(isPaused: boolean, queue = QUEUE): OperationOf<'queuePause'> {
  return { type: 'queuePause', key: bytes(queue), isPaused };
}

export function end(job: string, outcome: JobCompletion['outcome']): JobCompletion {
  return { job: bytes(job), outcome, delayMs: 0, failure: bytes('{"error":"no"}') };
}
