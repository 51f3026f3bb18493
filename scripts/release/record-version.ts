/**
 * Records the data of this version for the tests of later ones:
 * `node scripts/release/record-version.ts`
 *
 * Writes the directory `test/process/upgrade/LEVEL` for the highest feature level of the built package.
 * Rejects a level that is recorded or released already.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { cp, mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { connect, type Db } from 'quorate-kv';

import { run } from '../../test/support/engine/command.ts';
import { Cluster } from '../../test/support/harness/cluster.ts';
import { waitFor } from '../../test/support/harness/wait-for.ts';
import { contentsOf } from '../../test/support/store-contents.ts';
import { builtLevel, formatTables } from '../../test/support/versions/format-tables.ts';
import { CHECKSUMS_FILE, checksumsOf, RECORDINGS } from '../../test/support/versions/recordings.ts';

const ROOT = path.resolve(import.meta.dirname, '../..');
const MAIN = path.join(ROOT, 'dist/bin/quorate.js');
const DAY_MS = 24 * 3_600_000;
/** LevelDB's notes for people, and its lock. */
const UNNEEDED = ['LOG', 'LOG.old', 'LOCK'];

const level = await builtLevel();
const target = path.join(RECORDINGS, level);
const changelog = await readFile(path.join(ROOT, 'CHANGELOG.md'), 'utf8');
if (existsSync(target) || changelog.includes(`\n## ${level}.0 – 2`)) {
  process.stderr.write(
    `${level} is recorded or released, and a recording is never renewed. A changed format needs a new feature level.\n`,
  );
  process.exit(1);
}

const cluster = await Cluster.start({
  nodes: 1,
  name: 'kept',
  args: ['--history-retention-ms', String(30 * DAY_MS)],
});
try {
  const staging = path.join(cluster.backend.dir, 'recording');
  await record(staging);
  await cp(staging, target, { recursive: true });
  process.stdout.write(`recorded ${path.relative(ROOT, target)}; commit it\n`);
} finally {
  await cluster.dispose();
}

async function record(dir: string) {
  const at = (name: string) => path.join(dir, name);
  const n1 = cluster.node('n1');
  await mkdir(dir);
  const db = await connect(cluster.endpoints);
  await pack(await archiveWhile(() => fill(db)), at('archive.tar.gz'));
  await write(at('contents.json'), await contentsOf(db));
  await db.close();
  await quorate('export', at('keys.jsonl'), '--endpoints', cluster.endpoints);
  await n1.stop();
  await quorate('snapshot', 'save', at('backup.snapshot'), '--data', n1.dataDir);
  await pack(n1.dataDir, at('data.tar.gz'));
  await cp(path.join(ROOT, 'test/unit/wire/golden-v1.json'), at('messages.json'));
  await write(at('tables.json'), await formatTables());
  await writeFile(at(CHECKSUMS_FILE), await checksumsOf(dir));
}

/** Returns the directory of an archive whose log has the writes of `work`. */
async function archiveWhile(work: () => Promise<void>) {
  const dir = path.join(cluster.backend.dir, 'archive');
  await mkdir(dir);
  const args = ['snapshot', 'save', dir, '--every', '1h', '--log', '--endpoints', cluster.endpoints];
  const job = spawn(process.execPath, [MAIN, ...args], { stdio: ['ignore', 'ignore', 'inherit'] });
  const ended = once(job, 'exit');
  try {
    await waitFor('a log file', async () => (await readdir(dir)).find((name) => name.endsWith('.open')));
    await work();
  } finally {
    // The job fetches a last page before it ends.
    job.kill('SIGTERM');
    await ended;
  }
  return dir;
}

async function pack(dir: string, file: string) {
  const plain = ['--owner=0', '--group=0', '--numeric-owner', ...UNNEEDED.map((name) => `--exclude=${name}`)];
  await run('tar', ['-czf', file, ...plain, '-C', dir, '.']);
}

async function addUser() {
  for (const [call, request] of Object.entries({
    'role/add': { name: 'reader' },
    'role/grant': { name: 'reader', perm: { permType: 'READ', key: btoa('text') } },
    'user/add': { name: 'ann', password: 'only for tests' },
    'user/grant': { user: 'ann', role: 'reader' },
  })) {
    const url = `http://${cluster.node('n1').client}/v3/auth/${call}`;
    const response = await fetch(url, { method: 'POST', body: JSON.stringify(request) });
    if (!response.ok) throw new Error(`${call}: ${await response.text()}`);
  }
}

/** Uses every kind of operation, so that the log and the state contain each of them. */
async function fill(db: Db) {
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
  await addUser();
  await quorate('member', 'add', 'n2', '--endpoints', cluster.endpoints);
  // The node keeps the snapshot that it makes for a backup. What follows is only in its log.
  await quorate(
    'snapshot',
    'save',
    path.join(cluster.backend.dir, 'first.snapshot'),
    '--endpoints',
    cluster.endpoints,
  );
  await db.put('text', 'third');
  await db.touch('counter', { ttlMs: DAY_MS });
  await db.txn({ do: [{ put: 'both', value: '1' }, { delete: 'bytes' }] });
}

async function quorate(...args: string[]) {
  await run(process.execPath, [MAIN, ...args]);
}

async function write(file: string, value: unknown) {
  await writeFile(file, `${JSON.stringify(value, null, 2)}\n`);
}
