/**
 * Skips a build whose inputs and outputs are unchanged. Compares contents, because Git and `cp` change
 * timestamps.
 */
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';

const INPUTS = [
  'src',
  'scripts/build',
  'package.json',
  'tsconfig.json',
  'tsconfig.build.json',
  // npm's record of the installed versions, some of which are bundled.
  'node_modules/.package-lock.json',
];
const STAMP = path.join('dist', '.build-stamp');

/**
 * Calls `build` unless `dist` is the complete result of a successful build of the current inputs. `build`
 * must not return if it fails.
 */
export async function buildIfStale(root: string, build: () => Promise<void>): Promise<void> {
  const file = path.join(root, STAMP);
  // Hashed before the build, so that an edit during the build triggers another one.
  const inputs = hashOf(root, INPUTS);
  const stamp = () => `${inputs} ${hashOf(root, ['dist'])}\n`;
  if (existsSync(file) && readFileSync(file, 'utf8') === stamp()) return;
  await build();
  writeFileSync(file, stamp());
}

/** Hashes the files and directories in `names`, skipping those that are missing. */
function hashOf(root: string, names: readonly string[]) {
  const hash = createHash('sha256');
  const add = (name: string) => {
    const file = path.join(root, name);
    const stats = statSync(file, { throwIfNoEntry: false });
    if (stats === undefined || name === STAMP || name.endsWith('.md')) return;
    if (stats.isDirectory()) for (const child of readdirSync(file).toSorted()) add(path.join(name, child));
    else hash.update(`${name} ${stats.size}\n`).update(readFileSync(file));
  };
  for (const name of names) add(name);
  return hash.digest('hex');
}
