/**
 * Sends requests, and records each request and its response in the history that the checkers verify. If the
 * outcome of a write is unknown, the client asks the cluster whether the write was applied. If that query
 * fails too, the write is recorded as unknown and counts as pending forever. The history allows only one
 * pending request for each client name, so the client continues under a new name.
 *
 *   sent ──► answered: recorded with its response
 *        └─► outcome unknown ──► ask the cluster ──► recorded as applied, with its response, or as never applied
 *                                                └─► no response in time: recorded as unknown
 */

import { resolvePayload, writePayload } from '../../../../src/client/engine/rules/request-payload.ts';
import type { ResponseMessage } from '../../../../src/client/engine/state/request.ts';
import type { EngineDriver } from '../../../../src/client/requests/driver.ts';
import { parseWriteId } from '../../../../src/client/requests/resolve-write.ts';
import type { OperationResponse } from '../../../../src/kv/contract/operation-and-query-types.ts';
import { isMetadata } from '../../../../src/ops/queries.ts';
import { isBytes } from '../../../../src/wire/bytes/is-bytes.ts';
import { QuorateError } from '../../../../src/wire/errors.ts';
import type { ReadLevel } from '../../../../src/wire/messages/client-protocol.ts';
import { readLevelName } from '../../../../src/wire/messages/read-level.ts';
import { InvariantViolation } from '../../invariants/model/invariant.ts';
import type { Kernel } from '../../kernel/kernel.ts';
import type { ClientOperation } from '../../linearizability/index.ts';
import type { WorkloadRequest } from '../requests/operations.ts';

export interface HistorySink {
  readonly kernel: Kernel;
  /** Reports a request that is sent now, as it would be recorded if it never got a response. */
  sent?(operation: ClientOperation): void;
  record(operation: ClientOperation): void;
  nextCallId(): number;
  note(line: () => string): void;
  /** Counts a request that was rejected with OVERLOADED. */
  rejected(): void;
  /** Fails the run, because a client has got a response or an error that a correct cluster never gives. */
  fail(error: unknown): void;
}

type RequestSender = Pick<EngineDriver, 'call'>;

interface RecordedCall {
  readonly client: string;
  readonly callId: number;
  readonly callMs: number;
}

export class CallRecorder {
  readonly #name: string;
  readonly #driver: RequestSender;
  readonly #recording: HistorySink;
  #generation = 0;
  #open = 0;

  constructor(name: string, driver: RequestSender, recording: HistorySink) {
    this.#name = name;
    this.#driver = driver;
    this.#recording = recording;
  }

  /** The number of requests in flight: 0 or 1. */
  get open(): number {
    return this.#open;
  }

