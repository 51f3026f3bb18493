/** All commands that read and write data. The command line and the shell of `demo` have the same ones. */
import type { Command } from 'commander';

import type { RunWithClient } from '../../arguments/context.ts';
import { addFenceCommands } from '../fence/command.ts';
import {
  addDeleteCommand,
  addGetCommand,
  addIncrementCommand,
  addPutCommand,
  addScanCommand,
  addTouchCommand,
} from '../keys/commands.ts';
import { addHistoryCommand, addRevertCommand } from '../keys/version-commands.ts';
import { addLeaseCommands } from '../lease/command.ts';
import { addSessionCommands } from '../session/command.ts';
import { addCompactCommand, addResolveCommand, addTxnCommand } from '../txn/command.ts';
import { addWatchCommand } from '../watch/command.ts';

type AddDataCommand = (parent: Command, run: RunWithClient) => Command | readonly Command[];

/** The functions that define the commands, by the names and aliases that each defines. */
export const DATA_COMMANDS: Readonly<Record<string, AddDataCommand>> = {
  'put set': addPutCommand,
  get: addGetCommand,
  'delete del': addDeleteCommand,
  'scan ls': addScanCommand,
  increment: addIncrementCommand,
  touch: addTouchCommand,
  history: addHistoryCommand,
  revert: addRevertCommand,
  watch: addWatchCommand,
  txn: addTxnCommand,
  lease: addLeaseCommands,
  fence: addFenceCommands,
  session: addSessionCommands,
  compact: addCompactCommand,
  resolve: addResolveCommand,
};

export function addDataCommands(parent: Command, run: RunWithClient): readonly Command[] {
  return Object.values(DATA_COMMANDS).flatMap((add) => add(parent, run));
}
