/**
 * Runs test files against the source with the bug that QUORATE_PLANTED names, if any. The bug is planted while vitest loads
 * the files. Used by hunter.mjs.
 */
import path from 'node:path';

import { defineConfig } from 'vitest/config';

import { editsOf } from '../../sim/planted/bug.mjs';
import { bugNamed } from '../../sim/planted/bugs.mjs';
import { plainExports } from '../plain-exports.ts';
import { editedSources, ROOT } from './edits.mjs';

const planted = process.env['QUORATE_PLANTED'] ?? '';
const sources = editedSources(planted === '' ? [] : editsOf(bugNamed(planted)));

export default defineConfig({
  root: ROOT,
  plugins: [
    { name: 'planted', enforce: 'pre', load: (id) => sources.get(path.relative(ROOT, id)) },
    plainExports,
  ],
  test: {
    include: ['test/{unit,property}/**/*.test.ts'],
    setupFiles: ['test/support/seed-fast-check.ts'],
    strictTags: false,
    testTimeout: 60_000,
    maxWorkers: 1,
    bail: 1,
  },
});
