import { access, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';

import { openOfflineDirectory } from '../../../../src/restore/inspection/offline-directory.ts';

vi.mock(import('node:fs/promises'), { spy: true });

test('if a data directory is not writable, the error suggests running as the user of the node or on a copy', async () => {
  const rejection = Object.assign(new Error('permission denied'), { code: 'EACCES' });
  vi.mocked(access).mockRejectedValueOnce(rejection);
  await expect(openOfflineDirectory(tmpdir())).rejects.toMatchObject({
    code: 'DATA_DIR_UNUSABLE',
    details: { hint: 'Run the command as the directory owner, or on a copy of the directory.' },
  });
});

test('if the path is not a data directory, the error asks for the directory that was given to --data', async () => {
  for (const place of [import.meta.filename, import.meta.dirname]) {
    await expect(openOfflineDirectory(place)).rejects.toMatchObject({
      code: 'DATA_DIR_UNUSABLE',
      message: `${place} is not a Quorate data directory`,
      details: { hint: 'Specify the data directory of a node (--data).' },
    });
  }
});

test('without a usable temporary directory, the error suggests setting TMPDIR', async () => {
  const dir = await mkdtemp(path.join(tmpdir(), 'quorate-rest-'));
  await mkdir(path.join(dir, 'log'));
  await writeFile(path.join(dir, 'log', 'LOCK'), '');
  vi.stubEnv('TMPDIR', '/nowhere');
  onTestFinished(() => void vi.unstubAllEnvs());
  await expect(openOfflineDirectory(dir)).rejects.toMatchObject({
    code: 'DATA_DIR_UNUSABLE',
    message: expect.stringContaining('/nowhere cannot be used for temporary'),
    details: { hint: expect.stringContaining('TMPDIR') },
  });
  await rm(dir, { recursive: true });
});
