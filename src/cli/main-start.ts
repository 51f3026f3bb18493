/** The program that has only `start`. */

import { addStartCommand } from './commands/start/command.ts';
import { runProcess } from './run-process.ts';

void runProcess((program, { io, setExitCode }) => void addStartCommand(program, io, setExitCode));
