/** Quorate's own HTTP API. etcd's counterparts are the rows of the gateway. */
import assert from 'node:assert/strict';

import { type Call, fixed, sized } from './contract.ts';
import { assertValue, assertValues, putItems } from './steps.ts';

export const HTTP: readonly Call[] = [
  sized('put', ['put'], async ({ db, http, key, value, timed }) => {
    await timed(() => http('PUT', `/v1/kv/${key}`, value));
    await assertValue(db, key, value);
  }),
  sized('get', ['get'], async ({ db, http, key, value, timed }) => {
    await db.put(key, value);
    assert.equal(await timed(() => http('GET', `/v1/kv/${key}`)), value);
  }),
  sized('scan', ['get'], async ({ db, http, key, items, timed }) => {
    await putItems(db, items);
    const page: { records: { value: string }[] } = JSON.parse(
      await timed(() => http('GET', `/v1/kv/?prefix=${key}`)),
    );
    assertValues(
      page.records.map(({ value }) => value),
      items,
    );
  }),
  fixed('increment', ['commit'], async ({ db, http, key, timed }) => {
    await timed(() => http('POST', `/v1/kv/${key}?increment=3`));
    await assertValue(db, key, '3');
  }),
  fixed('delete', ['commit'], async ({ db, http, key, value, timed }) => {
    await db.put(key, value);
    await timed(() => http('DELETE', `/v1/kv/${key}`));
    await assertValue(db, key, undefined);
  }),
];
