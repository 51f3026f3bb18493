/**
 * Records the data of this version for the tests of later ones: `node scripts/release/record-version.mjs`
 *
 * Writes to `test/process/upgrade/VERSION`, where VERSION is the highest feature level of this build: the data directory of
 * a node, a backup, the bytes of every message, and what a client read. Uses the built package. Replaces an earlier
 * recording until the changelog has the date of that version. From then on it changes nothing, so a release without a new
 * level, such as a patch release, keeps the data that was released.
 */
import { execFile } from 'node:child_process';
import { cp, mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

import { connect } from 'quorate';

import { Cluster } from '../../test/support/harness/cluster.mjs';
import { contentsOf } from '../../test/support/store-contents.mjs';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const MAIN = path.join(ROOT, 'dist/bin/quorate.js');
const DAY_MS = 24 * 3_600_000;
/** LevelDB's notes for people, and its lock. */
const UNNEEDED = ['LOG', 'LOG.old', 'LOCK'];
const run = promisify(execFile);

const changelog = await readFile(path.join(ROOT, 'CHANGELOG.md'), 'utf8');
const cluster = await Cluster.start({
  nodes: 1,
  name: 'kept',
  args: ['--history-kept-ms', String(30 * DAY_MS)],
});
try {
  const [n1] = cluster.nodes;
  if (n1 === undefined) throw new Error('there is one node');
  const { level } = await n1.status();
  if (level === null) throw new Error('the node has no cluster');
  if (new RegExp(`^## ${level}\\.0 – \\d`, 'mu').test(changelog))
    process.stdout.write(`${level}.0 is released; its recorded data stays as it is\n`);
  else await record(n1, path.join(ROOT, 'test/process/upgrade', level));
} finally {
  await cluster.dispose();
}

/** @param {import('../../test/support/harness/local-node.mjs').LocalNode} n1 @param {string} target */
async function record(n1, target) {
  const db = await connect(cluster.endpoints);
  await fill(db);
  const contents = await contentsOf(db);
  await db.close();
  await rm(target, { recursive: true, force: true });
  await mkdir(target, { recursive: true });
  await write(path.join(target, 'contents.json'), contents);
  await n1.stop();
  await quorate('snapshot', 'save', path.join(target, 'backup.snapshot'), '--data', n1.dataDir);
  const plain = ['--owner=0', '--group=0', '--numeric-owner', ...UNNEEDED.map((name) => `--exclude=${name}`)];
  await run('tar', ['-czf', path.join(target, 'data.tar.gz'), ...plain, '-C', n1.dataDir, '.']);
  await cp(path.join(ROOT, 'test/unit/wire/golden-v1.json'), path.join(target, 'messages.json'));
  process.stdout.write(`recorded ${path.relative(ROOT, target)}\n`);
}

/**
 * Uses every kind of operation, so that the log and the state contain each of them.
 * @param {Awaited<ReturnType<typeof connect>>} db
 */
async function fill(db) {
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
  await db.queue('jobs').push('later', { type: 'mail', delayMs: DAY_MS });
  const lock = await db.lock('nightly', { ttlMs: DAY_MS });
  await db.fences.set('nightly/', { lock: 'nightly' });
  await db.put('nightly/state', 'done', { fence: lock });
  await lock.release();
  await quorate('member', 'add', 'n2', '--endpoints', cluster.endpoints);
  // The node keeps the snapshot that it makes for a backup. What follows is only in its log.
  await quorate(
    'snapshot',
    'save',
    path.join(cluster.backend.folder, 'first.snapshot'),
    '--endpoints',
    cluster.endpoints,
  );
  await db.put('text', 'third');
  await db.touch('counter', { ttlMs: DAY_MS });
  await db.txn({ do: [{ put: 'both', value: '1' }, { delete: 'bytes' }] });
}

/** @param {string[]} args */
async function quorate(...args) {
  await run(process.execPath, [MAIN, ...args]);
}

/** @param {string} file @param {unknown} value */
async function write(file, value) {
  await writeFile(file, `${JSON.stringify(value, null, 2)}\n`);
}
