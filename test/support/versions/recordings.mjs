/** The data that each version has written for the tests of later ones (test/process/upgrade/README.md). */
import { createHash } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { mkdir, readdir, readFile } from 'node:fs/promises';
import path from 'node:path';

import { run } from '../engine/command.mjs';

export const RECORDINGS = path.resolve(import.meta.dirname, '../../process/upgrade');
export const CHECKSUMS_FILE = 'checksums.txt';

/** Returns the feature levels that have a recording, such as `0.3`. */
export function recordedVersions() {
  return readdirSync(RECORDINGS).filter((name) => /^\d+\.\d+$/u.test(name));
}

/** Returns what `sha256sum` prints for the files of a folder, without `CHECKSUMS_FILE`. @param {string} folder */
export async function checksumsOf(folder) {
  let lines = '';
  for (const name of (await readdir(folder)).toSorted()) {
    if (name === CHECKSUMS_FILE) continue;
    const hash = createHash('sha256').update(await readFile(path.join(folder, name)));
    lines += `${hash.digest('hex')}  ${name}\n`;
  }
  return lines;
}

/** Unpacks a `.tar.gz` file, and returns `folder`. @param {string} file @param {string} folder */
export async function unpack(file, folder) {
  await mkdir(folder, { recursive: true });
  await run('tar', ['-xzf', file, '-C', folder]);
  return folder;
}
