/**
 * Sends requests, and records each request and its response in the history that the checkers verify. If the outcome of
 * a write is unknown, the client asks the cluster whether the write was applied. If that query fails too, the write is
 * recorded as unknown and counts as pending forever. The history allows only one pending request for each client name,
 * so the client continues under a new name.
 *
 *   sent ──► answered: recorded with its reply
 *        └─► outcome unknown ──► ask the cluster ──► recorded as applied, with its reply, or as never applied
 *                                                └─► no answer in time: recorded as unknown
 */
import type { Driver } from '../../../client/requests/driver.ts';
import type { Answer } from '../../../client/engine/state/request.ts';
import { sequenceOf } from '../../../client/requests/resolve.ts';
import type { Reply } from '../../../kv/contract/operation.ts';
import { isQueryResult } from '../../../kv/contract/query-kinds.ts';
import { QuorateError } from '../../../wire/errors.ts';
import type { ReadLevel } from '../../../wire/messages/client-protocol.ts';
import { encodeOperation } from '../../../wire/operations/operation-codec.ts';
import { levelOf } from '../../../wire/messages/read-level.ts';
import type { Kernel } from '../../kernel/kernel.ts';
import { LawBroken } from '../../laws/model/law.ts';
import type { ClientOperation } from '../../linearizability/index.ts';
import { textOf } from './call-text.ts';
import type { Asked } from '../requests/operations.ts';

export interface Recording {
  readonly kernel: Kernel;
  /** Reports a request that is sent now, as it would be recorded if it never got an answer. */
  sent?(operation: ClientOperation): void;
  record(operation: ClientOperation): void;
  nextCallId(): number;
  note(line: () => string): void;
  /** Counts a request that was refused with OVERLOADED. */
  refused(): void;
  /** Fails the run, because a client has got an answer or an error that a correct cluster never gives. */
  broken(error: unknown): void;
}

type Sender = Pick<Driver, 'call' | 'resolved'>;

interface Call {
  readonly client: string;
  readonly callId: number;
  readonly callMs: number;
}

export class RecordedCaller {
  readonly #name: string;
  readonly #driver: Sender;
  readonly #recording: Recording;
  #lives = 0;
  #open = 0;

  constructor(name: string, driver: Sender, recording: Recording) {
    this.#name = name;
    this.#driver = driver;
    this.#recording = recording;
  }

  /** The number of requests in flight: 0 or 1. */
  get open(): number {
    return this.#open;
  }

  /**
   * Sends a request, records it in the history, and returns its response. If the outcome of a write is unknown, the
   * cluster is asked for the stored response. Returns null if there was no response or the request was not applied.
   * Rejects if the response violates an invariant.
   */
  async ask(asked: Asked, timeoutMs: number): Promise<Answer | null> {
    const callId = this.#recording.nextCallId();
    const callMs = this.#recording.kernel.now();
    const call = { client: `${this.#name}.${this.#lives}`, callId, callMs };
    this.#recording.note(() => `${call.client} asks ${callId}: ${textOf(asked)}, within ${timeoutMs} ms`);
    this.#recording.sent?.(unanswered(asked, call));
    this.#open += 1;
    try {
      return await this.#ask(asked, timeoutMs, call);
    } finally {
      this.#open -= 1;
    }
  }

