/**
 * A request of the SDK's caller, from its start to its single settlement:
 *
 *            ┌────────── delayed ◄───────┐ refused or disconnected, and safe to repeat
 *            ▼                           │
 *   submitted ──► queued ──► in flight ──┤
 *                   ▲            │       └─► settled: answered, refused finally, timed out, aborted or closed
 *                   └────────────┘ a read whose node no longer answers
 *
 * A write has an unknown outcome if it ends while in flight, or if an earlier attempt got no definite answer
 * (`outcomeUnknown`).
 */
import { keyIn, withAcknowledgement } from '../../../wire/operations/acknowledged-operation.ts';
import type {
  Bytes,
  ClientMessage,
  RequestId,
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

/** The resolve and reject functions of the driver's promise. The engine hands them back in the `Settlement`. */
export interface Caller {
  resolve(answer: Answer): void;
  reject(error: QuorateError): void;
}

/** The receiver of a request's result: the driver's promise, or a callback for the engine's own requests. */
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
  /** The connection on which the last attempt failed. The next attempt uses it only if no other has room. */
  avoid: Link | null;
  /**
   * True if the next attempt needs no token from the retry budget: a token was already taken for it, or the retry adds
   * no load, as after a change of leader.
   */
  skipsBudget: boolean;
  /** An attempt has ended with an unknown outcome. */
  outcomeUnknown: boolean;
  /** The write's session and sequence number, assigned when it is sent; null before that and without a session. */
  slot: Slot | null;
  /** The most informative failure so far, for the error after a timeout. */
  bestError: QuorateError | null;
  /** The key that the request writes; null if it does not write a single key. Undefined until `keyOf` computes it. */
  key: string | null | undefined;
  /** The serial number of this request's last attempt, counting the attempts of all requests; 0 before the first. */
  sentAs: number;
  /**
   * Attempts of other requests whose `sentAs` is greater than this value may be applied before this write's retry. Null
   * while no retry is expected.
   */
  behindSend: number | null;
  /** True if a later write to the same key may have been applied, so this write must not be retried (overtaking.ts). */
  isOvertaken: boolean;
  /** A later write to the same key whose answer decides whether this one is sent again. */
  waitsFor: Request | null;
  /** A serial number that the request gets each time it is queued. It orders requests across lanes. */
  arrival: number;
  /** The queue in which the request waits, or null. Only `Lane` changes this field and the two below. */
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
 * Resolves or rejects the caller's promise. The engine's own requests are skipped: their callbacks have already run.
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
  // Only some queries can fail: a revision may be compacted, a transaction may fail, an answer may be too large.
  if (message.result.type === 'failure') return MAY_FAIL.has(work.query.type);
  if (message.result.type !== work.query.type) return false;
  if (message.result.type !== 'get' || work.query.type !== 'get') return true;
  return message.result.records.length === work.query.keys.length;
}
