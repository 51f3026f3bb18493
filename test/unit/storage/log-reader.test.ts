import { expect, test, vi } from 'vitest';

import type { EngineRecord } from '../../../src/storage/contract/interfaces.ts';
import { append, commands, readEntries, writeToLog } from './log-calls.ts';
import { freshDisk, openOn } from './memory-log.ts';

test.each([
  ['a lookup', 'range', 3],
  ['a sequential read', 'page', 1],
] as const)('blocks that %s found before a truncation are not served after it', async (_, method, from) => {
  const disk = freshDisk();
  const log = await openOn(disk);
  for (const first of [1, 3, 5]) await writeToLog(log, append(commands(first, first + 1, 1)));
  const found = Promise.withResolvers<void>();
  const truncated = Promise.withResolvers<void>();
  const read = disk.engine[method].bind(disk.engine);
  vi.spyOn(disk.engine, method).mockImplementationOnce(
    async (
      gte: Uint8Array,
      lte: Uint8Array,
      limit: number,
      reverse = false,
    ): Promise<readonly EngineRecord[]> => {
      const records = await read(gte, lte, limit, reverse);
      found.resolve();
      await truncated.promise;
      return records;
    },
  );

  const slowRead = readEntries(log, from, 4);
  await found.promise;
  await writeToLog(log, append(commands(3, 6, 2), { truncateFrom: 3 }));
  truncated.resolve();
  await slowRead;

  expect(await readEntries(log, 3, 4)).toEqual(commands(3, 4, 2));
  expect(await readEntries(log, 5, 6)).toEqual(commands(5, 6, 2));
});
