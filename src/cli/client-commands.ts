/** The commands of `main-client.ts`. `select-program.ts` repeats their names. */
import type { Command } from 'commander';

import { addClientFlags } from './arguments/client-flags.ts';
import type { RunWithClient } from './arguments/context.ts';
import { DATA_COMMANDS } from './commands/data/commands.ts';
import { addLockAndElectCommands } from './commands/lock/command.ts';
import { addLockListCommands } from './commands/lock/list-commands.ts';
import { addQueueCommands } from './commands/queue/command.ts';
import { addStatusCommand } from './commands/status/command.ts';
import type { AddCommands } from './run-program.ts';

/** The functions that define the commands, by the names and aliases that each defines. */
export const CLIENT_COMMANDS: readonly (readonly [string, AddCommands])[] = [
  ['status', (program, { io, setExitCode }) => void addStatusCommand(program, io, setExitCode)],
  ...Object.entries(DATA_COMMANDS).map(([names, add]) => [names, withClientFlags(add)] as const),
  ['lock elect', (program, { io, setExitCode }) => addLockAndElectCommands(program, io, setExitCode)],
  ['locks unlock', withClientFlags(addLockListCommands)],
  ['queue', withClientFlags(addQueueCommands)],
];

/**
 * Defines only the command that the first word of the line names, because defining all takes a tenth of the
 * time of `quorate get`. Options before the command need all, to tell which of them take a value.
 */
export function clientCommandsFor(firstWord: string): AddCommands {
  const named = CLIENT_COMMANDS.find(([names]) => names.split(' ').includes(firstWord));
  return (program, context) => {
    for (const [, add] of named === undefined ? CLIENT_COMMANDS : [named]) add(program, context);
  };
}

function withClientFlags(
  add: (parent: Command, run: RunWithClient) => Command | readonly Command[],
): AddCommands {
  return (program, { runWithSession }) => [add(program, runWithSession)].flat().forEach(addClientFlags);
}
