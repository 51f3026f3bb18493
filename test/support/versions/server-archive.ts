import path from 'node:path';

import { run } from '../engine/command.ts';

const SCRIPT = path.resolve(import.meta.dirname, '../../../scripts/build/pack-server.ts');

/** Writes the server archive of the current build, and returns its path. */
export async function packServer(dir: string): Promise<string> {
  return path.join(dir, (await run(process.execPath, [SCRIPT, dir])).trim());
}
