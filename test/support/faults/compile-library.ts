import { execFile } from 'node:child_process';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

/** Compiles a C file of this directory for LD_PRELOAD, and returns the path of the library in `dir`. */
export async function compileLibrary(name: string, dir: string): Promise<string> {
  const library = path.join(dir, `${name}.so`);
  const source = fileURLToPath(new URL(`${name}.c`, import.meta.url));
  await promisify(execFile)('cc', ['-shared', '-fPIC', '-pthread', '-o', library, source, '-ldl']);
  return library;
}
