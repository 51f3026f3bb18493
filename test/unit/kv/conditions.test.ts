import { expect, test } from 'vitest';

import type { Condition, Operation } from '../../../src/kv/contract/operation-and-query-types.ts';
import { ALL, bytes, one, put, remove, Store, text } from './store.ts';

/** `a` is written twice: createRevision 2, modRevision 3, version 2. */
function twiceWritten(): Store {
  const store = new Store();
  store.run(put('a', 'first'), put('a', 'second'));
  return store;
}

const TABLE: readonly (readonly [
  what: string,
  conditions: readonly Condition[],
  onPresent: boolean,
  onAbsent: boolean,
])[] = [
  ['none', [], true, true],
  ['absent', [{ type: 'absent' }], false, true],
  ['present', [{ type: 'present' }], true, false],
  ['the revision it has', [{ type: 'revision', modRevision: 3 }], true, false],
  ['the revision it was created at', [{ type: 'revision', modRevision: 2 }], false, false],
  ['revision 0, which is no way to say absent', [{ type: 'revision', modRevision: 0 }], false, false],
  ['the version it has', [{ type: 'version', version: 2 }], true, false],
  ['another version', [{ type: 'version', version: 1 }], false, false],
  ['version 0, which is no way to say absent', [{ type: 'version', version: 0 }], false, false],
  ['two that hold', [{ type: 'present' }, { type: 'version', version: 2 }], true, false],
  [
    'one of two that holds',
    [
      { type: 'version', version: 2 },
      { type: 'revision', modRevision: 2 },
    ],
    false,
    false,
  ],
];

// Guarantees: WRITE-1
test.each(TABLE)(
  'a put or delete of an existing key succeeds only if its conditions hold: %s (case %#)',
  (_what, conditions, onPresent) => {
    for (const operation of [put('a', 'new', { conditions }), remove(one('a'), { conditions })]) {
      const store = twiceWritten();
      const before = store.get('a');
      const response = store.response(operation);
      if (onPresent) {
        expect(response).toMatchObject({ type: operation.type, revision: 4 });
        continue;
      }
      expect(response).toEqual({
        type: 'failure',
        revision: 3,
        failure: { code: 'CONFLICT', current: before },
      });
      expect(store.get('a')).toEqual(before);
    }
  },
);

test.each(TABLE)(
  'a put or delete of a missing key succeeds only if its conditions hold: %s (case %#)',
  (_what, conditions, _onPresent, onAbsent) => {
    const conflict = { type: 'failure', revision: 3, failure: { code: 'CONFLICT', current: null } };
    const written = twiceWritten().response(put('b', 'new', { conditions }));
    expect(written).toEqual(onAbsent ? { type: 'put', revision: 4, previous: null } : conflict);
    const removed = twiceWritten().response(remove(one('b'), { conditions }));
    expect(removed).toEqual(onAbsent ? { type: 'delete', revision: 3, deleted: 0, previous: [] } : conflict);
  },
);

test('a condition on a range always fails, because conditions apply to one record', () => {
  const store = twiceWritten();
  for (const type of ['present', 'absent'] as const) {
    const response = store.response(remove(ALL, { conditions: [{ type }] }));
    expect(response).toEqual({ type: 'failure', revision: 3, failure: { code: 'CONFLICT', current: null } });
  }
  expect(store.machine.keyCount).toBe(1);
});

test('previous records are returned only on request', () => {
  const store = twiceWritten();
  const before = store.get('a');
  expect(store.response(put('a', 'third', { returnPrevious: true }))).toEqual({
    type: 'put',
    revision: 4,
    previous: before,
  });
  expect(store.response(put('b', 'x', { returnPrevious: true }))).toMatchObject({ previous: null });
  expect(store.response(put('b', 'y'))).toMatchObject({ previous: null });
  const removed = store.response(remove(ALL, { returnPrevious: true }));
  if (removed.type !== 'delete') throw new Error('not the response to a delete');
  expect(removed.deleted).toBe(2);
  expect(removed.previous.map(({ key, value }) => [text(key), text(value)])).toEqual([
    ['a', 'third'],
    ['b', 'y'],
  ]);
});

function keep(key: string): Operation {
  return { type: 'put', key: bytes(key), value: 'keep', conditions: [], returnPrevious: false };
}

test('a put that keeps the value requires an existing key, and counts as a change', () => {
  const store = twiceWritten();
  expect(store.run(keep('b'))).toMatchObject([
    { type: 'failure', failure: { code: 'CONFLICT', current: null } },
  ]);
  expect(store.run(keep('a'))).toMatchObject([{ type: 'put', revision: 4 }]);
  expect(store.get('a')).toMatchObject({ version: 3, value: bytes('second') });
});