  async #ask(asked: Asked, timeoutMs: number, call: Call): Promise<Answer | null> {
    const work =
      asked.type === 'write'
        ? ({ kind: 'write', operation: encodeOperation(asked.operation) } as const)
        : ({ kind: 'read', level: asked.level, minRevision: asked.minRevision, query: asked.query } as const);
    let answer: Answer;
    try {
      answer = await this.#driver.call(work, { timeoutMs, signal: undefined });
    } catch (error) {
      this.#checkDeadline(call, timeoutMs);
      return await this.#failed(asked, call, error);
    }
    this.#checkDeadline(call, timeoutMs);
    return this.#answered(asked, call, answer);
  }

  #checkDeadline({ client, callId, callMs }: Call, timeoutMs: number): void {
    const nowMs = this.#recording.kernel.now();
    const lateMs = nowMs - callMs - timeoutMs;
    if (lateMs <= TIMER_MS) return;
    const sentence = `${client} received the result of ${callId} ${lateMs} ms after its deadline`;
    throw new LawBroken(BY_DEADLINE, null, nowMs, sentence);
  }

  #answered(asked: Asked, call: Call, answer: Answer): Answer | null {
    const returnMs = this.#recording.kernel.now();
    this.#recording.note(() => `${call.client} hears ${call.callId}: ${textOf(answer)}`);
    if (asked.type === 'write' && answer.type === 'written') {
      const output = answer.reply;
      if (output.type === 'failure' && output.failure.code === 'SESSION_EXPIRED')
        return this.#neverHeard(asked, call);
      this.#checkCount(output);
      this.#recording.record({ ...call, returnMs, ...asked, outcome: { type: 'ok', output } });
    } else if (asked.type === 'read' && answer.type === 'answer' && isQueryResult(answer.result)) {
      const { revision, level, result } = answer;
      const output = { revision, level, result };
      this.#checkBound(asked, answer.ageMs);
      this.#recording.record({
        ...call,
        returnMs,
        ...asked,
        level: levelOf(asked.level),
        outcome: { type: 'ok', output },
      });
    } else {
      throw new Error(`a ${asked.type} was answered by ${answer.type}`);
    }
    return answer;
  }

  async #failed(asked: Asked, call: Call, error: unknown): Promise<Answer | null> {
    if (!QuorateError.is(error)) throw error;
    this.#recording.note(() => `${call.client} hears ${call.callId}: ${error.code}, ${error.outcome}`);
    if (UNEXPECTED.has(error.code)) throw error;
    if (error.code === 'OVERLOADED') this.#recording.refused();
    if (error.outcome !== 'unknown' || asked.type !== 'write') return this.#didNotHappen(asked, call);
    const { operation } = error.details;
    if (operation === undefined) return this.#neverHeard(asked, call);
    return await this.#resolve(asked, call, operation);
  }

  /** Asks the cluster for the outcome of a write that failed with an unknown outcome, and records the result. */
  async #resolve(asked: Asked, call: Call, operation: string): Promise<Answer | null> {
    const limits = { timeoutMs: RESOLVE_MS, signal: undefined };
    const { session, sequence } = sequenceOf(operation);
    const resolve = encodeOperation({ type: 'resolve', session, sequence });
    const answer = await this.#driver
      .call({ kind: 'repeat', operation: resolve }, limits)
      .catch((error: unknown) => {
        if (!QuorateError.is(error)) throw error;
        return null;
      });
    if (answer?.type !== 'written') return this.#neverHeard(asked, call);
    this.#recording.note(() => `${call.client} resolves ${call.callId}: ${textOf(answer.reply)}`);
    this.#checkCount(answer.reply);
    if (answer.reply.type !== 'resolve') return this.#neverHeard(asked, call);
    this.#driver.resolved(session, sequence);
    const { resolution } = answer.reply;
    if (resolution.type === 'never') return this.#didNotHappen(asked, call);
    return this.#answered(asked, call, { ...answer, reply: resolution.reply });
  }

  /**
   * Throws if the cluster reports that it has already discarded its reply to this write. A session must store each
   * reply until the SDK acknowledges it, and the SDK never asks for a reply that it has acknowledged.
   */
  #checkCount(reply: Reply): void {
    if (reply.type !== 'failure' || !LET_GO.has(reply.failure.code)) return;
    const sentence = `a client requests a reply that it has acknowledged: ${reply.failure.code}`;
    throw new LawBroken(
      'a reply is kept until its client has it',
      null,
      this.#recording.kernel.now(),
      sentence,
    );
  }

  #checkBound({ level }: Extract<Asked, { type: 'read' }>, ageMs: number): void {
    if (typeof level === 'string' || (ageMs >= 0 && ageMs <= level.maxStalenessMs)) return;
    const sentence = `a read that allowed ${level.maxStalenessMs} ms was answered with an age of ${ageMs}`;
    throw new LawBroken('a bounded read keeps its bound', null, this.#recording.kernel.now(), sentence);
  }

  #didNotHappen(asked: Asked, call: Call): null {
    const returnMs = this.#recording.kernel.now();
    this.#recording.record({ ...call, returnMs, ...recorded(asked), outcome: { type: 'failed' } });
    return null;
  }

  #neverHeard(asked: Asked, call: Call): null {
    this.#recording.record(unanswered(asked, call));
    this.#lives += 1;
    return null;
  }
}

function unanswered(asked: Asked, call: Call): ClientOperation {
  return { ...call, returnMs: Number.POSITIVE_INFINITY, ...recorded(asked), outcome: { type: 'unknown' } };
}

type Recorded =
  | Extract<Asked, { type: 'write' }>
  | (Omit<Extract<Asked, { type: 'read' }>, 'level'> & { readonly level: ReadLevel });

/**
 * Converts a request to the form that the history stores. For a read this drops the staleness bound, which
 * `#checkBound` verifies separately.
 */
function recorded(asked: Asked): Recorded {
  return asked.type === 'read' ? { ...asked, level: levelOf(asked.level) } : asked;
}

export const BY_DEADLINE = 'every call ends by its deadline';
export const RESOLVE_MS = 4_000;
/** How late a call may complete after its deadline. Timers round to whole milliseconds, but virtual time does not. */
const TIMER_MS = 2;

const LET_GO: ReadonlySet<string> = new Set(['SEQUENCE_ACKNOWLEDGED', 'RESOLVED_NEVER']);

/** Error codes that a correct cluster never returns to a correct client, even under faults. They fail the run. */
const UNEXPECTED: ReadonlySet<string> = new Set([
  'INTERNAL',
  'FRAME_INVALID',
  'INVALID_ARGUMENT',
  'PROTOCOL_MISMATCH',
  'WRONG_CLUSTER',
  'HISTORY_FORKED',
]);
