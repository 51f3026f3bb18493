import { cp, readdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { describe, expect, test } from 'vitest';

import { LocalArchiveDirectory } from '../../../src/server/restore/archive/local-directory.ts';
import { readLogFile } from '../../../src/server/restore/archive/log-file.ts';
import { encodeLogPage } from '../../../src/server/restore/archive/log-page.ts';
import { openBackup } from '../../../src/server/restore/backups/read-backup.ts';
import { decodeIdentity, encodeIdentity, IDENTITY_FILE } from '../../../src/storage/directory/identity.ts';
import { planCluster, startCluster } from '../../support/cluster.ts';
import { contentsOf } from '../../support/store-contents.ts';
import { builtLevel, formatTables } from '../../support/versions/format-tables.ts';
import {
  CHECKSUMS_FILE,
  checksumsOf,
  RECORDINGS,
  recordedVersions,
  unpack,
} from '../../support/versions/recordings.ts';
import { ROOT, readText } from '../../tidy/repository.ts';
import { temporaryDirectory } from '../../unit/storage/fixtures.ts';
import { FRAMES, OPERATION_FORMATS } from '../../unit/wire/formats.ts';
import { quorate, RunningCommand } from '../cli/cli-process.ts';

/** As when it was recorded. */
const KEPT_MS = 30 * 24 * 3_600_000;
const VERSIONS = recordedVersions();
const LEVEL = await builtLevel();

test('the recording of the first release exists', async () => {
  expect([...VERSIONS, ...(await readdir(path.join(RECORDINGS, 'unsupported')))]).toContain('0.3');
});

describe.each(VERSIONS)('the files recorded from version %s', (version) => {
  const at = (name: string): string => path.join(RECORDINGS, version, name);
  const json = async (name: string): Promise<Record<string, unknown>> =>
    JSON.parse(await readFile(at(name), 'utf8'));

  test('are as they were recorded', async () => {
    expect(await checksumsOf(at('.'))).toBe(await readFile(at(CHECKSUMS_FILE), 'utf8'));
  });

  test('include a data directory that this version opens with the same contents', async () => {
    const args = ['--history-retention-ms', String(KEPT_MS)];
    await using cluster = await planCluster({ nodes: 1, name: 'kept', args });
    const n1 = cluster.node('n1');
    await unpack(at('data.tar.gz'), n1.dataDir);
    await cluster.startAll();
    const db = await cluster.connect();
    const contents = await contentsOf(db);
    expect(contents).toEqual(await json('contents.json'));
    const first = contents.entries.find(({ key }) => key === 'text')?.createRevision ?? 0;
    expect((await db.get('text', { atRevision: first }))?.text()).toBe('first');
    await expect(db.put('nightly/state', 'without a token')).rejects.toMatchObject({ code: 'FENCED' });
    await db.put('text', 'fourth', { ifVersion: 3 });
    const user = await fetch(`http://${n1.client}/v3/auth/user/get`, {
      method: 'POST',
      body: '{"name":"ann"}',
    });
    expect(await user.json()).toMatchObject({ roles: ['reader'] });
  });

  test.each(['a backup', 'an archive'])(
    'include %s that this version restores with the same entries',
    async (kind) => {
      await using cluster = await planCluster({ nodes: 1, name: 'restored' });
      const { dir, peers } = cluster.backend;
      const output = path.join(dir, 'restored');
      const source =
        kind === 'a backup'
          ? at('backup.snapshot')
          : await unpack(at('archive.tar.gz'), await temporaryDirectory());
      // Without --preserve-ttls, keys would expire as the recording gets older.
      const flags = ['--preserve-ttls', '--cluster', 'restored', '--peers', peers, '--dir', output];
      const restored = await quorate(['snapshot', 'restore', source, ...flags]);
      expect(restored, restored.err).toMatchObject({ code: 0 });
      await cp(path.join(output, 'n1'), cluster.nodes[0]?.dataDir ?? '', { recursive: true });
      await cluster.startAll();
      const { entries } = await contentsOf(await cluster.connect());
      expect(entries).toEqual((await json('contents.json'))['entries']);
    },
  );

  test('include an export that this version imports', { tags: ['long'] }, async () => {
    await using cluster = await startCluster({ nodes: 1 });
    expect(await quorate(['import', at('keys.jsonl'), '--endpoints', cluster.endpoints])).toMatchObject({
      code: 0,
    });
    expect((await (await cluster.connect()).get('text'))?.text()).toBe('third');
  });

  test('include messages and operations that this version can decode', async () => {
    const formats = new Map([...FRAMES, ...OPERATION_FORMATS].map((format) => [format.title, format]));
    const undecoded = Object.entries(await json('messages.json'))
      .filter(([title, hex]) => formats.get(title)?.decode(Buffer.from(String(hex), 'hex')) === undefined)
      .map(([title]) => title);
    // An envelope is the content of a log entry. Opening the recorded data directory decodes those.
    expect(undecoded).toEqual(['envelope']);
  });
});

/**
 * If one of these fails, two builds would have the same level and misread each other. See README.md in this
 * directory.
 */
describe.each(VERSIONS.filter((version) => version === LEVEL))(
  'without a new feature level after %s',
  (version) => {
    const at = (name: string): string => path.join(RECORDINGS, version, name);

    test('no message, operation, error code, row or field is added or changed', async () => {
      // golden.test.ts compares that file with the encoders.
      expect(JSON.parse(readText('test/unit/wire/golden-v1.json'))).toEqual(
        JSON.parse(await readFile(at('messages.json'), 'utf8')),
      );
      expect(await formatTables()).toEqual(JSON.parse(await readFile(at('tables.json'), 'utf8')));
    });

    test('the recorded directory gives the same identity and the same backup', async () => {
      const data = await unpack(at('data.tar.gz'), await temporaryDirectory());
      const identity = await readFile(path.join(data, IDENTITY_FILE));
      expect(Buffer.from(encodeIdentity(decodeIdentity(identity, data)))).toEqual(identity);
      const file = path.join(await temporaryDirectory(), 'again.snapshot');
      expect(await quorate(['snapshot', 'save', file, '--data', data])).toMatchObject({ code: 0 });
      await using again = await openBackup(file);
      await using recorded = await openBackup(at('backup.snapshot'));
      // The manifest has the checksums of the state's bytes.
      const { id, stateAtMs } = recorded.manifest;
      expect({ ...again.manifest, id, stateAtMs }).toEqual(recorded.manifest);
    });

    test('the pages of the recorded archive get the same bytes', async () => {
      const dir = new LocalArchiveDirectory(await unpack(at('archive.tar.gz'), await temporaryDirectory()));
      const file = await readLogFile(dir, (await dir.list()).find((name) => name.endsWith('.log')) ?? '');
      expect(file?.corruption).toBeNull();
      expect(Buffer.concat(file?.pages.map(encodeLogPage) ?? [])).toEqual(Buffer.from(file?.pageBytes ?? []));
    });

    test('the recorder refuses to record again', async () => {
      await using recorder = new RunningCommand([], {}, path.join(ROOT, 'scripts/release/record-version.ts'));
      expect(await recorder.ended).toMatchObject({ code: 1, err: expect.stringContaining('never renewed') });
    });
  },
);
