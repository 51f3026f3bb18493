import { readdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { expect, test, vi } from 'vitest';

import { prepareDataDirectory } from '../../../src/cli/commands/demo/data-directory.ts';
import { writeSnapshotFile } from '../../../src/cli/commands/snapshot/snapshot-file.ts';
import { runCli } from '../../../src/cli/program.ts';
import { encodeStateAsBackup } from '../../../src/restore/backups/backup-of-state.ts';
import { restoreNewCluster } from '../../../src/restore/backups/new-cluster.ts';
import { noncriticalWriteError } from '../../../src/storage/contract/errors.ts';
import { SnapshotFiles } from '../../../src/storage/snapshots/snapshot-files.ts';
import { QuorateError } from '../../../src/wire/errors.ts';
import { survivorDirectory } from '../restore/inspection/survivor.ts';
import { temporaryDirectory } from '../storage/fixtures.ts';
import { fakeIo } from './fake-io.ts';

vi.mock(import('../../../src/restore/backups/backup-of-state.ts'), { spy: true });
vi.mock(import('../../../src/restore/backups/new-cluster.ts'), { spy: true });
vi.mock(import('node:fs/promises'), { spy: true });

test('a demo without enough disk space leaves no directory behind', async () => {
  const parent = await temporaryDirectory();
  vi.stubEnv('TMPDIR', parent);
  vi.mocked(writeFile).mockRejectedValueOnce(new Error('ENOSPC: no space left on device'));
  const opening = prepareDataDirectory(undefined, {
    nodes: 3,
    hasSites: false,
    isBootstrapped: false,
  }).finally(() => vi.unstubAllEnvs());
  await expect(opening).rejects.toMatchObject({ code: 'DATA_DIR_UNUSABLE' });
  expect(await readdir(parent)).toEqual([]);
});

test('a backup without enough disk space fails', { tags: ['linux'] }, async () => {
  const pieces = (async function* () {
    yield Buffer.from('a');
  })();
  await expect(writeSnapshotFile({ path: '/dev/full' }, pieces)).rejects.toMatchObject({
    code: 'IO_FAILED',
    outcome: 'not-applied',
  });
});

test.each([
  ['IO_FAILED', 7],
  ['NO_SPACE', 5],
] as const)(
  'a restore onto a full disk fails with %s, and the hint suggests another --dir',
  async (code, exitCode) => {
    const failure = new QuorateError(code, 'no space left on device', {
      details: { hint: 'Check the disk, then restart the node.' },
    });
    vi.mocked(restoreNewCluster).mockRejectedValueOnce(failure);
    const io = fakeIo();
    const line = 'snapshot restore f --dir full --peers n1=127.0.0.1:7401';
    expect(await runCli(line.split(' '), io)).toBe(exitCode);
    expect(io.captured.err()).toBe(
      `error[${code}]: no space left on device\nhint: use a --dir on a disk with more space; the incomplete output was removed\n`,
    );
  },
);

function diskIsFull(): never {
  const cause = Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
  throw noncriticalWriteError('it could not be written', cause);
}

test('snapshot save and restore retry without temporary files if the disk fills up, and succeed', async () => {
  const data = await survivorDirectory();
  const dir = await temporaryDirectory();
  const saved = path.join(dir, 'saved');
  vi.mocked(encodeStateAsBackup).mockImplementationOnce(diskIsFull);
  expect(await runCli(['snapshot', 'save', saved, '--data', data], fakeIo())).toBe(0);
  expect(await readdir(dir)).toEqual(['saved']);

  vi.spyOn(SnapshotFiles.prototype, 'begin').mockImplementationOnce(diskIsFull);
  const output = path.join(dir, 'restored');
  const line = ['snapshot', 'restore', saved, '--dir', output, '--peers', 'n1=127.0.0.1:7401'];
  expect(await runCli(line, fakeIo())).toBe(0);
  expect(await readdir(output)).toEqual(['n1']);
});
