/** The program that has only the commands that scripts run many times. */
import { clientCommandsFor } from './client-commands.ts';
import { runProcess } from './run-process.ts';

void runProcess(clientCommandsFor(process.argv[2] ?? ''));
