/**
 * A client with one operation at a time, which it records. After an operation with an unknown result it
 * continues under another name, because that operation may still take effect.
 */

import { resolvePayload, writePayload } from '../../../src/client/engine/rules/request-payload.ts';
import type { ResponseMessage } from '../../../src/client/engine/state/request.ts';
import { EngineDriver } from '../../../src/client/requests/driver.ts';
import { parseWriteId } from '../../../src/client/requests/resolve-write.ts';
import { isMetadata } from '../../../src/ops/queries.ts';
import { QuorateError } from '../../../src/wire/errors.ts';
import type { FaultNode } from '../../support/faults/faultable-cluster.ts';
import { nodePlatform } from '../../support/node-platform.ts';
import type { RecordedRequest, RecordedResponse, Recorder } from './recorder.ts';

export interface RecordingClientOptions {
  readonly name: string;
  readonly nodes: readonly FaultNode[];
  /** The only node that the client uses. */
  readonly pinnedTo: FaultNode | null;
  readonly timeoutMs: number;
  /** Uses a session for writes, as the SDK does by default. @default false */
  readonly sessions?: boolean;
  /** Asks for the result of a write until it is known. @default false */
  readonly resolves?: boolean;
  /** HOST:PORT to use instead of the nodes' own addresses. */
  readonly by?: readonly string[];
}

/** With these errors, the result of a write can no longer be found out. */
const FORGOTTEN: ReadonlySet<string> = new Set(['SESSION_EXPIRED', 'SEQUENCE_ACKNOWLEDGED']);
/** After this time the session has expired, and the result can no longer be found out. */
const RESOLVE_TIMEOUT_MS = 50_000;

export class RecordingClient {
  readonly #options: RecordingClientOptions;
  readonly #driver: EngineDriver;
  readonly #recorder: Recorder;
  #lives = 0;

  constructor(options: RecordingClientOptions, recorder: Recorder) {
    const { nodes, pinnedTo, name, by, sessions = false } = options;
    this.#options = options;
    this.#recorder = recorder;
    const tls = nodes[0]?.tls;
    const engine = {
      seeds: by ?? (pinnedTo === null ? nodes : [pinnedTo]).map(({ client }) => client),
      // Faults may affect only some addresses, and others may not be reachable from here.
      discover: false,
      clusterId: null,
      sessions,
      clientName: name,
      retry: true,
    };
    this.#driver = new EngineDriver(nodePlatform, engine, tls === undefined ? null : { tls, token: null });
  }

  async ask(asked: RecordedRequest): Promise<RecordedResponse> {
    const { name, pinnedTo } = this.#options;
    const callId = this.#recorder.begin(`${name}.${this.#lives}`, pinnedTo?.id ?? null, asked);
    const response = await this.#hear(asked);
    this.#recorder.end(callId, response);
    if (response.type === 'error' && response.applied === 'unknown' && asked.type === 'write') {
      this.#lives += 1;
    }
    return response;
  }

  async close(): Promise<void> {
    await this.#driver.close();
  }

  async #hear(asked: RecordedRequest): Promise<RecordedResponse> {
    const limits = { timeoutMs: this.#options.timeoutMs, signal: undefined };
    try {
      if (asked.type === 'write') {
        const write = writePayload(asked.operation);
        return heardFrom(await this.#driver.call(write, limits));
      }
      const { level, minRevision, query } = asked;
      return heardFrom(await this.#driver.call({ kind: 'read', level, minRevision, query }, limits));
    } catch (error) {
      if (!QuorateError.is(error)) throw error;
      const { operation } = error.details;
      if (this.#options.resolves === true && error.outcome === 'unknown' && operation !== undefined) {
        return await this.#resolve(operation);
      }
      const applied = error.outcome === 'not-applied' ? 'no' : 'unknown';
      return { type: 'error', code: error.code, applied };
    }
  }

  async #resolve(operation: string): Promise<RecordedResponse> {
    const work = resolvePayload(parseWriteId(operation));
    const untilMs = performance.now() + RESOLVE_TIMEOUT_MS;
    for (;;) {
      try {
        const response = await this.#driver.call(work, { timeoutMs: RESOLVE_TIMEOUT_MS, signal: undefined });
        if (response.type !== 'writeResponse' || response.response.type !== 'resolve') {
          return heardFrom(response);
        }
        const { resolution } = response.response;
        if (resolution.type === 'never') return { type: 'error', code: 'WRITE_CANCELED', applied: 'no' };
        return { type: 'writeResponse', response: resolution.response };
      } catch (error) {
        if (!QuorateError.is(error)) throw error;
        const applied = 'unknown';
        if (performance.now() > untilMs) return { type: 'error', code: error.code, applied };
      }
    }
  }
}

function heardFrom(response: ResponseMessage): RecordedResponse {
  switch (response.type) {
    case 'writeResponse':
      if (response.response.type === 'failure' && FORGOTTEN.has(response.response.failure.code)) {
        return { type: 'error', code: response.response.failure.code, applied: 'unknown' };
      }
      return { type: 'writeResponse', response: response.response };
    case 'readResponse':
      if (isMetadata(response.result)) throw new Error('unexpected response with leases or fences');
      return {
        type: 'readResponse',
        response: { revision: response.revision, level: response.level, result: response.result },
      };
    case 'connected':
      throw new Error('unexpected response of type connected');
  }
}
