/** The calls that return many items read them in batches, and not with a request for each. */
import { expect, test } from 'vitest';

import { connect } from '../../../src/client/index.ts';
import { StoreNode } from './store-node.ts';

const MIB = 1 << 20;

function names(count: number): string[] {
  return Array.from({ length: count }, (_, index) => String(index).padStart(3, '0'));
}

/** Returns the result of `call`, and the types of the reads that it has sent. */
async function withReads<Result>(store: StoreNode, call: () => Promise<Result>): Promise<[Result, string[]]> {
  const before = store.queries.length;
  const result = await call();
  return [result, store.queries.slice(before).map(({ type }) => type)];
}

test('queue.list reads the payloads of a page with one request', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  store.maxPageRecords = 1_000;
  const queue = db.queue('q');
  await Promise.all(names(130).map((name) => queue.push(name)));
  const [jobs, reads] = await withReads(store, () => Array.fromAsync(queue.list()));
  expect(jobs.map(({ entry }) => entry.text())).toEqual(names(130));
  expect(reads.filter((type) => type === 'get' || type === 'txn')).toEqual(['get', 'get']);
});

test('queue.list leaves out a job that ends between the reads of its state and its payload', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await using other = await connect(store.node.url);
  const { id } = await db.queue('q').push('removed');
  await db.queue('q').push('kept', { type: 'mail' });
  store.scheduleReadResponse = (respond) => {
    store.scheduleReadResponse = (later) => later();
    void other.queue('q').remove(id).then(respond);
  };
  const jobs = await Array.fromAsync(db.queue('q').list());
  expect(jobs.map(({ entry, type, status }) => [entry.text(), type, status])).toEqual([
    ['kept', 'mail', 'waiting'],
  ]);
});

test('listQueues counts separately only the jobs of a queue that a page of keys cuts off', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  // A job has two keys, so the first page ends within the queue 126.
  await Promise.all([...names(130), '126', '126'].map((name) => db.queue(name).push('job')));
  await db.queue('001').push('later', { delayMs: 60_000 });
  const [{ items }, reads] = await withReads(store, () => db.listQueues({ limit: 200 }));
  expect(items.map(({ name, waiting, delayed }) => [name, waiting, delayed])).toEqual(
    names(130).map((name) => [name, name === '126' ? 3 : 1, name === '001' ? 1 : 0]),
  );
  expect(reads).toEqual(['txn', 'txn', 'txn']);
});

test('listLocks reads the contenders of all locks with one request', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  for (const name of names(40)) store.put(`~lock/${name}#1`, name);
  const [{ items }, reads] = await withReads(store, () => db.listLocks());
  expect(items.map(({ name, holders }) => [name, holders[0]?.label])).toEqual(
    names(40).map((name) => [name, name]),
  );
  expect(reads).toEqual(['txn']);
});

// The keys of 25 contenders fit into the page that finds the names, and those of 300 do not.
test.for([25, 300])('listLocks shows the first 20 of %i contenders, and counts all', async (count) => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  for (const prefix of ['~lock/a#', '~semaphore/a#held/', '~semaphore/a#next/']) {
    for (const name of names(count)) store.put(prefix + name, name);
  }
  const list = async (kind: 'lock' | 'semaphore') =>
    (await db.listLocks({ kind })).items.map(({ holders, holderCount, waiting, waitingCount }) => [
      holders.map(({ label }) => label),
      holderCount,
      waiting.map(({ label }) => label),
      waitingCount,
    ]);
  expect(await list('lock')).toEqual([[['000'], 1, names(21).slice(1), count - 1]]);
  expect(await list('semaphore')).toEqual([[names(20), count, names(20), count]]);
});

test('history reads the versions of a page with one request', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  store.maxPageRecords = 1_000;
  for (const name of names(100)) store.put('k', name);
  const [{ versions }, reads] = await withReads(store, () => db.history('k'));
  expect(versions.map(({ entry }) => entry?.text())).toEqual(names(100).toReversed());
  expect(reads).toEqual(['keyHistory', 'txn']);
});

test('a batch whose response is too large is halved, down to a value that exceeds the limit alone', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  store.maxPageRecords = 1_000;
  const sizes = [3, 2, 1, 9 * MIB];
  for (const size of sizes) store.put('k', 'x'.repeat(size));
  const [{ versions }, reads] = await withReads(store, () => db.history('k'));
  expect(versions.map(({ entry }) => entry?.value.length)).toEqual(sizes.toReversed());
  // Batches of four and two fail. The size stays at one, so no further request fails.
  expect(reads.filter((type) => type === 'txn')).toHaveLength(2 + sizes.length);
});

test('a batch whose request is too large is halved', async () => {
  await using store = await StoreNode.start();
  store.node.script = { ...store.node.script, limits: { maxRequestBytes: 4_096 } };
  await using db = await connect(store.node.url);
  store.maxPageRecords = 1_000;
  const key = 'k'.repeat(100);
  for (const name of names(60)) store.put(key, name);
  const [{ versions }, reads] = await withReads(store, () => db.history(key));
  expect(versions.map(({ entry }) => entry?.text())).toEqual(names(60).toReversed());
  expect(reads).toEqual(['keyHistory', 'txn', 'txn']);
});
