#!/usr/bin/env node
/**
 * Loads the smallest of three programs that has the command. Loading code is most of the CPU time of a short
 * command. scripts/build/command-line.ts says how each program is bundled and loaded.
 *
 * An older Node.js cannot parse those programs, so this file checks the version first.
 */
import { isNodejsTooOld, nodejsTooOldMessage } from '../base/nodejs-version.ts';
import { type Program, selectProgram } from './select-program.ts';

// The programs are bundled as CommonJS, which has no `await` outside of functions. If one cannot be loaded,
// or fails, the unhandled rejection terminates the process.
const LOAD: Record<Program, () => Promise<unknown>> = {
  client: () => import('./main-client.ts'),
  start: () => import('./main-start.ts'),
  all: () => import('./main-all.ts'),
};

if (isNodejsTooOld(process.versions.node)) {
  process.stderr.write(`error: ${nodejsTooOldMessage(process.versions.node)} (${process.execPath})\n`);
  process.exitCode = 1;
} else {
  void LOAD[selectProgram(process.argv.slice(2))]();
}
