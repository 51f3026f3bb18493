import { expect, test } from 'vitest';

import { readRange } from '../../../src/etcd/calls/kv/range.ts';
import { toList } from '../../../src/etcd/protobuf/streamed.ts';
import { RangeRequest } from '../../../src/etcd/schema/kv.ts';
import { put, Store } from '../kv/store.ts';
import { callOn } from './store-call.ts';

test('the header of a range has the revision of its records, although keys change between its pages', async () => {
  const store = new Store();
  for (const key of ['k1', 'k2', 'k3']) store.response(put(key, 'old'));
  const { revision } = store.machine;
  const call = callOn(store, () => store.response(put('k3', 'new')));
  const request = RangeRequest.decode(
    RangeRequest.encode({ key: Buffer.from('k'), range_end: Buffer.from('l') }),
  );
  const { header, kvs } = await readRange(request, call);
  expect((await toList(kvs ?? [])).map(({ value }) => Buffer.from(value ?? []).toString())).toEqual([
    'old',
    'old',
    'old',
  ]);
  expect(header?.revision).toBe(revision);
});
