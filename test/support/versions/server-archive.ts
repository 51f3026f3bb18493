import path from 'node:path';

import { run } from '../engine/command.mjs';

const SCRIPT = path.resolve(import.meta.dirname, '../../../scripts/build/pack-server.mjs');

/** Writes the server archive of the current build, and returns its path. @param {string} dir */
export async function packServer(dir) {
  return path.join(dir, (await run(process.execPath, [SCRIPT, dir])).trim());
}
