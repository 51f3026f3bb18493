/**
 * `npm run build`: compiles and bundles `src` into `dist`, unless `dist` is up to date. Delete `dist` to
 * force a build.
 *
 * Both `prepare` and `prepack` run this. For a dependency from Git, npm runs only `prepare`. It also runs it
 * after `npm ci` in a clone, which may lack the compiler, so `prepare` builds only if `npm_package_resolved`
 * is set, as it is for a package that npm installs or packs. `prepack` deletes `dist` first, so that no stale
 * file is packed.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, rmSync } from 'node:fs';
import path from 'node:path';

import { buildIfStale } from './build-cache.ts';

const ROOT = path.resolve(import.meta.dirname, '../..');
const COMPILE = ['node_modules/typescript/bin/tsc', '-p', 'tsconfig.build.json'];
/** Matches what the compiler writes. `bin` and `console` hold bundles, which have no single source. */
const COMPILED = /^(?!bin\/|console\/)(.*)\.(?:js|d\.ts)$/u;

if (!['esbuild', 'typescript'].every((name) => existsSync(path.join(ROOT, 'node_modules', name)))) {
  process.stderr.write(
    'The development dependencies of Quorate are not installed.\n' +
      'Run this first: npm ci --include=dev --ignore-scripts\n',
  );
  process.exit(1);
}

await buildIfStale(ROOT, async () => {
  process.stderr.write('Building Quorate (dist is missing or out of date)...\n');
  const { status } = spawnSync(process.execPath, COMPILE, { cwd: ROOT, stdio: 'inherit' });
  if (status !== 0) process.exit(status ?? 1);
  removeOrphans();
  await import('./bundle.ts');
});

/**
 * Removes the output of sources that were moved or deleted, which would otherwise be packed. Deleting all of
 * `dist` instead would break the nodes that run from it meanwhile.
 */
function removeOrphans(): void {
  for (const file of readdirSync(path.join(ROOT, 'dist'), { recursive: true, encoding: 'utf8' })) {
    const [, name] = COMPILED.exec(file.replaceAll(path.sep, '/')) ?? [];
    if (name !== undefined && !existsSync(path.join(ROOT, 'src', `${name}.ts`))) {
      rmSync(path.join(ROOT, 'dist', file));
    }
  }
}
