import { expect, test, vi } from 'vitest';

import type { Operation } from '../../../../../src/kv/contract/operation-and-query-types.ts';
import { AppendedWrites } from '../../../../../src/server/loop/writes/appended-writes.ts';
import { Applier } from '../../../../../src/server/loop/writes/applier.ts';
import { toInternalRequest } from '../../../../../src/server/loop/writes/write-batches.ts';
import { encodeEnvelope } from '../../../../../src/wire/log/envelope.ts';
import { newScheduler } from '../../../../support/scheduler.ts';
import { ALL, put, remove, Store } from '../../../kv/store.ts';

const entryOf = (index: number, operation: Operation) =>
  ({ kind: 'command', index, term: 1, data: encodeEnvelope(0, [toInternalRequest(operation)]) }) as const;

// The loop frees compacted history at that moment. Without it, a node that replays a log can run out of heap.
test.each([
  ['the applier', false],
  ['a snapshot, between two turns,', true],
])(
  'the moment between two entries is reported if %s has completed the first',
  (_name, isCompletedOutside) => {
    const store = new Store();
    store.run(...Array.from({ length: 10_000 }, (_, at) => put(`key ${at}`, '')));
    const { machine } = store;
    const scheduler = newScheduler({});
    const applier = new Applier({
      machine,
      writes: new AppendedWrites({
        respond: vi.fn(),
        lost: vi.fn(),
        missed: vi.fn(),
        missingFromEntry: vi.fn(),
      }),
      deps: { applied: vi.fn(), outageSubtracted: () => {}, reportDigest: vi.fn(), scheduler },
      options: { restored: { index: 1, term: 1 } },
    });
    scheduler.beginTurn(0);
    applier.apply([entryOf(2, remove(ALL)), entryOf(3, put('next', ''))]);
    expect(machine.isUnfinished).toBe(true);

    if (isCompletedOutside) machine.advance(Number.POSITIVE_INFINITY);
    const moments: number[] = [];
    for (let turn = 1; applier.isBehind; turn += 1) {
      scheduler.beginTurn(turn);
      applier.apply([], () => moments.push(applier.applied.index));
    }
    expect(moments).toEqual([2]);
  },
);
