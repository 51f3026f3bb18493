/** @module-tag long */
import { expect, test } from 'vitest';

import { listLog } from '../../../src/restore/inspection/log-listing.ts';
import {
  checkNodeCanStart,
  openOfflineDirectory,
} from '../../../src/restore/inspection/offline-directory.ts';
import { QuorateError } from '../../../src/wire/errors.ts';
import { openLogIn } from '../../unit/storage/fixtures.ts';
import { CORRUPTIONS, closedDirectory, corruptCopies, fingerprint } from './corrupt-files.ts';

/** The message of a node that starts with this directory. */
async function started(dir: string): Promise<string> {
  try {
    const { directory } = await openLogIn(dir);
    const { warnings } = directory;
    await directory.close();
    return warnings.length === 0 ? 'intact' : 'repaired';
  } catch (error) {
    if (QuorateError.is(error)) return error.code;
    throw error;
  }
}

async function inspected(dir: string): Promise<{ readonly verdict: string; readonly corruption: number }> {
  await using place = await openOfflineDirectory(dir);
  let corruption = 0;
  for await (const line of listLog(place, 1, 1_000)) if ('corruption' in line) corruption += 1;
  const found = await checkNodeCanStart(place);
  return { verdict: found.verdict === 'rejected' ? found.error.code : found.verdict, corruption };
}

for (const [name, corruptions] of Object.entries(CORRUPTIONS)) {
  test(`${name}: inspecting a corrupt directory gives the same verdict as opening it, and changes no byte`, async () => {
    const differences: string[] = [];
    for await (const { copy, file } of corruptCopies(await closedDirectory(), corruptions)) {
      const before = await fingerprint(copy);
      const { verdict, corruption } = await inspected(copy);
      expect(await fingerprint(copy)).toEqual(before);
      const start = await started(copy);
      if (start !== verdict) differences.push(`${file}: ${verdict} (${corruption}), a start: ${start}`);
    }
    expect(differences).toEqual([]);
  });
}
