/**
 * @module-tag long
 * @module-tag mount
 */
import { randomBytes } from 'node:crypto';
import { statfs } from 'node:fs/promises';
import { expect, test } from 'vitest';

import { QuorateError } from '../../../src/client/index.ts';
import { caughtUp } from '../../support/agreement.ts';
import type { Cluster, Database, LocalNode } from '../../support/cluster.ts';
import { ClusterOnDisks } from '../../support/cluster-on-disks.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { lostPuts, PutLoad } from '../../support/put-load.ts';
import { milliseconds, report } from '../../support/report.ts';
import { testOverTrials } from '../../support/trials/trials.ts';
import { quorate } from '../cli/cli-process.ts';

const MIB = 1_024 * 1_024;
const RESERVE = 64 * MIB;
/** Less than a test writes. */
const SMALL_RESERVE = 30 * MIB;
/** Below the reserve, and more than a test writes. */
const SHORT = 40 * MIB;
/**
 * An unneeded node stops when it has less than an eighth of its reserve, after three checks of its disk. The
 * data that is written during these seconds must fit on the disk, however fast the machine is.
 */
const LARGE_RESERVE = 384 * MIB;
const NEARLY_FULL = 40 * MIB;
/** src/cli/terminal/exit-codes.ts */
const EXIT_UNHEALTHY = 7;
const MINUTE_MS = 60_000;
/** The limit of row 31 in docs/internals/fault-matrix.md. */
const BACK_MS = 10_000;

// Guarantees: ENV-23
test('on small disks, the history of a large value is compacted before a write is rejected', async () => {
  await using disks = await ClusterOnDisks.start('--disk-reserve-bytes', String(RESERVE));
  const { cluster } = disks;
  for (const node of cluster.nodes) await disks.diskOf(node).leaveFree(RESERVE + 128 * MIB);
  const db = await cluster.connect();
  const { revision } = await db.put('large', 'first');
  // That is three times an eighth of the room, and far below `historyRetentionBytes`.
  for (let rewrite = 0; rewrite < 96; rewrite += 1) await db.put('large', Buffer.alloc(MIB / 2, rewrite));
  await expect(db.get('large', { atRevision: revision })).rejects.toMatchObject({ code: 'COMPACTED' });
});

// Guarantees: QUEUE-16
test('a full store pauses and resumes a queue, and records that the job of a schedule is dead', async () => {
  await using disks = await ClusterOnDisks.start('--disk-reserve-bytes', String(RESERVE));
  const { cluster } = disks;
  const db = await cluster.connect();
  const queue = db.queue('payments');
  await queue.schedule('yearly', { cron: '@yearly' }, 'a');
  await queue.runSchedule('yearly');
  for (const node of cluster.nodes) await disks.diskOf(node).leaveFree(SHORT);
  await waitFor(
    'a full store',
    async () => (await cluster.status(await cluster.leader())).lowDiskMembers.length === 3 || undefined,
  );
  await rejectsPuts(cluster, db);

  expect([await queue.pause(), await db.queue('empty').pause()]).toEqual([true, true]);
  const taken = queue.take();
  await waitFor(
    'an idle worker',
    async () => (await db.count({ prefix: '~queue/payments#idle/' })) || undefined,
  );
  const doctor = await quorate(['doctor', '--endpoints', cluster.endpoints]);
  expect(doctor.out).toContain('queue "payments" is paused; waiting jobs: 1');
  await queue.resume();
  await (await taken).fail('declined', { retry: false });
  expect(await Array.fromAsync(queue.schedules())).toMatchObject([{ lastRun: { status: 'dead' } }]);
  expect(await queue.retryDeadLetters()).toBe(1);
});

