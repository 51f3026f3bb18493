/**
 * The state of one request, from its submission until it is settled (it has succeeded or failed):
 *
 *            ┌────────── delayed ◄───────┐ refused or disconnected, and safe to repeat
 *            ▼                           │
 *   submitted ──► queued ──► in flight ──┤
 *                   ▲            │       └─► settled: answered, refused finally, timed out, aborted or closed
 *                   └────────────┘ its node no longer answers, and it is safe to repeat
 *
 * A failed write has outcome `unknown` if it was in flight when it failed, or if an earlier attempt got no definite
 * answer (`outcomeUnknown`).
 */
import { withAcknowledgement } from '../../../wire/operations/acknowledged-operation.ts';
import { keyIn } from '../../../wire/operations/header.ts';
import type {
  Bytes,
  ClientMessage,
  RequestId,
  Revision,
  ServerMessage,
} from '../../../wire/messages/client-protocol.ts';
import type { QuorateError } from '../../../wire/errors.ts';
import { textOf } from '../../../wire/operations/txn-check.ts';
import { type Link, type Place, QUEUED } from './link.ts';
import type { Slot } from './sequences.ts';
import type { Millis } from '../rules/timing.ts';
import { bytesOf, type Work } from '../rules/work.ts';

type WriteMessage = Extract<ClientMessage, { type: 'write' }>;
export type Written = Extract<ServerMessage, { type: 'written' }>;
export type Failed = Extract<ServerMessage, { type: 'failed' }>;
export type ReadAnswer = Extract<ServerMessage, { type: 'answer' }>;
export type Answered = Written | ReadAnswer;
export type Answer = Answered | { readonly type: 'greeted' };

/**
 * The resolve and reject functions of the promise that the caller awaits. The engine only stores them and returns them
 * in the request's `Settlement`.
 */
export interface Caller {
  resolve(answer: Answer): void;
  reject(error: QuorateError): void;
}

/** The receiver of a request's result: the caller's promise, or a callback if the engine itself made the request. */
export type Asker = Caller | ((settlement: Settlement) => void) | null;

interface Queue {
  remove(request: Request): void;
}

export interface Request {
  readonly id: RequestId;
  readonly asker: Asker;
  readonly work: Work;
  /** An upper bound of the request's size in a frame, in bytes. */
  readonly bytes: number;
  readonly submittedAt: Millis;
  readonly deadline: Millis;
  place: Place;
  /** How many times the request was sent. */
  attempts: number;
  /** The highest revision that the client had seen when it first sent the request (seen-history.ts). */
  seenBefore: Revision;
  /** The connection on which the last attempt failed. The next attempt uses it only if all others are full. */
  avoid: Link | null;
  /**
   * True if the next attempt bypasses the retry budget, the token bucket that limits retries. It is set if the request
   * already has its token, or if the retry is not caused by overload, as after a change of leader.
   */
  skipsBudget: boolean;
  /** True if an earlier attempt of this write got no definite answer, and so may have been applied. */
  outcomeUnknown: boolean;
  /** The write's session and sequence number, assigned when it is sent. Null before that, or if it has no session. */
  slot: Slot | null;
  /** The most informative error of all attempts so far. It is reported if the request times out. */
  bestError: QuorateError | null;
  /** The key that the request writes; null if it does not write a single key. Undefined until `keyOf` computes it. */
  key: string | null | undefined;
  /**
   * The serial number of this request's latest attempt. The client numbers all attempts of all requests in the order in
   * which it sends them. 0 if the request was never sent.
   */
  sentAs: number;
  /**
   * Identifies the writes that can make a retry of this write unsafe: those whose send number (`sentAs`) is above this
   * value. If one of them changes the same key first, the retry would undo that change (overtaking.ts). It is set when
   * this write is refused or its outcome becomes unknown, and only for a write to one known key. Otherwise it is null.
   */
  behindSend: number | null;
  /** True if a later write to the same key may have been applied, so this write must not be retried (overtaking.ts). */
  isOvertaken: boolean;
  /** A later write to the same key that is in flight. Its answer decides whether this write may be retried. */
  waitsFor: Request | null;
  /** A serial number, assigned each time the request is queued. It orders requests that are in different queues. */
  arrival: number;
  /**
   * The queue in which the request waits, or null. `before` and `behind` are its neighbours in that queue. Only the
   * `Lane` class changes these three fields.
   */
  lane: Queue | null;
  before: Request | null;
  behind: Request | null;
}

