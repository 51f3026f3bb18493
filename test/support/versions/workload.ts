/**
 * The writes of a recording. They use every operation, and reach each rule that has differed between two
 * versions, so that a log which replays by other rules gets another digest. Every earlier build in
 * earlier-builds.ts must accept them, except for `steerQueue`.
 */
import assert from 'node:assert/strict';
import type { Db } from 'quorate-kv';

import { ImportWriter } from '../../../src/migration/import-writer.ts';
import type { Compare } from '../../../src/ops/records.ts';
import type { Cluster } from '../harness/cluster.ts';
import type { LocalNode } from '../harness/local-node.ts';
import { waitFor } from '../harness/wait-for.ts';
import { contentsOf } from '../store-contents.ts';
import { WireClient } from '../wire-client.ts';
import { type AppliedState, agreedState, type ClusterReport, type Contents } from './cluster-report.ts';
import { type Checkout, runQuorate, THIS_BUILD } from './earlier-builds.ts';
import { DAY_MS, ScriptedQueue, send, type Worker } from './scripted-queue.ts';

/** Their product exceeds the 250,000 keys that a transaction may examine from directory format 9 on. */
const RANGE_KEYS = 64;
const RANGE_COMPARISONS = 4_000;
const SHORT_TTL_MS = 1_000;
const FIFTEEN_YEARS_MS = 15 * 365 * DAY_MS;

/** The options of a cluster that runs the workload, or that opens its data. */
export const WORKLOAD_CLUSTER = {
  name: 'kept',
  args: ['--history-retention-ms', String(30 * DAY_MS), '--max-txn-ops', String(RANGE_COMPARISONS)],
} as const;

/** The keys at a revision in the middle of the workload. */
export interface RestorePoint extends Pick<Contents, 'entries'> {
  readonly revision: number;
}

/** What the nodes reported at the end of a recording. Its contents are in a file of their own. */
export interface RecordedState extends Omit<AppliedState, 'leader'>, Omit<ClusterReport, 'contents'> {
  /** As `quorate inspect state` printed it for the whole log. */
  readonly digest: string;
  /** The index of the nodes' snapshot, which precedes the workload. Absent if they have none. */
  readonly snapshotIndex?: number;
  readonly restorePoint: RestorePoint;
}

/**
 * Runs the workload on an empty cluster of `build`, whose leader changes once. Nothing that it leaves behind
 * expires within a day.
 */
export async function runWorkload(cluster: Cluster, build: Checkout): Promise<RestorePoint> {
  const quorate = (...args: string[]) => runQuorate(build, ...args, '--endpoints', cluster.endpoints);
  const [node = assert.fail('no node runs')] = cluster.alive;
  const db = await cluster.connect();
  await withWire(node, importKeys);
  await withWire(node, (wire) => examineManyKeys(wire, db));
  await writeKeys(db);
  // With a session, a lock sends an ordered write, which builds before 0.3.0 reject.
  await writeWithFence(await cluster.connect({ sessions: false }));
  await addUser(node);
  await withWire(node, (wire) => useSessionsAndLeases(wire, db));
  await quorate('member', 'add', 'n9');
  await quorate('member', 'remove', 'n9');
  await waitFor('a transfer', () => quorate('transfer'));
  // A write without a session would fail if its node did not know the new leader yet.
  await agreedState(cluster.alive);
  const restorePoint = await withWire(node, (wire) => workOnJobs(wire, db));
  if (build === THIS_BUILD) await withWire(node, (wire) => steerQueue(wire, db));
  await db.put('text', 'third');
  await db.touch('counter', { ttlMs: DAY_MS });
  await db.txn({ do: [{ put: 'both', value: '1' }, { delete: 'bytes' }] });
  await db.close();
  await agreedState(cluster.alive);
  return restorePoint;
}

/** Uses one connection to the node, for the operations that the SDK does not offer. */
export async function withWire<T>(node: LocalNode, work: (wire: WireClient) => Promise<T>): Promise<T> {
  const wire = await WireClient.open(node);
  try {
    return await work(wire);
  } finally {
    wire.close();
  }
}

