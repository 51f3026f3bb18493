import { readKillings } from '../../scripts/planted/records.mjs';
import { plantedBugs } from '../../scripts/planted/patches.mjs';
import type { Job } from '../../scripts/planted/run-seeds.mjs';
import { ROOT } from '../tidy/repository.ts';

/**
 * Each bug takes 5 s of processor time. The normal test command tries every eighth, and `npm run test:planted` all
 * of them.
 */
const EVERY = process.env['QUORATE_PLANTED'] === 'all' ? 1 : 8;
const killings = await readKillings(ROOT);

/**
 * The planted bugs of this run, each with the seed that finds it. If that seed no longer does,
 * `npm run hunt -- --quick --only NAME` records another one.
 */
export const TRIED_BUGS: readonly { readonly name: string; readonly job: Job }[] = (
  await plantedBugs(ROOT)
).flatMap(({ name }, at) => {
  const killing = killings[name];
  if (at % EVERY !== 0 || killing === undefined) return [];
  const { law: _, ...job } = killing;
  return [{ name, job }];
});
