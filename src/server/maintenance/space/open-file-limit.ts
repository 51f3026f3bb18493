import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';

import { isOutOfDescriptors } from '../../../storage/index.ts';

/**
 * Returns how many files and sockets this process may have open; null if the system does not say. Returns
 * `exhausted` if no descriptor is left to find that out.
 */
export function maxOpenFiles(): number | 'exhausted' | null {
  if (process.platform !== 'linux') return limitFromShell();
  try {
    const limit = /^Max open files +(\d+)/mu.exec(readFileSync('/proc/self/limits', 'latin1'))?.[1];
    return limit === undefined ? null : Number(limit);
  } catch (error) {
    return isOutOfDescriptors(error) ? 'exhausted' : limitFromShell();
  }
}

const SHELL_TIMEOUT_MS = 1_000;

let inheritedLimit: number | null | undefined;

/**
 * Asks a shell, which inherits the limit. This blocks, so it is done only once. The diagnostic report of
 * Node.js has the limit too, but it blocks on a reverse DNS lookup for every open socket.
 */
function limitFromShell(): number | null {
  if (inheritedLimit !== undefined) return inheritedLimit;
  const { stdout } = spawnSync('/bin/sh', ['-c', 'ulimit -n'], { timeout: SHELL_TIMEOUT_MS });
  inheritedLimit = Number(stdout) || null;
  return inheritedLimit;
}