/**
 * Increments `examined` in a transaction that examines more than 250,000 keys. Returns whether the cluster's
 * rules allow that.
 */
export async function incrementAfterManyKeys(wire: WireClient): Promise<boolean> {
  const exists: Compare = {
    target: { start: Buffer.from('r/'), end: Buffer.from('r0') },
    operator: '>',
    operand: { type: 'version', number: 0 },
  };
  const when = Array.from({ length: RANGE_COMPARISONS }, () => exists);
  const step = { type: 'increment', key: Buffer.from('examined'), by: 1n } as const;
  const { response } = await wire.write({ type: 'txn', when, do: [step], otherwise: [] }, 30_000);
  if (response.type === 'txn' && response.succeeded) return true;
  assert.partialDeepStrictEqual(response, { failure: { cause: { code: 'TOO_MANY_OPERATIONS' } } });
  return false;
}

/** Only an empty cluster accepts an import. */
async function importKeys(wire: WireClient): Promise<void> {
  const importer = (id: bigint) =>
    new ImportWriter(id, async (operation) => {
      await send(wire, operation);
    });
  await importer(1n).begin();
  await send(wire, { type: 'importAbort' });
  const writer = importer(2n);
  await writer.begin();
  const imported = { value: Buffer.from('x'), createRevision: 2, modRevision: 2, version: 1, lease: 0n };
  for (let at = 0; at < RANGE_KEYS; at += 1) await writer.put({ ...imported, key: Buffer.from(`r/${at}`) });
  await writer.finish(5, { ifRevision: 0, changes: [] });
}

async function examineManyKeys(wire: WireClient, db: Db): Promise<void> {
  await incrementAfterManyKeys(wire);
  const { revision } = await db.put('compacted', 'x');
  await send(wire, { type: 'compact', revision });
}

async function writeKeys(db: Db): Promise<void> {
  await db.put('text', 'first');
  await db.put('text', 'second', { ifVersion: 1 });
  await db.put('bytes', Uint8Array.of(0, 255, 10));
  await db.put('deleted', 'x');
  await db.delete('deleted');
  await db.increment('counter', 41n);
  await db.increment('counter');
  await db.leases.grant({ ttlMs: DAY_MS, id: 4_711n });
  await db.put('leased', 'x', { lease: 4_711n });
  await db.leases.setLimit(60_000);
  await db.put('expiring', 'x', { ttlMs: DAY_MS });
  await db.increment('expiring counter', 1, { ttlMs: DAY_MS });
  await db.queue('jobs').push('later', { type: 'mail', delayMs: DAY_MS, dedupId: 'once', dedupMs: DAY_MS });
}

async function writeWithFence(db: Db): Promise<void> {
  const lock = await db.lock('nightly', { ttlMs: DAY_MS });
  await db.fences.set('nightly/', { lock: 'nightly' });
  await db.fences.set('weekly/', { lock: 'nightly' });
  await db.fences.remove('weekly/');
  await db.put('nightly/state', 'done', { fence: lock });
  await lock.release();
}

async function addUser({ client }: LocalNode): Promise<void> {
  for (const [call, request] of Object.entries({
    'role/add': { name: 'reader' },
    'role/grant': { name: 'reader', perm: { permType: 'READ', key: btoa('text') } },
    'user/add': { name: 'ann', password: 'only for tests' },
    'user/grant': { user: 'ann', role: 'reader' },
  })) {
    const url = `http://${client}/v3/auth/${call}`;
    const response = await fetch(url, { method: 'POST', body: JSON.stringify(request) });
    if (!response.ok) throw new Error(`${call}: ${await response.text()}`);
  }
}

