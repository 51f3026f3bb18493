import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';

import { EntryTail } from '../../../src/raft/log/entry-tail.ts';

setFlagsFromString('--expose-gc');
const collectGarbage: () => void = runInNewContext('gc');

function push(tail: EntryTail, index: number): WeakRef<Uint8Array> {
  const data = new Uint8Array(1_000);
  tail.push({ kind: 'command', index, term: 1, data });
  return new WeakRef(data);
}

it('entries that are evicted from the in-memory tail of the log can be garbage collected', async () => {
  const tail = new EntryTail(1);
  const entries = Array.from({ length: 10 }, (_, place) => push(tail, place + 1));
  tail.evict(10, 3_500);
  // A dereferenced weak reference keeps its object until the end of the turn.
  await new Promise((resolve) => setImmediate(resolve));
  collectGarbage();
  expect(entries.map((entry) => entry.deref() !== undefined)).toEqual([
    ...Array.from({ length: 7 }, () => false),
    ...Array.from({ length: 3 }, () => true),
  ]);
  expect([tail.first, tail.end, tail.get(8).index]).toEqual([8, 11, 8]);
});
