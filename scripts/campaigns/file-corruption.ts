/**
 * Corrupts random files of real nodes, one at a time, including LevelDB's MANIFEST and CURRENT. It flips
 * bits, and truncates, deletes and swaps files:
 * `npm run build && node scripts/campaigns/file-corruption.ts --times 400`
 *
 * One node was stopped, and one was killed under load. When the directory is opened again, it must have the
 * same log and snapshots, or be rejected with an error code. Exits with 1 for any other outcome.
 *
 *   --times N   for each of the two nodes; default 200
 *   --seed S    repeats the same corruptions, on directories with different last writes; random and
 *               printed by default
 */
import { randomInt } from 'node:crypto';
import { parseArgs } from 'node:util';

import { corruptFiles } from './support/file-corruption.ts';
import { withTwoDirectories } from './support/two-directories.ts';

const { values } = parseArgs({
  options: {
    times: { type: 'string', default: '200' },
    seed: { type: 'string', default: String(randomInt(2 ** 31)) },
  },
});
process.stdout.write(`seed ${values.seed}\n`);
await withTwoDirectories(async (directories) => {
  for (const directory of directories) {
    const outcomes = await corruptFiles({ ...directory, times: Number(values.times), seed: values.seed });
    for (const [outcome, count] of [...outcomes].toSorted(([a], [b]) => a.localeCompare(b))) {
      process.stdout.write(`${directory.isClosed ? 'at rest' : 'killed'}, ${outcome}: ${count}\n`);
      if (outcome.startsWith('WRONG')) process.exitCode = 1;
    }
  }
});