/** Also lets a session, a lease and a key expire, and writes to the tables that only nodes use. */
async function useSessionsAndLeases(wire: WireClient, db: Db): Promise<void> {
  const { session } = await send(wire, { type: 'sessionOpen', ttlMs: SHORT_TTL_MS });
  await send(wire, { type: 'sessionRenew', ids: [session] });
  await send(wire, { type: 'resolve', session, sequence: 1 });
  await send(wire, { type: 'leaseRenew', ids: [4_711n] });
  await send(wire, { type: 'loginRenew', userId: 1n, ids: [7n], expiresAtMs: Date.now(), ttlMs: DAY_MS });
  const details = Buffer.from('{}');
  await send(wire, { type: 'eventLogWrite', kind: 1, atMs: Date.now(), minGapMs: 0, details });
  // These expire after the session, so its expiry is in the log when they are gone.
  const { lease } = await send(wire, { type: 'leaseGrant', id: 0n, ttlMs: 2 * SHORT_TTL_MS });
  await db.put('short/leased', 'x', { lease });
  await db.put('short/expiring', 'x', { ttlMs: SHORT_TTL_MS });
  await waitFor('the keys to expire', async () => (await db.count({ prefix: 'short/' })) === 0 || undefined);
}

/**
 * Gives single jobs and a burst to new workers, and returns those. They become idle in the order of this
 * table, so each rule for the choice of workers wakes another.
 *
 *   worker    jobs   is
 *   first     2      the longest idle
 *   second    0      the least busy
 *   third     4
 *   fourth    1      the one with the newest lease
 */
export async function shareJobs(queue: ScriptedQueue): Promise<Worker[]> {
  const workers = [];
  for (const load of [2, 0, 4, 1]) {
    const worker = await queue.addWorker();
    workers.push(worker);
    if (load === 0) continue;
    await queue.push(load);
    await queue.take(worker, load);
  }
  for (const worker of workers) await queue.take(worker);
  // Single jobs, and a burst.
  for (const count of [1, 1, 10]) {
    await queue.push(count);
    await queue.respondToWakeups();
  }
  return workers;
}

export async function markRestorePoint(db: Db): Promise<RestorePoint> {
  const { revision } = await db.put('restore point', 'x');
  return { revision, entries: (await contentsOf(db)).entries };
}

async function workOnJobs(wire: WireClient, db: Db): Promise<RestorePoint> {
  const queue = new ScriptedQueue(db, wire, 'work');
  const workers = await shareJobs(queue);
  const restorePoint = await markRestorePoint(db);

  await queue.push(1, { schedule: 'nightly', occurrenceMs: 1_800_000_000_000 });
  await queue.ignoreWakeups();
  for (const worker of workers) await queue.take(worker);

  const [first, , third] = workers;
  assert(first !== undefined && third !== undefined);
  // From format 10 on, a take wakes workers for the jobs that it leaves.
  await queue.push(1);
  await queue.dropWakeups();
  await queue.take(third, 0);
  await queue.respondToWakeups();
  for (const worker of workers) await queue.take(worker);

  await queue.take(third, 0, ['dead', 'dead', 'failed', 'givenBack']);
  await queue.respondToWakeups();
  const [dead = assert.fail('no job is dead')] = await Array.fromAsync(db.queue('work').deadLetters());
  await db.queue('work').retry(dead.id);
  await queue.respondToWakeups();
  await queue.take(first, 0, ['done']);
  await send(wire, { type: 'leaseRevoke', id: first.lease });
  await queue.respondToWakeups();

  await queue.push(1, { runAtMs: Date.now() + FIFTEEN_YEARS_MS }, FIFTEEN_YEARS_MS);
  const { delayed } = await db.queue('work').counts();
  await queue.push(1, {}, 1);
  await waitFor(
    'the delay to end',
    async () => (await db.queue('work').counts()).delayed === delayed || undefined,
  );
  await queue.respondToWakeups();
  return restorePoint;
}

/** Uses what level 0.4 adds to queues: a pause with a worker that asks, and the last job of a schedule. */
async function steerQueue(wire: WireClient, db: Db): Promise<void> {
  const queue = new ScriptedQueue(db, wire, 'steered');
  const steered = db.queue('steered');
  // The next job of a real schedule would become due while the recording ages.
  await db.put('~queue/steered#schedule/nightly', '');
  await steered.pause();
  await queue.push(2, { schedule: 'nightly', occurrenceMs: 1_800_000_000_000 });
  const worker = await queue.addWorker();
  await queue.take(worker);
  await steered.resume();
  await queue.take(worker);
  await queue.take(worker, 0, ['dead', 'done']);
  await steered.pause();
}
