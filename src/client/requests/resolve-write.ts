/** Asks the cluster for the outcome of a write that failed with outcome `unknown`. */

import { invalidArgumentError, QuorateError } from '../../wire/errors.ts';
import type { OperationResponse } from '../../wire/messages/client-protocol.ts';
import { errorFromFailure } from '../../wire/messages/failure-to-error.ts';
import { withBigintJson } from '../arguments/bigint-json.ts';
import { ROOT_KEYSPACE_VIEW } from '../arguments/keyspace-view.ts';
import { resolvePayload, type WriteId } from '../engine/rules/request-payload.ts';
import type { Call } from './call.ts';
import {
  type DeleteResult,
  type IncrementResult,
  type PushResult,
  type PutResult,
  toDeleteResult,
  toIncrementResult,
  toPushResult,
  toPutResult,
  unwrapWriteResponse,
} from './responses.ts';

/** The final outcome of a write, as returned by `db.resolve`. */
export type ResolvedWrite =
  | {
      /** The write was applied. */
      readonly outcome: 'applied';
      /** The revision of the write. */
      readonly revision: number;
      /** The result of the write, for the operations that {@link ResolvedResult} covers. */
      readonly result: ResolvedResult | undefined;
    }
  | {
      /** The write was not applied and never will be. */
      readonly outcome: 'not-applied';
      /** The reason, if the cluster rejected the write. */
      readonly error: QuorateError | undefined;
    };

/**
 * The result of a resolved write. For a put, delete, increment or push, it is what the call would have
 * returned without a namespace or codec. A range deletion that skips internal keys is reported as a
 * transaction.
 */
export type ResolvedResult =
  | PutResult
  | DeleteResult
  | IncrementResult
  | PushResult
  | {
      /** For a transaction: whether its comparisons held. */
      readonly succeeded: boolean;
    }
  | {
      /** For a lease grant: the lease ID. */
      readonly lease: bigint;
    };

/**
 * Extracts the session and sequence number of a write from its error, or from the error's
 * `details.operation`.
 */
export function parseWriteId(operation: unknown): WriteId {
  const text = QuorateError.is(operation) ? operation.details.operation : operation;
  const match = typeof text === 'string' ? /^(\d{1,19})\/(\d{1,15})$/.exec(text) : null;
  if (match !== null) return { session: BigInt(match[1] ?? ''), sequence: Number(match[2]) };
  // If the write failed because its session is gone, rethrow that error: the outcome can no longer be looked
  // up.
  if (QuorateError.is(operation) && isSessionGone(operation)) throw operation;
  const message = 'resolve() requires an error with details.operation';
  throw invalidArgumentError(message);
}

function isSessionGone({ code }: QuorateError): boolean {
  return code === 'SESSION_EXPIRED' || code === 'SESSION_NOT_OWNED';
}

/**
 * Asks the cluster for the outcome of a write, and then allows the cluster to drop the write's stored
 * response.
 */
export async function resolveWrite(call: Call, write: WriteId): Promise<ResolvedWrite> {
  return toResolvedWrite(unwrapWriteResponse('resolve', await call.send(resolvePayload(write))));
}

function toResolvedWrite({ resolution }: Extract<OperationResponse, { type: 'resolve' }>): ResolvedWrite {
  if (resolution.type === 'never') return { outcome: 'not-applied', error: undefined };
  const { response } = resolution;
  if (response.type === 'failure') {
    return { outcome: 'not-applied', error: errorFromFailure(response.failure) };
  }
  if (response.type === 'txn' && !response.succeeded && response.results.length === 0) {
    return { outcome: 'not-applied', error: new QuorateError('CONFLICT', 'its condition failed') };
  }
  return { outcome: 'applied', revision: response.revision, result: resultOf(response) };
}

function resultOf(response: OperationResponse): ResolvedResult | undefined {
  if (response.type === 'put') return toPutResult(response, ROOT_KEYSPACE_VIEW);
  if (response.type === 'delete') return toDeleteResult(response, ROOT_KEYSPACE_VIEW);
  if (response.type === 'increment') return toIncrementResult(response);
  if (response.type === 'queuePush') return toPushResult(response);
  if (response.type === 'txn') return { succeeded: response.succeeded };
  return response.type === 'leaseGrant' ? withBigintJson({ lease: response.lease }) : undefined;
}
