import { expect, expectTypeOf, test } from 'vitest';

import { connect, type Db, type Entry, json, type Keyspace } from '../../../src/client/index.ts';
import { StoreNode } from './store-node.ts';

interface Settings {
  readonly color: string;
  readonly size?: number;
}

async function withStore(use: (db: Db, store: StoreNode) => Promise<void>): Promise<void> {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await use(db, store);
}

async function keysOf(entries: AsyncIterable<Entry<unknown>>): Promise<readonly string[]> {
  const keys: string[] = [];
  for await (const { key } of entries) keys.push(key);
  return keys;
}

test('a namespace adds its prefix to the stored keys, and removes it from the keys that it returns', async () => {
  await withStore(async (db) => {
    const settings = db.namespace('settings/');
    await settings.put('a', 'one');
    expect((await settings.get('a'))?.key).toBe('a');
    expect((await db.get('settings/a'))?.text()).toBe('one');
    const jobs = settings.namespace('jobs/');
    await jobs.increment('runs');
    expect(await keysOf(db.scan({ prefix: '' }))).toEqual(['settings/a', 'settings/jobs/runs']);
    expect(await keysOf(settings.scan({ prefix: 'j' }))).toEqual(['jobs/runs']);
  });
});

test('no range reaches outside its namespace, however it is written', async () => {
  await withStore(async (db) => {
    for (const key of ['a', 'n/1', 'n/2', 'n/3', 'n0', 'z']) await db.put(key, key);
    const inside = db.namespace('n/');
    for (const range of [{ prefix: '' }, { start: '' }, { start: '', end: '' }, { start: '1' }]) {
      expect(await keysOf(inside.scan(range))).toEqual(['1', '2', '3']);
    }
    expect(await keysOf(inside.scan({ start: '2', end: '3' }))).toEqual(['2']);
    expect(await inside.count({ prefix: '' })).toBe(3);
    expect((await inside.delete({ prefix: '' })).deleted).toBe(3);
    expect(await keysOf(db.scan({ prefix: '' }))).toEqual(['a', 'n0', 'z']);
  });
});

test('txn and transact apply the prefix of the namespace and the codec', async () => {
  await withStore(async (db) => {
    const settings = db.namespace('s/').withCodec(json<Settings>());
    const { succeeded, results } = await settings.txn({
      when: [{ key: 'a', version: 0 }],
      do: [{ put: 'a', value: { color: 'red' } }, { get: 'a' }, { scan: { prefix: '' } }],
    });
    expect(succeeded).toBe(true);
    if (succeeded) expect([results[1]?.value, results[2].entries[0]?.key]).toEqual([{ color: 'red' }, 'a']);
    await settings.transact(async (tx) => {
      const { color = 'none' } = (await tx.get('a'))?.value ?? {};
      tx.put('a', { color, size: 2 });
      expect((await tx.get('a'))?.value).toEqual({ color: 'red', size: 2 });
    });
    expect((await db.get('s/a'))?.text()).toBe('{"color":"red","size":2}');
    const { previous } = await settings.put('a', { color: 'blue' }, { returnPrevious: true });
    expect(previous?.value.size).toBe(2);
  });
});

test('a value that is not JSON does not end the scan, and reading it names the key', async () => {
  await withStore(async (db) => {
    await db.put('s/a', 'neither');
    await db.put('s/b', '{"color":"green"}');
    const settings = db.namespace('s/').withCodec(json<Settings>());
    const entries: Entry<Settings>[] = [];
    for await (const entry of settings.scan({ prefix: '' })) entries.push(entry);
    expect(entries.map((entry) => entry.text())).toEqual(['neither', '{"color":"green"}']);
    expect(() => entries[0]?.value).toThrow(
      expect.objectContaining({ code: 'VALUE_INVALID', message: expect.stringContaining('"a"') }),
    );
    expect(entries[1]?.value.color).toBe('green');
  });
});

test('a value that JSON cannot represent is rejected, and nothing is written', async () => {
  await withStore(async (db, store) => {
    const anything = db.withCodec(json<unknown>());
    for (const value of [undefined, 5n, () => 1]) {
      await expect(anything.put('a', value)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
    }
    expect(store.revision).toBe(1);
  });
});

test('the TypeScript types of put, scan and entries use the value type of the codec', () => {
  expectTypeOf<Parameters<Keyspace<Settings, Settings>['put']>[1]>().toEqualTypeOf<Settings>();
  expectTypeOf<Entry<Settings>['value']>().toEqualTypeOf<Settings>();
  expectTypeOf<ReturnType<Keyspace<Settings, Settings>['scan']>>().toEqualTypeOf<
    AsyncIterable<Entry<Settings>>
  >();
});
