import { readdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describe, expect, it } from 'vitest';

import { QuorateError } from '../../../src/wire/errors.ts';
import { openLogIn } from '../../unit/storage/fixtures.ts';
import { commands, readWholeLog } from '../../unit/storage/log-calls.ts';
import { CORRUPTIONS, closedDirectory, corruptCopies, LAST } from './corrupt-files.ts';

/** Returns `same`, or the code of the rejection. Anything else is a wrong value or undetected data loss. */
async function outcome(dir: string): Promise<string> {
  try {
    const { directory, log } = await openLogIn(dir);
    const { hardState, last } = log.recovered;
    const entries = await readWholeLog(log, last.index);
    await directory.close();
    expect([last, hardState.term, entries]).toEqual([{ index: LAST, term: 51 }, 51, sound]);
    return 'same';
  } catch (error) {
    if (QuorateError.is(error)) return error.code;
    throw error;
  }
}

const sound = [1, 11, 21, 31, 41, 51].flatMap((first) => commands(first, first + 9, first));

describe('corruption of any file of a data directory', () => {
  for (const [name, corruptions] of Object.entries(CORRUPTIONS)) {
    it(`${name} is rejected with a specific error or harmless`, async () => {
      const dir = await closedDirectory();
      const seen = new Set<string>();
      for await (const { copy } of corruptCopies(dir, corruptions)) seen.add(await outcome(copy));
      expect(
        [...seen].filter((code) => !['same', 'CORRUPT', 'REPAIRING', 'FORMAT_UNSUPPORTED'].includes(code)),
      ).toEqual([]);
      expect([...seen].some((code) => code !== 'same')).toBe(true);
    });
  }

  // LevelDB does not verify the tables here, and some corruption crashes the process, for example a flipped
  // bit in the length of a key.
  it('a flipped byte anywhere in a table is detected before LevelDB reads it', async () => {
    const dir = await closedDirectory();
    const log = path.join(dir, 'log');
    const table = path.join(log, (await readdir(log)).find((name) => name.endsWith('.ldb')) ?? '');
    const bytes = await readFile(table);
    for (let at = 0; at < bytes.length; at += 9) {
      const spoilt = Buffer.from(bytes);
      spoilt[at] = (spoilt[at] ?? 0) ^ (1 << (at % 8));
      await writeFile(table, spoilt);
      expect(await outcome(dir), `byte ${at}`).toBe('CORRUPT');
    }
    await writeFile(table, bytes);
    expect(await outcome(dir)).toBe('same');
  });
});
