/** Keeps other users from reading secrets and stored values that a command prints into a file. */
import { fchmodSync, fstatSync } from 'node:fs';
import type { Command } from 'commander';

import type { Io } from './io.ts';

/**
 *   secret   a credential, or a copy of the store. The file becomes private, whatever mode it had.
 *   values   stored values, which may be secret or may be another program's configuration. Only a new file
 *            becomes private, so `quorate get motd >/etc/motd` and a shared log keep their modes.
 */
type Sensitivity = 'secret' | 'values';

interface PrivateOutput {
  readonly is: Sensitivity;
  /** Absent if the command always prints such output. */
  readonly when?: (command: Command) => boolean;
}

const hasFlag = (flag: string) => (command: Command) => command.getOptionValue(flag) === true;
const writesToStdout = ({ processedArgs }: Command): boolean => processedArgs[0] === '-';

export const PRIVATE_OUTPUTS: Readonly<Record<string, PrivateOutput>> = {
  'snapshot save': { is: 'secret', when: writesToStdout },
  'export keys': { is: 'secret', when: writesToStdout },
  'access token add': { is: 'secret' },
  'access password': { is: 'secret', when: hasFlag('print') },
  'access export': { is: 'secret', when: hasFlag('credentials') },
  get: { is: 'values' },
  scan: { is: 'values', when: (command) => !hasFlag('count')(command) },
  history: { is: 'values' },
  watch: { is: 'values' },
  txn: { is: 'values' },
  'queue dead': { is: 'values' },
  'queue schedules': { is: 'values' },
  'inspect log': { is: 'values', when: hasFlag('keys') },
};

const GROUP_AND_OTHERS = 0o077n;

/** Call it before the command prints anything. It changes only a regular file of this user. */
export function protectOutput(command: Command, { stdout: { fd }, stderr }: Io): void {
  const output = PRIVATE_OUTPUTS[pathOf(command).join(' ')];
  if (fd === undefined || output === undefined || output.when?.(command) === false) return;
  // Windows has no modes.
  const user = process.geteuid?.();
  const file = fstatSync(fd, { bigint: true });
  if (user === undefined || !file.isFile() || (file.mode & GROUP_AND_OTHERS) === 0n) return;
  // Nobody has written to a new file or chosen its mode since the shell created it.
  const isNew = file.size === 0n && file.birthtimeNs === file.ctimeNs;
  if (output.is === 'values' && !isNew) return;
  const isChanged = Number(file.uid) === user && trySetMode(fd, Number(file.mode & 0o700n));
  if (output.is === 'values' || (isChanged && isNew)) return;
  stderr.write(
    isChanged
      ? 'the output is secret, so its file is now readable only by its owner\n'
      : 'warning: the output is secret, but other users may be able to read its file; run chmod 600 on it\n',
  );
}

function pathOf(command: Command): readonly string[] {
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