export function newRequest(
  id: RequestId,
  work: Work,
  timeoutMs: Millis,
  now: Millis,
  asker: Asker = null,
): Request {
  return {
    id,
    asker,
    work,
    bytes: bytesOf(work),
    submittedAt: now,
    deadline: now + timeoutMs,
    place: QUEUED,
    attempts: 0,
    seenBefore: 0,
    avoid: null,
    skipsBudget: false,
    outcomeUnknown: false,
    slot: null,
    bestError: null,
    key: undefined,
    sentAs: 0,
    behindSend: null,
    isOvertaken: false,
    waitsFor: null,
    arrival: 0,
    lane: null,
    before: null,
    behind: null,
  };
}

export type Settlement = { readonly id: RequestId; readonly asker: Asker } & (
  | { readonly ok: true; readonly answer: Answer }
  | { readonly ok: false; readonly error: QuorateError }
);

/**
 * Resolves or rejects the caller's promise. Does nothing for a request that the engine itself made, because its
 * callback has already run.
 */
export function settle(settlement: Settlement): void {
  const { asker } = settlement;
  if (asker === null || typeof asker === 'function') return;
  if (settlement.ok) asker.resolve(settlement.answer);
  else asker.reject(settlement.error);
}

/** Returns the key that the request writes; null unless it writes a single key. The result is cached in the request. */
export function keyOf(request: Request): string | null {
  if (request.key === undefined) {
    const key = request.work.kind === 'write' ? keyIn(request.work.operation) : null;
    request.key = key === null ? null : textOf(key);
  }
  return request.key;
}

/** Whether repeating the request could apply it twice. */
export function mayApplyTwice(request: Request): boolean {
  return request.work.kind === 'write' && request.slot === null;
}

export function messageFor(request: Request, timeoutMs: number): ClientMessage {
  const { id, work } = request;
  if (work.kind === 'greeting') throw new Error('a greeting is never sent');
  if (work.kind !== 'read') return { type: 'write', id, timeoutMs, ...placed(request.slot, work.operation) };
  const { level, minRevision, query } = work;
  return { type: 'read', id, timeoutMs, level, minRevision, query };
}

function placed(
  slot: Slot | null,
  operation: Bytes,
): Pick<WriteMessage, 'session' | 'sequence' | 'operation'> {
  if (slot === null) return { session: 0n, sequence: 0, operation };
  const { session, sequence } = slot;
  const back = slot.back();
  return { session, sequence, operation: back === null ? operation : withAcknowledgement(back, operation) };
}

const MAY_FAIL: ReadonlySet<string> = new Set(['get', 'past', 'txn']);

/** Whether the answer has the type and shape that the request expects. If not, the node has violated the protocol. */
export function answers(request: Request, message: Answered): boolean {
  const { work } = request;
  if (work.kind !== 'read') return work.kind !== 'greeting' && message.type === 'written';
  if (message.type !== 'answer') return false;
  // Only the query types in `MAY_FAIL` can be answered with a failure, such as a compacted revision or a size limit.
  if (message.result.type === 'failure') return MAY_FAIL.has(work.query.type);
  if (message.result.type !== work.query.type) return false;
  if (message.result.type !== 'get' || work.query.type !== 'get') return true;
  return message.result.records.length === work.query.keys.length;
}
