import { expect, test } from 'vitest';
import { compareKeys } from '../../../src/cli/key-files/lost-keys.ts';

/** Each row is the name of a key, its create and modification revisions in the directory, and its revision in the cluster. */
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
          value: Buffer.from(`${modRevision}`),
          modRevision,
          remainingMs: undefined,
        },
  );
  const found: string[] = [];
  for await (const { key, kind } of compareKeys(records.values(), cluster, {
    sharedRevision,
    takenRevision,
    revision: 15,
  }))
    found.push(`${Buffer.from(key).toString()[0]} ${kind}`);
  return found.join(', ');
}

test('a key counts as lost only if the cluster has not changed it since', async () => {
  expect(await compared(10, 10)).toBe('b lost, c lost, d conflict, e deleted, i conflict');
});

test('if it is unknown where the histories parted, every differing key is listed, and no newer value is overwritten', async () => {
  expect(await compared(null, 10)).toBe(
    'b lost, c lost, d conflict, e deleted, f conflict, h conflict, i conflict',
  );
  expect(await compared(null, null)).toBe('b lost, c conflict, d conflict, f conflict, h lost, i lost');
});
