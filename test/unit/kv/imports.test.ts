import { expect, test } from 'vitest';

import { encodeChanges } from '../../../src/kv/access/change-codec.ts';
import type { KvRecord, Operation } from '../../../src/kv/contract/operation-and-query-types.ts';
import { StateRestorer } from '../../../src/kv/restore.ts';
import { ImportWriter } from '../../../src/migration/import-writer.ts';
import { checkImport } from '../../../src/server/loop/watches/rejections.ts';
import { errorFromFailure } from '../../../src/wire/messages/failure-to-error.ts';
import { DEFAULT_LIMITS } from '../../../src/wire/node-defaults.ts';
import { decodeOperation, encodeOperation } from '../../../src/wire/operations/operation-codec.ts';
import { ALL, bytes, put, Store } from './store.ts';

const NO_CHANGES = { ifRevision: 0, changes: [] };

function record(key: string, modRevision: number, lease = 0n): KvRecord {
  return {
    key: bytes(key),
    value: bytes(`v${modRevision}`),
    createRevision: 3,
    modRevision,
    version: 2,
    lease,
  };
}

/**
 * Returns a store with an import that has sent the lease 5 and the keys `a` and `b`, and all operations so
 * far.
 */
async function importing(store = new Store(), id = 1n) {
  const sent: Operation[] = [];
  const writer = new ImportWriter(id, async (operation) => {
    sent.push(operation);
    const response = await Promise.resolve(store.response(operation));
    if (response.type === 'failure') throw errorFromFailure(response.failure);
  });
  await writer.begin();
  await writer.addLease(5n, 1_000);
  await writer.put(record('a', 7));
  await writer.put(record('b', 8, 5n));
  await writer.flush();
  return { store, writer, sent };
}

test('a finished import has the records of its source, and its history begins at the next revision', async () => {
  const { store, writer } = await importing();
  await writer.finish(20, NO_CHANGES);
  expect(store.get('b')).toEqual(record('b', 8, 5n));
  expect(store.historical(20, { type: 'get', keys: [] })).toMatchObject({ failure: { code: 'COMPACTED' } });
  expect(store.response(put('a', 'next'))).toMatchObject({ revision: 22 });
  expect(store.get('a')).toMatchObject({ createRevision: 3, version: 3 });
});

test.each(['finished', 'given up'])(
  'after an import was %s, the revision of the store can be read and watched',
  async (end) => {
    const { store, writer } = await importing();
    if (end === 'finished') await writer.finish(20, NO_CHANGES);
    else store.run({ type: 'importAbort' });
    const { revision } = store.machine;
    store.run(put('a', 'next'));
    expect(store.historical(revision, { type: 'get', keys: [bytes('a')] })).toMatchObject({
      result: { records: [end === 'finished' ? record('a', 7) : null] },
    });
    expect(checkImport(revision, store.machine)).toBeNull();
    await expect(importing(store, 2n)).rejects.toThrow('is not empty');
  },
);

test('an import rejects writes and watches, and cancels a watch that began before it', async () => {
  const { store, writer } = await importing();
  for (const operation of [put('c', '1'), { type: 'leaseRevoke', id: 5n } as const]) {
    expect(store.response(operation)).toMatchObject({ failure: { code: 'IMPORTING' } });
  }
  expect(checkImport(2, store.machine)?.code).toBe('IMPORTING');
  await writer.finish(20, NO_CHANGES);
  expect([2, 20, 21].map((from) => checkImport(from, store.machine)?.code)).toEqual([
    'COMPACTED',
    'COMPACTED',
    undefined,
  ]);
});

test('an imported lease begins its time to live when the import finishes', async () => {
  const { store, writer } = await importing();
  store.runAt(60_000);
  expect(store.machine.leasesDue(60_000, 10)).toEqual([]);
  await writer.finish(20, NO_CHANGES);
  expect([60_999, 61_000].map((timeMs) => store.machine.leasesDue(timeMs, 10))).toEqual([[], [5n]]);
});

test('late copies of the operations change nothing, before or after the end', async () => {
  const { store, writer, sent } = await importing();
  await writer.put(record('a', 9));
  await writer.flush();
  store.run(...sent.slice(0, 2));
  await writer.finish(20, NO_CHANGES);
  const digest = store.machine.digest();
  expect(store.run(...sent).at(-1)).toEqual({ type: 'importFinish', revision: 21 });
  expect(store.machine.digest()).toBe(digest);
});

test('an import does not finish if the cluster has other records than were read, or its users are rejected', async () => {
  const { store, writer } = await importing();
  const rejected = { ifRevision: 0, changes: [{ type: 'setEnabled', isOn: true } as const] };
  await expect(writer.finish(20, rejected)).rejects.toThrow('root user does not exist');
  await expect(writer.finish(7, NO_CHANGES)).rejects.toThrow('exceeds the final revision 7');
  const lists = { leases: [], records: [record('a', 6)], deletedKeys: [], endedLeases: [] };
  store.run({ type: 'importBatch', id: 1n, number: 2, ...lists });
  await expect(writer.finish(20, NO_CHANGES)).rejects.toThrow('do not match');
  expect(store.machine).toMatchObject({ revision: 1, lastImport: { phase: 'running' } });
});

test('a second import replaces the first, and giving up leaves an empty store', async () => {
  const { store, writer } = await importing();
  await writer.put(record('c', 9));
  await writer.flush();
  await importing(store, 2n);
  expect(store.keys(ALL)).toEqual(['a', 'b']);
  await expect(writer.finish(20, NO_CHANGES)).rejects.toThrow('replaced');
  expect(store.response({ type: 'importAbort' })).toMatchObject({ wasRunning: true });
  expect(store.machine).toMatchObject({ keyCount: 0, leaseCount: 0 });
  expect(store.response(put('a', '1'))).toMatchObject({ revision: 3 });
});

test.each<[Operation, string]>([
  [put('a', '1'), 'is not empty'],
  [{ type: 'leaseGrant', id: 0n, ttlMs: 1_000 }, 'has leases'],
])('an import does not begin after %o', async (operation, reason) => {
  const store = new Store();
  store.run({ type: 'accessChange', ifRevision: 0, changes: encodeChanges([]) }, operation);
  await expect(importing(store)).rejects.toThrow(reason);
});

test.each(['during', 'after'])(
  'a snapshot from %s an import keeps its state while the store changes',
  async (when) => {
    const { store, writer } = await importing();
    if (when === 'after') await writer.finish(20, NO_CHANGES);
    const capture = store.machine.capture();
    if (when === 'during') {
      await writer.delete('a');
      await writer.put(record('b', 9));
      await writer.keepOnlyLeases([]);
      await writer.finish(20, NO_CHANGES);
    }
    store.run(put('b', 'later'));
    store.machine.cleanUp(1_000);
    const restorer = new StateRestorer();
    for (const page of capture.pages()) for (const row of page) restorer.add(row);
    expect(restorer.finish().digest()).toBe(capture.digest);
  },
);

const isValid = (numbers: Partial<KvRecord>): boolean => {
  const records = [{ ...record('a', 7), ...numbers }];
  const batch = { id: 1n, number: 1, leases: [], records, deletedKeys: [], endedLeases: [] };
  return decodeOperation(encodeOperation({ type: 'importBatch', ...batch }), DEFAULT_LIMITS).ok;
};

test('an import rejects a version or revision that later writes could raise beyond 2^53', () => {
  expect([{ version: 4e15 }, { version: 2 ** 53 - 1 }, { modRevision: 2 ** 53 - 1 }].map(isValid)).toEqual([
    true,
    false,
    false,
  ]);
});