// Guarantees: SAFETY-8
testOverTrials(
  'one, two and then three disks fill up: no acknowledged write is lost, deletes work, and puts resume by themselves',
  {},
  async (bound) => {
    await using disks = await ClusterOnDisks.start('--disk-reserve-bytes', String(RESERVE));
    const { cluster } = disks;
    const db = await cluster.connect();
    for (const key of ['old/0', 'old/1']) await db.put(key, 'to be deleted');
    const load = new PutLoad(db);
    await morePuts(load);

    const first = await cluster.leader();
    await disks.diskOf(first).leaveFree(SHORT);
    await waitFor('another leads', async () => ((await cluster.leader()) === first ? undefined : true));
    await morePuts(load);
    expect(load.failures).not.toContain('NO_SPACE');

    const others = cluster.nodes.filter((node) => node !== first);
    for (const [place, node] of others.entries()) {
      await disks.diskOf(node).leaveFree(SHORT);
      await waitFor('all know who is short', async () => {
        const statuses = await Promise.all(cluster.nodes.map((each) => cluster.status(each)));
        return statuses.every(({ lowDiskMembers }) => lowDiskMembers.length === place + 2) ? true : undefined;
      });
      await rejectsPuts(cluster, db);
      await deletes(db, `old/${place}`);
    }
    const acknowledged = load.acknowledged.size;

    const freedAt = performance.now();
    await disks.freeAll();
    await morePuts(load);
    const backMs = performance.now() - freedAt;
    await load.stop();
    report(
      `${acknowledged} puts acknowledged before; served ${milliseconds(backMs)} after there was space again`,
    );
    bound(() => expect(backMs).toBeLessThan(BACK_MS));
    expect(await lostPuts(db, load)).toEqual([]);
    expect(new Set((await caughtUp(cluster)).map(({ digest }) => digest)).size).toBe(1);
  },
);

test('calls that wait for space delay neither deletes nor releases', async () => {
  await using disks = await ClusterOnDisks.start('--disk-reserve-bytes', String(RESERVE));
  const { cluster } = disks;
  const [db, other] = await Promise.all([cluster.connect(), cluster.connect()]);
  for (const key of ['plain', 'checked']) await db.put(key, 'to be deleted');
  const held = await db.lock('held');
  const stop = new AbortController();
  const patient = { timeoutMs: MINUTE_MS, signal: stop.signal };
  // The first attempt conflicts, so the second has the turn for its keys when the store fills up.
  const isFull = Promise.withResolvers<void>();
  let attempts = 0;
  const waiting: Promise<unknown>[] = [
    db.transact(async (tx) => {
      attempts += 1;
      await tx.get('checked');
      tx.put('copy', 'new');
      if (attempts === 1) {
        await other.put('checked', 'changed');
        return;
      }
      for (const node of cluster.nodes) await disks.diskOf(node).leaveFree(SHORT);
      await rejectsPuts(cluster, other);
      isFull.resolve();
    }, patient),
  ];
  await isFull.promise;
  for (let count = 0; count < 2_000; count += 1) {
    waiting.push(db.withLock(`waits/${count}`, () => {}, patient));
  }
  const ended = Promise.allSettled(waiting);
  await waitFor(
    'the leases of the locks',
    async () =>
      ((await cluster.status(await cluster.leader())).tables?.leases.count ?? 0) > 2_000 || undefined,
  );

  await deletes(db, 'plain');
  await held.release();
  expect(await db.count({ prefix: '~lock/' })).toBe(0);
  await db.transact(async (tx) => {
    if ((await tx.get('checked')) !== undefined) tx.delete('checked');
  });
  expect(await db.get('checked')).toBeUndefined();
  stop.abort();
  await ended;
});

test('deleting data frees disk space, also if that data has filled the disks', async () => {
  await using disks = await ClusterOnDisks.start('--disk-reserve-bytes', String(RESERVE));
  const { cluster } = disks;
  const db = await cluster.connect();
  await db.put('kept', 'whole');
  for (const node of cluster.nodes) await disks.diskOf(node).leaveFree(RESERVE + 24 * MIB);
  const value = randomBytes(512 * 1_024);
  for (let at = 0; ; at += 1) {
    const failure = await db.put(`fill/${at}`, value).then(
      () => null,
      (error: unknown) => error,
    );
    if (QuorateError.is(failure) && failure.code === 'NO_SPACE') break;
    expect(failure).toBe(null);
  }
  const { revision } = await db.delete({ prefix: 'fill/' });
  // The values that the deletion replaced are part of the history too.
  await db.compact(revision + 1);
  await waitFor('a put', async () => await db.put('new', value).catch(() => undefined), 20_000);
  expect((await db.get('kept'))?.text()).toBe('whole');
});

