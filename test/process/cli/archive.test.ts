/** `snapshot save --every --log`, `verify` and `restore` of its directory, with real processes. */
import { randomInt } from 'node:crypto';
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { expect, test } from 'vitest';

import { QuorateError } from '../../../src/client/index.ts';
import { filterFilesByKind } from '../../../src/restore/archive/archive-directory.ts';
import { findRanges, readCatalog } from '../../../src/restore/archive/catalog.ts';
import { LocalArchiveDirectory } from '../../../src/restore/archive/local-directory.ts';
import {
  type ArchiveCheckpoint,
  pageCheckpoint,
  readLogFile,
} from '../../../src/restore/archive/log-file.ts';
import { openOfflineDirectory } from '../../../src/restore/inspection/offline-directory.ts';
import { replayDirectory } from '../../../src/restore/inspection/replay.ts';
import { type Cluster, type Database, startCluster } from '../../support/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { report } from '../../support/report.ts';
import { testOverTrials } from '../../support/trials/trials.ts';
import { startZones } from '../../support/zones.ts';
import { ALL, Store, text } from '../../unit/kv/store.ts';
import { quorate, RunningCommand } from './cli-process.ts';
import { planRestored } from './restored-cluster.ts';

const ONE_NODE = ['--peers', 'n1=127.0.0.1:7401'];
const KEYS = 300;

async function newDirectory(cluster: Cluster): Promise<string> {
  const dir = path.join(cluster.backend.dir, 'archive');
  await mkdir(dir);
  return dir;
}

function jobArguments(dir: string, cluster: Cluster, every = '1h', keep = '28'): readonly string[] {
  return [
    'snapshot',
    'save',
    dir,
    '--every',
    every,
    '--keep',
    keep,
    '--log',
    '--endpoints',
    cluster.endpoints,
  ];
}

async function archived(dir: string, revision: number): Promise<void> {
  await waitFor(`revision ${revision} in the archive`, async () => {
    const catalog = await readCatalog(new LocalArchiveDirectory(dir), { check: 'summaries' });
    return findRanges(catalog).some(({ lastRevision }) => lastRevision >= revision) || undefined;
  });
}

async function recordsOf(db: Database, revision?: number): Promise<readonly string[]> {
  const records: string[] = [];
  for await (const entry of db.scan(
    { prefix: 'app/' },
    revision === undefined ? {} : { atRevision: revision },
  )) {
    records.push([entry.key, entry.text(), entry.createRevision, entry.modRevision, entry.version].join());
  }
  return records;
}

/** Restores with the command line, and reads the records from the new data directory. */
async function restoredRecords(dir: string, ...target: readonly string[]): Promise<readonly string[]> {
  const output = `${dir}.restored`;
  const restored = await quorate(['snapshot', 'restore', dir, ...target, ...ONE_NODE, '--dir', output]);
  expect(restored, restored.err).toMatchObject({ code: 0 });
  try {
    await using directory = await openOfflineDirectory(path.join(output, 'n1'));
    const { machine } = await replayDirectory(directory, false);
    const records = new Store(machine).scan(ALL).records.filter(({ key }) => text(key).startsWith('app/'));
    const described = records.map(({ key, value, createRevision, modRevision, version }) =>
      [text(key), text(value), createRevision, modRevision, version].join(),
    );
    machine.close();
    return described;
  } finally {
    await rm(output, { recursive: true });
  }
}

test('a deletion is undone by a restore to the revision before it', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const dir = await newDirectory(cluster);
  const db = await cluster.connect();
  await using job = new RunningCommand(jobArguments(dir, cluster));
  await job.waitForStderr(/the log archive is up to date/u);
  const { revision } = await db.put('app/config', 'precious');
  await db.delete('app/config');
  const statusOf = async (query: string, headers: Record<string, string> = { 'quorate-request': '1' }) =>
    (await fetch(`http://${cluster.nodes[0]?.client}/v1/log${query}`, { headers })).status;
  const statuses = [statusOf('?after=0'), statusOf('?after=0', {}), statusOf(''), statusOf('?after=1000000')];
  expect(await Promise.all(statuses)).toEqual([200, 403, 400, 400]);
  // A job that is stopped fetches the last writes first.
  job.signal('SIGTERM');
  expect(await job.ended).toMatchObject({ code: 0 });
  expect(await restoredRecords(dir, '--revision', String(revision))).toEqual(await recordsOf(db, revision));
});

