import { describe, expect, it } from 'vitest';

import type {
  Operation,
  OperationResponse,
  Query,
  QueryResult,
  TxnStep,
} from '../../../../src/kv/contract/operation-and-query-types.ts';
import type { ClientOperation } from '../../../simulator/linearizability/index.ts';
import { NOT_RECORDED } from '../../../simulator/linearizability/index.ts';
import { storeCall, storeModel } from '../../../simulator/linearizability/models/store.ts';
import type { ModelState } from '../../../simulator/model/state.ts';
import { bytes } from '../../kv/store.ts';

const model = storeModel({ keys: ['x'], leases: [], granted: new Set() });
const X = { start: bytes('x'), end: null };
const INTERVAL = { client: 'a', callId: 1, callMs: 0, returnMs: 1 };

function put(value: string): TxnStep & Operation {
  return { type: 'put', key: X.start, value: bytes(value), conditions: [], returnPrevious: false };
}

/** An unanswered put, whose revision is unknown. */
function withX(): ModelState {
  const call = { ...INTERVAL, type: 'write', operation: put('1'), outcome: { type: 'unknown' } } as const;
  return model.stepUnknown(model.initial, storeCall(call).input) ?? expect.unreachable();
}

function wrote(state: ModelState, operation: Operation, output: OperationResponse): ModelState | null {
  const call = { ...INTERVAL, type: 'write', operation, outcome: { type: 'ok', output } } as const;
  return model.step(state, storeCall(call).input, null);
}

function readAt(state: ModelState, modRevision: number): ModelState | null {
  const record = {
    key: X.start,
    value: bytes('1'),
    version: 1,
    createRevision: NOT_RECORDED,
    modRevision,
    lease: 0n,
  };
  const query: Query = { type: 'get', keys: [X.start] };
  const result: QueryResult = { type: 'get', records: [record] };
  const outcome = { type: 'ok', output: { revision: NOT_RECORDED, level: 'linearizable', result } } as const;
  const call: ClientOperation = {
    ...INTERVAL,
    type: 'read',
    query,
    level: 'linearizable',
    minRevision: 0,
    outcome,
  };
  return model.step(state, storeCall(call).input, null);
}

function conflictAt(at: string): OperationResponse {
  const cause = { code: 'CONFLICT', current: null } as const;
  return { type: 'failure', revision: NOT_RECORDED, failure: { code: 'TXN_FAILED', at, cause } };
}

/** The result of a transaction at revision 3. */
function putAt(revision: number): OperationResponse {
  return { type: 'txn', revision: 3, succeeded: true, results: [{ type: 'put', revision, previous: null }] };
}

function comparing(operator: '=' | '<', number: number): Operation {
  return {
    type: 'txn',
    when: [{ target: X, operator, operand: { type: 'modRevision', number } }],
    do: [],
    otherwise: [],
  };
}

function branch(succeeded: boolean): OperationResponse {
  return { type: 'txn', revision: NOT_RECORDED, succeeded, results: [] };
}

describe('a transaction in the search', () => {
  it('fails at the step whose condition an earlier step of the same transaction made false', () => {
    const remove = { type: 'delete', target: X, conditions: [], returnPrevious: false } as const;
    const again = { ...remove, conditions: [{ type: 'present' }] } as const;
    const txn: Operation = { type: 'txn', when: [], do: [remove, again], otherwise: [] };
    const state = withX();

    expect(wrote(state, txn, conflictAt('do[1]'))?.records).toBe(state.records);
    expect(wrote(state, txn, conflictAt('do[0]'))).toBeNull();
  });

  it('that successfully compares the revision of a key requires later reads to show that revision', () => {
    const after = wrote(withX(), comparing('=', 7), branch(true)) ?? expect.unreachable();

    expect(readAt(after, 7)).not.toBeNull();
    expect(readAt(after, 9)).toBeNull();
  });

  it('may take either branch if it compares an unknown revision, and only one if a read has shown it', () => {
    const known = readAt(withX(), 7) ?? expect.unreachable();

    expect(wrote(withX(), comparing('<', 9), branch(true))).not.toBeNull();
    expect(wrote(withX(), comparing('<', 9), branch(false))).not.toBeNull();
    expect(wrote(known, comparing('<', 9), branch(true))).not.toBeNull();
    expect(wrote(known, comparing('<', 9), branch(false))).toBeNull();
  });

  it('makes all changes at one revision', () => {
    const txn: Operation = { type: 'txn', when: [], do: [put('2')], otherwise: [] };
    const state = withX();

    expect(wrote(state, txn, putAt(3))).not.toBeNull();
    expect(wrote(state, txn, putAt(4))).toBeNull();
  });
});
