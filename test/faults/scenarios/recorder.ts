/**
 * Records the history of a run on a single clock. Each operation is added with an unknown outcome before it
 * is sent, and updated when its response arrives. The history therefore contains every operation that may
 * have taken effect, even if the run ends early.
 */
import type {
  Operation,
  OperationResponse,
  Query,
  Revision,
} from '../../../src/kv/contract/operation-and-query-types.ts';
import type {
  ClientOperation,
  History,
  RecordedOutcome,
  RecordedReadResponse,
} from '../../simulator/linearizability/index.ts';

export type RecordedRequest =
  | { readonly type: 'write'; readonly operation: Operation }
  | {
      readonly type: 'read';
      readonly query: Query;
      readonly level: 'linearizable' | 'local';
      readonly minRevision: Revision;
    };

/** An operation of the history, with the additional data that the liveness checks need. */
export interface Recorded {
  readonly operation: ClientOperation;
  /** The node to which the request was restricted, or null if the client chose the node. */
  readonly pinnedTo: string | null;
  /** When a response or error arrived, or null. */
  readonly settledMs: number | null;
  /** The error's code; null for a response, or if nothing has arrived. */
  readonly code: string | null;
}

export type RecordedResponse =
  | { readonly type: 'writeResponse'; readonly response: OperationResponse }
  | { readonly type: 'readResponse'; readonly response: RecordedReadResponse }
  | { readonly type: 'error'; readonly code: string; readonly applied: 'no' | 'unknown' };

export class Recorder {
  readonly #recorded: Recorded[] = [];

  begin(client: string, pinnedTo: string | null, request: RecordedRequest): number {
    const callId = this.#recorded.length;
    const interval = { client, callId, callMs: performance.now(), returnMs: Infinity };
    const operation: ClientOperation = { ...interval, ...request, outcome: { type: 'unknown' } };
    this.#recorded.push({ operation, pinnedTo, settledMs: null, code: null });
    return callId;
  }

  end(callId: number, response: RecordedResponse): void {
    const now = performance.now();
    const begun = this.#recorded[callId];
    if (begun === undefined) throw new Error(`call ${callId} never began`);
    const operation = settled(begun.operation, response, now);
    const code = response.type === 'error' ? response.code : null;
    this.#recorded[callId] = { ...begun, operation, settledMs: now, code };
  }

  get recorded(): readonly Recorded[] {
    return this.#recorded;
  }

  history(): History {
    return this.#recorded.map(({ operation }) => operation);
  }
}

export function hasResponse({ operation }: Recorded): boolean {
  return operation.outcome.type === 'ok';
}

export function isAcknowledgedWrite({ operation }: Recorded): boolean {
  return (
    operation.type === 'write' &&
    operation.outcome.type === 'ok' &&
    operation.outcome.output.type !== 'failure'
  );
}

function settled(operation: ClientOperation, response: RecordedResponse, now: number): ClientOperation {
  if (response.type === 'error') {
    // A failed read has not seen or changed anything, whatever its error says.
    const harmless = response.applied === 'no' || operation.type === 'read';
    return harmless ? { ...operation, returnMs: now, outcome: { type: 'failed' } } : operation;
  }
  if (operation.type === 'write' && response.type === 'writeResponse') {
    const outcome: RecordedOutcome<OperationResponse> = { type: 'ok', output: response.response };
    return { ...operation, returnMs: now, outcome };
  }
  if (operation.type === 'read' && response.type === 'readResponse') {
    const outcome: RecordedOutcome<RecordedReadResponse> = { type: 'ok', output: response.response };
    return { ...operation, returnMs: now, outcome };
  }
  throw new Error(`a ${operation.type} received a response of type ${response.type}`);
}
