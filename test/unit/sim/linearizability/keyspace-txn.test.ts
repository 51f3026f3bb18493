import { describe, expect, it } from 'vitest';

import { UNSTATED } from '../../../../src/sim/linearizability/history/history.ts';
import type {
  KeyspaceInput,
  KeyspaceOutput,
} from '../../../../src/sim/linearizability/models/keyspace-forms.ts';
import { keyspaceModel } from '../../../../src/sim/linearizability/models/keyspace.ts';
import type { KeyspaceState } from '../../../../src/sim/linearizability/models/keyspace-state.ts';
import type { Shown } from '../../../../src/sim/linearizability/models/record.ts';

const model = keyspaceModel(['x']);
const PUT = { type: 'put', key: 0, conditions: [], returnPrevious: false, lease: 0n, fence: null } as const;

/** An unanswered put, whose revision is unknown. */
function withX(): KeyspaceState {
  const put = { ...PUT, value: '1' } as const;
  const state = model.unheard(model.initial, put);
  if (state === null) throw new Error('a put takes effect');
  return state;
}

function shownAt(modified: number): Shown {
  return { key: 'x', value: '1', version: 1, created: UNSTATED, modified, lease: 0n };
}

function conflictAt(at: string): KeyspaceOutput {
  return { type: 'txnFailed', at, cause: { type: 'conflict', current: null } };
}

/** The result of a transaction at revision 3. */
function putAt(revision: number): KeyspaceOutput {
  return { type: 'txn', revision: 3, succeeded: true, results: [{ type: 'put', revision, previous: null }] };
}

describe('a transaction on the model', () => {
  it('fails at the step whose condition an earlier step of the same transaction made false', () => {
    const remove = {
      type: 'delete',
      from: 0,
      to: 1,
      single: true,
      conditions: [],
      returnPrevious: false,
      range: { start: 'x', end: 'x\0' },
      fence: null,
    } as const;
    const again = { ...remove, conditions: [{ type: 'present' }] } as const;
    const txn: KeyspaceInput = { type: 'txn', when: [], do: [remove, again], otherwise: [] };
    const state = withX();

    expect(model.answered(state, txn, conflictAt('do[1]'))).toBe(state);
    expect(model.answered(state, txn, conflictAt('do[0]'))).toBeNull();
  });

  it('that successfully compares the revision of a key requires later reads to show that revision', () => {
    const equal = { from: 0, to: 1, operator: '=', operand: { type: 'modRevision', number: 7 } } as const;
    const txn: KeyspaceInput = { type: 'txn', when: [equal], do: [], otherwise: [] };
    const succeeded: KeyspaceOutput = { type: 'txn', revision: UNSTATED, succeeded: true, results: [] };
    const after = model.answered(withX(), txn, succeeded);
    if (after === null) throw new Error('the revision may be 7');
    const get = { type: 'get', keys: [0] } as const;

    expect(model.answered(after, get, { type: 'records', records: [shownAt(7)] })).not.toBeNull();
    expect(model.answered(after, get, { type: 'records', records: [shownAt(9)] })).toBeNull();
  });

  it('makes all changes at one revision', () => {
    const put = { ...PUT, value: '2' } as const;
    const txn: KeyspaceInput = { type: 'txn', when: [], do: [put], otherwise: [] };
    const state = withX();

    expect(model.answered(state, txn, putAt(3))).not.toBeNull();
    expect(model.answered(state, txn, putAt(4))).toBeNull();
  });
});
