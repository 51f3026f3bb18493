import { pbkdf2 } from 'node:crypto';
import { closeSync, openSync } from 'node:fs';
import { readdir, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';

import { IDENTITY_FILE } from '../../../src/storage/directory/identity.ts';
import { NodeFileEngine } from '../../../src/storage/disk/file-engine.ts';
import { SNAPSHOT_CHUNK_BYTES } from '../../../src/storage/index.ts';
import { WATERMARK_FILE } from '../../../src/storage/log/watermark-slots.ts';
import { openLogIn, rejection, temporaryDirectory } from './fixtures.ts';
import { append, commands, MEMBERS, readWholeLog, writeToLog } from './log-calls.ts';
import { fetchSnapshot, makeSnapshot, readSnapshot, snapshotAt } from './snapshot-calls.ts';

describe('a data directory with snapshots', () => {
  it('stores snapshots in 256 KiB chunks that only its owner can read, and finds them after a restart', async () => {
    const dir = await temporaryDirectory();
    const { directory, log } = await openLogIn(dir);
    await writeToLog(log, append(commands(1, 9, 1)));
    const { manifest, content } = await makeSnapshot(directory.snapshots, { index: 9, term: 1 });
    expect(manifest.bytes).toBe(2.5 * 256 * 1024);
    await directory.close();
    const modes = async (name: string): Promise<string> =>
      ((await stat(path.join(dir, name))).mode & 0o777).toString(8);
    expect(await modes('snapshots')).toBe('700');
    expect(await modes(`snapshots/${manifest.id}`)).toBe('600');
    expect(await modes(`snapshots/${manifest.id}.manifest`)).toBe('600');

    const { snapshots } = (await openLogIn(dir)).directory;
    expect(snapshots.manifests).toEqual([manifest]);
    const stored =
      (await readSnapshot(snapshots, manifest.id, 3)) ?? expect.unreachable('the snapshot is missing');
    expect(Buffer.compare(stored, content)).toBe(0);
    await snapshots.deleteAllExcept(new Set());
    expect(await readdir(path.join(dir, 'snapshots'))).toEqual([]);
  });

  it('reopens its log so that it continues after a snapshot that was fetched while the log was open', async () => {
    const dir = await temporaryDirectory();
    const { directory, log } = await openLogIn(dir);
    await writeToLog(log, append(commands(1, 9, 1)));
    await expect(directory.openLog(MEMBERS)).rejects.toThrow('already open');
    const last = { index: 500, term: 3 };
    await fetchSnapshot(directory.snapshots, snapshotAt(last, SNAPSHOT_CHUNK_BYTES));
    await log.close();
    const again = await directory.openLog(MEMBERS);
    expect(again.recovered).toMatchObject({ base: last, last });
    await writeToLog(again, append(commands(501, 509, 3)));
    await directory.close();
    expect(await readWholeLog((await openLogIn(dir)).log, 509)).toEqual(commands(501, 509, 3));
  });

  it('refuses to reopen its log after a failed write, because LevelDB could then lose acknowledged writes', async () => {
    const dir = await temporaryDirectory();
    const { directory, log } = await openLogIn(dir);
    await rm(path.join(dir, 'log', 'LOCK'));
    expect(await rejection(writeToLog(log, append(commands(1, 9, 1))))).toBe('DATA_DIR_UNUSABLE');
    await log.close();
    expect(await rejection(directory.openLog(MEMBERS))).toBe('DATA_DIR_UNUSABLE');
  });

  it('is rejected as corrupt if its identity is missing, even if its log is missing too', async () => {
    const dir = await temporaryDirectory();
    const { directory } = await openLogIn(dir);
    await makeSnapshot(directory.snapshots, { index: 9, term: 1 }, { chunks: 1 });
    await directory.close();
    for (const lost of [IDENTITY_FILE, 'log', WATERMARK_FILE]) {
      await rm(path.join(dir, lost), { recursive: true });
      expect(await rejection(openLogIn(dir))).toBe('CORRUPT');
    }
  });
});

describe('a file that is overwritten in place', () => {
  it('is closed only after its pending write, so the data cannot reach a file that reuses the descriptor', async () => {
    const dir = await temporaryDirectory();
    const files = new NodeFileEngine(dir);
    await files.replace('a', Uint8Array.of(1));
    const overwrite = (): Promise<unknown> =>
      new Promise((resolve) => {
        files.overwrite('a', 1, Uint8Array.of(2), resolve);
      });
    await overwrite();
    // Keeps every thread that could write busy, until the file has been released.
    const busy = Array.from({ length: 4 }, () => promisify(pbkdf2)('', '', 100_000, 64, 'sha512'));
    const late = overwrite();
    files.close();
    const other = openSync(path.join(dir, 'b'), 'w');
    expect(await late).toBeNull();
    await Promise.all(busy);
    closeSync(other);
    expect(await files.read('b')).toHaveLength(0);
    expect(await files.readPart('a', 1, 5)).toEqual(Buffer.of(2));
  });
});
