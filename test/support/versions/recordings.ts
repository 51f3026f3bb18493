/** The data that each version has written for the tests of later ones (test/process/upgrade/README.md). */
import { createHash } from 'node:crypto';
import { existsSync, readdirSync } from 'node:fs';
import { mkdir, readdir, readFile } from 'node:fs/promises';
import path from 'node:path';

import { run } from '../engine/command.ts';

export const RECORDINGS = path.resolve(import.meta.dirname, '../../process/upgrade');
export const CHECKSUMS_FILE = 'checksums.txt';
/** Its presence marks a recording of workload.ts, and it contains a `RecordedState`. */
export const STATE_FILE = 'state.json';

/** Returns the feature levels that have a recording, such as `0.3`. */
export function recordedVersions(): string[] {
  return readdirSync(RECORDINGS).filter((name) => /^\d+\.\d+$/u.test(name));
}

/** Returns the names of all recordings that this version must read. */
export function recordings(): string[] {
  return readdirSync(RECORDINGS).filter((name) => existsSync(path.join(RECORDINGS, name, CHECKSUMS_FILE)));
}

/** Returns the name of the file with a node's data directory. */
export function dataFileOf(id: string): string {
  return id === 'n1' ? 'data.tar.gz' : `data-${id}.tar.gz`;
}

/** Returns what `sha256sum` prints for the files of a directory, without `CHECKSUMS_FILE`. */
export async function checksumsOf(dir: string): Promise<string> {
  let lines = '';
  for (const name of (await readdir(dir)).toSorted()) {
    if (name === CHECKSUMS_FILE) continue;
    const hash = createHash('sha256').update(await readFile(path.join(dir, name)));
    lines += `${hash.digest('hex')}  ${name}\n`;
  }
  return lines;
}

/** Unpacks a `.tar.gz` file, and returns `dir`. */
export async function unpack(file: string, dir: string): Promise<string> {
  await mkdir(dir, { recursive: true });
  await run('tar', ['-xzf', file, '-C', dir]);
  return dir;
}
