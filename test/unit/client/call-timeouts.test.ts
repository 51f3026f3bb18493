/** What `timeoutMs` limits in a call with several requests: each request, or all of them together. */
import { expect, test } from 'vitest';

import { type CallOptions, connect, type Db } from '../../../src/client/index.ts';
import { StoreNode } from './store-node.ts';

const ITEM_COUNT = 24;
/** A page has two records, so reading all items takes longer than the timeout. */
const RESPONSE_DELAY_MS = 100;
const TIMEOUT = { timeoutMs: 1_000 };
const RANGE = { prefix: 'k' };

type Call = (db: Db, options: CallOptions) => Promise<unknown>;

/** Returns the result of a call whose reads are slow, or its error. */
async function outcomeOf(call: Call, source: 'option' | 'view' | 'client'): Promise<unknown> {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url, source === 'client' ? TIMEOUT : {});
  for (let at = 10; at < 10 + ITEM_COUNT; at += 1) {
    store.put(`k${at}`, '');
    store.put(`~lock/l#00000000000000${at}`, '');
    await db.queue('q').push('job');
  }
  store.scheduleReadResponse = (respond) => void setTimeout(respond, RESPONSE_DELAY_MS);
  const view = source === 'view' ? db.withTimeout(TIMEOUT.timeoutMs) : db;
  return await call(view, source === 'option' ? TIMEOUT : {}).catch((error: unknown) => error);
}

const lengthOf = async (items: AsyncIterable<unknown>) => (await Array.fromAsync(items)).length;

const PER_REQUEST: Record<string, Call> = {
  scan: (db, options) => lengthOf(db.scan(RANGE, options)),
  'queue.list': (db, options) => lengthOf(db.queue('q').list(options)),
  'queue.purge': (db, options) => db.queue('q').purge(options),
};

const WHOLE: Record<string, Call> = {
  lockStatus: async (db, options) => 1 + (await db.lockStatus('l', options)).waiting.length,
  transact: (db, options) => db.transact((tx) => lengthOf(tx.scan(RANGE)), options),
};

for (const source of ['option', 'view'] as const) {
  test.concurrent.for(Object.entries(PER_REQUEST))(
    `%s outlasts the timeout of its ${source}`,
    async ([, call]) => {
      expect(await outcomeOf(call, source)).toBe(ITEM_COUNT);
    },
  );

  test.concurrent.for(Object.entries(WHOLE))(`%s ends at the timeout of its ${source}`, async ([, call]) => {
    expect(await outcomeOf(call, source)).toMatchObject({ code: 'TIMEOUT' });
  });
}

test.concurrent.for(Object.entries(WHOLE))('%s outlasts the timeout of the client', async ([, call]) => {
  expect(await outcomeOf(call, 'client')).toBe(ITEM_COUNT);
});
