import { execFile } from 'node:child_process';
import { cp, mkdir, readdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, test } from 'vitest';

import { contentsOf } from '../../support/store-contents.mjs';
import { quorate } from '../cli/cli-process.ts';
import { planCluster } from '../../support/cluster.ts';
import { FRAMES, OPERATION_FORMATS } from '../../unit/wire/formats.ts';

/** As when it was recorded. */
const KEPT_MS = 30 * 24 * 3_600_000;
/** Each folder has what that version wrote (scripts/release/record-version.mjs). */
const VERSIONS = (await readdir(import.meta.dirname)).filter((name) => /^\d+\.\d+$/u.test(name));

describe.each(VERSIONS)('the files recorded from version %s', (version) => {
  const at = (name: string): string => path.join(import.meta.dirname, version, name);
  const json = async (name: string): Promise<Record<string, unknown>> =>
    JSON.parse(await readFile(at(name), 'utf8'));

  test('include a data directory that this version opens with the same contents', async () => {
    const args = ['--history-kept-ms', String(KEPT_MS)];
    await using cluster = await planCluster({ nodes: 1, name: 'kept', args });
    const [n1] = cluster.nodes;
    const folder = n1?.dataDir ?? '';
    await mkdir(folder);
    await promisify(execFile)('tar', ['-xzf', at('data.tar.gz'), '-C', folder]);
    await cluster.startAll();
    const db = await cluster.connect();
    const contents = await contentsOf(db);
    expect(contents).toEqual(await json('contents.json'));
    const first = contents.entries.find(({ key }) => key === 'text')?.createRevision ?? 0;
    expect((await db.get('text', { atRevision: first }))?.text()).toBe('first');
    await expect(db.put('nightly/state', 'without a token')).rejects.toMatchObject({ code: 'FENCED' });
    await db.put('text', 'fourth', { ifVersion: 3 });
  });

  test('include a backup that this version restores to a new cluster with the same entries', async () => {
    await using cluster = await planCluster({ nodes: 1, name: 'restored' });
    const { folder, peers } = cluster.backend;
    const output = path.join(folder, 'restored');
    const flags = ['--cluster', 'restored', '--peers', peers, '--dir', output];
    const restored = await quorate(['snapshot', 'restore', at('backup.snapshot'), ...flags]);
    expect(restored, restored.err).toMatchObject({ code: 0 });
    await cp(path.join(output, 'n1'), cluster.nodes[0]?.dataDir ?? '', { recursive: true });
    await cluster.startAll();
    const { entries } = await contentsOf(await cluster.connect());
    expect(entries).toEqual((await json('contents.json'))['entries']);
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
