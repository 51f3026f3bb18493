// JavaScript, because it also runs in the hosts of test/containers.
import { readdir, stat, truncate } from 'node:fs/promises';
import path from 'node:path';

/**
 * Truncates every file in the directory to its length at the last sync. Returns the number of removed bytes.
 * @param {string} dir @param {ReadonlyMap<string, number>} synced the lengths by `device:inode`
 */
export async function discardUnsynced(dir, synced) {
  let forgotten = 0;
  for (const entry of await readdir(dir, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue;
    const file = path.join(entry.parentPath, entry.name);
    const { dev, ino, size } = await stat(file);
    const kept = Math.min(size, synced.get(`${dev}:${ino}`) ?? 0);
    if (kept < size) await truncate(file, kept);
    forgotten += size - kept;
  }
  return forgotten;
}
