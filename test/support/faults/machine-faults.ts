import { spawnSync } from 'node:child_process';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

const SOURCE = fileURLToPath(new URL('machine-faults.c', import.meta.url));

/**
 * Builds the library that simulates hardware and system faults for a process, in `dir`. Returns the reason if
 * that is impossible: no compiler, or no LD_PRELOAD.
 */
export function buildMachineFaults(dir: string): { readonly library: string } | { readonly why: string } {
  if (process.platform !== 'linux') return { why: 'it needs LD_PRELOAD, which only Linux has' };
  const library = path.join(dir, 'machine-faults.so');
  const built = spawnSync('cc', ['-shared', '-fPIC', '-O1', '-o', library, SOURCE, '-ldl'], {
    encoding: 'utf8',
  });
  if (built.error !== undefined) return { why: `no C compiler: ${built.error.message}` };
  if (built.status !== 0) return { why: `machine-faults.c does not compile: ${built.stderr}` };
  return { library };
}
