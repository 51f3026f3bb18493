/** Keeps other users from reading the secrets that a command prints into a file. */
import { fchmodSync, fstatSync } from 'node:fs';
import type { Command } from 'commander';

import type { Io } from './io.ts';

const hasFlag = (flag: string) => (command: Command) => command.getOptionValue(flag) === true;
const writesToStdout = ({ processedArgs }: Command): boolean => processedArgs[0] === '-';

/** The commands that can print a credential or a copy of the store, and whether a command line does. */
export const PRIVATE_OUTPUTS: Readonly<Record<string, (command: Command) => boolean>> = {
  'snapshot save': writesToStdout,
  'export keys': writesToStdout,
  'access token add': () => true,
  'access password': hasFlag('print'),
  'access export': hasFlag('credentials'),
};

const GROUP_AND_OTHERS = 0o077;

/** Call it before the command prints anything. It changes only a regular file of this user. */
export function protectOutput(command: Command, { stdout: { fd }, stderr }: Io): void {
  if (fd === undefined || PRIVATE_OUTPUTS[pathOf(command).join(' ')]?.(command) !== true) return;
  // Windows has no modes.
  const user = process.geteuid?.();
  const file = fstatSync(fd);
  if (user === undefined || !file.isFile() || (file.mode & GROUP_AND_OTHERS) === 0) return;
  const isChanged = file.uid === user && trySetMode(fd, file.mode & 0o700);
  // A file with other content, such as a shared log, may have readers that now lose access.
  if (isChanged && file.size === 0) return;
  stderr.write(
    isChanged
      ? 'the output is secret, so its file is now readable only by its owner\n'
      : 'warning: the output is secret, but other users may be able to read its file; run chmod 600 on it\n',
  );
}

/** Returns the words that select a command, such as `snapshot` and `save`. */
export function pathOf(command: Command): readonly string[] {
  return command.parent === null ? [] : [...pathOf(command.parent), command.name()];
}

/** Returns false if the file system does not support modes. */
function trySetMode(fd: number, mode: number): boolean {
  try {
    fchmodSync(fd, mode);
    return true;
  } catch {
    return false;
  }
}
