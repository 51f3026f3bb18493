/**
 * `npm run build`: compiles and bundles `src` into `dist`, unless `dist` is up to date. Delete `dist` to
 * force a build.
 */
import { spawnSync } from 'node:child_process';
import path from 'node:path';

import { buildIfStale } from './build-cache.ts';

const ROOT = path.resolve(import.meta.dirname, '../..');
const COMPILE = ['node_modules/typescript/bin/tsc', '-p', 'tsconfig.build.json'];

await buildIfStale(ROOT, async () => {
  process.stderr.write('Building Quorate (dist is missing or out of date)...\n');
  const { status } = spawnSync(process.execPath, COMPILE, { cwd: ROOT, stdio: 'inherit' });
  if (status !== 0) process.exit(status ?? 1);
  await import('./bundle.ts');
});
