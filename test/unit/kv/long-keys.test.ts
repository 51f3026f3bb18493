import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';

import type { StateRow } from '../../../src/kv/contract/state-row.ts';
import { prefixTextRange } from '../../../src/kv/tables/key-text.ts';
import { StateRowReader } from '../../../src/wire/snapshots/state-codec.ts';
import { stateChunks } from '../../support/state-stream.ts';
import { one, put, remove, Store } from './store.ts';

test('a snapshot carries keys that are longer than its chunks', () => {
  const lengths = [4_097, 32_768, 65_534];
  const origin = { revision: 0, idOffset: 0n };
  const rows: StateRow[] = [
    { type: 'scalars', appliedIndex: 1, clusterTimeMs: 1, revision: 9, compactRevision: 0, origin },
    ...lengths.map(
      (length): StateRow => ({
        type: 'put',
        revision: 2,
        lease: 0n,
        key: Buffer.alloc(length, 7),
        value: Buffer.of(1),
      }),
    ),
  ];
  const reader = new StateRowReader();
  const read = stateChunks(rows, 4_096).flatMap((chunk) => reader.push(chunk));
  expect(
    read.flatMap((row) => (row.type === 'put' ? [[row.key.length, row.key.at(-1), row.value.at(0)]] : [])),
  ).toEqual(lengths.map((length) => [length, 7, 1]));
});

test('a prefix may end with any number of the highest byte', () => {
  expect(prefixTextRange(`a${'\xff'.repeat(100_000)}`).end).toBe('b');
});

test('deleting keys by name does not copy them, because a full node must be able to delete', () => {
  setFlagsFromString('--expose-gc');
  const collect: () => void = runInNewContext('gc');
  const heapBytes = (): number => {
    collect();
    return process.memoryUsage().heapUsed;
  };
  const store = new Store();
  for (let at = 0; at < 300; at += 1) store.run(put(String(at).padEnd(32_000), ''));
  const before = heapBytes();
  for (let at = 0; at < 300; at += 1) store.run(remove(one(String(at).padEnd(32_000))));
  expect(heapBytes() - before).toBeLessThan(100 * 32_000);
  expect(store.machine.keyCount).toBe(0);
});
