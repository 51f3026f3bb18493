import { expect, test } from 'vitest';

import { readAhead } from '../../../src/storage/index.ts';
import { turn } from './memory-disk.ts';

test('reads run ahead, a failure is thrown in its place, and no read outlasts the iteration', async () => {
  const seen: (readonly number[])[] = [];
  let begun = 0;
  let ended = 0;
  const results = readAhead(3, async (position) => {
    begun += 1;
    if (position === 2) throw new Error('corrupt');
    await turn();
    ended += 1;
    return position;
  });
  await expect(async () => {
    for await (const position of results) seen.push([position, begun]);
  }).rejects.toThrow('corrupt');
  expect(seen).toEqual([
    [0, 4],
    [1, 5],
  ]);
  expect(ended).toBe(4);
});
