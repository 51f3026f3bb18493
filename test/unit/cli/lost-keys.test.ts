import { expect, test } from 'vitest';

import { findLostKeys } from '../../../src/cli/commands/key-files/lost-keys.ts';

/**
 * Each row is the name of a key, its create and modification revisions in the directory, and its revision in
 * the cluster.
 */
const KEYS = [
  ['a: untouched', [2, 2], 2],
  ['b: created', [11, 11], null],
  ['c: changed', [3, 12], 3],
  ['d: changed in both', [4, 13], 1_000],
  ['e: deleted', null, 5],
  ['f: changed in the cluster', [6, 6], 1_001],
  ['g: created in the cluster', null, 1_002],
  ['h: deleted in the cluster', [7, 7], null],
  ['i: changed, and deleted in the cluster', [8, 14], null],
  ['j: same value in both', [9, 15], 1_003],
] as const;

async function compared(sharedRevision: number | null, takenRevision: number | null): Promise<string> {
  const records = KEYS.flatMap(([key, old]) =>
    old === null
      ? []
      : {
          key: Buffer.from(key),
          value: Buffer.from(`${old[1]}`),
          createRevision: old[0],
          modRevision: old[1],
          version: 1,
          lease: 0n,
        },
  );
  const cluster = KEYS.flatMap(([key, , modRevision]) =>
    modRevision === null
      ? []
      : {
          keyBytes: Buffer.from(key),
          value: Buffer.from(`${key.startsWith('j') ? 15 : modRevision}`),
          modRevision,
        },
  );
  const state = {
    sharedRevision,
    takenRevision,
    revision: 15,
    records: () => records,
    get: (text: string) => records.find(({ key }) => key.toString() === text) ?? null,
  };
  return (await findLostKeys(state, cluster)).map((key) => key[0]).join(' ');
}

test('the puts after the divergence are listed in order, whatever the cluster has, and then the deletes', async () => {
  expect(await compared(10, 10)).toBe('b c d i j e');
});

test('if the divergence is unknown, every differing key is listed', async () => {
  expect(await compared(null, 10)).toBe('f h b c d i j e');
  expect(await compared(null, null)).toBe('f h b c d i');
});
