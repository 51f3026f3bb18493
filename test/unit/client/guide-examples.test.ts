/** Runs the paths of the guides' examples that test/package/guides.test.ts does not reach. */
import { runInThisContext } from 'node:vm';
import { expect, test } from 'vitest';

import { connect } from '../../../src/client/index.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { readText } from '../../tidy/repository.ts';
import { failedResponse } from './scripted-node.ts';
import { StoreNode } from './store-node.ts';

/** Runs the first example of a guide that contains `text`, with the variables in `scope`. */
async function runExample(guide: string, text: string, scope: object): Promise<void> {
  const blocks = readText(`docs/guide/${guide}.md`).match(/(?<=```ts\n).*?(?=```)/gsu);
  const code = blocks?.find((block) => block.includes(text));
  if (code === undefined) throw new Error(`no example in ${guide}.md contains ${text}`);
  await runInThisContext(`async ({ ${Object.keys(scope).join()} }) => {\n${code}}`)(scope);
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
