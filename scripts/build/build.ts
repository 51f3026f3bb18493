/**
 * `npm run build`: compiles and bundles `src` into `dist`, unless `dist` is up to date. Delete `dist` to
 * force a build.
 */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import path from 'node:path';

import { buildIfStale } from './build-cache.ts';

const ROOT = path.resolve(import.meta.dirname, '../..');
const COMPILER = 'node_modules/typescript/bin/tsc';
const STEPS = [[COMPILER, '-p', 'tsconfig.build.json'], ['scripts/build/bundle.ts']];

buildIfStale(ROOT, () => {
  if (!existsSync(path.join(ROOT, COMPILER))) {
    process.stderr.write(
      'Cannot build Quorate: its development dependencies are not installed.\n' +
        'Run this first: npm ci --include=dev --ignore-scripts\n',
    );
    process.exit(1);
  }
  process.stderr.write('Building Quorate (dist is missing or out of date)...\n');
  for (const args of STEPS) {
    const { status } = spawnSync(process.execPath, args, { cwd: ROOT, stdio: 'inherit' });
    if (status !== 0) process.exit(status ?? 1);
  }
});
