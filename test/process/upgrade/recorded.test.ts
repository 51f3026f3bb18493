import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { describe, expect, test } from 'vitest';

import { OPS } from '../../../src/ops/index.ts';
import { LocalArchiveDirectory } from '../../../src/restore/archive/local-directory.ts';
import { readLogFile } from '../../../src/restore/archive/log-file.ts';
import { openBackup } from '../../../src/restore/backups/read-backup.ts';
import { encodeLogPage } from '../../../src/server/recovery/log-page.ts';
import { decodeIdentity, encodeIdentity, IDENTITY_FILE } from '../../../src/storage/directory/identity.ts';
import { releaseForFeatureLevel } from '../../../src/wire/versions.ts';
import { type Cluster, planCluster, startCluster } from '../../support/cluster.ts';
import { linesOf } from '../../support/engine/command.ts';
import { withFaults } from '../../support/faults/with-faults.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { contentsOf } from '../../support/store-contents.ts';
import { untilLevel } from '../../support/versions/cluster-report.ts';
import { earlierVersions } from '../../support/versions/earlier-builds.ts';
import { builtLevel, formatTables } from '../../support/versions/format-tables.ts';
import {
  CHECKSUMS_FILE,
  checksumsOf,
  recordedVersions,
  recordings,
  STATE_FILE,
  unpack,
} from '../../support/versions/recordings.ts';
import { DAY_MS } from '../../support/versions/scripted-queue.ts';
import { WORKLOAD_CLUSTER } from '../../support/versions/workload.ts';
import { ROOT, readText } from '../../tidy/repository.ts';
import { temporaryDirectory } from '../../unit/storage/fixtures.ts';
import { FRAMES, OPERATION_FORMATS } from '../../unit/wire/formats.ts';
import { quorate, RunningCommand } from '../cli/cli-process.ts';
import { Recording, restoredEntries, withRewrittenDelays } from './recording.ts';

const LEVELS = recordedVersions();
/** The recording of 0.3 is older than the workload, and has one node. */
const OF_WORKLOAD = recordings().filter((name) => existsSync(new Recording(name).at(STATE_FILE)));
const LEVEL = await builtLevel();
const LONG = { tags: ['long'] };
const TEN_YEARS_MS = 10 * 365 * DAY_MS;

test('the first release and each earlier directory format have a recording', () => {
  expect(LEVELS).toContain('0.3');
  expect(OF_WORKLOAD).toEqual(expect.arrayContaining(earlierVersions()));
});

test('the recorder refuses to record again', async () => {
  await using recorder = new RunningCommand(
    ['0.3'],
    {},
    path.join(ROOT, 'scripts/release/record-version.ts'),
  );
  expect(await recorder.ended).toMatchObject({ code: 1, err: expect.stringContaining('never renewed') });
});

test('the data directory of 0.3 opens with the same contents', async () => {
  const recording = new Recording('0.3');
  await using cluster = await planCluster({ ...WORKLOAD_CLUSTER, nodes: 1 });
  await unpack(recording.at('data.tar.gz'), cluster.node('n1').dataDir);
  await cluster.startAll();
  expect(await contentsOf(await cluster.connect())).toEqual(await recording.contents());
  await expectUsable(cluster);
});

describe.each(OF_WORKLOAD)('the log of %s', (name) => {
  const recording = new Recording(name);

  test('contains every operation that its version had', async () => {
    const { level, appliedIndex } = await recording.state();
    const { out } = await quorate(['inspect', 'log', await recording.unpacked('data.tar.gz'), '-o', 'json']);
    const entries = linesOf(out).map((line) => JSON.parse(line));
    const used = new Set(entries.flatMap(({ operations = {} }) => Object.keys(operations)));
    const known = Object.entries(OPS).filter(
      ([, { since }]) =>
        releaseForFeatureLevel(since).localeCompare(level ?? '', 'en', { numeric: true }) <= 0,
    );
    expect(used).toEqual(new Set(known.map(([operation]) => operation)));
    expect(entries.at(-2)).toMatchObject({ index: appliedIndex });
  });

  test('replays to the digest that its version computed', async () => {
    const { snapshotIndex = 0, appliedIndex, revision, digest } = await recording.state();
    const data = await recording.unpacked('data.tar.gz');
    const { out, err } = await quorate(['inspect', 'state', data, '--uncommitted', '-o', 'json']);
    expect(JSON.parse(out), err).toMatchObject({ snapshotIndex, appliedIndex, revision, digest });
  });

  test('gives three nodes the same keys, history, leases, jobs, fences, users and members', async () => {
    await using cluster = await recording.planCluster();
    await cluster.startAll();
    await recording.expectDataIn(cluster);
    await expectUsable(cluster);
  });

  test('loses no time from its TTLs and job delays in ten years', { tags: ['long', 'cc'] }, async () => {
    await using cluster = await recording.planCluster(withFaults());
    for (const node of cluster.nodes) await cluster.clockJump(node, TEN_YEARS_MS);
    await cluster.startAll();
    await untilLevel(cluster.nodes, LEVEL);
    const db = await cluster.connect();
    // The expiry of a lease shows that the leader has been expiring keys for a second.
    await db.leases.grant({ ttlMs: 1_000, id: 1n });
    await waitFor('the lease to expire', async () => {
      const leases = await Array.fromAsync(db.leases.list());
      return leases.some(({ id }) => id === 1n) ? undefined : true;
    });
    expect((await db.get('expiring'))?.remainingMs).toBeGreaterThan(DAY_MS - 600_000);
    await recording.expectDataIn(cluster);
  });

  test('restores to a point in time from its archive', async () => {
    const { revision, entries } = (await recording.state()).restorePoint;
    const archive = await recording.unpacked('archive.tar.gz');
    expect(await restoredEntries(archive, '--revision', String(revision))).toEqual(entries);
  });
});

