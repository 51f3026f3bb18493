import { expect, test } from 'vitest';

import {
  checkNodeCanStart,
  openOfflineDirectory,
} from '../../../../src/restore/inspection/offline-directory.ts';
import { openDirectory } from '../../storage/fixtures.ts';
import { survivorDirectory } from './survivor.ts';

test('an inspection reports a node that waits to recover lost data, with the reason', async () => {
  const dir = await survivorDirectory();
  const directory = await openDirectory(dir);
  await directory.replaceWithEmpty('a block is gone');
  await directory.close();
  await using place = await openOfflineDirectory(dir);
  expect(await checkNodeCanStart(place)).toMatchObject({
    verdict: 'rejected',
    error: { code: 'REPAIRING', message: expect.stringContaining('a block is gone') },
  });
});
