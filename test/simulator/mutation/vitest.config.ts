/**
 * Runs test files against the source with the mutant that QUORATE_MUTANT names, if any. The mutant is applied
 * while vitest loads the files. Used by mutation-runner.ts.
 */
import path from 'node:path';
import { defineConfig } from 'vitest/config';

import { editedSources, ROOT } from '../../support/source-edits.ts';
import { editsOf } from '../mutants/mutant.ts';
import { mutantNamed } from '../mutants/mutants.ts';

const mutantName = process.env['QUORATE_MUTANT'] ?? '';
const sources = editedSources(mutantName === '' ? [] : editsOf(mutantNamed(mutantName)));

export default defineConfig({
  root: ROOT,
  plugins: [{ name: 'mutant', enforce: 'pre', load: (id) => sources.get(path.relative(ROOT, id)) }],
  test: {
    include: ['test/{unit,property}/**/*.test.ts'],
    setupFiles: ['test/support/seed-fast-check.ts'],
    // The key of a cached module is its file on disk, which is the same with and without the mutant.
    fsModuleCache: false,
    strictTags: false,
    testTimeout: 60_000,
    maxWorkers: 1,
    bail: 1,
  },
});
