/** Converts the nodes' responses to the results that SDK methods return. */

import { hasType } from '../../base/has-type.ts';
import { QuorateError } from '../../wire/errors.ts';
import type {
  AnyQueryResult,
  Operation,
  OperationResponse,
  ReadLevel,
} from '../../wire/messages/client-protocol.ts';
import { errorFromFailure } from '../../wire/messages/failure-to-error.ts';
import { withBigintJson } from '../arguments/bigint-json.ts';
import type { Entry } from '../arguments/entry.ts';
import { jobIdOf } from '../arguments/job-ids.ts';
import type { KeyspaceView } from '../arguments/keyspace-view.ts';
import type { ReadResponse, ResponseMessage } from '../engine/state/request.ts';
import { alreadyAbortedError } from '../engine/state/request-errors.ts';

/** The result of `put`. */
export interface PutResult<Out = Uint8Array> {
  /** The revision of this write. */
  readonly revision: number;
  /** The replaced entry; `undefined` if there was none, or `returnPrevious` was not set. */
  readonly previous: Entry<Out> | undefined;
}

/** The result of `delete`. */
export interface DeleteResult<Out = Uint8Array> {
  /** Number of deleted keys. */
  readonly deleted: number;
  /** The revision of the deletion, or the store's current revision if there was nothing to delete. */
  readonly revision: number;
  /** The deleted entries in key order; empty unless `returnPrevious` was set. */
  readonly previous: readonly Entry<Out>[];
}

/** The result of `increment`. */
export interface IncrementResult {
  /** The counter after this increment. */
  readonly value: bigint;
  /** The revision of this write. */
  readonly revision: number;
  /** The milliseconds until the counter expires; `undefined` if it has no TTL. */
  readonly remainingMs: number | undefined;
}

/** The result of pushing a job. */
export interface PushResult {
  /** The job ID, such as `42` or `42-1`. */
  readonly id: string;
  /**
   * Whether an earlier push had the same `dedupId`. Then no job was added, and `id` is that of the earlier
   * one.
   */
  readonly isDuplicate: boolean;
}

/** The result of `compact`. */
export interface CompactResult {
  /** The oldest revision that can be read from now on. */
  readonly compactRevision: number;
  /** The store's current revision. */
  readonly revision: number;
}

/** Metadata about the response to a read. */
export interface ReadMetadata {
  /** The revision that was read. It equals the `atRevision` option if that was set. */
  readonly revision: number;
  /** The term of the node that responded. */
  readonly term: number;
  /** The consistency level at which the read was served. */
  readonly level: ReadLevel;
  /**
   * An upper bound of how stale the result is, in milliseconds; 0 if linearizable, `undefined` if unknown.
   */
  readonly ageMs: number | undefined;
}

/** The result of `getWithMetadata`. */
export interface EntryWithMetadata<Out = Uint8Array> extends ReadMetadata {
  /** The entry, or `undefined` if the key does not exist. */
  readonly entry: Entry<Out> | undefined;
}

/**
 * Extracts the response to a write. Throws if the state machine rejected the write, or if the response has
 * another type. Pass the `operation` if it has conditions, so that the error can name them.
 */
export function unwrapWriteResponse<T extends OperationResponse['type']>(
  type: T,
  message: ResponseMessage,
  operation?: Operation,
): Extract<OperationResponse, { type: T }> {
  if (message.type !== 'writeResponse') throw unexpectedResponse(type);
  const { response } = message;
  if (response.type === 'failure') throw errorFromFailure(response.failure, operation);
  if (hasType<OperationResponse, T>(response, type)) return response;
  throw unexpectedResponse(type);
}

/** Throws if the response says that the state machine has rejected the write or read. */
export function throwIfRejected(message: ResponseMessage): void {
  if (message.type === 'connected') return;
  const result = message.type === 'writeResponse' ? message.response : message.result;
  if (result.type === 'failure') throw errorFromFailure(result.failure);
}

type QueryResultType = AnyQueryResult['type'];

type TypedReadResponse<T extends QueryResultType> = ReadResponse & {
  readonly result: Extract<AnyQueryResult, { type: T }>;
};

export function unwrapReadResponse<T extends QueryResultType>(
  type: T,
  response: ResponseMessage,
): TypedReadResponse<T> {
  if (response.type === 'readResponse' && response.result.type === 'failure') {
    throw errorFromFailure(response.result.failure);
  }
  if (response.type === 'readResponse' && isReadResponseOfType(type, response)) return response;
  throw unexpectedResponse(type);
}

function isReadResponseOfType<T extends QueryResultType>(
  type: T,
  response: ReadResponse,
): response is TypedReadResponse<T> {
  return response.result.type === type;
}

export function asReadResponse(response: ResponseMessage): ReadResponse {
  if (response.type === 'readResponse') return response;
  throw unexpectedResponse('a read');
}

/** Returns the error for a response whose type does not match the request. `type` names the request. */
export function unexpectedResponse(type: string): QuorateError {
  return new QuorateError('FRAME_INVALID', `unexpected response to ${type}`);
}

export function toReadMetadata({ revision, term, level, ageMs }: ReadResponse): ReadMetadata {
  return { revision, term, level, ageMs: ageMs < 0 ? undefined : ageMs };
}

export function toPutResult<Out>(
  response: Extract<OperationResponse, { type: 'put' }>,
  view: KeyspaceView<never, Out>,
): PutResult<Out> {
  return { revision: response.revision, previous: view.entryOrNone(response.previous) };
}

export function toIncrementResult({
  value,
  revision,
  remainingMs,
}: Extract<OperationResponse, { type: 'increment' }>): IncrementResult {
  return withBigintJson({ value, revision, remainingMs });
}

export function toPushResult(response: Extract<OperationResponse, { type: 'queuePush' }>): PushResult {
  return { id: jobIdOf(response), isDuplicate: response.isDuplicate };
}

export function toDeleteResult<Out>(
  response: Extract<OperationResponse, { type: 'delete' }>,
  view: KeyspaceView<never, Out>,
): DeleteResult<Out> {
  const { deleted, revision, previous } = response;
  return { deleted, revision, previous: previous.map((record) => view.entry(record)) };
}

/** Throws ABORTED if the signal has aborted. Called for each item of a response, which can have many. */
export function checkNotAborted(signal: AbortSignal | undefined): void {
  if (signal?.aborted === true) throw alreadyAbortedError(signal);
}

/**
 * Returns the error of a call that has failed after some of its writes. It names no `operation`, because the
 * outcome of one write says nothing about the others.
 */
export function toPartialChangeError(cause: QuorateError, message: string): QuorateError {
  const { operation: _, ...details } = cause.details;
  return new QuorateError(cause.code, message, { outcome: 'unknown', details, cause });
}
