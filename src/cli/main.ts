#!/usr/bin/env node
/**
 * Loads the smallest of three programs that has the command. Loading code is most of the CPU time of a short
 * command. scripts/build/bundle.ts says how each program is bundled.
 *
 * An older Node.js cannot parse those programs, so this file checks the version first.
 */
import { isNodejsTooOld, nodejsTooOldMessage } from '../base/nodejs-version.ts';
import { DATA_COMMAND_NAMES } from './data/names.ts';

// Only the options that all data commands share are skipped here. After any other, all commands are loaded.
const SHARED_OPTION = /^(?:-o|--(?:output|context|endpoints|tls|access-token|user|timeout))(=|$)/u;

function commandOf([word = '', ...rest]: readonly string[]): string {
  const end = SHARED_OPTION.exec(word)?.[1];
  return end === undefined ? word : commandOf(rest.slice(end === '=' ? 0 : 1));
}

const command = commandOf(process.argv.slice(2));

// A program that cannot be loaded terminates the process with an unhandled rejection.
if (isNodejsTooOld(process.versions.node)) {
  process.stderr.write(`error: ${nodejsTooOldMessage(process.versions.node)} (${process.execPath})\n`);
  process.exitCode = 1;
} else if (DATA_COMMAND_NAMES.includes(command)) {
  void import('./main-data.ts');
} else if (command === 'start') {
  void import('./main-start.ts');
} else {
  void import('./main-all.ts');
}
