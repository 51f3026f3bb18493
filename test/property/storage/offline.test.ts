/** @module-tag long */
import { expect, test } from 'vitest';

import {
  openOfflineDirectory,
  checkNodeCanStart,
} from '../../../src/server/restore/inspection/offline-directory.ts';
import { listLog } from '../../../src/server/restore/inspection/log-listing.ts';
import { QuorateError } from '../../../src/wire/errors.ts';
import { openLogIn } from '../../unit/storage/fixtures.ts';
import { closedDirectory, DAMAGES, damagedCopies, fingerprint } from './damaged-files.ts';

/** The message of a node that starts with this directory. */
async function started(dir: string): Promise<string> {
  try {
    const { directory } = await openLogIn(dir);
    const { warnings } = directory;
    await directory.close();
    return warnings.length === 0 ? 'sound' : 'repaired';
  } catch (error) {
    if (QuorateError.is(error)) return error.code;
    throw error;
  }
}

async function inspected(dir: string): Promise<{ readonly verdict: string; readonly damage: number }> {
  await using place = await openOfflineDirectory(dir);
  let damage = 0;
  for await (const line of listLog(place, 1, 1_000)) if ('damage' in line) damage += 1;
  const found = await checkNodeCanStart(place);
  return { verdict: found.verdict === 'rejected' ? found.error.code : found.verdict, damage };
}

for (const [name, damages] of Object.entries(DAMAGES)) {
  test(`${name}: inspecting a damaged directory gives the same verdict as opening it, and changes no byte`, async () => {
    const differences: string[] = [];
    for await (const { copy, file } of damagedCopies(await closedDirectory(), damages)) {
      const before = await fingerprint(copy);
      const { verdict, damage } = await inspected(copy);
      expect(await fingerprint(copy)).toEqual(before);
      const start = await started(copy);
      if (start !== verdict) differences.push(`${file}: ${verdict} (${damage}), a start: ${start}`);
    }
    expect(differences).toEqual([]);
  });
}