test('a restarted node still misses an archive that has stopped, until a backup is saved by hand', {
  tags: ['long'],
}, async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const dir = await newDirectory(cluster);
  const node = cluster.node('n1');
  {
    await using job = new RunningCommand(jobArguments(dir, cluster));
    await job.waitForStderr(/the log archive is up to date/u);
  }
  await node.stop();
  await node.start();
  await (await cluster.connect()).get('a');
  expect((await node.status()).archiveMsAgo).toEqual(expect.any(Number));
  await quorate(['snapshot', 'save', `${dir}.snapshot`, '--endpoints', cluster.endpoints]);
  expect((await node.status()).archiveMsAgo).toBeNull();
});

/**
 * Sixteen writers that put, delete and increment a few keys, and note when each revision was acknowledged.
 */
class MixedLoad {
  readonly acknowledged: { readonly revision: number; readonly timeMs: number }[] = [];
  readonly #writers: readonly Promise<void>[];
  #isStopped = false;

  constructor(db: Database) {
    this.#writers = Array.from({ length: 16 }, () => this.#write(db));
  }

  /** Waits until this many more writes are acknowledged. */
  async advance(count: number): Promise<void> {
    const wanted = this.acknowledged.length + count;
    await waitFor(`${count} more writes`, () => this.acknowledged.length >= wanted || undefined);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#writers);
  }

  async #write(db: Database): Promise<void> {
    while (!this.#isStopped) {
      const key = `app/${randomInt(KEYS)}`;
      try {
        const { revision } = await (randomInt(4) === 0
          ? db.delete(key)
          : db.put(key, `value ${randomInt(1e9)}`));
        this.acknowledged.push({ revision, timeMs: Date.now() });
      } catch (error) {
        if (!QuorateError.is(error)) throw error;
      }
    }
  }
}

async function marksIn(directoryPath: string): Promise<readonly ArchiveCheckpoint[]> {
  const dir = new LocalArchiveDirectory(directoryPath);
  const files = filterFilesByKind(await dir.list(), 'log', 'log.open').map((name) => readLogFile(dir, name));
  return (await Promise.all(files)).flatMap(
    (file) => file?.pages.flatMap((page) => pageCheckpoint(page) ?? []) ?? [],
  );
}

