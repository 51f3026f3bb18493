/** All commands that read and write data. The command line and the shell of `demo` have the same ones. */
import type { Command } from 'commander';

import type { RunWithClient } from '../command/context.ts';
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

export function addDataCommands(parent: Command, run: RunWithClient): readonly Command[] {
  return [
    addPutCommand(parent, run),
    addGetCommand(parent, run),
    addDeleteCommand(parent, run),
    addScanCommand(parent, run),
    addIncrementCommand(parent, run),
    addTouchCommand(parent, run),
    addHistoryCommand(parent, run),
    addRevertCommand(parent, run),
    addWatchCommand(parent, run),
    addTxnCommand(parent, run),
    ...addLeaseCommands(parent, run),
    ...addFenceCommands(parent, run),
    ...addSessionCommands(parent, run),
    addCompactCommand(parent, run),
    addResolveCommand(parent, run),
  ];
}
