import { expect, test } from 'vitest';

import { runCli } from '../../../src/cli/program.ts';
import { StoreNode } from '../client/store-node.ts';
import { fakeIo } from './fake-io.ts';

async function quorate(store: StoreNode, line: string) {
  const io = fakeIo({ env: { QUORATE_ENDPOINTS: store.node.url } });
  const code = await runCli(line.split(' '), io);
  return { code, out: io.captured.out(), err: io.captured.err() };
}

async function storeWithHistory(): Promise<StoreNode> {
  const store = await StoreNode.start();
  store.put('a/1', 'red');
  store.put('b/1', 'other');
  store.put('a/1', 'blue');
  store.apply({
    type: 'delete',
    target: { start: Buffer.from('a/1'), end: null },
    conditions: [],
    returnPrevious: false,
  });
  return store;
}

test('in a pipe, each revision is one JSON object on a line', async () => {
  await using store = await storeWithHistory();
  const { code, out, err } = await quorate(store, 'watch a/ --from 1 --limit 3 --previous');
  expect({ code, err }).toEqual({ code: 0, err: '' });
  expect(
    out
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line)),
  ).toMatchObject([
    { type: 'changes', revision: 2, events: [{ type: 'put', key: 'a/1', value: 'red', version: 1 }] },
    { type: 'changes', revision: 4, events: [{ type: 'put', value: 'blue', previous: { value: 'red' } }] },
    { type: 'changes', revision: 5, events: [{ type: 'delete', key: 'a/1', previous: { value: 'blue' } }] },
  ]);
});

test('on a terminal, each change is one line', async () => {
  await using store = await storeWithHistory();
  const { out } = await quorate(store, 'watch --key a/1 --from 3 --limit 2 --previous -o table');
  expect(out).toBe('4  put     a/1  blue  (was red)\n5  delete  a/1  (was blue)\n');
});

test('watch --snapshot prints the existing keys first, and they do not count toward --limit', async () => {
  await using store = await storeWithHistory();
  const watching = quorate(store, 'watch --snapshot --limit 1 --filter deletes -o table');
  await store.node.waitForMessage('watch');
  store.apply({
    type: 'delete',
    target: { start: Buffer.from('b/1'), end: null },
    conditions: [],
    returnPrevious: false,
  });
  expect((await watching).out).toBe('5  is      b/1  other\n6  delete  b/1\n');
});

test('contradicting options are rejected, and an error about removed history contains the first available revision', async () => {
  await using store = await storeWithHistory();
  for (const line of ['watch a --key a', 'watch a --from 3 --snapshot', 'watch --filter some']) {
    expect(await quorate(store, line)).toMatchObject({ code: 2, out: '' });
  }
  store.apply({ type: 'compact', revision: 4 });
  const { code, err } = await quorate(store, 'watch a/ --from 2');
  expect(code).toBe(1);
  expect(err).toMatch(/^error\[COMPACTED\]: .*revision is 4; restart from a snapshot\nhint: /u);
});
