/** Asks the cluster for the outcome of a write that failed with outcome `unknown`. */
import type { Reply } from '../../wire/messages/client-protocol.ts';
import { QuorateError } from '../../wire/errors.ts';
import { fromFailure } from '../../wire/failures.ts';
import { encodeOperation } from '../../wire/operations/operation-codec.ts';
import type { CallLimits } from '../arguments/checked-options.ts';
import type { Driver } from './driver.ts';
import { loggable } from '../arguments/loggable.ts';
import {
  counterResult,
  deleteResult,
  type DeleteResult,
  type IncrementResult,
  putResult,
  type PutResult,
  replyOf,
} from './replies.ts';
import { WHOLE_STORE } from '../arguments/view.ts';

export type ResolvedWrite =
  /**
   * The write was applied. For a put, delete or increment, `result` is what the call would have returned. For a
   * transaction, `result` says whether the comparisons held. For a lease grant, it has the lease id.
   */
  | {
      readonly outcome: 'applied';
      readonly revision: number;
      readonly result: ResolvedResult | undefined;
    }
  /** The write was not applied and never will be. `error` is the reason if the cluster refused the write. */
  | { readonly outcome: 'not-applied'; readonly error: QuorateError | undefined };

export type ResolvedResult =
  | PutResult
  | DeleteResult
  | IncrementResult
  | { readonly succeeded: boolean }
  | { readonly lease: bigint };

export interface SequenceOf {
  readonly session: bigint;
  readonly sequence: number;
}

/** Extracts the session and sequence number of a write from its error, or from the error's `details.operation`. */
export function sequenceOf(operation: unknown): SequenceOf {
  const text = QuorateError.is(operation) ? operation.details.operation : operation;
  const match = typeof text === 'string' ? /^(\d{1,19})\/(\d{1,15})$/.exec(text) : null;
  if (match !== null) return { session: BigInt(match[1] ?? ''), sequence: Number(match[2]) };
  // If the write failed because its session is gone, rethrow that error: the outcome can no longer be looked up.
  if (QuorateError.is(operation) && isForgotten(operation)) throw operation;
  const message = 'only an error with details.operation can be resolved';
  throw new QuorateError('INVALID_ARGUMENT', message);
}

function isForgotten({ code }: QuorateError): boolean {
  return code === 'SESSION_EXPIRED' || code === 'SESSION_NOT_OWNED';
}

/** Asks the cluster for the outcome of a write, and then allows the cluster to drop the write's stored reply. */
export async function resolveWrite(
  driver: Driver,
  { session, sequence }: SequenceOf,
  limits: CallLimits,
): Promise<ResolvedWrite> {
  const operation = encodeOperation({ type: 'resolve', session, sequence });
  const answer = await driver.call({ kind: 'repeat', operation }, limits);
  const resolved = resolvedWrite(replyOf('resolve', answer));
  driver.resolved(session, sequence);
  return resolved;
}

function resolvedWrite({ resolution }: Extract<Reply, { type: 'resolve' }>): ResolvedWrite {
  if (resolution.type === 'never') return { outcome: 'not-applied', error: undefined };
  const { reply } = resolution;
  if (reply.type === 'failure') return { outcome: 'not-applied', error: fromFailure(reply.failure) };
  if (reply.type === 'txn' && !reply.succeeded && reply.results.length === 0) {
    return { outcome: 'not-applied', error: new QuorateError('CONFLICT', 'its condition did not hold') };
  }
  return { outcome: 'applied', revision: reply.revision, result: resultOf(reply) };
}

function resultOf(reply: Reply): ResolvedResult | undefined {
  if (reply.type === 'put') return putResult(reply, WHOLE_STORE);
  if (reply.type === 'delete') return deleteResult(reply, WHOLE_STORE);
  if (reply.type === 'increment') return counterResult(reply);
  if (reply.type === 'txn') return { succeeded: reply.succeeded };
  return reply.type === 'leaseGrant' ? loggable({ lease: reply.lease }) : undefined;
}
