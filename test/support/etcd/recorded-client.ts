/**
 * A client of etcd's API that repeats nothing, and records what it did for the checkers of linearizability.
 * etcd's requests are recorded as the operations of Quorate that they stand for.
 */

import type { PartialMessage } from '../../../src/etcd/protobuf/message.ts';
import type { KeyValue, PutResponse, RangeResponse } from '../../../src/etcd/schema/kv.ts';
import type {
  KvRecord,
  Operation,
  OperationResponse,
  StepResult,
} from '../../../src/kv/contract/operation-and-query-types.ts';
import type { ClientOperation, RecordedOutcome } from '../../simulator/linearizability/index.ts';
import { EtcdConnection, Rejection } from './connection.ts';
import { DELETE, PUT, RANGE, type Rpc, TXN } from './methods.ts';

const bytes = (text: string): Uint8Array => new Uint8Array(Buffer.from(text));

let lastCallId = 0;

export class RecordedClient implements Disposable {
  readonly history: ClientOperation[] = [];
  readonly #name: string;
  /** Returns the address of a node that may answer. */
  readonly #anyNode: () => string;
  #connection: EtcdConnection | null = null;

  constructor(name: string, anyNode: () => string) {
    this.#name = name;
    this.#anyNode = anyNode;
  }

  async put(key: string, value: string): Promise<void> {
    await this.#write(
      { type: 'put', key: bytes(key), value: bytes(value), conditions: [], returnPrevious: true },
      PUT,
      { key: bytes(key), value: bytes(value), prev_kv: true },
      putResponse,
    );
  }

  async delete(key: string): Promise<void> {
    await this.#write(
      { type: 'delete', target: { start: bytes(key), end: null }, conditions: [], returnPrevious: true },
      DELETE,
      { key: bytes(key), prev_kv: true },
      ({ header, deleted, prev_kvs: previous }) => ({
        type: 'delete',
        revision: header?.revision ?? 0,
        deleted,
        previous: previous.map(recordOf),
      }),
    );
  }

  /** Puts the value if the key has the other one, and reads the key otherwise. */
  async replace(key: string, from: string, value: string): Promise<void> {
    const target = { start: bytes(key), end: null };
    const put = { key: bytes(key), value: bytes(value) };
    await this.#write(
      {
        type: 'txn',
        when: [{ target, operator: '=', operand: { type: 'value', value: bytes(from) } }],
        do: [{ type: 'put', ...put, conditions: [], returnPrevious: false }],
        otherwise: [{ type: 'get', keys: [bytes(key)] }],
      },
      TXN,
      {
        compare: [{ key: bytes(key), target: 'VALUE', value: bytes(from) }],
        success: [{ request_put: put }],
        failure: [{ request_range: { key: bytes(key) } }],
      },
      ({ header, succeeded, responses }) => ({
        type: 'txn',
        revision: header?.revision ?? 0,
        succeeded,
        results: responses.flatMap(({ response_put: done, response_range: read }): StepResult[] => [
          ...(done === undefined ? [] : [putResponse(done)]),
          ...(read === undefined ? [] : [getResult(read)]),
        ]),
      }),
    );
  }

  async get(key: string): Promise<void> {
    const call = this.#begin();
    const outcome = await this.#outcomeOf(RANGE, { key: bytes(key) }, (response) => ({
      revision: response.header?.revision ?? 0,
      level: 'linearizable' as const,
      result: getResult(response),
    }));
    const query = { type: 'get', keys: [bytes(key)] } as const;
    const read = { type: 'read', query, level: 'linearizable', minRevision: 0, outcome } as const;
    this.history.push({ ...call, ...read, returnMs: returnOf(outcome) });
  }

  async #write<Request, Response>(
    operation: Operation,
    rpc: Rpc<Request, Response>,
    request: PartialMessage<Request>,
    responseOf: (response: Response) => OperationResponse,
  ): Promise<void> {
    const call = this.#begin();
    const outcome = await this.#outcomeOf(rpc, request, responseOf);
    this.history.push({ ...call, type: 'write', operation, outcome, returnMs: returnOf(outcome) });
  }

  #begin(): { readonly client: string; readonly callId: number; readonly callMs: number } {
    lastCallId += 1;
    return { client: this.#name, callId: lastCallId, callMs: performance.now() };
  }

  async #outcomeOf<Request, Response, Output>(
    rpc: Rpc<Request, Response>,
    request: PartialMessage<Request>,
    outputOf: (response: Response) => Output,
  ): Promise<RecordedOutcome<Output>> {
    if (this.#connection?.isOpen !== true) this.#connection = new EtcdConnection(this.#anyNode());
    try {
      return { type: 'ok', output: outputOf(await this.#connection.call(rpc, request)) };
    } catch (error) {
      this[Symbol.dispose]();
      // A rejection without these words says that the write has no effect.
      const isSure = error instanceof Rejection && !error.message.includes('timed out');
      return { type: isSure ? 'failed' : 'unknown' };
    }
  }

  [Symbol.dispose](): void {
    this.#connection?.[Symbol.dispose]();
    this.#connection = null;
  }
}

function returnOf({ type }: RecordedOutcome<unknown>): number {
  return type === 'unknown' ? Infinity : performance.now();
}

function putResponse({
  header,
  prev_kv: previous,
}: PutResponse): Extract<OperationResponse, { type: 'put' }> {
  return {
    type: 'put',
    revision: header?.revision ?? 0,
    previous: previous === undefined ? null : recordOf(previous),
  };
}

function getResult({ kvs }: RangeResponse): { readonly type: 'get'; readonly records: (KvRecord | null)[] } {
  const [found] = kvs;
  return { type: 'get', records: [found === undefined ? null : recordOf(found)] };
}

function recordOf({ key, value, version, lease, ...revisions }: KeyValue): KvRecord {
  const { create_revision: createRevision, mod_revision: modRevision } = revisions;
  return { key, value, createRevision, modRevision, version, lease };
}
