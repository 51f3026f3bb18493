/** The calls that are timed between zones, with the SDK and with etcd's Go client. */
import assert from 'node:assert/strict';
import type { Db } from 'quorate-kv';

/** The input of one call. Each call has keys of its own. */
export interface Input {
  readonly key: string;
  readonly value: string;
  readonly items: readonly { readonly key: string; readonly value: string }[];
}

export interface ZoneCall {
  readonly name: string;
  /** The name of the call in drivers/etcd-calls.go. */
  readonly inGo: string;
  /** Prepares the call, makes it and checks it. Returns its latency in milliseconds. */
  readonly inSdk: (db: Db, input: Input) => Promise<number>;
}

export const ZONE_CALLS: readonly ZoneCall[] = [
  { name: 'put', inGo: 'put', inSdk: (db, { key, value }) => timed(() => db.put(key, value)) },
  {
    name: 'get',
    inGo: 'secondGet',
    async inSdk(db, input) {
      await db.put(input.key, input.value);
      await timedGet(db, input);
      return await timedGet(db, input);
    },
  },
  {
    name: 'get right after a put',
    inGo: 'get',
    async inSdk(db, input) {
      await db.put(input.key, input.value);
      return await timedGet(db, input);
    },
  },
  {
    name: 'transact: three gets in turn, and a put',
    inGo: 'transactItems',
    async inSdk(db, { key, items }) {
      await Promise.all(items.map((item) => db.put(item.key, item.value)));
      const latencyMs = await timed(() =>
        db.transact(async (tx) => {
          let joined = '';
          for (const item of items) joined += (await tx.get(item.key))?.text();
          tx.put(key, joined);
        }),
      );
      assert.equal((await db.get(key))?.text(), items.map(({ value }) => value).join(''));
      return latencyMs;
    },
  },
  {
    name: 'lock and unlock',
    inGo: 'lockAndUnlock',
    inSdk: (db, { key }) => timed(() => db.withLock(key, ({ token }) => assert.ok(token > 0))),
  },
];

function timedGet(db: Db, { key, value }: Input): Promise<number> {
  return timed(async () => assert.equal((await db.get(key))?.text(), value));
}

export async function timed(work: () => Promise<unknown>): Promise<number> {
  const begunAt = performance.now();
  await work();
  return performance.now() - begunAt;
}
