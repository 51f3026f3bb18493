import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';

import { openLevelEngine } from '../../../src/storage/disk/level-engine.ts';
import { readDatabase } from '../../../src/storage/level-files/read-database.ts';
import { runs } from '../../support/runs.ts';

const key = fc.integer({ min: 0, max: 40 }).map((number) => Buffer.from(`key ${number}`));
/** Some values are repetitive, so that Snappy compresses them, and some are larger than a block of a log. */
const value = fc
  .tuple(fc.uint8Array({ maxLength: 60 }), fc.constantFrom(1, 2, 50, 3_000))
  .map(([bytes, times]) => Buffer.concat(Array.from({ length: times }, () => bytes)));
const batch = fc.record({
  puts: fc.array(fc.record({ key, value }), { maxLength: 4 }),
  deletes: fc.array(key, { maxLength: 3 }),
});

/** Returns one character for each byte. `toEqual` compares strings much faster than large buffers. */
function latin1(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('latin1');
}

test('reading the files of a database directly returns the same as LevelDB', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.array(batch, { maxLength: 20 }), { minLength: 1, maxLength: 4 }),
      async (lives) => {
        const dir = await mkdtemp(path.join(tmpdir(), 'quorate-level-'));
        try {
          // Each opening converts the log of the process before it into tables.
          for (const batches of lives) {
            const engine = await openLevelEngine(dir, { createIfMissing: true });
            for (const each of batches) {
              await new Promise((resolve) => {
                engine.write(each, resolve);
              });
            }
            const told = await engine.range(Uint8Array.of(), Uint8Array.of(255), 1_000, false);
            await engine.close();
            const read = await readDatabase({
              names: await readdir(dir),
              read: (name) => readFile(path.join(dir, name)).catch(() => null),
            });
            expect(read).toMatchObject({ corruptions: [], unusable: null });
            const found: [string, string][] = [];
            for (const text of read.keys.toSorted()) found.push([text, latin1(await read.read(text))]);
            expect(found).toEqual(told.map((record) => [latin1(record.key), latin1(record.value)]));
          }
        } finally {
          await rm(dir, { recursive: true, force: true });
        }
      },
    ),
    { numRuns: runs(15) },
  );
});
