import { readdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { expect, test } from 'vitest';

import { createOutput } from '../../../src/cli/arguments/client-flags.ts';
import { saveAtomically } from '../../../src/cli/commands/snapshot/atomic-save.ts';
import { StagingDirectory } from '../../../src/restore/backups/staging-directory.ts';
import { temporaryDirectory } from '../storage/fixtures.ts';
import { fakeIo } from './fake-io.ts';

/** Calls the exit listeners that were added since then, as when a second Ctrl-C ends the process at once. */
function endProcess(before: readonly NodeJS.ExitListener[]): void {
  for (const listener of process.listeners('exit')) if (!before.includes(listener)) listener(130);
}

test('an incomplete snapshot file is deleted if the process exits while saving it', async () => {
  const dir = await temporaryDirectory();
  const before = process.listeners('exit');
  const left: (readonly string[])[] = [];
  const saving = saveAtomically(
    createOutput(fakeIo(), 'raw'),
    { file: path.join(dir, 'saved') },
    async ({ path: beside }) => {
      await writeFile(beside, 'a part');
      left.push(await readdir(dir));
      endProcess(before);
      left.push(await readdir(dir));
      throw new Error('no more');
    },
  );
  await expect(saving).rejects.toThrow('no more');
  expect(left).toEqual([[expect.stringMatching(/^saved\..*\.new$/u)], []]);
  expect(process.listeners('exit')).toEqual(before);
});

test('an incompletely restored directory is deleted if the process exits during the restore', async () => {
  const dir = await temporaryDirectory();
  const before = process.listeners('exit');
  {
    await using place = await StagingDirectory.create(dir);
    await writeFile(path.join(place.dir, 'n1'), 'a part');
    endProcess(before);
    expect(await readdir(dir)).toEqual([]);
  }
  expect(process.listeners('exit')).toEqual(before);
});
