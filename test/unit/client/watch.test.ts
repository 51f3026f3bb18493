import { expect, expectTypeOf, test } from 'vitest';

import { connect, type Db, json, type Watch, type WatchBatch } from '../../../src/client/index.ts';
import { ignoreStalls } from '../../support/ignore-stalls.ts';
import { failedResponse, ScriptedNode } from './scripted-node.ts';
import { StoreNode } from './store-node.ts';

async function withStore(use: (db: Db, store: StoreNode) => Promise<void>): Promise<void> {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await use(db, store);
}

/** Formats a batch as `5: a=x, -b`, and names snapshots and progress. */
function shown({ type, revision, events }: WatchBatch<unknown>): string {
  const each = events.map(({ key, entry }) => (entry === undefined ? `-${key}` : `${key}=${entry.text()}`));
  return `${type === 'changes' ? '' : `${type} `}${revision}: ${each.join(', ')}`.trim();
}

/** Returns after this number of batches. */
async function take(watch: Watch<unknown>, count: number): Promise<readonly string[]> {
  const heard: string[] = [];
  for await (const batch of watch) {
    heard.push(shown(batch));
    if (heard.length === count) break;
  }
  return heard;
}

test('a watch without the from option gets all writes after the call, even in the same tick, and none before it', async () => {
  await withStore(async (db) => {
    await db.put('a', 'before');
    const watch = db.watch({ prefix: '' });
    const writes = Promise.all([db.put('a', 'after'), db.delete('a')]);
    expect(await take(watch, 2)).toEqual(['3: a=after', '4: -a']);
    await writes;
    expect(await watch.started()).toBe(3);
  });
});

// Guarantees: DATA-4, READ-4
test('a watch from a past revision returns the history since then, with one batch per revision', async () => {
  await withStore(async (db) => {
    await db.put('a', '1');
    await db.txn({ do: [{ put: 'a', value: '2' }, { delete: 'b' }, { put: 'c', value: '3' }] });
    await db.put('z', '4');
    expect(await take(db.watch({ start: 'a', end: 'd' }, { from: 1 }), 2)).toEqual(['2: a=1', '3: a=2, c=3']);
    expect(await take(db.watch('c', { from: 1 }), 1)).toEqual(['3: c=3']);
    expect(await take(db.watch({ prefix: '' }, { from: 3, filter: 'puts' }), 2)).toEqual([
      '3: a=2, c=3',
      '4: z=4',
    ]);
  });
});

test('the changes after a snapshot begin with the first write after its revision', async () => {
  await withStore(async (db, store) => {
    await db.put('a', 'old');
    const { watch: serve } = store.node.script;
    store.node.script = {
      ...store.node.script,
      watch: (message, to) => {
        serve?.(message, to);
        store.put('a', 'newest');
      },
    };
    const heard: string[] = [];
    for await (const batch of db.watch('a', { from: 'snapshot' })) {
      heard.push(shown(batch));
      if (batch.type === 'changes') break;
      store.put('a', 'new');
    }
    expect(heard).toEqual(['snapshot 2: a=old', '3: a=new']);
  });
});

test('a watch from a snapshot marks the last page, also an empty one, and then delivers the later changes', async () => {
  await withStore(async (db, store) => {
    for (const key of ['a', 'b', 'c']) await db.put(key, key);
    const heard: string[] = [];
    for await (const batch of db.watch({ prefix: '' }, { from: 'snapshot' })) {
      // Another client writes between two pages.
      if (heard.length === 0) store.put('a', 'new');
      heard.push(`${shown(batch)}${batch.type === 'snapshot' && batch.isLast ? '.' : ''}`);
      if (batch.type === 'changes') break;
    }
    expect(heard).toEqual(['snapshot 4: a=a, b=b', 'snapshot 4: c=c.', '5: a=new']);
    expect(await take(db.watch('none', { from: 'snapshot' }), 1)).toEqual(['snapshot 5:']);
  });
});

test('a watch that has begun its snapshot does not time out if the node is slow to start the stream of changes', async () => {
  ignoreStalls();
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url, { timeoutMs: 1_000 });
  await db.put('a', 'old');
  const watch = db.watch('a', { from: 'snapshot', timeoutMs: 1_000 });
  await watch.started();
  const { watch: serve } = store.node.script;
  const held: (() => void)[] = [];
  store.node.script = {
    ...store.node.script,
    watch: (message, to) => void held.push(() => serve?.(message, to)),
  };
  const taken = take(watch, 2);
  // A watch that begins at the same time has only the timeout of its caller.
  await expect(take(db.watch('a', { from: 1, timeoutMs: 1_000 }), 1)).rejects.toMatchObject({
    code: 'TIMEOUT',
  });
  for (const each of held) each();
  store.put('a', 'new');
  expect(await taken).toEqual(['snapshot 2: a=old', '3: a=new']);
});

