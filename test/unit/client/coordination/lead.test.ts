/** How a leadership of `lead` ends (docs/guide/leader-election.md#when-leadership-ends). */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';

import { connect, type Db, type Leadership, QuorateError } from '../../../../src/client/index.ts';
import { waitFor } from '../../../support/harness/wait-for.ts';
import { leftoverKeysAndLeases, waitForContenders } from '../../../support/wait-queues.ts';
import { StoreNode } from '../store-node.ts';

async function setUp() {
  const store = await StoreNode.start();
  const db = await connect(store.node.url);
  const other = await connect(store.node.url);
  onTestFinished(async () => {
    await Promise.all([db.close(), other.close()]);
    await store[Symbol.asyncDispose]();
  });
  return { db, other };
}

/** Starts a candidate whose function returns immediately, like one that starts a cron job. */
function startCandidate(db: Db, name: string, events: string[]) {
  const stop = new AbortController();
  const leaderships: Leadership[] = [];
  const work = (leadership: Leadership, signal: AbortSignal): void => {
    leaderships.push(leadership);
    events.push(`${name} starts`);
    signal.addEventListener('abort', () => events.push(`${name} stops`));
  };
  const ended = db.election('e').lead(name, work, { signal: stop.signal });
  return { stop, ended, elected: (count = 1) => waitFor(`${name} leads`, () => leaderships[count - 1]) };
}

test.each<[string, (leadership: Leadership, db: Db, stop: AbortController) => unknown]>([
  ['resign', (leadership) => leadership.resign()],
  ['release', (leadership) => leadership.release()],
  ['disposal', (leadership) => leadership[Symbol.asyncDispose]()],
  ['close', (_, db) => db.close()],
  ['an abort', (_, _db, stop) => stop.abort()],
])('a function that has returned leads until %s, and stops before the next leader starts', async (_, end) => {
  const { db, other } = await setUp();
  const events: string[] = [];
  const first = startCandidate(db, 'a', events);
  const leadership = await first.elected();
  expect(events).toEqual(['a starts']);
  const second = startCandidate(other, 'b', events);
  await waitForContenders(db, '~election/e#', 2);

  await end(leadership, db, first.stop);
  await Promise.all([first.ended, second.elected()]);
  expect(events).toEqual(['a starts', 'a stops', 'b starts']);
});

test('a function is called again after a loss, and its old handle has no effect', async () => {
  const { db, other } = await setUp();
  const events: string[] = [];
  const { elected } = startCandidate(db, 'a', events);
  const old = await elected();
  expect(await other.forceRelease('e', old.token, { kind: 'election' })).toBe(true);
  await elected(2);
  await old.resign();
  expect(events).toEqual(['a starts', 'a stops', 'a starts']);
});

test('resign inside the function aborts its signal while the lease is held, and ends lead', async () => {
  const { db } = await setUp();
  const seen: unknown[] = [];
  await db.election('e').lead('a', async (leadership, signal) => {
    signal.addEventListener('abort', () => seen.push(signal.reason.message, leadership.remainingMs > 0));
    await leadership.resign();
    seen.push(await leftoverKeysAndLeases(db));
  });
  expect(seen).toEqual(['election "e" was resigned', true, []]);
});

test.each<[string, (signal: AbortSignal, db: Db, fence: Leadership) => unknown]>([
  ['a sleep', (signal) => sleep(60_000, undefined, { signal })],
  ['throwIfAborted', (signal) => once(signal, 'abort').then(() => signal.throwIfAborted())],
  ['a call with the signal', (signal, db) => db.queue('empty').take({ signal })],
  ['a fenced write', (signal, db, fence) => once(signal, 'abort').then(() => db.put('a', '', { fence }))],
])('lead resolves if resigning makes %s fail', async (_, task) => {
  const { db } = await setUp();
  const leading = db
    .election('e')
    .lead('a', (leadership, signal) => Promise.all([task(signal, db, leadership), leadership.resign()]));
  await expect(leading).resolves.toBeUndefined();
});

test('resigning in a finally block does not hide the failure of one-time work', async () => {
  const { db } = await setUp();
  const failure = new QuorateError('NO_QUORUM', 'no leader');
  const leading = db.election('e').lead('a', async (leadership) => {
    try {
      throw failure;
    } finally {
      await leadership.resign();
    }
  });
  await expect(leading).rejects.toStrictEqual(failure);
});
