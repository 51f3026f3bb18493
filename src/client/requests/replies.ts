/** Converts the nodes' answers to the results that SDK methods return. */
import type { AnyQueryResult, ReadLevel, Reply } from '../../wire/messages/client-protocol.ts';
import { QuorateError } from '../../wire/errors.ts';
import { fromFailure } from '../../wire/failures.ts';
import type { Answer, ReadAnswer } from '../engine/state/request.ts';
import type { Entry } from '../arguments/entry.ts';
import { loggable } from '../arguments/loggable.ts';
import type { View } from '../arguments/view.ts';

export interface PutResult<Out = Uint8Array> {
  /** The revision of this write. */
  readonly revision: number;
  /** The replaced record; undefined if there was none, or `returnPrevious` was not set. */
  readonly previous: Entry<Out> | undefined;
}

export interface DeleteResult<Out = Uint8Array> {
  /** Number of deleted keys. */
  readonly deleted: number;
  /** The revision of the deletion, or the store's current revision if there was nothing to delete. */
  readonly revision: number;
  /** The deleted records in key order; empty unless `returnPrevious` was set. */
  readonly previous: readonly Entry<Out>[];
}

export interface IncrementResult {
  /** The counter after this increment. */
  readonly value: bigint;
  readonly revision: number;
}

export interface CompactResult {
  /** The oldest revision that can be read from now on. */
  readonly floor: number;
  /** The store's current revision. */
  readonly revision: number;
}

/** Metadata about the answer to a read. */
export interface ReadFacts {
  /** The revision that was read. It equals the `atRevision` option if that was set. */
  readonly revision: number;
  /** The term of the node that answered. */
  readonly term: number;
  /** The consistency level at which the read was served. */
  readonly level: ReadLevel;
  /** An upper bound of how stale the result is, in milliseconds; 0 if linearizable, undefined if unknown. */
  readonly ageMs: number | undefined;
}

export interface ReadResult<Out = Uint8Array> extends ReadFacts {
  readonly entry: Entry<Out> | undefined;
}

/** Extracts the reply to a write. Throws if the state machine refused the write, or if the reply has another type. */
export function replyOf<T extends Reply['type']>(type: T, answer: Answer): Extract<Reply, { type: T }> {
  if (answer.type !== 'written') throw foreign(type);
  const { reply } = answer;
  if (reply.type === 'failure') throw fromFailure(reply.failure);
  if (isReply(type, reply)) return reply;
  throw foreign(type);
}

function isReply<T extends Reply['type']>(type: T, reply: Reply): reply is Extract<Reply, { type: T }> {
  return reply.type === type;
}

type AnyType = AnyQueryResult['type'];

export type AnswerWith<T extends AnyType> = ReadAnswer & {
  readonly result: Extract<AnyQueryResult, { type: T }>;
};

export function answerOf<T extends AnyType>(type: T, answer: Answer): AnswerWith<T> {
  if (answer.type === 'answer' && answer.result.type === 'failure') throw fromFailure(answer.result.failure);
  if (answer.type === 'answer' && isAnswerWith(type, answer)) return answer;
  throw foreign(type);
}

function isAnswerWith<T extends AnyType>(type: T, answer: ReadAnswer): answer is AnswerWith<T> {
  return answer.result.type === type;
}

export function readAnswer(answer: Answer): ReadAnswer {
  if (answer.type === 'answer') return answer;
  throw foreign('a read');
}

/** Returns the error for an answer whose type does not match the request. `type` names the request. */
export function foreign(type: string): QuorateError {
  return new QuorateError('FRAME_INVALID', `unexpected answer to ${type}`);
}

export function factsOf({ revision, term, level, ageMs }: ReadAnswer): ReadFacts {
  return { revision, term, level, ageMs: ageMs < 0 ? undefined : ageMs };
}

export function putResult<Out>(
  reply: Extract<Reply, { type: 'put' }>,
  view: View<never, Out>,
): PutResult<Out> {
  return { revision: reply.revision, previous: view.entryOrNone(reply.previous) };
}

export function counterResult({ value, revision }: Extract<Reply, { type: 'increment' }>): IncrementResult {
  return loggable({ value, revision });
}

export function deleteResult<Out>(
  reply: Extract<Reply, { type: 'delete' }>,
  view: View<never, Out>,
): DeleteResult<Out> {
  const { deleted, revision, previous } = reply;
  return { deleted, revision, previous: previous.map((record) => view.entry(record)) };
}