  /**
   * Sends a request, records it in the history, and returns its response. If the outcome of a write is
   * unknown, the cluster is asked for the stored response. Returns null if there was no response or the
   * request was not applied. Rejects if the response violates an invariant.
   */
  async send(request: WorkloadRequest, timeoutMs: number): Promise<ResponseMessage | null> {
    const callId = this.#recording.nextCallId();
    const callMs = this.#recording.kernel.now();
    const call = { client: `${this.#name}.${this.#generation}`, callId, callMs };
    this.#recording.note(
      () => `${call.client} asks ${callId}: ${formatForTrace(request)}, within ${timeoutMs} ms`,
    );
    this.#recording.sent?.(toUnknownOperation(request, call));
    this.#open += 1;
    try {
      return await this.#send(request, timeoutMs, call);
    } finally {
      this.#open -= 1;
    }
  }

  async #send(
    request: WorkloadRequest,
    timeoutMs: number,
    call: RecordedCall,
  ): Promise<ResponseMessage | null> {
    const work =
      request.type === 'write'
        ? writePayload(request.operation)
        : ({
            kind: 'read',
            level: request.level,
            minRevision: request.minRevision,
            query: request.query,
          } as const);
    let response: ResponseMessage;
    try {
      response = await this.#driver.call(work, { timeoutMs, signal: undefined });
    } catch (error) {
      this.#checkDeadline(call, timeoutMs);
      return await this.#recordError(request, call, error);
    }
    this.#checkDeadline(call, timeoutMs);
    return this.#recordResponse(request, call, response);
  }

  #checkDeadline({ client, callId, callMs }: RecordedCall, timeoutMs: number): void {
    const nowMs = this.#recording.kernel.now();
    const lateMs = nowMs - callMs - timeoutMs;
    if (lateMs <= TIMER_MS) return;
    const detail = `${client} received the result of ${callId} ${lateMs} ms after its deadline`;
    throw new InvariantViolation(CALL_DEADLINE_INVARIANT, null, nowMs, detail);
  }

  #recordResponse(
    request: WorkloadRequest,
    call: RecordedCall,
    response: ResponseMessage,
  ): ResponseMessage | null {
    const returnMs = this.#recording.kernel.now();
    this.#recording.note(() => `${call.client} hears ${call.callId}: ${formatForTrace(response)}`);
    if (request.type === 'write' && response.type === 'writeResponse') {
      const output = response.response;
      if (output.type === 'failure' && output.failure.code === 'SESSION_EXPIRED') {
        return this.#recordUnknown(request, call);
      }
      this.#checkResponseRetained(output);
      this.#recording.record({ ...call, returnMs, ...request, outcome: { type: 'ok', output } });
    } else if (request.type === 'read' && response.type === 'readResponse' && !isMetadata(response.result)) {
      const { revision, level, result } = response;
      const output = { revision, level, result };
      this.#checkStalenessBound(request, response.ageMs);
      this.#recording.record({
        ...call,
        returnMs,
        ...request,
        level: readLevelName(request.level),
        outcome: { type: 'ok', output },
      });
    } else {
      throw new Error(`a ${request.type} received a response of type ${response.type}`);
    }
    return response;
  }

  async #recordError(
    request: WorkloadRequest,
    call: RecordedCall,
    error: unknown,
  ): Promise<ResponseMessage | null> {
    if (!QuorateError.is(error)) throw error;
    this.#recording.note(() => `${call.client} hears ${call.callId}: ${error.code}, ${error.outcome}`);
    if (UNEXPECTED.has(error.code)) throw error;
    if (error.code === 'OVERLOADED') this.#recording.rejected();
    if (error.outcome !== 'unknown' || request.type !== 'write') return this.#recordNotApplied(request, call);
    const { operation } = error.details;
    if (operation === undefined) return this.#recordUnknown(request, call);
    return await this.#resolveUnknownWrite(request, call, operation);
  }

  /**
   * Asks the cluster for the outcome of a write that failed with an unknown outcome, and records the result.
   */
  async #resolveUnknownWrite(
    request: WorkloadRequest,
    call: RecordedCall,
    operation: string,
  ): Promise<ResponseMessage | null> {
    const limits = { timeoutMs: RESOLVE_TIMEOUT_MS, signal: undefined };
    const response = await this.#driver
      .call(resolvePayload(parseWriteId(operation)), limits)
      .catch((error: unknown) => {
        if (!QuorateError.is(error)) throw error;
        return null;
      });
    if (response?.type !== 'writeResponse') return this.#recordUnknown(request, call);
    this.#recording.note(
      () => `${call.client} resolves ${call.callId}: ${formatForTrace(response.response)}`,
    );
    this.#checkResponseRetained(response.response);
    if (response.response.type !== 'resolve') return this.#recordUnknown(request, call);
    const { resolution } = response.response;
    if (resolution.type === 'never') return this.#recordNotApplied(request, call);
    return this.#recordResponse(request, call, { ...response, response: resolution.response });
  }

  /**
   * Throws if the cluster reports that it has already discarded its response to this write. A session must
   * store each response until the SDK acknowledges it, and the SDK never asks for a response that it has
   * acknowledged.
   */
  #checkResponseRetained(response: OperationResponse): void {
    if (response.type !== 'failure' || !DISCARDED_CODES.has(response.failure.code)) return;
    const detail = `a client requests a response that it has acknowledged: ${response.failure.code}`;
    throw new InvariantViolation(
      // Guarantees: SESSION-1
      'a response is kept until its client has it',
      null,
      this.#recording.kernel.now(),
      detail,
    );
  }

  #checkStalenessBound({ level }: Extract<WorkloadRequest, { type: 'read' }>, ageMs: number): void {
    if (typeof level === 'string' || (ageMs >= 0 && ageMs <= level.maxStalenessMs)) return;
    const detail = `a read that allowed ${level.maxStalenessMs} ms was served with a staleness of ${ageMs}`;
    throw new InvariantViolation(
      // Guarantees: READ-2, READ-6, PARTITION-4
      'a bounded read keeps its bound',
      null,
      this.#recording.kernel.now(),
      detail,
    );
  }

  #recordNotApplied(request: WorkloadRequest, call: RecordedCall): null {
    const returnMs = this.#recording.kernel.now();
    this.#recording.record({ ...call, returnMs, ...toRecordedRequest(request), outcome: { type: 'failed' } });
    return null;
  }

  #recordUnknown(request: WorkloadRequest, call: RecordedCall): null {
    this.#recording.record(toUnknownOperation(request, call));
    this.#generation += 1;
    return null;
  }
}