// Guarantees: RESTORE-3
testOverTrials(
  'under load, with kills of nodes and of the job, a restore equals a scan at its revision, and a flipped bit is rejected',
  { tags: ['long'], timeout: 400_000 },
  async (bound) => {
    await using sites = await startZones('abc');
    const { cluster } = sites;
    const dir = await newDirectory(cluster);
    const db = await cluster.connect();
    const lagsMs: number[] = [];
    await using load = new MixedLoad(db);
    await using _ = await db.lock('held');
    for (const role of ['leader', 'follower', 'leader'] as const) {
      await using job = new RunningCommand(jobArguments(dir, cluster, '5s'));
      await job.waitForStderr(/the log archive is up to date/u);
      const from = load.acknowledged.length;
      await load.advance(200);
      // The job reads from the first follower.
      const [node = await cluster.leader()] = role === 'follower' ? await cluster.followers() : [];
      await cluster.kill9(node);
      await load.advance(200);
      await cluster.restart(node);
      await load.advance(200);
      const watched = load.acknowledged.slice(from);
      await archived(dir, Math.max(...watched.slice(-100).map(({ revision }) => revision)));
      job.signal('SIGKILL');
      const marks = await marksIn(dir);
      for (const { revision, timeMs } of watched) {
        lagsMs.push((marks.find((mark) => mark.revision >= revision)?.timeMs ?? Date.now()) - timeMs);
      }
    }
    await load[Symbol.asyncDispose]();
    const { revision: last } = await db.put('app/last', 'write');
    await using job = new RunningCommand(jobArguments(dir, cluster));
    await archived(dir, last);
    job.signal('SIGTERM');
    await job.ended;

    lagsMs.sort((a, b) => a - b);
    const [p50, p99, max] = [0.5, 0.99, 1].map((share) => lagsMs[Math.ceil(share * lagsMs.length) - 1]);
    report(`the archive's lag over ${lagsMs.length} writes: p50 ${p50} ms, p99 ${p99} ms, at most ${max} ms`);
    bound(() => expect(max).toBeLessThanOrEqual(2_000));

    const verified = await quorate(['snapshot', 'verify', dir]);
    expect(verified, verified.err).toMatchObject({ code: 0 });
    const ranges = verified.out.trim().split('\n');
    bound(() => expect(ranges, 'the archive has no gap').toHaveLength(1));
    const [from = 0, to = 0] = (ranges.at(-1) ?? '').split(' ').map(Number);
    expect(to).toBeGreaterThanOrEqual(last);
    for (const revision of Array.from({ length: 20 }, () => randomInt(from, to + 1))) {
      const restored = await restoredRecords(dir, '--revision', String(revision));
      expect(restored, `revision ${revision}`).toEqual(await recordsOf(db, revision));
    }

    const { restore, ...planned } = await planRestored(dir, cluster);
    await using fresh = planned.fresh;
    expect(await quorate(restore)).toMatchObject({ code: 0 });
    await fresh.startAll();
    expect(await recordsOf(await fresh.connect())).toEqual(await recordsOf(db));

    // The last write is in the newest snapshot, or in the log after it.
    const names = await readdir(dir);
    const needed = [...filterFilesByKind(names, 'snapshot'), ...filterFilesByKind(names, 'log')];
    for (const name of needed) {
      const bytes = await readFile(path.join(dir, name));
      bytes[30] = (bytes[30] ?? 0) ^ 4;
      await writeFile(path.join(dir, name), bytes);
    }
    const rejected = { code: 7, err: expect.stringContaining('error[CORRUPT]') };
    expect(await quorate(['snapshot', 'verify', dir])).toMatchObject(rejected);
    const output = ['--dir', `${dir}.none`, ...ONE_NODE];
    expect(await quorate(['snapshot', 'restore', dir, '--revision', String(last), ...output])).toMatchObject(
      rejected,
    );
  },
);

test('a second job is rejected, and the directory is free again after a kill', {
  tags: ['long'],
}, async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const args = jobArguments(await newDirectory(cluster), cluster);
  await using first = new RunningCommand(args);
  await first.waitForStderr(/the log archive is up to date/u);
  const rejected = {
    code: 1,
    out: '',
    err: expect.stringMatching(/"code":"DATA_LOCKED".*another backup job/u),
  };
  expect(await quorate(args)).toMatchObject(rejected);
  expect(await quorate(args.filter((word) => word !== '--log'))).toMatchObject(rejected);
  first.signal('SIGKILL');
  await first.ended;
  await using second = new RunningCommand(args);
  await second.waitForStderr(/the log archive is up to date/u);
});

test('a node retains the log for a lagging job, across snapshots and a restart', {
  tags: ['long'],
}, async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const dir = await newDirectory(cluster);
  const db = await cluster.connect();
  const headers = { 'quorate-request': '1' };
  const writeAndSnapshot = async (): Promise<void> => {
    for (let round = 0; round < 4; round += 1) {
      await db.put('app/a', new Uint8Array(500_000));
      for (const { client } of cluster.nodes) {
        const response = await fetch(`http://${client}/v1/snapshot?confirms`, { headers });
        expect(response.status).toBe(200);
        await response.arrayBuffer();
      }
    }
  };
  const post = { method: 'POST', headers };
  // The job clears this failure after its first heartbeat.
  for (const { client } of cluster.nodes) {
    expect((await fetch(`http://${client}/v1/backup?outcome=IO_FAILED`, post)).status).toBe(200);
  }
  await using job = new RunningCommand(jobArguments(dir, cluster));
  await job.waitForStderr(/the log archive is up to date/u);
  for (const node of cluster.nodes) {
    await waitFor('a heartbeat', async () => (await node.status()).backupFailure === null || undefined);
  }
  const { lastIndex } = await (await cluster.leader()).status();
  job.signal('SIGSTOP');
  await writeAndSnapshot();
  await Promise.all(cluster.nodes.map((node) => node.kill9()));
  await Promise.all(cluster.nodes.map((node) => node.start()));
  await writeAndSnapshot();
  const { revision } = await db.put('app/a', 'last');
  for (const node of cluster.nodes) expect((await node.status()).logBaseIndex).toBeLessThanOrEqual(lastIndex);
  job.signal('SIGCONT');
  await archived(dir, revision);
  job.signal('SIGTERM');
  expect((await job.ended).err).not.toContain('has a gap');
});

