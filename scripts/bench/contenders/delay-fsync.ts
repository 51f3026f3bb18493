/** Adds latency to the fsync calls of a running server (delay-fsync.c). */
import { rename, writeFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';

import { run } from '../../../test/support/engine/command.ts';
import type { Command } from '../../../test/support/harness/supervised-process.ts';

const SOURCE = fileURLToPath(new URL('delay-fsync.c', import.meta.url));

/** Wraps a server's command, so that `setFsyncDelay` affects it. */
export async function withFsyncDelay(server: { dataDir: string }, command: Command): Promise<Command> {
  const program = `${server.dataDir}.delay-fsync`;
  await run('cc', ['-pthread', '-o', program, SOURCE]);
  return { ...command, program, args: [delayFileOf(server), command.program, ...command.args] };
}

/** Sets the latency that is added to each fsync. The server must have been started with `canDelayFsync`. */
export async function setFsyncDelay(server: { dataDir: string }, delayMs: number): Promise<void> {
  const file = delayFileOf(server);
  await writeFile(`${file}.tmp`, String(delayMs));
  await rename(`${file}.tmp`, file);
}

function delayFileOf({ dataDir }: { dataDir: string }) {
  return `${dataDir}.delay-ms`;
}
