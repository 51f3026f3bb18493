/** The SDK's job queues. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Queue } from 'quorate-kv';

import { type Call, fixed, sized } from './contract.ts';
import { assertValue, assertValues } from './steps.ts';

/** Lets a worker finish its previous job and find the queue empty, which it does not report. */
const IDLE_MS = 30;

export const SDK_QUEUES: readonly Call[] = [
  sized('queue: push', ['put'], async ({ db, key, value, timed }) => {
    const { id } = await timed(() => db.queue(key).push(value));
    assert.equal((await db.queue(key).get(id))?.entry.text(), value);
  }),
  sized('queue: take and done', ['commit', 'commit'], async ({ db, key, value, timed }) => {
    const queue = db.queue(key);
    const { id } = await queue.push(value);
    const { entry } = await timed(async () => {
      const job = await queue.take();
      await job.done();
      return job;
    });
    assert.equal(entry.text(), value);
    assert.equal(await queue.get(id), undefined);
  }),
  fixed('queue: push, until an idle worker runs it', ['commit'], async ({ db, other, key, value, timed }) => {
    const stop = new AbortController();
    let started = Promise.withResolvers<string>();
    const working = other
      .queue(key)
      .work((job) => started.resolve(job.entry.text()), { signal: stop.signal });
    await Promise.all([started.promise, db.queue(key).push('first')]);
    await sleep(IDLE_MS);
    started = Promise.withResolvers();
    const [payload] = await timed(() => Promise.all([started.promise, db.queue(key).push(value)]));
    stop.abort();
    await working;
    assert.equal(payload, value);
  }),
  fixed('queue: complete in a transaction', ['commit'], async ({ db, key, value, timed }) => {
    const job = await pushAndTake(db.queue(key), value);
    await timed(() =>
      db.transact((tx) => {
        tx.put(key, value);
        tx.complete(job);
      }),
    );
    await assertValue(db, key, value);
  }),
  sized('queue: fail', ['commit'], async ({ db, key, value, timed }) => {
    const job = await pushAndTake(db.queue(key), value);
    await timed(() => job.fail(new Error('failed'), { retry: false }));
    assert.equal((await db.queue(key).counts()).dead, 1);
  }),
  sized('queue: retry a dead job', ['commit'], async ({ db, key, value, timed }) => {
    const job = await pushAndTake(db.queue(key), value);
    await job.fail(new Error('failed'), { retry: false });
    assert.ok(await timed(() => db.queue(key).retry(job.id)));
  }),
  fixed('queue: remove', ['commit'], async ({ db, key, value, timed }) => {
    const { id } = await db.queue(key).push(value);
    assert.ok(await timed(() => db.queue(key).remove(id)));
  }),
  sized('queue: get', ['get'], async ({ db, key, value, timed }) => {
    const { id } = await db.queue(key).push(value);
    assert.equal((await timed(() => db.queue(key).get(id)))?.entry.text(), value);
  }),
  sized('queue: counts', ['read'], async ({ db, key, items, timed }) => {
    await Promise.all(items.map(({ value }) => db.queue(key).push(value)));
    assert.equal((await timed(() => db.queue(key).counts())).waiting, items.length);
  }),
  sized('queue: list', ['get'], async ({ db, key, items, timed }) => {
    await Promise.all(items.map(({ value }) => db.queue(key).push(value)));
    const jobs = await timed(() => Array.fromAsync(db.queue(key).list()));
    assertValues(
      jobs.map(({ entry }) => entry.text()),
      items,
    );
  }),
  sized('queue: purge', ['commit'], async ({ db, key, items, timed }) => {
    await Promise.all(items.map(({ value }) => db.queue(key).push(value)));
    assert.equal(await timed(() => db.queue(key).purge()), items.length);
  }),
  fixed('queue: schedule', ['commit'], async ({ db, key, value, timed }) => {
    await timed(() => db.queue(key).schedule('yearly', { cron: '0 0 1 1 *' }, value));
    assert.ok(await db.queue(key).unschedule('yearly'));
  }),
  fixed('queue: run a schedule', ['commit'], async ({ db, key, value, timed }) => {
    await db.queue(key).schedule('yearly', { cron: '0 0 1 1 *' }, value);
    const { id } = await timed(() => db.queue(key).runSchedule('yearly'));
    assert.equal((await db.queue(key).get(id))?.schedule?.name, 'yearly');
  }),
  fixed('queue: pause', ['commit'], async ({ db, key, timed }) => {
    assert.ok(await timed(() => db.queue(key).pause()));
  }),
  sized('listQueues', ['get'], async ({ db, key, items, timed }) => {
    await Promise.all(items.map((item) => db.queue(item.key).push(item.value)));
    assert.equal((await timed(() => db.listQueues({ prefix: key }))).items.length, items.length);
  }),
];

async function pushAndTake(queue: Queue, value: string) {
  await queue.push(value);
  return await queue.take();
}
