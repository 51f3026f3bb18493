import { expect, test } from 'vitest';

import { createStateMachine, type Operation } from '../../../src/kv/index.ts';
import type { StateMachine } from '../../../src/kv/state-machine.ts';
import { MemoryBlocks } from '../../simulator/disk/index.ts';
import { ALL, bytes, increment, one, put, remove, request, SCAN, Store } from './store.ts';

const VALUE = 'x'.repeat(1_000);

/** Returns a machine that keeps only the newest block of values in memory. */
function machineOutsideMemory(): StateMachine {
  const spill = { budgetBytes: 0, cold: new MemoryBlocks() };
  return createStateMachine(undefined, { keySeed: 0, blockBytes: 4_096, spill });
}

const txn = (...steps: Extract<Operation, { type: 'txn' }>['do']): Operation => ({
  type: 'txn',
  when: [],
  do: steps,
  otherwise: [],
});
const getAll = { type: 'get', keys: [bytes('key 1'), bytes('key 2')] } as const;

/** Each of them returns values, and those of transactions may exceed the limit of a response. */
const tellingOperations: readonly Operation[] = [
  txn(getAll, { ...SCAN, range: ALL }, { type: 'historical', revision: 5, read: getAll }),
  put('key 1', 'new', { returnPrevious: true }),
  put('key 3', 'new', { conditions: [{ type: 'absent' }] }),
  remove(one('key 4'), { returnPrevious: true }),
  txn({ type: 'get', keys: Array.from({ length: 9_000 }, () => bytes('key 5')) }),
  remove(ALL, { returnPrevious: true }),
];

function apply(machine: StateMachine, operations: readonly Operation[], isAwaited: boolean, session = 0n) {
  const requests = operations.map((operation, at) => ({ ...request(operation), session, sequence: at + 1 }));
  const responses = machine.begin(
    { index: machine.appliedIndex + 1, term: 1 },
    { rules: '0.4', clusterTimeMs: 0, requests },
    () => isAwaited,
  );
  machine.advance(Number.POSITIVE_INFINITY);
  return responses;
}

function filled(): StateMachine {
  const machine = machineOutsideMemory();
  const store = new Store(machine);
  for (let key = 0; key < 50; key += 1) store.run(put(`key ${key}`, VALUE));
  return machine;
}

test('a write whose response no local client awaits reads no values from disk, and changes the state as usual', () => {
  const heard = filled();
  const unheard = filled();
  const { coldReads } = unheard.values;
  const told = apply(heard, tellingOperations, true);
  const untold = apply(unheard, tellingOperations, false);
  expect(heard.values.coldReads).toBeGreaterThan(50);
  expect(unheard.values.coldReads).toBe(coldReads);
  expect(unheard.digest()).toBe(heard.digest());
  expect(told[4]).toMatchObject({ failure: { code: 'TXN_FAILED', cause: { code: 'RESULT_TOO_LARGE' } } });
  expect(untold[4]).toEqual(told[4]);
});

test('values that a comparison or an increment needs are read from disk even if no local client awaits the response', () => {
  const heard = filled();
  const unheard = filled();
  const operand = { type: 'value', value: bytes(VALUE) } as const;
  const when = [{ target: one('key 1'), operator: '=', operand }] as const;
  const counts = [increment('n', 5n), ...Array.from({ length: 9 }, (_, at) => put(`more ${at}`, VALUE))];
  const decides: Operation = {
    type: 'txn',
    when,
    do: [{ type: 'increment', key: bytes('n'), by: 2n }],
    otherwise: [],
  };
  for (const machine of [heard, unheard]) {
    for (const operations of [counts, [decides]]) apply(machine, operations, machine === heard);
  }
  expect(Buffer.from(new Store(unheard).get('n')?.value ?? []).toString()).toBe('7');
  expect(unheard.digest()).toBe(heard.digest());
});

test('a response that a session keeps contains its values even if no local client awaits it', () => {
  const heard = filled();
  const unheard = filled();
  const [opened] = apply(heard, [{ type: 'sessionOpen', ttlMs: 1_000 }], true);
  apply(unheard, [{ type: 'sessionOpen', ttlMs: 1_000 }], false);
  if (opened?.type !== 'sessionOpen') throw new Error('no session');
  const responses = [heard, unheard].map((machine) =>
    apply(machine, tellingOperations, machine === heard, opened.session),
  );
  expect(responses[1]).toEqual(responses[0]);
  expect(unheard.digest()).toBe(heard.digest());
});