describe.each(recordings())('the files recorded from %s', (name) => {
  const recording = new Recording(name);

  test('are as they were recorded', async () => {
    expect(await checksumsOf(recording.at('.'))).toBe(await readFile(recording.at(CHECKSUMS_FILE), 'utf8'));
  });

  test.for(['a backup', 'an archive'])(
    'include %s that this version restores with the same entries',
    LEVELS.includes(name) ? {} : LONG,
    async (kind) => {
      const source =
        kind === 'a backup' ? recording.at('backup.snapshot') : await recording.unpacked('archive.tar.gz');
      const { entries } = await recording.contents();
      const expected = LEVELS.indexOf(name) > 0 ? withRewrittenDelays(entries) : entries;
      expect(await restoredEntries(source)).toEqual(expected);
    },
  );

  test('include an export that this version imports', LONG, async () => {
    await using cluster = await startCluster({ nodes: 1 });
    expect(
      await quorate(['import', recording.at('keys.jsonl'), '--endpoints', cluster.endpoints]),
    ).toMatchObject({
      code: 0,
    });
    expect((await (await cluster.connect()).get('text'))?.text()).toBe('third');
  });
});

test.each(LEVELS.filter((version) => version !== '0.3'))(
  'a directory that %s has restored loads to the digest that it computed',
  async (version) => {
    const recording = new Recording(version);
    const data = await recording.unpacked('restored.tar.gz');
    const { out, err } = await quorate(['inspect', 'state', data, '-o', 'json']);
    expect(JSON.parse(out), err).toMatchObject(await recording.json('restored.json'));
  },
);

test.each(LEVELS)('this version decodes the messages and operations of %s', async (version) => {
  const formats = new Map([...FRAMES, ...OPERATION_FORMATS].map((format) => [format.title, format]));
  const undecoded = Object.entries(await new Recording(version).json('messages.json'))
    .filter(([title, hex]) => formats.get(title)?.decode(Buffer.from(String(hex), 'hex')) === undefined)
    .map(([title]) => title);
  // An envelope is the content of a log entry. Opening the recorded data directory decodes those.
  expect(undecoded.filter((title) => !title.startsWith('envelope'))).toEqual([]);
});

/**
 * If one of these fails, two builds would have the same level and misread each other. See README.md in this
 * directory.
 */
describe.each(LEVELS.filter((version) => version === LEVEL))(
  'without a new feature level after %s',
  (version) => {
    const recording = new Recording(version);

    test('no message, operation, error code, row or field is added or changed', async () => {
      // golden.test.ts compares that file with the encoders.
      expect(JSON.parse(readText('test/unit/wire/golden-v1.json'))).toEqual(
        await recording.json('messages.json'),
      );
      expect(await formatTables()).toEqual(await recording.json('tables.json'));
    });

    test('the recorded directory gives the same identity and the same backup', async () => {
      const data = await recording.unpacked('data.tar.gz');
      const identity = await readFile(path.join(data, IDENTITY_FILE));
      expect(Buffer.from(encodeIdentity(decodeIdentity(identity, data)))).toEqual(identity);
      const file = path.join(await temporaryDirectory(), 'again.snapshot');
      expect(await quorate(['snapshot', 'save', file, '--data', data])).toMatchObject({ code: 0 });
      await using again = await openBackup(file);
      await using recorded = await openBackup(recording.at('backup.snapshot'));
      // The manifest has the checksums of the state's bytes.
      const { id, stateAtMs } = recorded.manifest;
      expect({ ...again.manifest, id, stateAtMs }).toEqual(recorded.manifest);
    });

    test('the pages of the recorded archive get the same bytes', async () => {
      const dir = new LocalArchiveDirectory(await recording.unpacked('archive.tar.gz'));
      const file = await readLogFile(dir, (await dir.list()).find((name) => name.endsWith('.log')) ?? '');
      expect(file?.corruption).toBeNull();
      expect(Buffer.concat(file?.pages.map(encodeLogPage) ?? [])).toEqual(Buffer.from(file?.pageBytes ?? []));
    });
  },
);

/** Checks what every recording has: the history of a key, a fence and a user. */
async function expectUsable(cluster: Cluster): Promise<void> {
  const db = await cluster.connect();
  const first = (await db.get('text'))?.createRevision ?? 0;
  expect((await db.get('text', { atRevision: first }))?.text()).toBe('first');
  await expect(db.put('nightly/state', 'without a token')).rejects.toMatchObject({ code: 'FENCED' });
  await db.put('text', 'fourth', { ifVersion: 3 });
  const user = await fetch(`http://${cluster.node('n1').client}/v3/auth/user/get`, {
    method: 'POST',
    body: '{"name":"ann"}',
  });
  expect(await user.json()).toMatchObject({ roles: ['reader'] });
}