test.for<readonly [string, number]>([
  ['all keys', 0],
  ['all keys but those at the end of the scratch file', 24],
])(
  'when values beyond the memory budget have filled the disks, deleting %s brings puts back',
  async ([, kept]) => {
    const budget = ['--memory-budget-bytes', String(MIB), '--snapshot-log-bytes', String(8 * MIB)];
    await using disks = await ClusterOnDisks.start('--disk-reserve-bytes', String(RESERVE), ...budget);
    const { cluster } = disks;
    const db = await cluster.connect();
    const valueOf = (at: number): string => `${at} `.padEnd(MIB / 4, String(at));
    for (let at = 0; at < 320; at += 1) await db.put(`fill/${at}`, valueOf(at));
    for (let at = 0; at < kept; at += 1) await db.put(`kept/${at}`, valueOf(at));
    await caughtUp(cluster);
    for (const node of cluster.nodes) await disks.diskOf(node).leaveFree(RESERVE / 4);
    await rejectsPuts(cluster, db);

    const { revision } = await db.delete({ prefix: 'fill/' });
    await db.compact(revision + 1);
    const compactedAt = performance.now();
    await waitFor('a put', async () => await db.put('new', 'value').catch(() => undefined), 20_000);
    report(`puts are back ${milliseconds(performance.now() - compactedAt)} after the compaction`);
    for (const node of cluster.nodes) {
      await waitFor(`${node.id} uses less space than the deleted values had`, async () => {
        const { blocks, bfree, bsize } = await statfs(disks.diskOf(node).path);
        return (blocks - bfree) * bsize < 80 * MIB ? true : undefined;
      });
    }
    for (let at = 0; at < kept; at += 1) expect((await db.get(`kept/${at}`))?.text()).toBe(valueOf(at));
  },
);

