import { mkdtempDisposable, readdir, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, test } from 'vitest';

import { LOCAL_DISK } from '../../../src/storage/index.ts';

test('nodes create their directories at the same time under one new directory', async () => {
  await using temporary = await mkdtempDisposable(path.join(tmpdir(), 'quorate-disk-'));
  const ids = ['n1', 'n2', 'n3'];
  for (let round = 0; round < 10; round += 1) {
    const parent = path.join(temporary.path, String(round), 'a', 'b');
    await Promise.all(ids.map((id) => LOCAL_DISK.at(path.join(parent, id)).create()));
    expect((await readdir(parent)).toSorted()).toEqual(ids);
  }
});

test('a directory below a dangling symlink is unusable', async () => {
  await using temporary = await mkdtempDisposable(path.join(tmpdir(), 'quorate-disk-'));
  const link = path.join(temporary.path, 'link');
  await symlink(path.join(temporary.path, 'absent'), link);
  await expect(LOCAL_DISK.at(path.join(link, 'n1')).create()).rejects.toMatchObject({
    code: 'DATA_DIR_UNUSABLE',
  });
});