function toUnknownOperation(request: WorkloadRequest, call: RecordedCall): ClientOperation {
  return {
    ...call,
    returnMs: Number.POSITIVE_INFINITY,
    ...toRecordedRequest(request),
    outcome: { type: 'unknown' },
  };
}

type RecordedRequest =
  | Extract<WorkloadRequest, { type: 'write' }>
  | (Omit<Extract<WorkloadRequest, { type: 'read' }>, 'level'> & { readonly level: ReadLevel });

/**
 * Converts a request to the form that the history stores. For a read this drops the staleness bound, which
 * `#checkStalenessBound` verifies separately.
 */
function toRecordedRequest(request: WorkloadRequest): RecordedRequest {
  return request.type === 'read' ? { ...request, level: readLevelName(request.level) } : request;
}

export const CALL_DEADLINE_INVARIANT = 'every call ends by its deadline';
export const RESOLVE_TIMEOUT_MS = 4_000;
/**
 * How late a call may complete after its deadline. Timers round to whole milliseconds, but virtual time does
 * not.
 */
const TIMER_MS = 2;

const DISCARDED_CODES: ReadonlySet<string> = new Set(['SEQUENCE_ACKNOWLEDGED', 'WRITE_CANCELED']);

/**
 * Error codes that a correct cluster never returns to a correct client, even under faults. They fail the run.
 */
const UNEXPECTED: ReadonlySet<string> = new Set([
  'INTERNAL',
  'FRAME_INVALID',
  'INVALID_ARGUMENT',
  'PROTOCOL_MISMATCH',
  'WRONG_CLUSTER',
  'HISTORY_FORKED',
]);

/** Formats a request or response as a single line for the simulation trace. */
function formatForTrace(value: object): string {
  return JSON.stringify(value, (_key, each: unknown) => {
    if (typeof each === 'bigint') return `${each}`;
    if (isBytes(each)) return Buffer.from(each).toString();
    return isBufferJson(each) ? Buffer.from(each.data).toString() : each;
  });
}

/** Whether the value is the result of `Buffer.toJSON`, which JSON.stringify calls before the replacer. */
function isBufferJson(value: unknown): value is { readonly data: readonly number[] } {
  return (
    typeof value === 'object' &&
    value !== null &&
    'type' in value &&
    value.type === 'Buffer' &&
    'data' in value
  );
}