test('the job reports a gap after compaction and after a restore, and a target in a gap is rejected', {
  tags: ['long'],
  timeout: 180_000,
}, async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const dir = await newDirectory(cluster);
  const db = await cluster.connect();
  const runJob = async (on: Cluster): Promise<string> => {
    await using job = new RunningCommand(jobArguments(dir, on));
    await job.waitForStderr(/the log archive is up to date/u);
    job.signal('SIGTERM');
    return (await job.ended).err;
  };
  await db.put('app/a', 'before the gap');
  await runJob(cluster);
  const { revision: inGap } = await db.put('app/b', 'in the gap');
  await db.put('app/b', 'after the gap');
  // A node keeps its log from the older of two snapshots on, once the job's pin has expired.
  const file = path.join(cluster.backend.dir, 'by hand');
  const node = await cluster.leader();
  const { lastIndex } = await node.status();
  await waitFor(
    'the compaction of the log',
    async () => {
      await db.delete('nothing');
      await quorate(['snapshot', 'save', file, '--endpoints', cluster.endpoints]);
      return (await node.status()).logBaseIndex >= lastIndex || undefined;
    },
    90_000,
  );
  expect(await runJob(cluster)).toMatch(/"code":"COMPACTED","hint":"the log archive has a gap/u);
  const gap = new RegExp(
    `^warning: the log archive has a gap: revisions ${inGap} to ${inGap} of .*\\n$`,
    'u',
  );
  expect(await quorate(['snapshot', 'verify', dir])).toMatchObject({
    code: 0,
    err: expect.stringMatching(gap),
  });

  const { restore, ...planned } = await planRestored(dir, cluster);
  await using fresh = planned.fresh;
  expect(await quorate([...restore, '--revision', String(inGap)])).toMatchObject({
    code: 2,
    err: expect.stringContaining(`does not contain revision ${inGap}`),
  });
  expect(await quorate(restore)).toMatchObject({ code: 0 });
  await fresh.startAll();
  const next = await fresh.connect();
  await next.put('app/c', 'in the new cluster');
  expect(await runJob(fresh)).toMatch(/"code":"WRONG_CLUSTER".*the cluster ID changed/u);
  const verified = await quorate(['snapshot', 'verify', dir]);
  expect(verified.out.trim().split('\n')).toHaveLength(3);
  expect(verified.err, 'another cluster is no gap').toMatch(gap);
  expect(await restoredRecords(dir, '--history', next.status().clusterId ?? '')).toEqual(
    await recordsOf(next),
  );
});

test('the job follows a recovery, and both clusters can be restored', { tags: ['long'] }, async () => {
  await using cluster = await startCluster();
  const dir = await newDirectory(cluster);
  const db = await cluster.connect();
  await using job = new RunningCommand(jobArguments(dir, cluster));
  await job.waitForStderr(/the log archive is up to date/u);
  const { revision } = await db.put('app/a', 'before');
  const before = await recordsOf(db);
  await archived(dir, revision);
  for (const node of cluster.nodes.slice(1)) await cluster.kill9(node);
  await waitFor('the recovery', async () => {
    const { code } = await quorate(['recover', '--accept-loss', '--endpoints', cluster.endpoints]);
    return code === 0 || undefined;
  });
  await job.waitForStderr(/"code":"WRONG_CLUSTER".*the cluster ID changed/u);
  const recoveredCluster = await cluster.connect({ only: cluster.nodes.slice(0, 1) });
  await archived(dir, (await recoveredCluster.put('app/b', 'after')).revision);
  expect(await restoredRecords(dir, '--revision', String(revision))).toEqual(before);
  expect(await restoredRecords(dir, '--history', recoveredCluster.status().clusterId ?? '')).toEqual(
    await recordsOf(recoveredCluster),
  );
});
