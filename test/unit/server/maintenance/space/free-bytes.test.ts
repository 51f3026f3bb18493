import { statfs } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, test } from 'vitest';

import { freeDiskBytes } from '../../../../../src/server/maintenance/space/free-bytes.ts';

/** Tolerates other processes that write and delete at the same time. */
const MEANWHILE_BYTES = 2 ** 30;

function freeUnder(dir: string): Promise<number | null> {
  return new Promise((resolve) => {
    freeDiskBytes(dir, resolve);
  });
}

test('the free space of a directory is what its disk offers this user, even if the directory does not exist yet', async () => {
  const { bavail, bsize } = await statfs(tmpdir());
  for (const dir of [tmpdir(), path.join(tmpdir(), 'not', 'made', 'yet')]) {
    const free = await freeUnder(dir);
    expect(Math.abs((free ?? Infinity) - bavail * bsize), dir).toBeLessThan(MEANWHILE_BYTES);
  }
});

test('the free space is unknown for a path that leads through a file', async () => {
  expect(await freeUnder('/dev/null/data')).toBeNull();
});