test('a watch that has begun its snapshot waits for the later pages beyond its timeout', async () => {
  ignoreStalls();
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url, { timeoutMs: 1_000 });
  for (const key of ['a', 'b', 'c']) store.put(key, key);
  const held: (() => void)[] = [];
  store.scheduleReadResponse = (respond) => (store.queries.length === 1 ? respond() : held.push(respond));
  const watch = db.watch({ prefix: '' }, { from: 'snapshot', timeoutMs: 1_000 });
  await watch.started();
  await expect(db.get('a')).rejects.toMatchObject({ code: 'TIMEOUT' });
  for (const respond of held) respond();
  expect(await take(watch, 2)).toEqual(['snapshot 4: a=a, b=b', 'snapshot 4: c=c']);
});

test('a watch with previous: true returns the previous record with each change', async () => {
  await withStore(async (db) => {
    await db.put('a', '1');
    await db.put('a', '2');
    await db.delete('a');
    const previous: (string | undefined)[] = [];
    for await (const { events } of db.watch('a', { from: 1, previous: true })) {
      previous.push(events[0]?.previous?.text());
      if (previous.length === 3) break;
    }
    expect(previous).toEqual([undefined, '1', '2']);
  });
});

test('a watch uses the namespace and the codec', async () => {
  await withStore(async (db) => {
    const settings = db.namespace('s/').withCodec(json<{ readonly size: number }>());
    const watch = settings.watch({ prefix: '' }, { from: 1 });
    expectTypeOf(watch).toEqualTypeOf<Watch<{ readonly size: number }>>();
    await db.put('other', 'x');
    await db.put('s/bad', 'no JSON');
    await settings.put('a', { size: 3 });
    await settings.delete('a');
    const keys: string[] = [];
    for await (const { events } of watch) {
      const [event] = events;
      if (event === undefined) continue;
      keys.push(event.key);
      if (event.key === 'bad') expect(() => event.entry?.value).toThrow(/"bad"/u);
      else if (event.type === 'put') expect(event.entry.value.size).toBe(3);
      else break;
    }
    expect(keys).toEqual(['bad', 'a', 'a']);
  });
});

test('leaving the loop, close and a signal end a watch, and its node is notified', async () => {
  await withStore(async (db, store) => {
    const cancels = (): number =>
      store.node.connections.flatMap(({ received }) => received).filter(({ type }) => type === 'cancel')
        .length;
    await db.put('a', '1');
    await take(db.watch('a', { from: 1 }), 1);
    const closed = db.watch('a', { from: 2 });
    const waiting = take(closed, 99);
    await db.get('a');
    closed.close();
    expect(await waiting).toEqual(['2: a=1']);
    const controller = new AbortController();
    const aborted = take(db.watch('a', { from: 2, signal: controller.signal }), 99);
    await db.get('a');
    controller.abort();
    expect(await aborted).toEqual(['2: a=1']);
    expect(await take(db.watch('a', { signal: controller.signal }), 99)).toEqual([]);
    await db.get('a');
    expect(cancels()).toBe(3);
  });
});

test('a watch that is closed before it is iterated is cancelled on its node', async () => {
  await withStore(async (db, store) => {
    {
      await using watch = db.watch('a', { from: 1 });
      await db.get('a');
      expect(watch.status().node).toBe('n1');
    }
    await store.node.waitForMessage('cancel');
  });
});

// Guarantees: SAFETY-6, DATA-4, WATCH-3
test('if the history was removed, the loop fails with the compact revision and an instruction for starting again', async () => {
  await withStore(async (db) => {
    for (const value of ['1', '2', '3']) await db.put('a', value);
    await db.compact(4);
    await expect(take(db.watch('a', { from: 2 }), 1)).rejects.toMatchObject({
      code: 'COMPACTED',
      message: expect.stringContaining('snapshot'),
      details: { compactRevision: 4 },
    });
  });
});

