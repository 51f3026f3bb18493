/** The program that has only the commands that read and write data. Scripts run these many times. */
import { addClientFlags } from './command/client-flags.ts';
import { addDataCommands } from './data/commands.ts';
import { runProcess } from './run-process.ts';

// This file is bundled as CommonJS, which has no `await` outside of functions. A rejection terminates the
// process.
void runProcess((program, { runWithSession }) =>
  addDataCommands(program, runWithSession).forEach(addClientFlags),
);
