/**
 * Records the data of a version for the tests of later ones:
 * `node scripts/release/record-version.ts [NAME]`
 *
 * Writes the directory `test/process/upgrade/NAME`. By default, it records the built package under its highest
 * feature level. NAME selects a commit of test/support/versions/earlier-builds.ts instead. Rejects a version
 * that is recorded or released already.
 */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { cp, mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';

import { run } from '../../test/support/engine/command.ts';
import { Cluster } from '../../test/support/harness/cluster.ts';
import { ArchiveJob } from '../../test/support/versions/archive-job.ts';
import { agreedState, reportOf, untilLevel } from '../../test/support/versions/cluster-report.ts';
import {
  earlierVersions,
  isEarlierVersion,
  provideEarlierBuild,
  runQuorate,
  THIS_BUILD,
} from '../../test/support/versions/earlier-builds.ts';
import { builtLevel, formatTables } from '../../test/support/versions/format-tables.ts';
import {
  CHECKSUMS_FILE,
  checksumsOf,
  dataFileOf,
  RECORDINGS,
  STATE_FILE,
} from '../../test/support/versions/recordings.ts';
import { type RecordedState, runWorkload, WORKLOAD_CLUSTER } from '../../test/support/versions/workload.ts';

const ROOT = THIS_BUILD.dir;
/** LevelDB's notes for people, and its lock. */
const UNNEEDED = ['LOG', 'LOG.old', 'LOCK'];

const ownLevel = await builtLevel();
const name = process.argv[2] ?? ownLevel;
const target = path.join(RECORDINGS, name);
const changelog = await readFile(path.join(ROOT, 'CHANGELOG.md'), 'utf8');
if (existsSync(target) || changelog.includes(`\n## ${name}.0 – 2`)) {
  fail(
    `${name} is recorded or released, and a recording is never renewed. A changed format needs a new feature level.`,
  );
}
if (name !== ownLevel && !isEarlierVersion(name)) {
  fail(`${name} is not a known version. Pass one of ${earlierVersions().join(', ')}, or nothing.`);
}

const build = isEarlierVersion(name) ? await provideEarlierBuild(name) : THIS_BUILD;
const cluster = await Cluster.start({ ...WORKLOAD_CLUSTER, main: build.main });
try {
  const staging = path.join(cluster.backend.dir, 'recording');
  await mkdir(staging);
  await recordData(staging);
  if (build === THIS_BUILD) await Promise.all([recordRestore(staging), recordFormats(staging)]);
  await writeFile(path.join(staging, CHECKSUMS_FILE), await checksumsOf(staging));
  await cp(staging, target, { recursive: true });
  process.stdout.write(`recorded ${path.relative(ROOT, target)}; commit it\n`);
} finally {
  await cluster.dispose();
}

async function recordData(dir: string) {
  const at = (file: string) => path.join(dir, file);
  const { nodes, endpoints } = cluster;
  const n1 = cluster.node('n1');
  if (build === THIS_BUILD) await untilLevel(nodes, ownLevel);
  const archive = path.join(cluster.backend.dir, 'archive');
  // The job's first backup is the only snapshot of the nodes, so they replay the whole workload.
  await using job = await ArchiveJob.start(build, archive, endpoints);
  const start = await agreedState(nodes);
  const restorePoint = await runWorkload(cluster, build);
  const db = await cluster.connect();
  const { contents, ...report } = await reportOf(db, n1);
  await db.close();
  await runQuorate(build, 'export', at('keys.jsonl'), '--endpoints', endpoints);
  await job.stop();
  const { level, appliedIndex, revision } = await agreedState(nodes);
  await Promise.all(nodes.map((node) => node.kill9()));

  for (const { id, dataDir } of nodes) await pack(dataDir, at(dataFileOf(id)));
  // A node's status has only a hash of the digest.
  const replayed = await runQuorate(build, 'inspect', 'state', n1.dataDir, '--uncommitted', '-o', 'json');
  const { digest, snapshotIndex, ...reached } = JSON.parse(replayed);
  assert.partialDeepStrictEqual(reached, { appliedIndex, revision });
  assert(snapshotIndex <= start.appliedIndex, 'a snapshot hides a part of the workload');
  await pack(archive, at('archive.tar.gz'));
  await runQuorate(build, 'snapshot', 'save', at('backup.snapshot'), '--data', n1.dataDir);
  await write(at('contents.json'), contents);
  const state: RecordedState = {
    level,
    snapshotIndex,
    appliedIndex,
    revision,
    digest,
    ...report,
    restorePoint,
  };
  await write(at(STATE_FILE), state);
}

/** Loading a restored directory repeats the steps of the restore, so their result is a format too. */
async function recordRestore(dir: string) {
  const { dir: scratch, peers } = cluster.backend;
  const output = path.join(scratch, 'restored');
  const flags = ['--cluster', 'restored', '--peers', peers, '--dir', output];
  await runQuorate(build, 'snapshot', 'restore', path.join(dir, 'backup.snapshot'), ...flags);
  const data = path.join(output, 'n1');
  await pack(data, path.join(dir, 'restored.tar.gz'));
  const { revision, digest } = JSON.parse(await runQuorate(build, 'inspect', 'state', data, '-o', 'json'));
  await write(path.join(dir, 'restored.json'), { revision, digest });
}

async function recordFormats(dir: string) {
  await cp(path.join(ROOT, 'test/unit/wire/golden-v1.json'), path.join(dir, 'messages.json'));
  await write(path.join(dir, 'tables.json'), await formatTables());
}

async function pack(dir: string, file: string) {
  const plain = ['--owner=0', '--group=0', '--numeric-owner', ...UNNEEDED.map((each) => `--exclude=${each}`)];
  await run('tar', ['-czf', file, ...plain, '-C', dir, '.']);
}

async function write(file: string, value: unknown) {
  await writeFile(file, `${JSON.stringify(value, null, 2)}\n`);
}

function fail(message: string): never {
  process.stderr.write(`${message}\n`);
  process.exit(1);
}
