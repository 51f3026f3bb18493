/** Adds latency to the fsync calls of a running server (delay-fsync.c). */
import { rename, writeFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';

import { run } from '../../../test/support/engine/command.mjs';

const SOURCE = fileURLToPath(new URL('delay-fsync.c', import.meta.url));

/**
 * Wraps a server's command, so that `setFsyncDelay` affects it.
 * @param {{ dataDir: string }} server @param {import('./servers.mjs').Command} command
 */
export async function withFsyncDelay(server, command) {
  const program = `${server.dataDir}.delay-fsync`;
  await run('cc', ['-pthread', '-o', program, SOURCE]);
  return { ...command, program, args: [delayFileOf(server), command.program, ...command.args] };
}

/** @param {{ dataDir: string }} server started with `canDelayFsync` @param {number} delayMs */
export async function setFsyncDelay(server, delayMs) {
  const file = delayFileOf(server);
  await writeFile(`${file}.tmp`, String(delayMs));
  await rename(`${file}.tmp`, file);
}

/** @param {{ dataDir: string }} server */
function delayFileOf({ dataDir }) {
  return `${dataDir}.delay-ms`;
}
