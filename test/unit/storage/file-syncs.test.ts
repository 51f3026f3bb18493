/**
 * A missing sync shows only after a power cut. These tests therefore record the calls of real file operations,
 * and check their order.
 */
import { constants, open } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { beforeEach, expect, test, vi } from 'vitest';

import { LocalArchiveDirectory } from '../../../src/restore/archive/local-directory.ts';
import { NodeFileEngine } from '../../../src/storage/disk/file-engine.ts';
import { openLogIn, temporaryDirectory } from './fixtures.ts';
import { append, commands, writeToLog } from './log-calls.ts';

const calls = vi.hoisted((): (readonly [call: string, file: string])[] => []);

vi.mock(import('node:fs'), async (original) => {
  const fs = await original();
  return { ...fs, open: Object.assign(vi.fn<typeof fs.open>(fs.open), fs.open) };
});

vi.mock(import('node:fs/promises'), async (original) => {
  const fs = await original();
  const rename: typeof fs.rename = async (from, to) => {
    calls.push(['rename to', String(to)]);
    await fs.rename(from, to);
  };
  return { ...fs, rename };
});

vi.mock(import('../../../src/base/open-file.ts'), async (original) => {
  const files = await original();
  const recordingOpen: typeof files.open = async (file, ...options) => {
    const handle = await files.open(file, ...options);
    for (const method of ['sync', 'datasync'] as const) {
      const sync = handle[method].bind(handle);
      handle[method] = async () => {
        await sync();
        calls.push(['sync', file]);
      };
    }
    return handle;
  };
  return { open: recordingOpen };
});

let dir: string;
beforeEach(async () => {
  dir = await temporaryDirectory();
  takeCalls();
});

function takeCalls(): string[] {
  return calls.splice(0).map(([call, file]) => `${call} ${path.relative(dir, file) || '.'}`);
}

test('a replaced file is synced before its rename, and directories are synced after each change', async () => {
  const files = new NodeFileEngine(dir);
  await files.replace('sub/file', Uint8Array.of(1));
  expect(takeCalls()).toEqual([
    'sync .',
    expect.stringMatching(/^sync sub\/file./u),
    'rename to sub/file',
    'sync sub',
  ]);
  await files.remove('sub/file');
  expect(takeCalls()).toEqual(['sync sub']);
});

test('a file is overwritten with O_DSYNC', async () => {
  const files = new NodeFileEngine(dir);
  await files.replace('file', Uint8Array.of(1));
  await promisify(files.overwrite.bind(files))('file', 0, Uint8Array.of(2));
  files.close();
  const flags = constants.O_WRONLY | constants.O_DSYNC;
  expect(open).toHaveBeenLastCalledWith(path.join(dir, 'file'), flags, expect.any(Function));
});

test('a new log is synced, and the files of a replayed log are durable before CURRENT names them', async () => {
  const { directory, log } = await openLogIn(dir);
  expect(takeCalls()).toContain('sync log');
  await writeToLog(log, append(commands(1, 3, 1)));
  await directory.close();
  await openLogIn(dir);
  expect(takeCalls().join(', ')).toContain('sync log, rename to log/CURRENT, sync log');
});

test('an archive syncs each append, and its directory for each new name', async () => {
  const archive = new LocalArchiveDirectory(dir);
  await archive.append('open', Uint8Array.of(1));
  await archive.append('open', Uint8Array.of(2));
  await archive.rename('open', 'closed');
  expect(takeCalls()).toEqual(['sync open', 'sync .', 'sync open', 'rename to closed', 'sync .']);
});
