import { expect, inject, test } from 'vitest';
import { Build } from '../../scripts/planted/build.mjs';
import { plantedBugs } from '../../scripts/planted/patches.mjs';
import { readKillings, readUnfound } from '../../scripts/planted/records.mjs';
import { runSeeds } from '../../scripts/planted/run-seeds.mjs';
import { ROOT } from '../tidy/repository.ts';
import { TRIED_BUGS } from './tried-bugs.ts';

test('every planted bug has a seed that finds it, or is listed as not found with a reason', async () => {
  const [bugs, killings, unfound] = await Promise.all([
    plantedBugs(ROOT),
    readKillings(ROOT),
    readUnfound(ROOT),
  ]);
  process.stdout.write(`${Object.keys(killings).length} of ${bugs.length} planted bugs have a seed\n`);
  expect([...Object.keys(killings), ...Object.keys(unfound)].toSorted()).toEqual(
    bugs.map(({ name }) => name),
  );
});

// seeds.test.ts shows that the unchanged code passes with the same seeds.
test.concurrent.for(TRIED_BUGS)(
  'planted bug $name is found by its seed',
  async ({ name, job: { seed, ...options } }) => {
    const build = await Build.planted(ROOT, name, inject('soundEntry'));
    try {
      expect(await runSeeds({ entry: build.entry, seeds: [seed], ...options })).toMatchObject([
        { type: 'broken', seed },
      ]);
    } finally {
      await build.dispose();
    }
  },
);