test('invalid arguments and a closed client are reported in the loop', async () => {
  await withStore(async (db) => {
    const wrong: readonly object[] = [{ form: 3 }, { from: 0 }, { filter: 'none' }, { progress: 5 }];
    for (const options of wrong) {
      await expect(take(db.watch('a', options), 1)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
    }
    await db.close();
    await expect(take(db.watch('a', { from: 1 }), 1)).rejects.toMatchObject({ code: 'CLOSED' });
  });
});

test('closing a client with unused watches and caches causes no unhandled rejections', async () => {
  const unowned: unknown[] = [];
  const note = (reason: unknown): number => unowned.push(reason);
  process.on('unhandledRejection', note);
  await withStore(async (db) => {
    const cache = await db.cache({ prefix: '' });
    const watches = [db.watch('a'), db.watch('a', { from: 1 }), db.watch('a', { from: 'snapshot' })];
    await db.close();
    // Unhandled rejections are reported after the turn in which they happen.
    await new Promise((resolve) => setImmediate(resolve));
    expect(() => cache.get('a')).toThrow(expect.objectContaining({ code: 'CLOSED' }));
    expect(watches.map((watch) => watch.status().node)).toEqual([null, null, null]);
  });
  process.off('unhandledRejection', note);
  expect(unowned).toEqual([]);
});

test('of several unread progress reports, only the last one is kept', async () => {
  await using node = await ScriptedNode.start({
    watch: ({ type, id }, to) => {
      if (type !== 'watch') return;
      to.send(...[4, 5, 6].map((revision) => ({ type: 'progress', id, revision }) as const));
    },
  });
  await using db = await connect(node.url);
  expect(await take(db.watch('a', { from: 5, progress: true }), 1)).toEqual(['progress 6:']);
});

test('a watch that is rejected with NO_QUORUM until its deadline fails with that code, not with TIMEOUT', async () => {
  ignoreStalls();
  await using node = await ScriptedNode.start({
    watch: ({ type, id }, to) => {
      if (type === 'watch') to.send(failedResponse(id, 'NO_QUORUM'));
    },
  });
  await using db = await connect(node.url);
  const watch = db.watch('a', { from: 5, timeoutMs: 100 });
  await expect(take(watch, 1)).rejects.toMatchObject({ code: 'NO_QUORUM' });
});

test('writes that wait for a watch to start still fail by their own timeout or abort signal', async () => {
  await using node = await ScriptedNode.start({ write: () => {}, read: () => {} });
  await using db = await connect(node.url, { sessions: false });
  const watch = db.watch('a', { timeoutMs: 60_000 });
  await expect(db.put('a', '1', { timeoutMs: 50 })).rejects.toMatchObject({ code: 'TIMEOUT' });
  const signal = AbortSignal.timeout(20);
  await expect(db.put('a', '1', { signal })).rejects.toMatchObject({ code: 'ABORTED' });
  expect(node.writes).toEqual([]);
  watch.close();
});

test('a loop ends if its watch is closed in the middle of a snapshot', async () => {
  await using store = await StoreNode.start();
  for (const key of ['a', 'b', 'c', 'd', 'e']) store.put(key, '1');
  await using db = await connect(store.node.url);
  const watch = db.watch({ prefix: '' }, { from: 'snapshot' });
  let batches = 0;
  for await (const _ of watch) {
    batches += 1;
    watch.close();
  }
  expect(batches).toBe(1);
});

test('no write overtakes one that waits for the start of a watch', async () => {
  await withStore(async (db) => {
    const watch = db.watch('x');
    const first = db.put('a', 'first');
    await watch.started();
    await Promise.all([first, db.put('a', 'second')]);
    expect((await db.get('a'))?.text()).toBe('second');
    watch.close();
  });
});

test('an idle watch requests progress at least once a minute, so that it can resume after a compaction', async () => {
  const intervalsMs: number[] = [];
  await using node = await ScriptedNode.start({
    watch: (message, to) => {
      if (message.type !== 'watch') return;
      intervalsMs.push(message.progressMs);
      to.send({ type: 'progress', id: message.id, revision: 4 });
    },
  });
  await using db = await connect(node.url);
  await take(db.watch('a', { from: 5, progress: 3_600_000 }), 1);
  expect(intervalsMs).toEqual([60_000]);
});

test('a watch with a longer idle time than the protocol supports does not close the connection', async () => {
  await withStore(async (db) => {
    await db.put('a', '1');
    expect(await take(db.watch('a', { from: 1, progress: 2 ** 31 }), 1)).toEqual(['progress 0:']);
  });
});