test.for<readonly [string, boolean]>([
  ['what the doctor says brings puts back', false],
  ['also after all nodes were started again', true],
])(
  'when other files leave only half of the reserve free, all keys can be deleted, and %s',
  async ([, restarts]) => {
    await using disks = await ClusterOnDisks.start('--disk-reserve-bytes', String(SMALL_RESERVE));
    const { cluster } = disks;
    const db = await cluster.connect();
    const value = randomBytes(512 * 1_024);
    await Promise.all(
      Array.from({ length: 80 }, (_, at) => db.put(`fill/${at}`, value, { timeoutMs: MINUTE_MS })),
    );
    // A node that is behind still has to write up to 40 MiB. With so little free space it would stop, which
    // is correct.
    await caughtUp(cluster);
    for (const node of cluster.nodes.slice(1)) await disks.diskOf(node).leaveFree(12 * MIB);
    await rejectsPuts(cluster, db);
    await db.delete({ prefix: 'fill/' });
    const deletedAt = performance.now();
    if (restarts) {
      for (const node of cluster.nodes) await node.kill9();
      await cluster.startAll();
    }

    const endpoints = `quorate://${cluster.nodes.map(({ client }) => client).join(',')}`;
    const command = await waitFor('the doctor says what to do', async () => {
      const { out } = await quorate(['doctor', '-o', 'json', '--endpoints', endpoints]);
      const told = out.split('\n').find((line) => line.includes('"disk-full"'));
      return told === undefined ? undefined : /history with quorate ([^"]*)"/u.exec(told)?.[1];
    });
    const { code, err } = await quorate([...command.split(' '), '--endpoints', endpoints]);
    expect([code, err]).toEqual([0, '']);
    await waitFor('a put', async () => await db.put('new', value).catch(() => undefined), MINUTE_MS);
    const backMs = performance.now() - deletedAt;
    report(`puts are back ${milliseconds(backMs)} after the deletion`);
    expect(backMs).toBeLessThan(MINUTE_MS);
  },
);

// Guarantees: ENV-20
test('a node stops before its disk is full, waits when it is started again, and resumes by itself', async () => {
  await using disks = await ClusterOnDisks.start('--disk-reserve-bytes', String(LARGE_RESERVE));
  const { cluster } = disks;
  const db = await cluster.connect();
  const load = new PutLoad(db);
  await morePuts(load);
  const node = await cluster.leader();
  await disks.diskOf(node).leaveFree(NEARLY_FULL);
  expect(await node.exit).toEqual({ code: EXIT_UNHEALTHY, signal: null });
  expect(node.tail(5)).toMatch(
    /"code":"IO_FAILED".*"msg":"only \d+ MiB of disk space left: stopping this node before the disk fills up/u,
  );

  // Restarts the node at once, as a supervisor does.
  node.launch();
  await waitFor('it says what it waits for', async () => {
    const { phase, waitingFor } = await cluster.status(node);
    return phase === 'starting' && waitingFor === 'it needs 96 MiB of free disk space' ? true : undefined;
  });
  await morePuts(load);
  await load.stop();
  await disks.freeAll();
  await node.ready();
  expect(await lostPuts(db, load)).toEqual([]);
  expect(new Set((await caughtUp(cluster)).map(({ digest }) => digest)).size).toBe(1);
});

test('without monitoring, disks fill up completely: the first failed write terminates each node, and no acknowledged write is lost', async () => {
  await using disks = await ClusterOnDisks.start('--disk-reserve-bytes', '0');
  const { cluster } = disks;
  const db = await cluster.connect();
  const load = new PutLoad(db);
  await morePuts(load);
  const [first, ...others] = cluster.nodes;
  if (first === undefined) throw new Error('a cluster of three');
  await disks.diskOf(first).leaveFree(0);
  await expectFullDiskToEnd(first);
  await morePuts(load);
  for (const node of others) await disks.diskOf(node).leaveFree(0);
  // The last node may be without a quorum before its own disk fails. Then it gets no more writes.
  await Promise.race(others.map(expectFullDiskToEnd));
  await load.stop();

  for (const node of cluster.nodes) if (node.alive) await node.kill9();
  await disks.freeAll();
  await cluster.startAll();
  expect(await lostPuts(db, load)).toEqual([]);
  expect(new Set((await caughtUp(cluster)).map(({ digest }) => digest)).size).toBe(1);
});

/** Waits for as many further puts as a healthy cluster commits in a moment. */
async function morePuts(load: PutLoad): Promise<void> {
  const { size } = load.acknowledged;
  await waitFor('puts go on', () => (load.acknowledged.size >= size + 200 ? true : undefined), 20_000);
}

async function rejectsPuts(cluster: Cluster, db: Database): Promise<void> {
  const error = await waitFor('puts are rejected', async () => {
    const outcome: unknown = await db
      .put('one', 'more', { timeoutMs: 300 })
      .catch((thrown: unknown) => thrown);
    return QuorateError.is(outcome) && outcome.code === 'NO_SPACE' ? outcome : undefined;
  });
  expect(error).toMatchObject({ outcome: 'not-applied', retryable: true });
  expect((await cluster.status(await cluster.leader())).rejectsGrowth).toBe(true);
}

async function deletes(db: Database, key: string): Promise<void> {
  expect(await db.delete(key)).toMatchObject({ deleted: 1 });
  expect(await db.get(key)).toBeUndefined();
}

async function expectFullDiskToEnd(node: LocalNode): Promise<void> {
  expect(await node.exit).toEqual({ code: EXIT_UNHEALTHY, signal: null });
  // The first failed write can be one of LevelDB ("No space") or one of Node.js ("no space").
  expect(node.tail(5)).toMatch(/"code":"IO_FAILED".*"msg":".*[Nn]o space left on device/u);
}
