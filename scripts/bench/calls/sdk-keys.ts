/** The SDK's calls on keys: reads, writes, transactions, watches and leases. */
import assert from 'node:assert/strict';
import { importKeys } from 'quorate-kv/import';

import { type Call, fixed, sized } from './contract.ts';
import { assertValue, assertValues, inGo, putItems, TTL_MS } from './steps.ts';

export const SDK_KEYS: readonly Call[] = [
  sized(
    'put',
    ['put'],
    async ({ db, key, value, timed }) => {
      await timed(() => db.put(key, value));
      await assertValue(db, key, value);
    },
    inGo('put'),
  ),
  sized('put with a condition and a TTL', ['put'], async ({ db, key, value, timed }) => {
    await timed(() => db.put(key, value, { ifAbsent: true, ttlMs: TTL_MS }));
    await assertValue(db, key, value);
  }),
  sized(
    'get',
    ['get'],
    async ({ db, key, value, timed }) => {
      await db.put(key, value);
      assert.equal((await timed(() => db.get(key)))?.text(), value);
    },
    inGo('get'),
  ),
  sized(
    'get, local',
    ['get'],
    async ({ db, key, value, timed }) => {
      const { revision } = await db.put(key, value);
      assert.equal(
        (await timed(() => db.get(key, { level: 'local', minRevision: revision })))?.text(),
        value,
      );
    },
    inGo('localGet'),
  ),
  sized('get at a revision', ['get'], async ({ db, key, value, timed }) => {
    const [{ revision }] = await Promise.all([db.put(key, value), db.delete(key)]);
    assert.equal((await timed(() => db.get(key, { atRevision: revision })))?.text(), value);
  }),
  sized('getMany', ['get'], async ({ db, items, timed }) => {
    await putItems(db, items);
    const entries = await timed(() => db.getMany(items.map(({ key }) => key)));
    assertValues(
      entries.map((entry) => entry?.text()),
      items,
    );
  }),
  sized(
    'scan',
    ['get'],
    async ({ db, key, items, timed }) => {
      await putItems(db, items);
      const entries = await timed(() => Array.fromAsync(db.scan({ prefix: key })));
      assertValues(
        entries.map((entry) => entry.text()),
        items,
      );
    },
    inGo('scan'),
  ),
  sized('count', ['read'], async ({ db, key, items, timed }) => {
    await putItems(db, items);
    assert.equal(await timed(() => db.count({ prefix: key })), items.length);
  }),
  sized(
    'delete a prefix',
    ['commit'],
    async ({ db, key, items, timed }) => {
      await putItems(db, items);
      assert.equal((await timed(() => db.delete({ prefix: key }))).deleted, items.length);
    },
    inGo('deletePrefix'),
  ),
  fixed('increment', ['commit'], async ({ db, key, timed }) => {
    assert.equal((await timed(() => db.increment(key, 3))).value, 3n);
  }),
  sized('touch', ['commit'], async ({ db, key, value, timed }) => {
    await db.put(key, value);
    assert.ok(await timed(() => db.touch(key, { ttlMs: TTL_MS })));
  }),
  sized('history', ['get'], async ({ db, key, items, timed }) => {
    await Promise.all(items.map(({ value }) => db.put(key, value)));
    const { versions } = await timed(() => db.history(key));
    assertValues(versions.map(({ entry }) => entry?.text()).toReversed(), items);
  }),
  sized('revert', ['get', 'put'], async ({ db, key, value, timed }) => {
    const [{ revision }] = await Promise.all([db.put(key, value), db.put(key, 'newer')]);
    await timed(() => db.revert(key, revision));
    await assertValue(db, key, value);
  }),
  sized('importKeys', ['read', 'read', 'read', 'put'], async ({ db, key, items, timed }) => {
    const entries = items.map((item) => ({ key: item.key.slice(key.length + 1), value: item.value }));
    await timed(() => importKeys(db.namespace(`${key}/`), entries, { prune: true }));
    assert.equal(await db.count({ prefix: key }), items.length);
  }),
  sized(
    'txn',
    ['put'],
    async ({ db, key, items, timed }) => {
      const puts = items.map((item) => ({ put: item.key, value: item.value }));
      await timed(() => db.txn({ when: [{ key, version: 0 }], do: puts }));
      assert.equal(await db.count({ prefix: key }), items.length);
    },
    inGo('txn'),
  ),
  sized(
    'transact: get and put',
    ['get', 'put'],
    async ({ db, key, value, timed }) => {
      await db.put(key, value);
      await timed(() => db.transact(async (tx) => tx.put(key, `${(await tx.get(key))?.text()}!`)));
      await assertValue(db, key, `${value}!`);
    },
    inGo('transact'),
  ),
  sized('transact: scan and put', ['get', 'commit'], async ({ db, key, items, timed }) => {
    await putItems(db, items);
    await timed(() =>
      db.transact(async (tx) => {
        tx.put(key, String((await Array.fromAsync(tx.scan({ prefix: `${key}/` }))).length));
      }),
    );
    await assertValue(db, key, String(items.length));
  }),
  fixed(
    'connect, put, close',
    ['commit'],
    async ({ db, connect, key, value, timed }) => {
      await timed(async () => {
        await using fresh = await connect();
        await fresh.put(key, value);
      });
      await assertValue(db, key, value);
    },
    inGo('connectPutClose'),
  ),
  fixed(
    'connect, get, close',
    ['read'],
    async ({ db, connect, key, value, timed }) => {
      await db.put(key, value);
      const entry = await timed(async () => {
        await using fresh = await connect();
        return await fresh.get(key);
      });
      assert.equal(entry?.text(), value);
    },
    inGo('connectGetClose'),
  ),

  sized('watch with a snapshot', ['get'], async ({ db, key, items, timed }) => {
    await putItems(db, items);
    const events = await timed(async () => {
      const seen = [];
      for await (const batch of db.watch({ prefix: key }, { from: 'snapshot' })) {
        seen.push(...batch.events);
        if (batch.type === 'snapshot' && batch.isLast) break;
      }
      return seen;
    });
    assertValues(
      events.map(({ entry }) => entry?.text()),
      items,
    );
  }),
  sized(
    "put, until another client's watch has it",
    ['put'],
    async ({ db, other, key, value, timed }) => {
      await using watch = other.watch(key);
      await watch.started();
      const next = watch[Symbol.asyncIterator]().next();
      const [batch] = await timed(() => Promise.all([next, db.put(key, value)]));
      assert.equal(batch.value?.events[0]?.entry?.text(), value);
    },
    inGo('putUntilWatched'),
  ),
  sized('cache: load', ['get'], async ({ db, key, items, timed }) => {
    await putItems(db, items);
    await using cache = await timed(() => db.cache({ prefix: key }));
    assert.equal(cache.size, items.length);
  }),
  sized('cache: put and waitFor', ['put'], async ({ db, key, value, timed }) => {
    await using cache = await db.cache({ prefix: key });
    await timed(async () => cache.waitFor((await db.put(key, value)).revision));
    assert.equal(cache.get(key)?.text(), value);
  }),

  fixed(
    'lease',
    ['commit'],
    async ({ db, timed }) => {
      await using lease = await timed(() => db.lease({ ttlMs: TTL_MS }));
      assert.equal((await db.leases.get(lease.id))?.ttlMs, TTL_MS);
    },
    inGo('grant'),
  ),
  fixed(
    'lease: renew',
    ['commit'],
    async ({ db, timed }) => {
      await using lease = await db.lease({ ttlMs: TTL_MS });
      assert.equal(await timed(() => db.leases.renew(lease.id)), TTL_MS);
    },
    inGo('renew'),
  ),
  sized('lease: get', ['read'], async ({ db, items, timed }) => {
    await using lease = await db.lease({ ttlMs: TTL_MS });
    await db.txn({ do: items.map(({ key, value }) => ({ put: key, value, lease })) });
    assert.equal((await timed(() => db.leases.get(lease.id)))?.keys.length, items.length);
  }),
  sized(
    'lease: revoke',
    ['commit'],
    async ({ db, items, timed }) => {
      const lease = await db.lease({ ttlMs: TTL_MS });
      await db.txn({ do: items.map(({ key, value }) => ({ put: key, value, lease })) });
      assert.equal(await timed(() => lease.revoke()), items.length);
    },
    inGo('revoke'),
  ),
  fixed('keepRegistered, until it is watched', ['commit'], async ({ db, other, key, value, timed }) => {
    await using watch = other.watch(key);
    await watch.started();
    const stop = new AbortController();
    let registration: Promise<void> | undefined;
    const batch = await timed(() => {
      registration = db.keepRegistered(key, value, { signal: stop.signal });
      return watch[Symbol.asyncIterator]().next();
    });
    stop.abort();
    await registration;
    assert.equal(batch.value?.events[0]?.entry?.text(), value);
  }),
];
