/** Preparations and checks that the calls of several interfaces share. */
import assert from 'node:assert/strict';
import type { Db } from 'quorate-kv';

import type { EtcdClients } from './clients.ts';
import type { Attempt, Input } from './contract.ts';

/** A TTL that outlasts every attempt. */
export const TTL_MS = 600_000;

export async function putItems(db: Db, items: Input['items']): Promise<void> {
  await db.txn({ do: items.map(({ key, value }) => ({ put: key, value })) });
}

/** `undefined` stands for an absent key. */
export async function assertValue(db: Db, key: string, value: string | undefined): Promise<void> {
  assert.equal((await db.get(key))?.text(), value);
}

export function assertValues(values: readonly unknown[], items: Input['items']): void {
  assert.deepEqual(
    values,
    items.map(({ value }) => value),
  );
}

/** Returns the attempt that drivers/etcd-calls.go has under this name. */
export function inGo(call: string): Attempt<EtcdClients> {
  return async ({ go, key, value, items, record }) => record(await go({ call, key, value, items }));
}
