/** Runs the paths of the guides' examples that test/package/guides.test.ts does not reach. */
import { createHash } from 'node:crypto';
import { runInThisContext } from 'node:vm';
import { transform } from 'esbuild';
import { expect, test } from 'vitest';

import { connect, type Db, json } from '../../../src/client/index.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { readText } from '../../tidy/repository.ts';
import { failedResponse } from './scripted-node.ts';
import { StoreNode } from './store-node.ts';

/** Returns the first example of a guide that contains `text`. */
function findExample(guide: string, text: string): string {
  const blocks = readText(`docs/guide/${guide}.md`).match(/(?<=```ts\n).*?(?=```)/gsu);
  const code = blocks?.find((block) => block.includes(text));
  if (code === undefined) throw new Error(`no example in ${guide}.md contains ${text}`);
  return code;
}

/** Runs the first example of a guide that contains `text`, with the variables in `scope`. */
async function runExample(guide: string, text: string, scope: object): Promise<void> {
  await runInThisContext(`async ({ ${Object.keys(scope).join()} }) => {\n${findExample(guide, text)}}`)(
    scope,
  );
}

/** Loads the handler for idempotency keys, and returns a function that sends it a request for a seat. */
async function loadBookingHandler(db: Db): Promise<(user: string, key: string) => Promise<Response>> {
  const source = ['function prefixOf', 'function createBooking']
    .map((text) => findExample('data-modeling', text).replaceAll(/^(?:import |console\.log).*/gmu, ''))
    .join('');
  const { code } = await transform(source, { loader: 'ts' });
  const load = runInThisContext(`(db, json, createHash) => {\n${code}return createBooking; }`);
  const createBooking = load(db, json, createHash);
  return (user, key) => {
    const init = { method: 'POST', headers: { 'Idempotency-Key': key }, body: 'C1' };
    return createBooking(user, new Request('https://shop.example/bookings', init));
  };
}

test("the election guide's timer reports a quorum loss, and writes again afterward", async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url, { retry: false });
  const shutdown = new AbortController();
  const timers: (() => Promise<void>)[] = [];
  const logged: unknown[] = [];
  const leading = runExample('leader-election', 'setInterval', {
    db,
    shutdown,
    console: { ...console, error: (...parts: unknown[]) => logged.push(...parts) },
    setInterval: (callback: () => Promise<void>) => timers.push(callback),
    clearInterval: () => timers.pop(),
  });
  const tick = await waitFor('the timer', () => timers[0]);
  const { script } = store.node;
  store.node.script = { ...script, write: ({ id }, to) => to.send(failedResponse(id, 'NO_QUORUM')) };
  await tick();
  expect(logged).toContainEqual(expect.objectContaining({ code: 'NO_QUORUM' }));

  store.node.script = script;
  await tick();
  expect(await db.get('cleanup/last')).toBeDefined();
  shutdown.abort();
  await leading;
  expect(timers).toEqual([]);
});

test("the SDK guide's dependent steps read their own write", async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  store.put('color', 'red');
  const printed: unknown[] = [];
  await runExample('sdk', 'db.txn', { db, console: { log: (text: unknown) => printed.push(text) } });
  expect(printed).toEqual(['blue']);
});

test('a request whose commit was not acknowledged is replayed for its idempotency key', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url, { retry: false });
  const book = await loadBookingHandler(db);
  const before = store.revision;
  store.shouldRespond = ({ type }) => {
    if (type.startsWith('session')) return true;
    for (const connection of store.node.connections) connection.destroy();
    return false;
  };
  await expect(book('ada', 'k1')).rejects.toMatchObject({ outcome: 'unknown' });

  await using other = await connect(store.node.url);
  const response = await (await loadBookingHandler(other))('ada', 'k1');
  const { id } = JSON.parse(await response.text());
  expect((await other.get(`bookings/${id}`))?.modRevision).toBe(before + 1);
  expect(store.revision).toBe(before + 1);
});

test('an idempotency key is required, belongs to one user, and expires after a day', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  const book = await loadBookingHandler(db);
  expect((await book('ada', '')).status).toBe(400);
  await book('ada', 'k1');
  await book('bob', 'k1');
  store.clusterTimeMs = 24 * 3_600_000 - 1;
  store.apply({ type: 'keyExpire', limit: 10 });
  await book('ada', 'k1');
  expect(await db.count({ prefix: 'bookings/' })).toBe(2);

  store.clusterTimeMs += 1;
  store.apply({ type: 'keyExpire', limit: 10 });
  await book('ada', 'k1');
  expect(await db.count({ prefix: 'bookings/' })).toBe(3);
});
