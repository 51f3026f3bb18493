/** Installs the npm clients of other systems on demand, outside of the project. */
import { mkdir } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';

import { installPackages } from '../../test/support/programs/npm-packages.mjs';

/** @param {string} name @param {string} version @returns {Promise<unknown>} what the package exports */
export async function fromNpm(name, version) {
  const dir = path.join(tmpdir(), `quorate-bench-${name}-${version}`);
  const require = createRequire(path.join(dir, 'bench.cjs'));
  try {
    return require(name);
  } catch {
    await mkdir(dir, { recursive: true });
    await installPackages([`${name}@${version}`], dir);
    return require(name);
  }
}
